package dev.mosey.node.schedule;

/**
 * A simultaneous reading of both clocks.
 *
 * @param bootMillis milliseconds on the boot clock, for ages and timeouts
 * @param wallMillis epoch milliseconds, for times that users and other machines see
 */
record SchedulerTime(long bootMillis, long wallMillis) {}
