package dev.mosey.protocol.job;

/**
 * The progress of a direct migration, which copies a task's memory while the task runs.
 *
 * @param target the node that receives the memory
 * @param round the number of the round, from 1; each sends what has changed during the one before
 * @param sentBytes how much of this round has been sent
 * @param expectedBytes the estimated size of this round
 */
public record MemoryCopy(String target, int round, long sentBytes, long expectedBytes) {}
