package dev.mosey.policy.home;

/**
 * Where a job is in the queue.
 *
 * @param ahead how many jobs are before it
 * @param startMillis when it will probably start, epoch milliseconds; 0 = nobody can tell
 */
public record QueuePosition(int ahead, long startMillis) {}
