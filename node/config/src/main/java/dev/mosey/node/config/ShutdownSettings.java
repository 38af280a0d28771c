package dev.mosey.node.config;

import java.time.Duration;

/**
 * Timeouts for stopping a node ({@code mosd.shutdown}).
 *
 * @param drainTimeout the setting {@code drain}
 * @param interruptTimeout the setting {@code interrupt}
 * @param handoverTimeout the setting {@code hand-over}
 * @param takeoverTimeout the setting {@code succession}
 * @param leaveTimeout the setting {@code leave}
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
