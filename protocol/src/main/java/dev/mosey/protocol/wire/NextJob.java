package dev.mosey.protocol.wire;

/**
 * The job that a home would start in the next free slot. Hosts use it to share their capacity
 * fairly among homes.
 *
 * @param user the job's owner
 * @param priority lower values run first
 */
public record NextJob(String user, int priority) {}
