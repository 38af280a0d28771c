/** Reads recorded workloads. Start with {@link dev.mosey.sim.trace.Traces}. */
package dev.mosey.sim.trace;
