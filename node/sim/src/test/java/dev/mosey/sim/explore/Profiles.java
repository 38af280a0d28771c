package dev.mosey.sim.explore;

import dev.mosey.protocol.job.ExpiryAction;
import java.util.List;

/** The profiles that the build explores, and larger ones for a long run. */
public final class Profiles {
  /** Every interleaving of two tasks and two migrations, with message faults only. */
  public static final Profile MOVES =
      Profile.of(
          "two-moves",
          profile -> {
            profile.tasks = 2;
            profile.slots = 2;
            profile.placements = 2;
            profile.migrations = 2;
            profile.statesMax = 200_000;
            profile.livenessInterval = 50;
          });

  /** One task migrates while its lease may expire at any point. */
  public static final Profile LEASE_EXPIRY =
      Profile.of(
          "lapse",
          profile -> {
            profile.placements = 1;
            profile.migrations = 1;
            profile.timeSteps = 1;
            profile.statesMax = 100_000;
          });

  /** The home is restarted at any moment, before and after any sync. */
  public static final Profile HOME_RESTART =
      LEASE_EXPIRY.with(
          "home-restart",
          profile -> {
            profile.homeCrashes = 1;
            profile.statesMax = 300_000;
          });

  /** The home restarts while its task is placed a second time. */
  public static final Profile HOME_RESTART_REQUEUE =
      Profile.of(
          "home-again",
          profile -> {
            profile.placements = 2;
            profile.homeCrashes = 1;
            profile.timeSteps = 1;
            profile.statesMax = 150_000;
          });

  /** A host is restarted at any moment. */
  public static final Profile HOST_RESTART =
      LEASE_EXPIRY.with(
          "host-restart",
          profile -> {
            profile.hostCrashes = 1;
            profile.statesMax = 300_000;
          });

  /** A host's daemon restarts gracefully and hands over its workloads at any point. */
  public static final Profile HAND_OVER =
      LEASE_EXPIRY.with(
          "hand-over",
          profile -> {
            profile.handOvers = 1;
            profile.statesMax = 300_000;
          });

  /** The home's own node hands over, which also reopens the job records. */
  public static final Profile HAND_OVER_AT_HOME =
      Profile.of(
          "hand-over-at-home",
          profile -> {
            profile.homeIsHost = true;
            profile.placements = 1;
            profile.migrations = 1;
            profile.handOvers = 1;
            profile.exits = 1;
            profile.timeSteps = 1;
            profile.statesMax = 300_000;
          });

  /** The home runs on the first host's node, whose tasks have no lease. */
  public static final Profile ONE_NODE =
      Profile.of(
          "one-node",
          profile -> {
            profile.homeIsHost = true;
            profile.placements = 1;
            profile.migrations = 1;
            profile.timeSteps = 1;
            profile.statesMax = 100_000;
          });

  /** A checkpoint on the home is corrupted at any point, before or while it is read. */
  public static final Profile CORRUPT_CHECKPOINT =
      Profile.of(
          "rot",
          profile -> {
            profile.placements = 6;
            profile.migrations = 3;
            profile.homeCrashes = 1;
            profile.hostCrashes = 2;
            profile.duplicates = 1;
            profile.corruptions = 3;
            profile.timeSteps = 4;
            profile.inFlightMax = 2;
            profile.livenessInterval = 0;
          });

  /** The home's disk stalls at any moment, for longer than a lease. */
  public static final Profile STALL =
      Profile.of(
          "stall",
          profile -> {
            profile.placements = 2;
            profile.stalls = 1;
            profile.timeSteps = 1;
            profile.statesMax = 300_000;
          });

  /** The home crashes during a disk stall, with or without completing its last write. */
  public static final Profile STALL_CRASH =
      Profile.of(
          "stall-crash",
          profile -> {
            profile.placements = 2;
            profile.homeCrashes = 1;
            profile.cancels = 1;
            profile.exits = 1;
            profile.stalls = 1;
            profile.timeSteps = 2;
            profile.statesMax = 300_000;
          });

  /** A task is frozen and thawed at any point while it migrates, is cancelled or exits. */
  public static final Profile FREEZE =
      Profile.of(
          "freeze",
          profile -> {
            profile.placements = 2;
            profile.migrations = 1;
            profile.cancels = 1;
            profile.exits = 1;
            profile.freezes = 1;
            profile.statesMax = 200_000;
          });

  /** A task is frozen while its lease may expire and a host or the home restarts. */
  public static final Profile FREEZE_CRASH =
      Profile.of(
          "freeze-crash",
          profile -> {
            profile.placements = 2;
            profile.homeCrashes = 1;
            profile.hostCrashes = 1;
            profile.freezes = 1;
            profile.timeSteps = 1;
            profile.statesMax = 100_000;
          });

  /** A task that cannot be checkpointed is paused in place and handed over in that state. */
  public static final Profile FREEZE_IN_PLACE =
      Profile.of(
          "freeze-in-place",
          profile -> {
            profile.tasks = 2;
            profile.slots = 2;
            profile.homeIsHost = true;
            profile.placements = 2;
            profile.handOvers = 1;
            profile.cancels = 1;
            profile.exits = 1;
            profile.freezes = 2;
            profile.statesMax = 100_000;
          });

  /** Cancellations, exits, failures and duplicate messages at any point. */
  public static final Profile USERS =
      Profile.of(
          "users",
          profile -> {
            profile.placements = 2;
            profile.migrations = 1;
            profile.duplicates = 1;
            profile.cancels = 1;
            profile.exits = 1;
            profile.failures = 1;
            profile.inFlightMax = 2;
            profile.statesMax = 200_000;
          });

  /** Two tasks and one slot per host, so that the second task is prefetched. */
  public static final Profile PREFETCH =
      Profile.of(
          "ahead",
          profile -> {
            profile.tasks = 2;
            profile.placements = 3;
            profile.exits = 1;
            profile.timeSteps = 1;
            profile.statesMax = 150_000;
          });

  /** Kills take time, so a workload lingers after a migration or lease expiry. */
  public static final Profile SLOW_KILLS =
      Profile.of(
          "slow-kills",
          profile -> {
            profile.leaseSteps = 2;
            profile.placements = 2;
            profile.migrations = 1;
            profile.slowKills = true;
            profile.timeSteps = 3;
            profile.statesMax = 150_000;
          });

  /** Slow kills combined with host crashes, home crashes and a handover. */
  public static final Profile SLOW_KILLS_CRASH =
      Profile.of(
          "slow-kills-crash",
          profile -> {
            profile.leaseSteps = 2;
            profile.placements = 2;
            profile.migrations = 1;
            profile.homeCrashes = 1;
            profile.hostCrashes = 1;
            profile.handOvers = 1;
            profile.cancels = 1;
            profile.slowKills = true;
            profile.timeSteps = 3;
            profile.statesMax = 150_000;
          });

  /** Disabling a single safety rule causes a violation here, which tests the explorer itself. */
  public static final Profile BREAKABLE =
      Profile.of(
          "breakable",
          profile -> {
            profile.leaseSteps = 2;
            profile.placements = 1;
            profile.migrations = 1;
            profile.homeCrashes = 1;
            profile.timeSteps = 2;
            profile.statesMax = 400_000;
            profile.livenessInterval = 0;
          });

  /** Many kinds of events combined. Too large to exhaust, so it is used for random walks. */
  public static final Profile ALL =
      Profile.of(
          "all",
          profile -> {
            profile.tasks = 2;
            profile.slots = 2;
            profile.leaseSteps = 2;
            profile.placements = 6;
            profile.migrations = 2;
            profile.homeCrashes = 2;
            profile.hostCrashes = 2;
            profile.handOvers = 2;
            profile.duplicates = 3;
            profile.cancels = 1;
            profile.exits = 2;
            profile.failures = 1;
            profile.freezes = 2;
            profile.stalls = 2;
            profile.timeSteps = 6;
            profile.inFlightMax = 2;
            profile.livenessInterval = 0;
          });

  /** Like {@link #ALL}, with the home on the first host's node. */
  public static final Profile ALL_ONE_NODE =
      ALL.with("all-one-node", profile -> profile.homeIsHost = true);

  /** A task on both hosts starts and exits at any point. */
  public static final Profile MULTI_NODE =
      Profile.of(
          "multi-node",
          profile -> {
            profile.multiNode = true;
            profile.placements = 1;
            profile.exits = 1;
            profile.leaseSteps = 2;
            profile.statesMax = 100_000;
          });

  /** A task runs on both hosts, and their leases expire at any point. */
  public static final Profile MULTI_NODE_EXPIRY =
      Profile.of(
          "multi-node-expiry",
          profile -> {
            profile.multiNode = true;
            profile.startsRunning = true;
            profile.leaseSteps = 2;
            profile.timeSteps = 2;
            profile.statesMax = 100_000;
            profile.livenessInterval = 500;
          });

  /** Like {@link #ALL}, with two tasks that compete for the only slots of both hosts. */
  public static final Profile ALL_MULTI_NODE =
      ALL.with(
          "all-multi-node",
          profile -> {
            profile.multiNode = true;
            profile.slots = 1;
            profile.migrations = 0;
          });

  /** Like {@link #ALL_MULTI_NODE}, with a running task whose first host is its home. */
  public static final Profile ALL_MULTI_NODE_RUNNING =
      ALL_MULTI_NODE.with(
          "all-multi-node-running",
          profile -> {
            profile.homeIsHost = true;
            profile.startsRunning = true;
          });

  /** Like {@link #ALL_MULTI_NODE}, with a running task whose hosts extend each other's leases. */
  public static final Profile ALL_MULTI_NODE_EXTENDED =
      ALL_MULTI_NODE.with(
          "all-multi-node-extended",
          profile -> {
            profile.onExpiry = ExpiryAction.EXTEND;
            profile.startsRunning = true;
          });

  /** Like {@link #ALL}, with one slot per host. */
  public static final Profile ALL_PREFETCH = ALL.with("all-ahead", profile -> profile.slots = 1);

  /** Like {@link #ALL}, with slow kills. */
  public static final Profile ALL_SLOW_KILLS =
      ALL.with("all-slowly", profile -> profile.slowKills = true);

  /** Like {@link #ALL_ONE_NODE}, with slow kills. */
  public static final Profile ALL_SLOW_KILLS_ONE_NODE =
      ALL_ONE_NODE.with("all-slowly-one-node", profile -> profile.slowKills = true);

  /** A host extends a lease through a witness, while the home asks that witness about the host. */
  public static final Profile WITNESS =
      Profile.of(
          "witness",
          profile -> {
            profile.onExpiry = ExpiryAction.EXTEND;
            profile.startsRunning = true;
            profile.leaseSteps = 2;
            profile.timeSteps = 2;
            profile.statesMax = 60_000;
          });

  /** The home is cut off at any moment, and its task is suspended until it returns. */
  public static final Profile ABSENT_HOME =
      WITNESS.with(
          "absent-home",
          profile -> {
            profile.onExpiry = ExpiryAction.SUSPEND;
            profile.homeLeaves = true;
            profile.leaseSteps = 1;
            profile.timeSteps = 1;
            profile.exits = 1;
            profile.livenessInterval = 5;
          });

  /** The home stays away for several leases and restarts meanwhile. */
  public static final Profile LONG_ABSENCE =
      WITNESS.with(
          "long-absence",
          profile -> {
            profile.homeLeaves = true;
            profile.homeCrashes = 1;
            profile.exits = 1;
            profile.timeSteps = 6;
          });

  /** Like {@link #ALL}, with tasks that are suspended on expiry. */
  public static final Profile ALL_SUSPENDED =
      ALL.with("all-suspended", profile -> profile.onExpiry = ExpiryAction.SUSPEND);

  /** Like {@link #ALL}, with an extensible lease. */
  public static final Profile ALL_EXTENDED =
      ALL.with("all-extended", profile -> profile.onExpiry = ExpiryAction.EXTEND);

  /** An extensible lease without a witness. */
  public static final Profile ALL_TWO_MACHINES =
      ALL_EXTENDED.with("all-two-machines", profile -> profile.homeIsHost = true);

  /** Migrations to a host that cannot restore the task, with message faults and a home crash. */
  public static final Profile FAILED_RESTORE =
      Profile.of(
          "failed-restore",
          profile -> {
            profile.startsRunning = true;
            profile.targetFailsRestores = true;
            profile.leaseSteps = 3;
            profile.migrations = 2;
            profile.duplicates = 1;
            profile.homeCrashes = 1;
            profile.statesMax = 100_000;
          });

  /** A direct migration whose target crashes at any step. */
  public static final Profile DIRECT =
      Profile.of(
          "direct",
          profile -> {
            profile.startsRunning = true;
            profile.migratesDirectly = true;
            profile.keepsProgress = true;
            profile.leaseSteps = 10;
            profile.migrations = 1;
            profile.hostCrashes = 1;
            profile.livenessInterval = 5;
            profile.statesMax = 200_000;
          });

  /** Signals arrive at any point of a migration. No lease expires. */
  public static final Profile SIGNALS =
      Profile.of(
          "signals",
          profile -> {
            profile.startsRunning = true;
            profile.leaseSteps = 10;
            profile.migrations = 1;
            profile.signals = 2;
            profile.statesMax = 100_000;
          });

  /** Signals meet freezes, handovers, duplicates and migrations that time out. */
  public static final Profile ALL_SIGNALS =
      SIGNALS.with(
          "all-signals",
          profile -> {
            profile.signals = 4;
            profile.migrations = 3;
            profile.placements = 3;
            profile.freezes = 2;
            profile.handOvers = 1;
            profile.duplicates = 2;
            profile.timeSteps = 2;
            profile.inFlightMax = 2;
          });

  /** A task is cancelled at any point of a migration. */
  public static final Profile SIGTERM =
      SIGNALS.with(
          "sigterm",
          profile -> {
            profile.signals = 0;
            profile.cancels = 1;
            profile.expectsSigterm = true;
          });

  /** The home shortens a lease after a checkpoint, and any message about that may be lost. */
  public static final Profile SHORT_LEASE =
      Profile.of(
          "short-lease",
          profile -> {
            profile.startsRunning = true;
            profile.leaseSteps = 4;
            profile.shortLeaseSteps = 1;
            profile.timeSteps = 3;
            profile.statesMax = 100_000;
          });

  /** Like {@link #ALL_EXTENDED}, with a live task whose lease shrinks and grows again. */
  public static final Profile ALL_SHORT_LEASE =
      ALL_EXTENDED.with(
          "all-short-lease",
          profile -> {
            profile.startsRunning = true;
            profile.leaseSteps = 4;
            profile.shortLeaseSteps = 2;
            profile.timeSteps = 8;
          });

  /** The home gives up a placement that its host has not confirmed, long before a full lease. */
  public static final Profile UNCONFIRMED =
      Profile.of(
          "unconfirmed",
          profile -> {
            profile.onExpiry = ExpiryAction.EXTEND;
            profile.homeIsHost = true;
            profile.placements = 2;
            profile.leaseSteps = 6;
            profile.startLeaseSteps = 2;
            profile.timeSteps = 3;
            profile.statesMax = 300_000;
          });

  /** Like {@link #ALL_EXTENDED}, with a shorter lease until the host has confirmed an attempt. */
  public static final Profile ALL_UNCONFIRMED =
      ALL_EXTENDED.with(
          "all-unconfirmed",
          profile -> {
            profile.leaseSteps = 4;
            profile.startLeaseSteps = 2;
            profile.timeSteps = 8;
          });

  /** Profiles that take hours to explore. */
  public static final List<Profile> LARGE =
      List.of(
          MOVES.with(
              "two-moves+",
              profile -> {
                profile.placements = 3;
                profile.migrations = 3;
                profile.statesMax = 5_000_000;
              }),
          LEASE_EXPIRY.with(
              "lapse+",
              profile -> {
                profile.placements = 2;
                profile.statesMax = 5_000_000;
              }),
          HOME_RESTART.with(
              "home+",
              profile -> {
                profile.placements = 2;
                profile.migrations = 2;
                profile.homeCrashes = 2;
                profile.statesMax = 5_000_000;
              }),
          HOST_RESTART.with(
              "host+",
              profile -> {
                profile.placements = 2;
                profile.migrations = 2;
                profile.hostCrashes = 2;
                profile.statesMax = 5_000_000;
              }),
          HAND_OVER.with(
              "hand-over+",
              profile -> {
                profile.placements = 2;
                profile.migrations = 2;
                profile.handOvers = 2;
                profile.statesMax = 5_000_000;
              }),
          Profile.of(
              "users+",
              profile -> {
                profile.tasks = 2;
                profile.slots = 2;
                profile.placements = 2;
                profile.migrations = 2;
                profile.duplicates = 1;
                profile.cancels = 2;
                profile.exits = 2;
                profile.failures = 1;
                profile.inFlightMax = 2;
                profile.statesMax = 5_000_000;
              }),
          Profile.of(
              "all+",
              profile -> {
                profile.tasks = 2;
                profile.slots = 2;
                profile.leaseSteps = 2;
                profile.placements = 4;
                profile.migrations = 2;
                profile.homeCrashes = 1;
                profile.hostCrashes = 1;
                profile.handOvers = 1;
                profile.duplicates = 1;
                profile.cancels = 1;
                profile.exits = 1;
                profile.failures = 1;
                profile.timeSteps = 3;
                profile.inFlightMax = 2;
                profile.statesMax = 5_000_000;
              }));

  private Profiles() {}
}
