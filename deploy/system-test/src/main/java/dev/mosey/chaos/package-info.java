/**
 * The chaos test: five nodes under load, faults drawn from a seed, and a checker that reads a log
 * written by the tasks themselves. Start with {@link dev.mosey.chaos.Chaos}.
 */
package dev.mosey.chaos;
