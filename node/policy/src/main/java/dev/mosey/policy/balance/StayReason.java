package dev.mosey.policy.balance;

import java.util.Locale;

/** Why a process stays. Names are stable: users' scripts see them in lower case. */
public enum StayReason {
  /** Nothing runs here that could go. */
  NO_CANDIDATE("no task on this node can migrate"),
  /** Its job said {@code --move never}. */
  CANNOT_MOVE("migration is off for this job; submit it with '--move live'"),
  /** Its owner locked it. */
  LOCKED("the job is locked to this node (--lock)"),
  /** It starts or moves. */
  NOT_SETTLED("the task is still starting or is already migrating"),
  /** It is kept from running, and moves for that reason or not at all. */
  FOR_OWNER(
      "the task is suspended while the node's owner is active, and will migrate if that lasts"),
  /** The task migrated to its home because remote file access dominated its run time. */
  NEAR_FILES("the task returned to its home node because it mostly waited for remote files"),
  /** Minimum residency. */
  RESIDENT_TOO_SHORT("the task arrived only recently (residency)"),
  /** After a failed move. */
  BACKING_OFF("the last migration failed; waiting before the next try"),
  /** Image above the bound. */
  TOO_BIG("the checkpoint is too large to migrate automatically (cost.image-max)"),
  /** Nobody known freshly. */
  NO_FRESH_PEER("no other open node has reported its load recently (report-age-max)"),
  /** Nobody with room that is allowed. */
  NO_ROOM("no other eligible node has a free slot and enough free resources"),
  /** Processor or C library of all that are allowed would not do for what runs. */
  OTHER_MACHINES("no other eligible node can restore the task"),
  /** Not enough difference. */
  BELOW_DIFFERENTIAL("no other node has a sufficiently lower load (differential)"),
  /** It does not pay. */
  GAIN_TOO_SMALL("the expected gain is too small for the cost of a migration"),
  /** After moves that did not pay. */
  CAUTIOUS(
      "recent migrations saved less time than predicted, so a larger gain is required for now"),
  /** Bounds of a round. */
  ROUND_FULL("other tasks used up the migrations allowed in this balancing round"),
  /** Chance, against herds. */
  LEFT_TO_OTHERS(
      "several nodes compete for the same free capacity, and this node yielded in this round"),
  /** Switched by mosctl stay. */
  NODE_STAYS("migration away from this node is off ('mosctl stay' or 'mosctl lstay')"),
  /** Switched by the tune policy. */
  POLICY_STATIC("the current balancing policy does not migrate tasks automatically");

  private final String sentence;

  StayReason(String sentence) {
    this.sentence = sentence;
  }

  /** The reason as a stable word. */
  public String word() {
    return name().toLowerCase(Locale.ROOT);
  }

  /** The reason as a sentence. */
  public String sentence() {
    return sentence;
  }
}
