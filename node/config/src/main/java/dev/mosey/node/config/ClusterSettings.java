package dev.mosey.node.config;

import dev.mosey.protocol.id.Sha256;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HexFormat;

/**
 * Settings for node discovery and failure detection ({@code mosd.cluster}).
 *
 * @param discoveryInterval the setting {@code knock-interval}
 * @param joinTimeout the setting {@code join-patience}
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

  private static final int DIGEST_CHARACTERS = 16;

  static ClusterSettings read(ConfigSection section, boolean shared) {
    ClusterSettings settings =
        new ClusterSettings(
            section.duration("heartbeat-interval"),
            section.duration("heartbeat-pause"),
            section.duration("stable-after"),
            section.duration("gossip-interval"),
            section.duration("knock-interval"),
            section.duration("join-patience"),
            section.bytesAsInt("message-bytes"),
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

    byte[] hash = Sha256.newDigest().digest(input.getBytes(StandardCharsets.UTF_8));
    return (shared ? SHARED_PREFIX : "")
        + HexFormat.of().formatHex(hash).substring(0, DIGEST_CHARACTERS);
  }
}
