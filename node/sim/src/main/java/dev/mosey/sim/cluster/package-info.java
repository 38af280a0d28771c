/**
 * A virtual-time model of machines, tasks, the network and failures, and the drivers that schedule
 * it. Start at {@code Simulation}.
 */
package dev.mosey.sim.cluster;
