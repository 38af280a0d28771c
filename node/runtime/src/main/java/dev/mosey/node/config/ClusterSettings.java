package dev.mosey.node.config;

import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Duration;
import java.util.HexFormat;

/**
 * Settings for node discovery and failure detection. See {@code mosd.cluster} in {@code
 * reference.conf}.
 *
 * @param heartbeatInterval the time between heartbeats
 * @param heartbeatPause the longest gap in heartbeats that does not count as a failure
 * @param stableAfter how long the membership must be unchanged before unreachable nodes are removed
 * @param gossipInterval the time between rounds of membership gossip
 * @param discoveryInterval the time between rounds of hellos to the seeds and known members while
 *     joining
 * @param joinTimeout how long to wait for an accepted join to complete before trying again
 * @param messageBytes the size above which a message between nodes is split into fragments
 * @param shared whether this is a multi-user cluster ({@code mosd.users.shared})
 */
public record ClusterSettings(
    Duration heartbeatInterval,
    Duration heartbeatPause,
    Duration stableAfter,
    Duration gossipInterval,
    Duration discoveryInterval,
    Duration joinTimeout,
    int messageBytes,
    boolean shared) {
  /** The prefix of the digest of a multi-user cluster. */
  public static final String SHARED_PREFIX = "shared-";

  private static final int MESSAGE_BYTES_MIN = 4 * 1024;
  private static final int MESSAGE_BYTES_MAX = 192 * 1024;
  private static final int DIGEST_CHARACTERS = 16;

  static ClusterSettings read(ConfigSection section, boolean shared) {
    ClusterSettings settings =
        new ClusterSettings(
            section.duration("heartbeat-interval", Duration.ofMillis(50), Duration.ofSeconds(10)),
            section.duration("heartbeat-pause", Duration.ofMillis(200), Duration.ofMinutes(5)),
            section.duration("stable-after", Duration.ofSeconds(1), Duration.ofMinutes(10)),
            section.duration("gossip-interval", Duration.ofMillis(50), Duration.ofSeconds(10)),
            section.duration("knock-interval", Duration.ofMillis(50), Duration.ofMinutes(1)),
            section.duration("join-patience", Duration.ofSeconds(1), Duration.ofMinutes(5)),
            (int) section.bytes("message-bytes", MESSAGE_BYTES_MIN, MESSAGE_BYTES_MAX),
            shared);
    if (settings.heartbeatPause.compareTo(settings.heartbeatInterval.multipliedBy(2)) < 0) {
      section.addError(
          section.isSet("heartbeat-pause") ? "heartbeat-pause" : "heartbeat-interval",
          "mosd.cluster.heartbeat-pause is less than twice heartbeat-interval, so healthy nodes"
              + " would appear unreachable",
          "set heartbeat-pause to at least "
              + settings.heartbeatInterval.multipliedBy(2).toMillis()
              + "ms");
    }
    return settings;
  }

  /**
   * Returns a digest of the settings on which all members must agree: failure detection, removal of
   * unreachable nodes, maximum message size and multi-user mode. A node with a different digest
   * cannot join.
   */
  public String digest() {
    String input =
        heartbeatInterval + " " + heartbeatPause + " " + stableAfter + " " + messageBytes;
    try {
      byte[] hash =
          MessageDigest.getInstance("SHA-256").digest(input.getBytes(StandardCharsets.UTF_8));
      return (shared ? SHARED_PREFIX : "")
          + HexFormat.of().formatHex(hash).substring(0, DIGEST_CHARACTERS);
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException(e);
    }
  }
}
