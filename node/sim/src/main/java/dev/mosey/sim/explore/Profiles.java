package dev.mosey.sim.explore;

import java.util.List;

/** The profiles that the build explores, and larger ones for a long run. */
public final class Profiles {
  /** Every interleaving of two tasks and two migrations, with message faults only. */
  public static final Profile MOVES = quiet("two-moves", 2, 2, 2, 200_000);

  /** One task migrates while its lease may expire at any point. */
  public static final Profile LAPSE = timed("lapse", 1, 1, 0, 0, 0, 100_000);

  /** The home is restarted at any moment, before and after any sync. */
  public static final Profile HOME_RESTART = timed("home-restart", 1, 1, 1, 0, 0, 300_000);

  /** The home restarts while its task is placed a second time. */
  public static final Profile HOME_RESTART_AGAIN = timed("home-again", 2, 0, 1, 0, 0, 150_000);

  /** A host is restarted at any moment. */
  public static final Profile HOST_RESTART = timed("host-restart", 1, 1, 0, 1, 0, 300_000);

  /** A host's daemon restarts gracefully and hands over its workloads at any point. */
  public static final Profile HAND_OVER = timed("hand-over", 1, 1, 0, 0, 1, 300_000);

  /** The home's own node hands over, which also reopens the job records. */
  public static final Profile HAND_OVER_AT_HOME =
      Profile.of(
          "hand-over-at-home",
          p -> {
            p.homeIsHost = true;
            p.placings = 1;
            p.moves = 1;
            p.handOvers = 1;
            p.ends = 1;
            p.timeSteps = 1;
            p.statesMax = 300_000;
          });

  /** The home runs on the first host's node, whose tasks have no lease. */
  public static final Profile ONE_NODE =
      Profile.of(
          "one-node",
          p -> {
            p.homeIsHost = true;
            p.placings = 1;
            p.moves = 1;
            p.timeSteps = 1;
            p.statesMax = 100_000;
          });

  /** A checkpoint on the home is corrupted at any point, before or while it is read. */
  public static final Profile ROT =
      Profile.of(
          "rot",
          p -> {
            p.placings = 6;
            p.moves = 3;
            p.homeCrashes = 1;
            p.hostCrashes = 2;
            p.repeats = 1;
            p.rots = 3;
            p.timeSteps = 4;
            p.inFlight = 2;
            p.livenessEvery = 0;
          });

  /** The home's disk stalls at any moment, for longer than a lease. */
  public static final Profile STALL =
      timed("stall", 2, 0, 0, 0, 0, 300_000).with("stall", p -> p.stalls = 1);

  /** The home crashes during a disk stall, with or without completing its last write. */
  public static final Profile STALL_CRASH =
      Profile.of(
          "stall-crash",
          p -> {
            p.placings = 2;
            p.homeCrashes = 1;
            p.cancels = 1;
            p.ends = 1;
            p.stalls = 1;
            p.timeSteps = 2;
            p.statesMax = 300_000;
          });

  /** A task is frozen and thawed at any point while it migrates, is cancelled or exits. */
  public static final Profile FREEZE =
      Profile.of(
          "freeze",
          p -> {
            p.placings = 2;
            p.moves = 1;
            p.cancels = 1;
            p.ends = 1;
            p.freezes = 1;
            p.statesMax = 200_000;
          });

  /** A task is frozen while its lease may expire and a host or the home restarts. */
  public static final Profile FREEZE_CRASH =
      Profile.of(
          "freeze-crash",
          p -> {
            p.placings = 2;
            p.homeCrashes = 1;
            p.hostCrashes = 1;
            p.freezes = 1;
            p.timeSteps = 1;
            p.statesMax = 100_000;
          });

  /** A task that cannot be checkpointed is paused in place and handed over in that state. */
  public static final Profile FREEZE_IN_PLACE =
      Profile.of(
          "freeze-in-place",
          p -> {
            p.processes = 2;
            p.slots = 2;
            p.homeIsHost = true;
            p.placings = 2;
            p.handOvers = 1;
            p.cancels = 1;
            p.ends = 1;
            p.freezes = 2;
            p.statesMax = 100_000;
          });

  /** Cancellations, exits, failures and duplicate messages at any point. */
  public static final Profile USERS =
      Profile.of(
          "users",
          p -> {
            p.placings = 2;
            p.moves = 1;
            p.repeats = 1;
            p.cancels = 1;
            p.ends = 1;
            p.fails = 1;
            p.inFlight = 2;
            p.statesMax = 200_000;
          });

  /** Two tasks and one slot per host, so that the second task is prefetched. */
  public static final Profile AHEAD =
      Profile.of(
          "ahead",
          p -> {
            p.processes = 2;
            p.placings = 3;
            p.ends = 1;
            p.timeSteps = 1;
            p.statesMax = 150_000;
          });

  /** Kills take time, so a workload lingers after a migration or lease expiry. */
  public static final Profile SLOW_KILLS =
      Profile.of(
          "slow-kills",
          p -> {
            p.leaseSteps = 2;
            p.placings = 2;
            p.moves = 1;
            p.slowKills = true;
            p.timeSteps = 3;
            p.statesMax = 150_000;
          });

  /** Slow kills combined with host crashes, home crashes and a handover. */
  public static final Profile SLOW_KILLS_CRASH =
      Profile.of(
          "slow-kills-crash",
          p -> {
            p.leaseSteps = 2;
            p.placings = 2;
            p.moves = 1;
            p.homeCrashes = 1;
            p.hostCrashes = 1;
            p.handOvers = 1;
            p.cancels = 1;
            p.slowKills = true;
            p.timeSteps = 3;
            p.statesMax = 150_000;
          });

  /** Disabling a single safety rule causes a violation here, which tests the explorer itself. */
  public static final Profile BREAKABLE =
      Profile.of(
          "breakable",
          p -> {
            p.leaseSteps = 2;
            p.placings = 1;
            p.moves = 1;
            p.homeCrashes = 1;
            p.timeSteps = 2;
            p.statesMax = 400_000;
            p.livenessEvery = 0;
          });

  /** Many kinds of events combined. Too large to exhaust, so it is used for random walks. */
  public static final Profile ALL =
      Profile.of(
          "all",
          p -> {
            p.processes = 2;
            p.slots = 2;
            p.leaseSteps = 2;
            p.placings = 6;
            p.moves = 2;
            p.homeCrashes = 2;
            p.hostCrashes = 2;
            p.handOvers = 2;
            p.repeats = 3;
            p.cancels = 1;
            p.ends = 2;
            p.fails = 1;
            p.freezes = 2;
            p.stalls = 2;
            p.timeSteps = 6;
            p.inFlight = 2;
            p.livenessEvery = 0;
          });

  /** Like {@link #ALL}, with the home on the first host's node. */
  public static final Profile ALL_ONE_NODE = ALL.with("all-one-node", p -> p.homeIsHost = true);

  /** Like {@link #ALL}, with one slot per host. */
  public static final Profile ALL_AHEAD = ALL.with("all-ahead", p -> p.slots = 1);

  /** Like {@link #ALL}, with slow kills. */
  public static final Profile ALL_SLOWLY = ALL.with("all-slowly", p -> p.slowKills = true);

  /** Like {@link #ALL_ONE_NODE}, with slow kills. */
  public static final Profile ALL_SLOWLY_ONE_NODE =
      ALL_ONE_NODE.with("all-slowly-one-node", p -> p.slowKills = true);

  /** Profiles that take hours to explore. */
  public static final List<Profile> LARGE =
      List.of(
          quiet("two-moves+", 2, 3, 3, 5_000_000),
          timed("lapse+", 2, 1, 0, 0, 0, 5_000_000),
          timed("home+", 2, 2, 2, 0, 0, 5_000_000),
          timed("host+", 2, 2, 0, 2, 0, 5_000_000),
          timed("hand-over+", 2, 2, 0, 0, 2, 5_000_000),
          Profile.of(
              "users+",
              p -> {
                p.processes = 2;
                p.slots = 2;
                p.placings = 2;
                p.moves = 2;
                p.repeats = 1;
                p.cancels = 2;
                p.ends = 2;
                p.fails = 1;
                p.inFlight = 2;
                p.statesMax = 5_000_000;
              }),
          Profile.of(
              "all+",
              p -> {
                p.processes = 2;
                p.slots = 2;
                p.leaseSteps = 2;
                p.placings = 4;
                p.moves = 2;
                p.homeCrashes = 1;
                p.hostCrashes = 1;
                p.handOvers = 1;
                p.repeats = 1;
                p.cancels = 1;
                p.ends = 1;
                p.fails = 1;
                p.timeSteps = 3;
                p.inFlight = 2;
                p.statesMax = 5_000_000;
              }));

  private Profiles() {}

  private static Profile quiet(String name, int processes, int placings, int moves, int max) {
    return Profile.of(
        name,
        p -> {
          p.processes = processes;
          p.slots = processes;
          p.placings = placings;
          p.moves = moves;
          p.statesMax = max;
          p.livenessEvery = 50;
        });
  }

  private static Profile timed(
      String name,
      int placings,
      int moves,
      int homeCrashes,
      int hostCrashes,
      int handOvers,
      int max) {
    return Profile.of(
        name,
        p -> {
          p.placings = placings;
          p.moves = moves;
          p.homeCrashes = homeCrashes;
          p.hostCrashes = hostCrashes;
          p.handOvers = handOvers;
          p.timeSteps = 1;
          p.statesMax = max;
        });
  }
}
