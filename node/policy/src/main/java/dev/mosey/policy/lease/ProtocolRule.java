package dev.mosey.policy.lease;

/**
 * The {@link SafetyRules} that let a task survive faults without running twice or missing a signal.
 */
public enum ProtocolRule {
  /** A migration's target restores a live command before the source requests the commit. */
  TARGET_RESTORES_FIRST,
  /** The source of a direct migration keeps its copy until the target runs the task. */
  SOURCE_AWAITS_TARGET,
  /** The home relies on a shortened lease only after the host has confirmed it. */
  HOST_CONFIRMS_SHORT_LEASE,

  /** A start order grants no more than the home waits for an unconfirmed attempt. */
  START_GRANTS_SHORT_LEASE,
  /** The home declares an extensible attempt lost only if its witnesses confirm the expiry. */
  HOME_CONSULTS_WITNESSES,

  /** A host extends only a lease that is still valid. Only the home can revive an expired one. */
  EXTENDS_ONLY_VALID_LEASES,

  /** The home declares an attempt lost only if another machine has answered since the expiry. */
  HOME_NEEDS_CONTACT,

  /** A host keeps a suspended guest until its home returns. */
  HOST_KEEPS_SUSPENDED_GUESTS,

  /** The command of a multi-node task gets its lease only once all other nodes are running. */
  COMMAND_AWAITS_ALL_NODES,

  /** A multi-node attempt ends only once it is known to have stopped on all its nodes. */
  END_AWAITS_ALL_NODES,
  /** A host delivers no signal to a paused copy, whose image would not contain it. */
  PAUSED_GUESTS_DEFER_SIGNALS,
  /** The home sends an unacknowledged signal to the attempt that continues the task. */
  SIGNALS_FOLLOW_TASK,
  /** A live command that is cancelled before its migration is committed resumes for SIGTERM. */
  SOURCE_RESUMES_BEFORE_STOP,
  /** A live command that is cancelled just after the commit starts on the target for SIGTERM. */
  TARGET_STARTS_BEFORE_STOP
}
