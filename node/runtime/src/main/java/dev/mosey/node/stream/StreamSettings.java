package dev.mosey.node.stream;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import dev.mosey.node.config.ConfigSection;
import java.time.Duration;

/**
 * Limits for stream connections, from the section {@code mosd.stream}.
 *
 * @param idleTimeout the setting {@code idle}
 * @param stallTimeout the setting {@code stall}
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
   * @param clientTimeout the setting {@code patience}
   * @param retention the setting {@code kept}
   * @param windowBytes the setting {@code window}
   */
  public record Attached(
      Duration clientTimeout, Duration grace, Duration retention, int windowBytes) {
    private static Attached from(ConfigSection section) {
      return new Attached(
          section.duration("patience"),
          section.duration("grace"),
          section.duration("kept"),
          section.bytesAsInt("window"));
    }
  }

  /** Returns the built-in defaults. */
  public static StreamSettings defaults() {
    return from(ConfigFactory.empty());
  }

  /** Reads {@code mosd.stream}, and records invalid values as problems of the section. */
  public static StreamSettings from(ConfigSection mosd) {
    ConfigSection section = mosd.subsection("stream");
    return new StreamSettings(
        section.integer("connections-max"),
        section.duration("idle"),
        section.duration("stall"),
        section.integer("fetches-max"),
        section.integer("attempts"),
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
