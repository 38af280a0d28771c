package dev.mosey.sim.explore;

import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.protocol.job.ExpiryAction;
import java.util.function.Consumer;

/**
 * The bounds of an exploration: how often each kind of event may occur. Message loss is always
 * allowed, because a message in flight need never be delivered and the oldest is dropped when there
 * are too many.
 */
public final class Profile implements Cloneable {
  /** The name printed in results. */
  String name;

  /** The number of tasks, 1 or 2. The first migrates live, and the second by restarting. */
  int tasks = 1;

  /** The slots per host. With fewer slots than tasks, a host may prefetch one task. */
  int slots = 1;

  /** True if the home runs on the first host's node, whose tasks then need no lease. */
  boolean homeIsHost;

  /** The lease duration in time steps, at least 1. */
  int leaseSteps = 1;

  /** The maximum number of times that a task is assigned to a host. */
  int placements;

  /** The maximum number of migrations started. */
  int migrations;

  /** The maximum number of home crashes, each just before or after any sync. */
  int homeCrashes;

  /** The maximum number of host crashes. */
  int hostCrashes;

  /** The maximum number of graceful daemon restarts that hand over workloads. */
  int handOvers;

  /** The maximum number of duplicate message deliveries. */
  int duplicates;

  /** The maximum number of cancelled tasks. */
  int cancels;

  /** The maximum number of signals to the first task. Each must be handled exactly once. */
  int signals;

  /** If true, a cancelled task must be able to handle its SIGTERM. */
  boolean expectsSigterm;

  /** The maximum number of workloads that exit on their own. */
  int exits;

  /** The maximum number of those exits with a nonzero status. */
  int failures;

  /** The maximum number of freezes by a user or a host. Each frozen task may be resumed. */
  int freezes;

  /** The maximum number of checkpoints corrupted on the home's disk. */
  int corruptions;

  /** The maximum number of stalls of the home's disk. The home may crash during a stall. */
  int stalls;

  /**
   * If true, a killed workload may survive for up to one time step. The first task then also
   * migrates by restarting, so that its attempts must never overlap.
   */
  boolean slowKills;

  /**
   * The jobs' action on lease expiry; null kills. With {@code EXTEND}, the first cannot migrate.
   */
  ExpiryAction onExpiry;

  /** If true, the exploration begins with the first task running on the first host. */
  boolean startsRunning;

  /** If true, the home may be cut off once, which must cost the task no work. */
  boolean homeLeaves;

  /** If positive, the first task is live, and has this shorter lease after a checkpoint. */
  int shortLeaseSteps;

  /** If positive, the lease of an attempt that its host has not confirmed. */
  int startLeaseSteps;

  /** If true, the second host cannot restore the task, which must keep its process and slot. */
  boolean targetFailsRestores;

  /** If true, migrations copy the memory first, and their images are partial. */
  boolean migratesDirectly;

  /** If true, the task must keep its progress unless the source fails or the target has run it. */
  boolean keepsProgress;

  /** If true, every task needs both hosts at once. */
  boolean multiNode;

  /** The number of time steps. Leases still valid after the last step never expire. */
  int timeSteps;

  /** The maximum number of messages of one type in flight between two nodes. */
  int inFlightMax = 1;

  /** The enabled safety rules. */
  SafetyRules rules = SafetyRules.SAFE;

  /** The number of states after which the exploration stops. */
  int statesMax;

  /** Liveness is checked from every Nth state; 0 disables the check. */
  int livenessInterval = 100;

  private Profile() {}

  /** Creates a profile that allows only the events that the callback enables. */
  static Profile of(String name, Consumer<Profile> customizer) {
    return new Profile().with(name, customizer);
  }

  /** Returns a renamed copy with the given changes. */
  Profile with(String newName, Consumer<Profile> customizer) {
    try {
      Profile copy = (Profile) clone();
      copy.name = newName;
      customizer.accept(copy);
      return copy;
    } catch (CloneNotSupportedException e) {
      throw new IllegalStateException(e);
    }
  }

  /** Returns a copy with different safety rules. */
  public Profile withRules(SafetyRules newRules) {
    return with(name, copy -> copy.rules = newRules);
  }

  @Override
  public String toString() {
    return name;
  }
}
