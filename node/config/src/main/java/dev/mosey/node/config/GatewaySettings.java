package dev.mosey.node.config;

import dev.mosey.policy.files.FilesMode;
import dev.mosey.protocol.job.MoveMode;
import java.time.Duration;
import java.util.List;

/**
 * Limits and defaults of the HTTP API ({@code mosd.gateway}).
 *
 * @param bodyBytesMax the setting {@code body-bytes}
 * @param defaultMoveMode the setting {@code commands-move}
 * @param eventLogCapacity the setting {@code events-kept}
 * @param eventWatchersMax the setting {@code event-watchers}
 * @param eventStallTimeout the setting {@code event-patience}
 */
public record GatewaySettings(
    long bodyBytesMax,
    Duration bodyTimeout,
    Duration askTimeout,
    Duration callTimeout,
    Duration leaseShort,
    Duration leaseLong,
    Duration grace,
    MoveMode defaultMoveMode,
    FilesMode files,
    int eventLogCapacity,
    int eventWatchersMax,
    Duration eventHeartbeat,
    Duration eventStallTimeout,
    List<String> engines,
    Duration keyOverlap,
    Links links) {
  /**
   * Settings for measuring the links to other nodes ({@code mosd.gateway.links}).
   *
   * @param refreshInterval the setting {@code every}
   */
  public record Links(Duration refreshInterval, Duration pause, int bytes) {
    static Links read(ConfigSection section) {
      return new Links(
          section.duration("every"), section.duration("pause"), section.bytesAsInt("bytes"));
    }
  }

  private static MoveMode parseMoveMode(String value) {
    return switch (value) {
      case "never" -> MoveMode.NEVER;
      case "restart" -> MoveMode.RESTART;
      case "live" -> MoveMode.LIVE;
      default ->
          throw new IllegalArgumentException(
              "expected never, restart or live, not '" + value + "'");
    };
  }

  static GatewaySettings read(ConfigSection section) {
    return new GatewaySettings(
        section.bytes("body-bytes"),
        section.duration("body-timeout"),
        section.duration("ask-timeout"),
        section.duration("call-timeout"),
        section.duration("lease-short"),
        section.duration("lease-long"),
        section.duration("grace"),
        section.parse("commands-move", GatewaySettings::parseMoveMode),
        section.parse("files", FilesMode::parse),
        section.integer("events-kept"),
        section.integer("event-watchers"),
        section.duration("event-heartbeat"),
        section.duration("event-patience"),
        section.list("engines"),
        section.duration("key-overlap"),
        Links.read(section.subsection("links")));
  }
}
