package dev.mosey.sim.cluster;

/**
 * A job whose identical tasks reserve their cores. The tasks have consecutive numbers.
 *
 * @param cores the cores of each task
 * @param timeLimitMillis the time limit of each task, or 0 for none
 */
public record BatchJob(
    String user, int firstTask, int taskCount, int cores, long timeLimitMillis) {}
