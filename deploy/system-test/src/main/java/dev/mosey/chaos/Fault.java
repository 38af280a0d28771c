package dev.mosey.chaos;

import java.util.List;
import java.util.Set;

/** A temporary fault that {@link FaultInjector} injects and then repairs. */
public sealed interface Fault {
  /** Kills the daemon and restarts it. */
  record KillDaemon(String node, long downMillis) implements Fault {}

  /** Suspends and resumes the daemon. The keeper and workloads keep running. */
  record FreezeDaemon(String node, long millis) implements Fault {}

  /** Suspends and resumes the daemon and the keeper. Their descendants keep running. */
  record FreezeDaemonAndKeeper(String node, long millis) implements Fault {}

  /** Suspends and resumes the keeper. The daemon and workloads keep running. */
  record FreezeKeeper(String node, long millis) implements Fault {}

  /** Kills the keeper with SIGKILL. */
  record KillKeeper(String node) implements Fault {}

  /** Kills one warden, if there is any, and with it its workload. */
  record KillWarden(String node) implements Fault {}

  /** Suspends and resumes one warden, if there is any. */
  record FreezeWarden(String node, long millis) implements Fault {}

  /** Kills one workload, if there is any. Its task fails. */
  record KillWorkload(String node) implements Fault {}

  /** Suspends and resumes one workload, if there is any. */
  record FreezeWorkload(String node, long millis) implements Fault {}

  /** Shuts the daemon down gracefully and restarts it. */
  record Restart(String node) implements Fault {}

  /** Replaces the daemon in place while its tasks keep running. */
  record Replace(String node) implements Fault {}

  /**
   * Crashes the daemon just before each of the given protocol steps, restarting it in between.
   *
   * @param steps the names of the effects
   * @param count the occurrence of each step at which to crash
   */
  record HaltAt(String node, List<String> steps, int count, long downMillis) implements Fault {}

  /** Emulates a crash that leaves the last journal record partly written. */
  record TornJournal(String node, long downMillis) implements Fault {}

  /**
   * Flips a journal bit while the daemon is down. The daemon must refuse to start until the bit is
   * restored.
   *
   * @param where the relative position in the file, 0 to 1
   */
  record JournalBitFlip(String node, double where) implements Fault {}

  /**
   * Flips a bit in a stored image, if there is any.
   *
   * @param where a fraction from 0 to 1 that selects both the image and the position in it
   */
  record ImageBitFlip(String node, double where) implements Fault {}

  /** Fills the node's disk, so that writes fail. */
  record FullDisk(String node, long millis) implements Fault {}

  /** Blocks all writes to the node's disk. */
  record StalledDisk(String node, long millis) implements Fault {}

  /**
   * Drops the traffic from some nodes to the others.
   *
   * @param oneWay true if traffic in the opposite direction still arrives
   */
  record Partition(Set<String> from, boolean oneWay, long millis) implements Fault {}

  /**
   * Splits the network, and repairs the links between the sides one at a time.
   *
   * @param links the pairs of nodes that lose their connection, in the order of repair
   */
  record PartialRepair(List<List<String>> links, long millis) implements Fault {}

  /** Crashes the shared database and restarts it. */
  record CrashDatabase(long downMillis) implements Fault {}

  /** Kills all daemons at once and restarts them in the given order. */
  record PowerCut(List<String> order, long downMillis) implements Fault {}

  /** Kills all daemons. The first two must then form a cluster before the others are restarted. */
  record Night(List<String> order) implements Fault {}
}
