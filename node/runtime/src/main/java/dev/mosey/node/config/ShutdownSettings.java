package dev.mosey.node.config;

import java.time.Duration;

/**
 * Timeouts for stopping a node. See {@code mosd.shutdown} in {@code reference.conf}.
 *
 * @param drainTimeout how long running tasks have to migrate, checkpoint or finish after SIGTERM
 * @param interruptTimeout the drain timeout after SIGINT
 * @param handoverTimeout how long a restart waits for operations in progress to complete
 * @param takeoverTimeout how long the next daemon has to take over running workloads after a
 *     restart, before they are terminated
 * @param leaveTimeout how long to wait for the other members to acknowledge that this node is
 *     leaving
 */
public record ShutdownSettings(
    Duration drainTimeout,
    Duration interruptTimeout,
    Duration handoverTimeout,
    Duration takeoverTimeout,
    Duration leaveTimeout) {
  static ShutdownSettings read(ConfigSection section) {
    Duration hour = Duration.ofHours(1);
    return new ShutdownSettings(
        section.duration("drain", Duration.ZERO, hour.multipliedBy(24)),
        section.duration("interrupt", Duration.ZERO, hour),
        section.duration("hand-over", Duration.ofMillis(100), hour),
        section.duration("succession", Duration.ofSeconds(1), hour),
        section.duration("leave", Duration.ZERO, hour));
  }
}
