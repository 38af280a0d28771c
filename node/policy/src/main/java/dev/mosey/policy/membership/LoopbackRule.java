package dev.mosey.policy.membership;

import dev.mosey.policy.reason.JoinReasons;
import dev.mosey.protocol.id.NodeAddress;
import dev.mosey.protocol.job.Reason;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Keeps nodes with a loopback address out of clusters that span several machines. */
public final class LoopbackRule {
  private LoopbackRule() {}

  /**
   * Returns why a node and the others cannot all reach each other, or null.
   *
   * @param others the HOST:PORT of the other nodes, by name
   * @param isLocalHost tests whether a host is the machine that evaluates the rule
   */
  public static @Nullable Reason violation(
      String node, String address, Map<String, String> others, Predicate<String> isLocalHost) {
    boolean isLoopback = isLoopback(address);
    for (Map.Entry<String, String> other : new TreeMap<>(others).entrySet()) {
      String otherHost = hostOf(other.getValue());
      if (other.getKey().equals(node) || isLoopback == NodeAddress.isLoopback(otherHost)) {
        continue;
      }
      if (isLoopback && !isLocalHost.test(otherHost)) {
        return JoinReasons.loopbackOnly(node, address, other.getKey());
      }
      if (!isLoopback && !isLocalHost.test(hostOf(address))) {
        return JoinReasons.loopbackOnly(other.getKey(), other.getValue(), node);
      }
    }
    return null;
  }

  /** True if the HOST:PORT is a loopback address. */
  public static boolean isLoopback(String address) {
    return NodeAddress.isLoopback(hostOf(address));
  }

  static String hostOf(String address) {
    return NodeAddress.hostOf(address.substring(0, address.lastIndexOf(':')));
  }
}
