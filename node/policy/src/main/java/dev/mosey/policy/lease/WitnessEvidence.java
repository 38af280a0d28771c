package dev.mosey.policy.lease;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Witnesses;
import dev.mosey.protocol.wire.WitnessReply;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/**
 * The replies that a home has received from witnesses. If a quorum acknowledged no extension for a
 * whole lease, the lease had expired at the end of that period, and only the home can revive it.
 */
public final class WitnessEvidence {
  /** A period without extensions, on the home's boot-time clock. */
  public record QuietPeriod(long fromMillis, long untilMillis) {
    long millis() {
      return untilMillis - fromMillis;
    }
  }

  private record Key(NodeName host, NodeName witness) {}

  private final Map<Key, QuietPeriod> periods = new HashMap<>();
  private final Map<NodeName, Long> longestQuietMillisByHost = new HashMap<>();

  /** Returns an independent copy. */
  public WitnessEvidence copy() {
    WitnessEvidence copy = new WitnessEvidence();
    copy.periods.putAll(periods);
    copy.longestQuietMillisByHost.putAll(longestQuietMillisByHost);
    return copy;
  }

  /**
   * Records a reply. The witness answered at an unknown point of the round trip, so the period is
   * shortened at both ends.
   *
   * @param openedMillis when the job records were opened
   */
  public void record(WitnessReply reply, long receivedMillis, long openedMillis) {
    NodeName host = reply.request().host();
    QuietPeriod period =
        new QuietPeriod(
            receivedMillis - reply.sinceExtensionMillis(), reply.request().sentMillis());
    if (reply.witness().equals(host)) {
      longestQuietMillisByHost.merge(
          host, Math.min(period.millis(), period.untilMillis() - openedMillis), Math::max);
    } else {
      periods.put(new Key(host, reply.witness()), period);
    }
  }

  /** Returns the period that a witness last reported for a host, or null. */
  public QuietPeriod period(NodeName host, NodeName witness) {
    return periods.get(new Key(host, witness));
  }

  /**
   * True if the witnesses prove that an attempt's lease has expired.
   *
   * @param expiryMillis when the last lease that the home granted expired
   * @param waitMillis the lease duration with the home's safety margins
   */
  public boolean confirmsExpiry(
      NodeName host, Witnesses witnesses, long expiryMillis, long waitMillis) {
    List<QuietPeriod> reported =
        witnesses.nodes().stream()
            .map(witness -> period(host, witness))
            .filter(Objects::nonNull)
            .toList();
    for (QuietPeriod candidate : reported) {
      long end = candidate.untilMillis();
      long confirmations =
          reported.stream()
              .filter(
                  period -> period.fromMillis() <= end - waitMillis && period.untilMillis() >= end)
              .count();
      if (end >= expiryMillis && confirmations >= witnesses.homeQuorum()) {
        return true;
      }
    }
    return false;
  }

  /**
   * True if the host itself has reported such a long quiet period since the job records were
   * opened.
   */
  public boolean hasStoppedExtending(NodeName host, long waitMillis) {
    return longestQuietMillisByHost.getOrDefault(host, 0L) >= waitMillis;
  }
}
