package dev.mosey.policy.lease;

/**
 * A simultaneous reading of the wall clock and the boot-time clock.
 *
 * @param epochMillis the wall clock, used for timestamps; may jump
 * @param bootMillis the monotonic boot-time clock, used for leases. It keeps running during
 *     suspend, and is comparable only within one boot of one machine
 */
public record ClockReading(long epochMillis, long bootMillis) {}
