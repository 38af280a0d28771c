package dev.mosey.node.cluster;

import dev.mosey.protocol.id.NodeName;
import java.util.HashMap;
import java.util.Map;

/**
 * Distinguishes a member that restarted at a new address from a copy of its data directory that
 * runs beside it; both have the same name and store id. The newcomer is admitted if the existing
 * member does not reply in time, and refused if the member replies to a hello sent after the
 * newcomer appeared. Confined to the {@link Membership} actor.
 */
final class DuplicateNodeDetector {
  private final long patienceMillis;
  private final Map<NodeName, Case> cases = new HashMap<>();

  /**
   * A newcomer's claim to a member's name.
   *
   * @param address the newcomer's address
   * @param sinceMillis when the newcomer first appeared
   * @param answeredMillis the send time of the latest hello to which the existing member replied
   */
  private record Case(String address, long sinceMillis, long answeredMillis) {}

  /** The classification of a newcomer. */
  enum Verdict {
    /** The caller should send a hello to the existing member and wait for the newcomer to retry. */
    ASK,
    /** The existing member is alive, so the newcomer is a copy. */
    RIVAL,
    /** The newcomer is a later session of the member. */
    SUCCESSOR
  }

  /**
   * Creates a detector.
   *
   * @param patienceMillis how long a member may take to reply, and also how long its reply stays
   *     valid
   */
  DuplicateNodeDetector(long patienceMillis) {
    this.patienceMillis = patienceMillis;
  }

  /** Classifies a node that uses a member's name from a different address. */
  Verdict judge(NodeName name, String address, long nowMillis) {
    Case known = cases.get(name);
    if (known != null && known.answeredMillis() >= known.sinceMillis()) {
      if (nowMillis - known.answeredMillis() <= patienceMillis) {
        return Verdict.RIVAL;
      }
      known = null;
    }
    if (known == null || !known.address().equals(address)) {
      cases.put(name, new Case(address, nowMillis, Long.MIN_VALUE));
      return Verdict.ASK;
    }
    if (nowMillis - known.sinceMillis() <= patienceMillis) {
      return Verdict.ASK;
    }
    cases.remove(name);
    return Verdict.SUCCESSOR;
  }

  /** Records that the member replied, from its known address, to a hello sent at the given time. */
  void answered(NodeName name, long askedMillis) {
    cases.computeIfPresent(
        name,
        (n, known) ->
            new Case(
                known.address(),
                known.sinceMillis(),
                Math.max(known.answeredMillis(), askedMillis)));
  }
}
