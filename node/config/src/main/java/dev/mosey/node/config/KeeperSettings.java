package dev.mosey.node.config;

import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;

/**
 * The keeper's settings ({@code mosd.keeper}).
 *
 * @param binary the path of the native keeper; empty to locate it automatically
 * @param heartbeatTimeout the setting {@code silence-limit}
 * @param workloadsMax the setting {@code bodies-max}
 * @param killTimeout the setting {@code kill-patience}
 */
public record KeeperSettings(
    Optional<Path> binary,
    Duration heartbeatTimeout,
    int workloadsMax,
    int idleWardensMax,
    int frameBytesMax,
    int queueBytesMax,
    Duration killTimeout) {

  static KeeperSettings read(ConfigSection section) {
    return new KeeperSettings(
        section.isAuto("path") ? Optional.empty() : Optional.of(Path.of(section.text("path"))),
        section.duration("silence-limit"),
        section.integer("bodies-max"),
        section.integer("idle-wardens-max"),
        section.bytesAsInt("frame-bytes-max"),
        section.bytesAsInt("queue-bytes-max"),
        section.duration("kill-patience"));
  }
}
