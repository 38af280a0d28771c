package dev.mosey.sim.cluster;

import java.util.Arrays;

/**
 * Checks the simulation's invariants against an independent copy of the task states: each task is
 * on one machine or migrating, no task is lost, attempt numbers increase, no decision uses a stale
 * load report, and no task migrates again within its residency. The cluster reports every
 * transition and calls the check after every event.
 */
final class InvariantChecker {
  private static final byte NOT_ARRIVED = 0;
  private static final byte WAITING = 1;
  private static final byte RUNNING = 2;
  private static final byte MIGRATING = 3;
  private static final byte DONE = 4;

  /** The number of events between checks of all machines, rather than only the affected one. */
  private final int fullCheckInterval;

  private final byte[] states;
  private final int[] machineByTask;
  private final int[] incarnations;
  private final int[] countsByState = new int[DONE + 1];
  private final byte[] occurrences;
  private long eventCount;

  InvariantChecker(int tasks, int fullCheckInterval) {
    this.states = new byte[tasks];
    this.machineByTask = new int[tasks];
    this.incarnations = new int[tasks];
    this.occurrences = new byte[tasks];
    this.fullCheckInterval = fullCheckInterval;
    countsByState[NOT_ARRIVED] = tasks;
    Arrays.fill(machineByTask, -1);
  }

  int pendingCount() {
    return countsByState[WAITING];
  }

  void onArrived(int task, long now) {
    transition(task, NOT_ARRIVED, WAITING, now);
  }

  void onStarted(int task, int machine, int incarnation, long now) {
    transition(task, WAITING, RUNNING, now);
    advanceIncarnation(task, incarnation, now);
    machineByTask[task] = machine;
  }

  void onDeparted(int task, int machine, long now) {
    transition(task, RUNNING, MIGRATING, now);
    if (machineByTask[task] != machine) {
      throw new Violation(name(task) + " left a machine that it was not running on", now);
    }
  }

  void onResumed(int task, int machine, int incarnation, long now) {
    transition(task, MIGRATING, RUNNING, now);
    advanceIncarnation(task, incarnation, now);
    machineByTask[task] = machine;
  }

  void onKilled(int task, long now) {
    transition(task, states[task], WAITING, now);
    machineByTask[task] = -1;
  }

  void onFinished(int task, int machine, long now) {
    transition(task, RUNNING, DONE, now);
    if (machineByTask[task] != machine) {
      throw new Violation(name(task) + " finished on a machine that it was not running on", now);
    }
  }

  /** Checks a policy's decision to migrate a task. */
  void checkDecision(
      int task,
      long residentMillis,
      long residencyMillis,
      long reportAgeMillis,
      long reportAgeMaxMillis,
      long now) {
    if (incarnations[task] > 1 && residentMillis < residencyMillis) {
      throw new Violation(
          name(task)
              + " was chosen to migrate after "
              + residentMillis
              + " ms, within its residency time",
          now);
    }
    if (reportAgeMillis > reportAgeMaxMillis) {
      throw new Violation(
          name(task)
              + " was chosen to migrate based on a load report that is too old ("
              + reportAgeMillis
              + " ms)",
          now);
    }
  }

  private void advanceIncarnation(int task, int incarnation, long now) {
    if (incarnation <= incarnations[task]) {
      throw new Violation(
          name(task) + " started attempt " + incarnation + " after attempt " + incarnations[task],
          now);
    }
    incarnations[task] = incarnation;
  }

  private void transition(int task, int from, int to, long now) {
    if (states[task] != from) {
      throw new Violation(name(task) + " is in state " + states[task] + ", not " + from, now);
    }
    countsByState[from]--;
    countsByState[to]++;
    states[task] = (byte) to;
  }

  /** Checks the machine that the last event affected, and periodically all machines. */
  void check(Machine[] machines, Machine affectedMachine, int migratingCount, long now) {
    if (countsByState[MIGRATING] != migratingCount) {
      throw new Violation(
          countsByState[MIGRATING] + " tasks are migrating, but the model counts " + migratingCount,
          now);
    }
    if (affectedMachine != null) {
      for (int index = 0; index < affectedMachine.runningCount(); index++) {
        checkTaskAt(affectedMachine, index, now);
      }
    }
    if (++eventCount % fullCheckInterval == 0) {
      checkAll(machines, now);
    }
  }

  /** Checks every task on every machine. */
  void checkAll(Machine[] machines, long now) {
    Arrays.fill(occurrences, (byte) 0);
    int runningCount = 0;
    for (Machine machine : machines) {
      for (int index = 0; index < machine.runningCount(); index++) {
        int task = checkTaskAt(machine, index, now);
        if (occurrences[task]++ != 0) {
          throw new Violation(name(task) + " runs in two places", now);
        }
        runningCount++;
      }
    }
    if (runningCount != countsByState[RUNNING]) {
      throw new Violation(
          countsByState[RUNNING] + " tasks should be running, but " + runningCount + " were found",
          now);
    }
  }

  private int checkTaskAt(Machine machine, int index, long now) {
    int task = machine.taskAt(index);
    if (states[task] != RUNNING || machineByTask[task] != machine.number) {
      throw new Violation(
          name(task) + " runs on machine " + machine.number + " but should not", now);
    }
    return task;
  }

  /** Checks at the end of the simulation that all tasks have finished. */
  void checkAllFinished(long now) {
    if (countsByState[DONE] != states.length) {
      throw new Violation(states.length - countsByState[DONE] + " tasks never finished", now);
    }
  }

  private static String name(int task) {
    return "task " + task;
  }
}
