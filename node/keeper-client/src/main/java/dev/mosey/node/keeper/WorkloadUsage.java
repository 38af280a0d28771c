package dev.mosey.node.keeper;

/**
 * The resource usage of a workload's live processes.
 *
 * @param cpuMicros the CPU time so far, including that of reaped children
 * @param rssBytes the resident memory, with shared pages counted once per process
 * @param processes the number of processes
 * @param runnable the threads that run or wait for a CPU; 0 from an older keeper
 */
public record WorkloadUsage(long cpuMicros, long rssBytes, int processes, int runnable) {}
