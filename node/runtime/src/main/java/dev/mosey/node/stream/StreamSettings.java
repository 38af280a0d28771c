package dev.mosey.node.stream;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import dev.mosey.node.config.ConfigSection;
import java.time.Duration;

/**
 * Limits for stream connections, from the section {@code mosd.stream}. Each setting is documented
 * in {@code host-reference.conf}.
 *
 * @param connectionsMax the number of blob requests served concurrently, 1 to 4096
 * @param idleTimeout the time without a request after which a connection is closed
 * @param stallTimeout the time without progress after which a transfer reconnects
 * @param fetchesMax the number of blobs fetched concurrently, 1 to 256
 * @param attempts the number of consecutive failures after which a fetch is abandoned, 1 to 100
 * @param attached the limits for attached programs
 */
public record StreamSettings(
    int connectionsMax,
    Duration idleTimeout,
    Duration stallTimeout,
    int fetchesMax,
    int attempts,
    Attached attached) {
  /**
   * Limits for programs with an attached client, from the section {@code attached}.
   *
   * @param clientTimeout how long a program keeps running without its client, 1 s to 1 day
   * @param grace how long a program may take to exit after SIGHUP, 0 to 1 hour
   * @param retention how long the exit status and last output are retained for the client, 1 s to 1
   *     day
   * @param windowBytes the unacknowledged output at which a program blocks, 64 KiB to 1 GiB
   */
  public record Attached(
      Duration clientTimeout, Duration grace, Duration retention, int windowBytes) {
    private static Attached from(ConfigSection section) {
      Duration second = Duration.ofSeconds(1);
      Duration day = Duration.ofDays(1);
      return new Attached(
          section.duration("patience", second, day),
          section.duration("grace", Duration.ZERO, Duration.ofHours(1)),
          section.duration("kept", second, day),
          (int) section.bytes("window", 64L << 10, 1L << 30));
    }
  }

  /** Returns the built-in defaults. */
  public static StreamSettings defaults() {
    return from(ConfigFactory.empty());
  }

  /** Reads {@code mosd.stream}, and records invalid values as problems of the section. */
  public static StreamSettings from(ConfigSection mosd) {
    ConfigSection section = mosd.subsection("stream");
    Duration timeoutMin = Duration.ofMillis(100);
    return new StreamSettings(
        section.integer("connections-max", 1, 4096),
        section.duration("idle", timeoutMin, Duration.ofDays(1)),
        section.duration("stall", timeoutMin, Duration.ofDays(1)),
        section.integer("fetches-max", 1, 256),
        section.integer("attempts", 1, 100),
        Attached.from(section.subsection("attached")));
  }

  /**
   * Reads the settings from a configuration, with defaults for missing values.
   *
   * @throws IllegalArgumentException with a one-line message that lists every problem
   */
  public static StreamSettings from(Config config) {
    return ConfigSection.readOrThrow(config, StreamSettings::from);
  }
}
