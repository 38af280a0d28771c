/**
 * The chaos test: five nodes under load, faults drawn from a seed, and a checker that reads a log
 * written by the tasks themselves.
 */
package dev.mosey.chaos;
