package dev.mosey.policy.lease;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Witnesses;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;

/**
 * A node's record of lease extensions, both as a witness and as a host. Nothing is durable: a new
 * daemon assumes that its predecessor acknowledged an extension just before it stopped. All times
 * are on this node's boot-time clock.
 */
public final class ExtensionLog {
  private static final long RESEND_MILLIS = 500;

  private record Key(NodeName home, NodeName node) {}

  private final Map<Key, Long> extendedByHost = new HashMap<>();
  private final Map<Key, Long> requestedByWitness = new HashMap<>();
  private final Map<Key, Long> acknowledgedByWitness = new HashMap<>();
  private final long startMillis;

  /** Creates the log of a daemon that started at this time. */
  public ExtensionLog(long startMillis) {
    this.startMillis = startMillis;
  }

  /** Returns an independent copy. */
  public ExtensionLog copy() {
    ExtensionLog copy = new ExtensionLog(startMillis);
    copy.extendedByHost.putAll(extendedByHost);
    copy.requestedByWitness.putAll(requestedByWitness);
    copy.acknowledgedByWitness.putAll(acknowledgedByWitness);
    return copy;
  }

  /** Records that a host, which may be this node, is extending its leases from a home. */
  public void recordExtension(NodeName home, NodeName host, long nowMillis) {
    extendedByHost.put(new Key(home, host), nowMillis);
  }

  /** Returns the latest time at which this node may have taken part in such an extension. */
  public long lastExtensionMillis(NodeName home, NodeName host) {
    return extendedByHost.getOrDefault(new Key(home, host), startMillis);
  }

  /** True unless a request was sent to the witness a moment ago. */
  public boolean isRequestDue(NodeName home, NodeName witness, long nowMillis) {
    return requestedByWitness.getOrDefault(new Key(home, witness), Long.MIN_VALUE)
        <= nowMillis - RESEND_MILLIS;
  }

  /** Records that a request is being sent. */
  public void recordRequest(NodeName home, NodeName witness, long nowMillis) {
    requestedByWitness.put(new Key(home, witness), nowMillis);
  }

  /** Records that a witness has received the request that was sent at this time. */
  public void recordAcknowledgement(NodeName home, NodeName witness, long sentMillis) {
    acknowledgedByWitness.merge(new Key(home, witness), sentMillis, Math::max);
  }

  /** Returns the latest send time that a quorum has acknowledged, or -1 if there is none. */
  public long acknowledgedMillis(NodeName home, Witnesses witnesses, long nowMillis) {
    if (witnesses.hostQuorum() == 0) {
      return nowMillis;
    }
    return witnesses.nodes().stream()
        .map(witness -> acknowledgedByWitness.getOrDefault(new Key(home, witness), -1L))
        .sorted(Comparator.reverseOrder())
        .toList()
        .get(witnesses.hostQuorum() - 1);
  }
}
