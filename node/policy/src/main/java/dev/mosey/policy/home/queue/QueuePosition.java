package dev.mosey.policy.home.queue;

/**
 * A job's position in the queue.
 *
 * @param jobsAhead the number of jobs before this one
 * @param startMillis the estimated start time in epoch milliseconds, or 0 if unknown
 */
public record QueuePosition(int jobsAhead, long startMillis) {}
