package dev.mosey.node.schedule;

/**
 * A simultaneous reading of both clocks.
 *
 * @param boot milliseconds on the boot clock, for ages and timeouts
 * @param wall epoch milliseconds, for times that users and other machines see
 */
record SchedulerTime(long boot, long wall) {}
