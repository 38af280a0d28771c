package dev.mosey.node.config;

import java.time.Duration;

/**
 * Timeouts for stopping a node ({@code mosd.shutdown}).
 *
 * @param drainTimeout {@code drain}
 * @param interruptTimeout {@code interrupt}
 * @param handoverTimeout {@code hand-over}
 * @param takeoverTimeout {@code succession}
 * @param leaveTimeout {@code leave}
 */
public record ShutdownSettings(
    Duration drainTimeout,
    Duration interruptTimeout,
    Duration handoverTimeout,
    Duration takeoverTimeout,
    Duration leaveTimeout) {
  static ShutdownSettings read(ConfigSection section) {
    return new ShutdownSettings(
        section.duration("drain"),
        section.duration("interrupt"),
        section.duration("hand-over"),
        section.duration("succession"),
        section.duration("leave"));
  }
}
