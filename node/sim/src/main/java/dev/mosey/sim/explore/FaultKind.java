package dev.mosey.sim.explore;

/** The node and network faults that can be injected into a {@link Fleet}. */
enum FaultKind {
  /** The daemon and its workloads are killed, and the daemon restarts. */
  KILLED,
  /** The machine loses power, which also resets its boot-time clock. */
  POWER_LOST,
  /** The daemon is suspended while its keeper runs. Messages queue until the daemon resumes. */
  SUSPENDED,
  /** Writes to the home's disk block temporarily. */
  DISK_STALLED,
  /** The home reopens its job records after a failed write. The node's host keeps running. */
  JOB_RECORDS_REOPENED,
  /** The daemon is killed, and its job records are restored from an older backup. */
  BACKUP_RESTORED,
  /** The daemon restarts gracefully and hands its workloads over to its successor. */
  HANDED_OVER,
  /** The node and some others are partitioned from the rest. */
  PARTITIONED,
  /** The node's outgoing messages are lost. */
  OUTBOUND_BLOCKED,
  /** The node's incoming messages are lost. */
  INBOUND_BLOCKED
}
