package dev.mosey.sim.explore;

/** The node and network faults that can be injected into a {@link Fleet}. */
enum FaultKind {
  /** The daemon and its workloads are killed, and the daemon restarts. */
  KILLED,
  /** The machine loses power, which also resets its boot-time clock. */
  POWER_LOST,
  /** The daemon is suspended while its keeper runs. Messages queue until the daemon resumes. */
  FROZEN,
  /** Writes to the home's disk block temporarily. */
  DISK_STALLS,
  /** The home reopens its job records after a failed write. The node's host keeps running. */
  BOOKS_REOPENED,
  /** The daemon is killed, and its job records are restored from an older backup. */
  BOOKS_LOST,
  /** The daemon restarts gracefully and hands its workloads over to its successor. */
  HANDED_OVER,
  /** The node and some others are partitioned from the rest. */
  CUT_OFF,
  /** The node's outgoing messages are lost. */
  MUTE,
  /** The node's incoming messages are lost. */
  DEAF
}
