package dev.mosey.sim.explore;

/** What may befall a node of a {@link Fleet}, or the network between its nodes. */
enum FaultKind {
  /** The daemon is killed with all it runs, and comes back. */
  KILLED,
  /** The machine loses its power: the clock that counts from its boot begins anew as well. */
  POWER_LOST,
  /** The daemon is stopped for a while, its keeper goes on; then it finds all that was sent. */
  FROZEN,
  /** The home's disk takes nothing for a while. */
  DISK_STALLS,
  /** The home fails to write, and opens its books again; its host runs on. */
  BOOKS_REOPENED,
  /** The daemon is killed and loses the books of its home: a backup of them is brought back. */
  BOOKS_LOST,
  /** The daemon is restarted on purpose and hands its bodies to the next. */
  HANDED_OVER,
  /** It and some others are on one side of a cut, the rest on the other. */
  CUT_OFF,
  /** What it says is lost, what is said to it arrives. */
  MUTE,
  /** What is said to it is lost, what it says arrives. */
  DEAF
}
