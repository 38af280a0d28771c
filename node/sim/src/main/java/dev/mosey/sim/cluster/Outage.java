package dev.mosey.sim.cluster;

/**
 * A period in which a machine is down. Its tasks are lost and restart elsewhere.
 *
 * @param machine the machine number
 */
public record Outage(int machine, long fromMillis, long toMillis) {}
