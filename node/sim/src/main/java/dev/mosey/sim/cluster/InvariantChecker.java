package dev.mosey.sim.cluster;

import java.util.Arrays;

/**
 * Checks the simulation's invariants against an independent copy of the task states: each task is
 * on one machine or migrating, no task is lost, attempt numbers increase, no decision uses a stale
 * load report, and no task migrates again within its residency. The cluster reports every
 * transition and calls the check after every event.
 */
final class InvariantChecker {
  private static final byte FUTURE = 0;
  private static final byte WAITING = 1;
  private static final byte RUNNING = 2;
  private static final byte MOVING = 3;
  private static final byte DONE = 4;

  /** The number of events between checks of all machines, rather than only the affected one. */
  private final int thoroughEvery;

  private final byte[] states;
  private final int[] places;
  private final int[] incarnations;
  private final int[] counts = new int[DONE + 1];
  private final byte[] seen;
  private long events;

  InvariantChecker(int tasks, int thoroughEvery) {
    this.states = new byte[tasks];
    this.places = new int[tasks];
    this.incarnations = new int[tasks];
    this.seen = new byte[tasks];
    this.thoroughEvery = thoroughEvery;
    counts[FUTURE] = tasks;
    Arrays.fill(places, -1);
  }

  void arrived(int task, long now) {
    change(task, FUTURE, WAITING, now);
  }

  void started(int task, int machine, int incarnation, long now) {
    change(task, WAITING, RUNNING, now);
    grows(task, incarnation, now);
    places[task] = machine;
  }

  void departed(int task, int machine, long now) {
    change(task, RUNNING, MOVING, now);
    if (places[task] != machine) {
      throw new Violation(name(task) + " left a machine that it was not running on", now);
    }
  }

  void installed(int task, int machine, int incarnation, long now) {
    change(task, MOVING, RUNNING, now);
    grows(task, incarnation, now);
    places[task] = machine;
  }

  void killed(int task, long now) {
    change(task, states[task], WAITING, now);
    places[task] = -1;
  }

  void ended(int task, int machine, long now) {
    change(task, RUNNING, DONE, now);
    if (places[task] != machine) {
      throw new Violation(name(task) + " finished on a machine that it was not running on", now);
    }
  }

  /** Checks a policy's decision to migrate a task. */
  void decided(int task, long residentMillis, long residency, long age, long ageMax, long now) {
    if (incarnations[task] > 1 && residentMillis < residency) {
      throw new Violation(
          name(task)
              + " was chosen to migrate after "
              + residentMillis
              + " ms, within its residency time",
          now);
    }
    if (age > ageMax) {
      throw new Violation(
          name(task)
              + " was chosen to migrate based on a load report that is too old ("
              + age
              + " ms)",
          now);
    }
  }

  private void grows(int task, int incarnation, long now) {
    if (incarnation <= incarnations[task]) {
      throw new Violation(
          name(task) + " started attempt " + incarnation + " after attempt " + incarnations[task],
          now);
    }
    incarnations[task] = incarnation;
  }

  private void change(int task, int from, int to, long now) {
    if (states[task] != from) {
      throw new Violation(name(task) + " is in state " + states[task] + ", not " + from, now);
    }
    counts[from]--;
    counts[to]++;
    states[task] = (byte) to;
  }

  /** Checks the machine that the last event affected, and periodically all machines. */
  void check(Machine[] machines, Machine touched, int moving, long now) {
    if (counts[MOVING] != moving) {
      throw new Violation(
          counts[MOVING] + " tasks are migrating, but the model counts " + moving, now);
    }
    if (touched != null) {
      for (int place = 0; place < touched.running(); place++) {
        runsHere(touched, place, now);
      }
    }
    if (++events % thoroughEvery == 0) {
      checkAll(machines, now);
    }
  }

  /** Checks every task on every machine. */
  void checkAll(Machine[] machines, long now) {
    Arrays.fill(seen, (byte) 0);
    int found = 0;
    for (Machine machine : machines) {
      for (int place = 0; place < machine.running(); place++) {
        int task = runsHere(machine, place, now);
        if (seen[task]++ != 0) {
          throw new Violation(name(task) + " runs in two places", now);
        }
        found++;
      }
    }
    if (found != counts[RUNNING]) {
      throw new Violation(
          counts[RUNNING] + " tasks should be running, but " + found + " were found", now);
    }
  }

  private int runsHere(Machine machine, int place, long now) {
    int task = machine.task(place);
    if (states[task] != RUNNING || places[task] != machine.number) {
      throw new Violation(
          name(task) + " runs on machine " + machine.number + " but should not", now);
    }
    return task;
  }

  /** Checks at the end of the simulation that all tasks have finished. */
  void finished(long now) {
    if (counts[DONE] != states.length) {
      throw new Violation(states.length - counts[DONE] + " tasks never finished", now);
    }
  }

  private static String name(int task) {
    return "task " + task;
  }
}
