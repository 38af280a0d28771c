package dev.mosey.node.config;

import dev.mosey.policy.files.FilesMode;
import dev.mosey.protocol.job.MoveMode;
import java.time.Duration;
import java.util.List;

/**
 * Limits and defaults of the HTTP API.
 *
 * @param bodyBytesMax the maximum request body size, except for blob uploads and task lists
 * @param bodyTimeout how long to wait for more data of a request body
 * @param askTimeout how long to wait for a local actor's reply
 * @param callTimeout how long to wait for another node's reply
 * @param leaseShort the default lease for tasks that are cheap to resume
 * @param leaseLong the default lease for commands that would lose their progress
 * @param grace the default time between SIGTERM and SIGKILL
 * @param defaultMoveMode the default migration mode for commands
 * @param files the default for {@code --files}, which selects how hosts access the working
 *     directory
 * @param eventLogCapacity how many events are retained for reconnecting clients
 * @param eventWatchersMax the maximum number of concurrent event stream clients
 * @param eventHeartbeat the time between heartbeats on an event stream
 * @param eventStallTimeout how long a client may go without reading before it is disconnected
 * @param engines the programs to detect and report as features
 * @param keyOverlap how long the old key is still accepted after all nodes have switched to a new
 *     one
 * @param links the settings for measuring links to other nodes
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
   * @param refreshInterval the age at which a measurement is repeated; 0 means only on request
   * @param pause the minimum time between two measurements by a node
   * @param bytes the size of the synthetic test image
   */
  public record Links(Duration refreshInterval, Duration pause, int bytes) {
    static Links read(ConfigSection section) {
      return new Links(
          section.duration("every", Duration.ZERO, Duration.ofDays(7)),
          section.duration("pause", Duration.ofSeconds(1), Duration.ofHours(24)),
          (int) section.bytes("bytes", 64 * 1024, 256 << 20));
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

  /** Reads {@code mosd.gateway} and reports errors through the section. */
  public static GatewaySettings read(ConfigSection section) {
    return new GatewaySettings(
        section.bytes("body-bytes", 4 * 1024, 64 * 1024 * 1024),
        section.duration("body-timeout", Duration.ofMillis(100), Duration.ofMinutes(5)),
        section.duration("ask-timeout", Duration.ofMillis(100), Duration.ofMinutes(1)),
        section.duration("call-timeout", Duration.ofMillis(100), Duration.ofMinutes(1)),
        section.duration("lease-short", Duration.ofSeconds(1), Duration.ofHours(1)),
        section.duration("lease-long", Duration.ofSeconds(1), Duration.ofDays(7)),
        section.duration("grace", Duration.ZERO, Duration.ofHours(1)),
        section.parse("commands-move", GatewaySettings::parseMoveMode),
        section.parse("files", FilesMode::parse),
        section.integer("events-kept", 10, 1_000_000),
        section.integer("event-watchers", 1, 10_000),
        section.duration("event-heartbeat", Duration.ofMillis(100), Duration.ofMinutes(1)),
        section.duration("event-patience", Duration.ofMillis(500), Duration.ofMinutes(10)),
        section.list("engines"),
        section.duration("key-overlap", Duration.ZERO, Duration.ofHours(1)),
        Links.read(section.subsection("links")));
  }
}
