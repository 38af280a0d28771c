package dev.mosey.node.stream;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import dev.mosey.node.config.ConfigSection;
import java.time.Duration;

/**
 * Bounds of the blob connections: section {@code mosd.stream} of {@code host-reference.conf}, where
 * each is explained.
 *
 * @param connectionsMax requests for blobs served at once, 1 to 4096
 * @param idle a connection that asks for nothing for so long is closed
 * @param stall a transfer that makes no progress for so long is broken off and resumed
 * @param fetchesMax blobs fetched at once, 1 to 256
 * @param attempts how often a broken fetch is resumed before it is given up, 1 to 100
 * @param attached bounds of programs with a client
 */
public record StreamSettings(
    int connectionsMax,
    Duration idle,
    Duration stall,
    int fetchesMax,
    int attempts,
    Attached attached) {
  /**
   * Bounds of programs whose streams a client holds: section {@code attached}.
   *
   * @param patience how long such a program goes on without its client, 1 s to 1 day
   * @param grace how long it may take to end when it was hung up on, 0 to 1 hour
   * @param kept how long its end and last output are kept for its client, 1 s to 1 day
   * @param windowBytes so much output is kept for its client before it stands still, 64 KiB to 1
   *     GiB
   */
  public record Attached(Duration patience, Duration grace, Duration kept, int windowBytes) {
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

  /** The defaults as shipped. */
  public static StreamSettings defaults() {
    return from(ConfigFactory.empty());
  }

  /** Reads {@code mosd.stream}; what is wrong goes to the problems of the section. */
  public static StreamSettings from(ConfigSection mosd) {
    ConfigSection section = mosd.in("stream");
    Duration least = Duration.ofMillis(100);
    return new StreamSettings(
        section.whole("connections-max", 1, 4096),
        section.duration("idle", least, Duration.ofDays(1)),
        section.duration("stall", least, Duration.ofDays(1)),
        section.whole("fetches-max", 1, 256),
        section.whole("attempts", 1, 100),
        Attached.from(section.in("attached")));
  }

  /**
   * The same from any settings, filled with the defaults.
   *
   * @throws IllegalArgumentException with one line that names every problem
   */
  public static StreamSettings from(Config config) {
    return ConfigSection.checked(config, StreamSettings::from);
  }
}
