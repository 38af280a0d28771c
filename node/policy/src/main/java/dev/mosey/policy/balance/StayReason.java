package dev.mosey.policy.balance;

import java.util.Locale;

/**
 * The reasons why a task does not migrate. The names are stable, because users' scripts see them in
 * lower case.
 */
public enum StayReason {
  NO_CANDIDATE("no task on this node can migrate"),
  /** The job was submitted with {@code --move never}. */
  CANNOT_MOVE("migration is off for this job; submit it with '--move transparent'"),
  LOCKED("the job is locked to this node (--lock)"),
  NOT_SETTLED("the task is still starting or is already migrating"),
  /** The task is suspended for the node's owner, and migrates for no other reason meanwhile. */
  FOR_OWNER(
      "the task is suspended while the node's owner is active, and will migrate if that lasts"),
  /** The task migrated to its home because remote file access dominated its run time. */
  NEAR_FILES("the task returned to its home node because it mostly waited for remote files"),
  HOME_UNREACHABLE("the task's home node, which records each migration, is unreachable"),
  RESIDENT_TOO_SHORT("the task arrived only recently (residency)"),
  SLEEPING("the task uses almost no CPU time, so it would not run faster elsewhere"),
  BACKING_OFF("the last migration failed; waiting before the next try"),
  TOO_BIG("the checkpoint is too large to migrate automatically (cost.image-max)"),
  NO_FRESH_PEER("no other open node has reported its load recently (report-age-max)"),
  NO_ROOM("no other eligible node has a free slot and enough free resources"),
  /** All allowed nodes have an incompatible CPU or C library. */
  OTHER_MACHINES("no other eligible node can restore the task"),
  BELOW_DIFFERENTIAL("no other node has a sufficiently lower load or higher speed (differential)"),
  GAIN_TOO_SMALL("the expected gain is too small for the cost of a migration"),
  WIDE_JOBS("the faster nodes are kept free for jobs that need more cores than this node has"),
  CAUTIOUS(
      "recent migrations saved less time than predicted, so a larger gain is required for now"),
  ROUND_FULL("other tasks used up the migrations allowed in this balancing round"),
  /** Herd avoidance randomly left the free capacity to other nodes. */
  LEFT_TO_OTHERS(
      "several nodes compete for the same free capacity, and this node yielded in this round"),
  NODE_STAYS("migration away from this node is off ('mosctl stay' or 'mosctl lstay')"),
  /** The tune {@code policy} selects a policy that only places tasks. */
  POLICY_STATIC("the current balancing policy does not migrate tasks automatically");

  private final String message;

  StayReason(String message) {
    this.message = message;
  }

  /** Returns the stable, lower-case code of the reason. */
  public String code() {
    return name().toLowerCase(Locale.ROOT);
  }

  /** Returns the explanation shown to users. */
  public String message() {
    return message;
  }
}
