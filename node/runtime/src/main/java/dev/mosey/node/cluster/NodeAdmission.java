package dev.mosey.node.cluster;

import dev.mosey.node.config.ClusterSettings;
import dev.mosey.policy.reason.JoinReasons;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.wire.Hello;
import java.util.Map;
import java.util.Objects;

/** Decides whether the sender of a hello may join the cluster. */
final class NodeAdmission {
  static final int PROTOCOL = 1;

  /** The oldest protocol version that this node accepts. */
  private static final int PROTOCOL_LEAST = 1;

  private NodeAdmission() {}

  /**
   * Returns the reason to refuse the sender of a hello, or null to admit it.
   *
   * @param own this node's own hello
   * @param stores the store id of each member's job records
   */
  static Reason refusal(
      HostId self, Hello own, Map<NodeName, String> stores, HostId from, Hello hello) {
    if (hello.protocol() < PROTOCOL_LEAST) {
      return JoinReasons.oldProtocol(self.node(), hello.protocol(), PROTOCOL_LEAST);
    }
    String store = hello.books() == null ? null : hello.books().storeId();
    boolean likeMe = from.node().equals(self.node());
    String known = likeMe ? own.books().storeId() : stores.get(from.node());
    if (known != null && !Objects.equals(known, store)) {
      return JoinReasons.nameTaken(from.node());
    }
    if (likeMe) {
      return JoinReasons.duplicate(from.node(), "this address");
    }
    if (isShared(own) != isShared(hello)) {
      return JoinReasons.sharingDiffers(self.node(), isShared(hello));
    }
    if (!own.settings().equals(hello.settings())) {
      return JoinReasons.settingsDiffer(self.node());
    }
    return null;
  }

  private static boolean isShared(Hello hello) {
    return hello.settings() != null && hello.settings().startsWith(ClusterSettings.SHARED);
  }
}
