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
  private final long timeoutMillis;
  private final Map<NodeName, Claim> claims = new HashMap<>();

  /**
   * A newcomer's claim to a member's name.
   *
   * @param address the newcomer's address
   * @param sinceMillis when the newcomer first appeared
   * @param confirmedAliveMillis the send time of the latest hello to which the existing member
   *     replied
   */
  private record Claim(String address, long sinceMillis, long confirmedAliveMillis) {}

  /** The classification of a newcomer. */
  enum Verdict {
    /** The caller should send a hello to the existing member and wait for the newcomer to retry. */
    UNDECIDED,
    /** The existing member is alive, so the newcomer is a copy. */
    DUPLICATE,
    /** The newcomer is a later session of the member. */
    SUCCESSOR
  }

  /**
   * Creates a detector.
   *
   * @param timeoutMillis how long a member may take to reply, and also how long its reply stays
   *     valid
   */
  DuplicateNodeDetector(long timeoutMillis) {
    this.timeoutMillis = timeoutMillis;
  }

  /** Classifies a node that uses a member's name from a different address. */
  Verdict classify(NodeName name, String address, long nowMillis) {
    Claim claim = claims.get(name);
    if (claim != null && claim.confirmedAliveMillis() >= claim.sinceMillis()) {
      if (nowMillis - claim.confirmedAliveMillis() <= timeoutMillis) {
        return Verdict.DUPLICATE;
      }
      claim = null;
    }
    if (claim == null || !claim.address().equals(address)) {
      claims.put(name, new Claim(address, nowMillis, Long.MIN_VALUE));
      return Verdict.UNDECIDED;
    }
    if (nowMillis - claim.sinceMillis() <= timeoutMillis) {
      return Verdict.UNDECIDED;
    }
    claims.remove(name);
    return Verdict.SUCCESSOR;
  }

  /** Records that the member replied, from its known address, to a hello sent at the given time. */
  void recordReply(NodeName name, long sentMillis) {
    claims.computeIfPresent(
        name,
        (key, claim) ->
            new Claim(
                claim.address(),
                claim.sinceMillis(),
                Math.max(claim.confirmedAliveMillis(), sentMillis)));
  }
}
