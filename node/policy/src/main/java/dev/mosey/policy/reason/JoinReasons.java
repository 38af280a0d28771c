package dev.mosey.policy.reason;

import dev.mosey.policy.platform.Firewall;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Reason;

/** Reasons why a node cannot join its cluster, shown on the joining node. */
public final class JoinReasons {
  public static final Reason STUCK =
      new Reason(Cause.OTHER, "its previous cluster membership did not shut down");

  private JoinReasons() {}

  /** The only node that answered uses a different key. */
  public static Reason wrongKey(String address) {
    return new Reason(Cause.WRONG_KEY, address + " belongs to a cluster with another key");
  }

  /** A known node uses a different key, because one side has missed a rotation. */
  public static Reason otherKey(NodeName node, String address) {
    return new Reason(
        Cause.WRONG_KEY, node + " at " + wrongKey(address).text() + "; " + otherKeyAdvice());
  }

  /** Says how to reunite nodes that have different keys. */
  public static String otherKeyAdvice() {
    return "run 'moskey invite' on a node with the new key, and its join command with --replace on"
        + " each node with the old one";
  }

  /** A node is known to be up, but connections to its address fail with this error. */
  public static Reason portBlocked(
      String from, String to, String address, String error, Firewall firewall) {
    String port = address.substring(address.lastIndexOf(':') + 1);
    return new Reason(
        Cause.PORT_BLOCKED,
        "%s is up, but %s cannot reach it at %s: %s; open the port on %s, for example with %s"
            .formatted(to, from, address, error, to, firewall.openPort(port)));
  }

  /**
   * A member with different job records already uses the name. Older nodes match on the first three
   * words of the text.
   */
  public static Reason nameTaken(NodeName name) {
    return new Reason(
        Cause.NAME_TAKEN,
        "another node called "
            + name
            + ", with other job records, belongs to the cluster"
            + forgetAdvice(name));
  }

  /** The cluster remembers an absent node with this name and different job records. */
  public static Reason nameReserved(NodeName name) {
    return new Reason(
        Cause.NAME_TAKEN,
        "another node called " + name + ", with other job records, is away" + forgetAdvice(name));
  }

  private static String forgetAdvice(NodeName name) {
    return "; if its data is gone, run 'mosctl forget " + name + "' on a member";
  }

  /** Two members reach each other only through a third. */
  public static Reason routeBroken(NodeName node, NodeName peer, NodeName relay) {
    return new Reason(
        Cause.PORT_BLOCKED,
        peer
            + " is up, but "
            + node
            + " reaches it only through "
            + relay
            + "; check the routes and firewalls between them");
  }

  /** A node with a loopback address cannot share a cluster with a node on another machine. */
  public static Reason loopbackOnly(String node, String address, String remoteNode) {
    return new Reason(
        Cause.ADDRESS_UNUSABLE,
        "%s listens only on %s, which %s cannot reach from another machine; start %s with %s"
            .formatted(node, address, remoteNode, node, "--host auto (MOSD_HOST=auto)"));
  }

  /** The machine is offline, or only on networks where the cluster is not. */
  public static Reason noNetwork(NodeName node) {
    return new Reason(
        Cause.ADDRESS_UNUSABLE,
        node
            + " is not connected to its cluster's network, and runs only its own jobs until it is");
  }

  /** The machine has no address that this setting permits. */
  public static Reason addressGone(NodeName node, String setting, String value) {
    return new Reason(
        Cause.ADDRESS_UNUSABLE,
        node
            + " has no address that matches "
            + setting
            + " = "
            + value
            + ", and runs only its own jobs; connect that network, or set "
            + setting
            + " = auto");
  }

  /** The node cannot open its ports on its new address. */
  public static Reason cannotListen(NodeName node, String error) {
    return new Reason(Cause.ADDRESS_UNUSABLE, node + " cannot use its new address: " + error);
  }

  /** A member reports why another node has not been admitted. */
  public static Reason notAdmitted(NodeName node, String address, String reason) {
    return new Reason(Cause.OTHER, node + " at " + address + " cannot join: " + reason);
  }

  /** A copy of the node's data directory is in use at this address. */
  public static Reason duplicate(NodeName name, String address) {
    return new Reason(
        Cause.DUPLICATE_NODE,
        "a node called " + name + " with the same job records is already running at " + address);
  }

  /** The member no longer supports the joining node's protocol. */
  public static Reason oldProtocol(NodeName member, int version, int oldestVersion) {
    return new Reason(
        Cause.INCOMPATIBLE_NODE,
        member
            + " requires protocol version "
            + oldestVersion
            + " or later; this node has "
            + version);
  }

  /** Only one of the two nodes runs jobs for several users. */
  public static Reason sharingDiffers(NodeName member, boolean isSharedHere) {
    String values = isSharedHere ? "enabled here but not on " : "disabled here but not on ";
    return new Reason(
        Cause.INCOMPATIBLE_NODE,
        "mosd.users.shared is " + values + member + "; all members need the same value");
  }

  /** The digests of the cluster-wide settings differ. */
  public static Reason settingsDiffer(NodeName member) {
    return new Reason(
        Cause.INCOMPATIBLE_NODE,
        "the settings under mosd.cluster differ from those of "
            + member
            + "; all members need the same values");
  }

  /** A member rejected the join request for this reason. */
  public static Reason rejectedBy(NodeName member, Reason reason) {
    return new Reason(reason.cause(), "rejected by " + member + ": " + reason.text());
  }

  /** Returns a suggested fix for a cause, or null if the reason's text already includes one. */
  public static String hint(Cause cause) {
    if (cause == Cause.WRONG_KEY) {
      return "run moskey invite on a member, then run the moskey join line that it prints here";
    }
    return cause == Cause.NAME_TAKEN
        ? "choose another name with --name NAME (mosd and moskey join); if the other node is gone"
            + " for good, run mosctl forget on a member"
        : null;
  }
}
