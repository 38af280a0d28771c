/** Simulates separate machines for integration tests, the chaos run and the demo. */
package dev.mosey.machines;
