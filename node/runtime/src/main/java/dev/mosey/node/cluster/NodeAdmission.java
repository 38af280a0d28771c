package dev.mosey.node.cluster;

import dev.mosey.node.config.ClusterSettings;
import dev.mosey.node.config.NetworkSettings;
import dev.mosey.policy.membership.LoopbackRule;
import dev.mosey.policy.reason.JoinReasons;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.wire.Hello;
import dev.mosey.protocol.wire.NodeRecord;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;

/** Decides whether the sender of a hello may join the cluster. */
final class NodeAdmission {
  static final int PROTOCOL_VERSION = 1;

  /** The oldest protocol version that this node accepts. */
  private static final int PROTOCOL_VERSION_MIN = 1;

  private NodeAdmission() {}

  /**
   * Returns the reason to refuse the sender of a hello, or null to admit it.
   *
   * @param localHello this node's own hello
   * @param storeIds the store id of each member's job records
   */
  static Reason refusalReason(
      HostId self, Hello localHello, Map<NodeName, String> storeIds, HostId sender, Hello hello) {
    if (hello.protocol() < PROTOCOL_VERSION_MIN) {
      return JoinReasons.oldProtocol(self.node(), hello.protocol(), PROTOCOL_VERSION_MIN);
    }
    String storeId = hello.books() == null ? null : hello.books().storeId();
    boolean hasOurName = sender.node().equals(self.node());
    String expectedStoreId =
        hasOurName ? localHello.books().storeId() : storeIds.get(sender.node());
    if (expectedStoreId != null && !Objects.equals(expectedStoreId, storeId)) {
      return JoinReasons.nameTaken(sender.node());
    }
    if (hasOurName) {
      return JoinReasons.duplicate(sender.node(), "this address");
    }
    if (isMultiUser(localHello) != isMultiUser(hello)) {
      return JoinReasons.sharingDiffers(self.node(), isMultiUser(hello));
    }
    if (!localHello.settings().equals(hello.settings())) {
      return JoinReasons.settingsDiffer(self.node());
    }
    return null;
  }

  /**
   * Returns the reason to refuse a non-member because of the nodes that this one remembers, or
   * null.
   *
   * @param selfAddress this node's HOST:PORT
   */
  static Reason conflictWithKnownMembers(
      String selfAddress,
      Map<NodeName, NodeRecord> knownMembers,
      MemberRegistry.ReceivedHello received) {
    NodeName name = received.sender().node();
    Hello hello = received.hello();
    NodeRecord namesake = knownMembers.get(name);
    // A sender that remembers members was admitted before, so this node missed a 'mosctl forget'.
    if (namesake != null
        && !namesake.hostOnly()
        && hello.members().isEmpty()
        && hello.books() != null
        && !hello.books().storeId().equals(namesake.storeId())) {
      return JoinReasons.nameReserved(name);
    }
    if (!LoopbackRule.isLoopback(received.address()) || LoopbackRule.isLoopback(selfAddress)) {
      return null;
    }
    Map<String, String> addresses = new HashMap<>();
    knownMembers.values().forEach(known -> addresses.put(known.name().value(), known.address()));
    return LoopbackRule.violation(
        name.value(), received.address(), addresses, NetworkSettings::isLocalAddress);
  }

  private static boolean isMultiUser(Hello hello) {
    return hello.settings() != null && hello.settings().startsWith(ClusterSettings.SHARED_PREFIX);
  }
}
