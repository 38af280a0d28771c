/**
 * A virtual-time model of machines, tasks, the network and failures, and the drivers that schedule
 * it.
 */
package dev.mosey.sim.cluster;
