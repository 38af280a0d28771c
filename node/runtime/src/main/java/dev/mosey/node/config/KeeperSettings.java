package dev.mosey.node.config;

import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;

/**
 * The keeper's settings; see {@code mosd.keeper} in {@code reference.conf}.
 *
 * @param binary the path of the native keeper; empty to locate it automatically
 * @param heartbeatTimeout the time without a heartbeat after which all workloads are killed
 * @param workloadsMax the maximum number of concurrent workloads
 * @param idleWardensMax the number of idle wardens kept for reuse
 * @param frameBytesMax the maximum size of a command with its environment
 * @param queueBytesMax the maximum size of the requests queued for the keeper
 * @param killTimeout how long a warden may take to kill its workload before it is killed itself
 */
public record KeeperSettings(
    Optional<Path> binary,
    Duration heartbeatTimeout,
    int workloadsMax,
    int idleWardensMax,
    int frameBytesMax,
    int queueBytesMax,
    Duration killTimeout) {
  private static final int WORKLOADS_MAX = 4096;
  private static final int FRAME_BYTES_MIN = 128 << 10;
  private static final int FRAME_BYTES_MAX = 4 << 20;
  private static final int QUEUE_BYTES_MAX = 1 << 30;

  /** Reads {@code mosd.keeper}, and records invalid values as problems of the section. */
  public static KeeperSettings read(ConfigSection section) {
    return new KeeperSettings(
        section.isAuto("path") ? Optional.empty() : Optional.of(Path.of(section.text("path"))),
        section.duration("silence-limit", Duration.ofMillis(100), Duration.ofHours(24)),
        section.integer("bodies-max", 1, WORKLOADS_MAX),
        section.integer("idle-wardens-max", 0, WORKLOADS_MAX),
        (int) section.bytes("frame-bytes-max", FRAME_BYTES_MIN, FRAME_BYTES_MAX),
        (int) section.bytes("queue-bytes-max", FRAME_BYTES_MAX, QUEUE_BYTES_MAX),
        section.duration("kill-patience", Duration.ofMillis(10), Duration.ofHours(1)));
  }
}
