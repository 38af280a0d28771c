package dev.mosey.policy.host;

/** A guest's phase as the scheduler sees it. */
public enum GuestActivity {
  /** Starting, or fetching the blobs needed to start. */
  PREPARING,
  /** Running, or terminating within its grace period. */
  RUNNING,
  /** Frozen in place. */
  FROZEN,
  /** Suspended for the machine's owner, but still able to migrate. */
  SUSPENDED,
  /** Waiting for an absent home, while other jobs use its slot and cores. */
  BLOCKED,
  /** Running while the migration target considers the offer. */
  OFFERED,
  /** Paused in order to leave this node. */
  MOVING,
  /** Not here yet; capacity is reserved for the incoming migration. */
  ARRIVING,
  /** No longer on this node, although the home may not know that yet. */
  LEFT;

  /** True if the guest counts against the slots and cores of the node. */
  public boolean usesSlot() {
    return this != LEFT && this != BLOCKED;
  }
}
