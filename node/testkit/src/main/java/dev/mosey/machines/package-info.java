/**
 * Simulates separate machines for integration tests, the chaos run and the demo. Start with {@link
 * dev.mosey.machines.Testbed}.
 */
package dev.mosey.machines;
