package dev.mosey.sim.explore;

import dev.mosey.policy.lease.SafetyRules;
import java.util.function.Consumer;

/**
 * What the adversary may do, and how far. Losing messages is always allowed and unbounded: what is
 * in flight need never arrive, and the oldest is lost when there are too many.
 */
public final class Profile implements Cloneable {
  /** For the output. */
  String name;

  /** 1 or 2; the first is checkpointed live, the second begins again when it moves. */
  int processes = 1;

  /** Of each host; with fewer than processes one may be accepted ahead of room. */
  int slots = 1;

  /** Whether the home shares the first host's node, whose guests then need no lease. */
  boolean homeIsHost;

  /** Length of a lease in steps of time, 1 or more. */
  int leaseSteps = 1;

  /** How often the scheduler gives a process to a host, in all. */
  int placings;

  /** Attempts to move, in all. */
  int moves;

  /** How often the home is restarted, straight before or after any sync. */
  int homeCrashes;

  /** How often a host is restarted. */
  int hostCrashes;

  /** How often a host's daemon hands its bodies to the next one. */
  int handOvers;

  /** How often a message arrives again. */
  int repeats;

  /** How many processes are cancelled. */
  int cancels;

  /** How many bodies end by themselves. */
  int ends;

  /** How many of those with an error. */
  int fails;

  /** How often a process is frozen, by hand or by its host; each may be let go on. */
  int freezes;

  /** How many checkpoints are damaged on the home's disk. */
  int rots;

  /** How often the home's disk takes nothing for a while; it may die meanwhile. */
  int stalls;

  /**
   * What is killed may be there for up to a step of time more; then the first process begins again
   * when it moves as well, so that nobody may meet it.
   */
  boolean slowKills;

  /** How often time advances; leases in force at the end stay so. */
  int timeSteps;

  /** Messages of the same kind that may be under way between two nodes at once. */
  int inFlight = 1;

  /** Which are in force. */
  SafetyRules rules = SafetyRules.SAFE;

  /** Where it gives up. */
  int statesMax;

  /** From every so-manieth state a fair schedule is tried; 0 = never. */
  int livenessEvery = 100;

  private Profile() {}

  /** One in which nothing happens, but for this. */
  static Profile of(String name, Consumer<Profile> events) {
    return new Profile().with(name, events);
  }

  /** The same, but for this. */
  Profile with(String newName, Consumer<Profile> change) {
    try {
      Profile copy = (Profile) clone();
      copy.name = newName;
      change.accept(copy);
      return copy;
    } catch (CloneNotSupportedException impossible) {
      throw new IllegalStateException(impossible);
    }
  }

  /** The same under other rules. */
  public Profile under(SafetyRules other) {
    return with(name, copy -> copy.rules = other);
  }

  @Override
  public String toString() {
    return name;
  }
}
