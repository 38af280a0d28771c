package dev.mosey.sim.cluster;

import java.util.Arrays;

/**
 * A simulated machine with processor sharing: tasks share the cores equally, up to one core each.
 * All tasks therefore progress at the same rate, and one virtual clock, the cumulative service,
 * determines when each will finish. The tasks form a min-heap ordered by virtual finish time.
 */
final class Machine {
  private static final double MICROS = 1e6;

  final int number;
  final MachineSpec spec;
  private final double thrashing;

  /** The standard CPU seconds that a task would have received if it had run here from the start. */
  private double service;

  private long updatedMicros;
  private int[] tasks = new int[8];
  private double[] goals = new double[8];
  private int running;

  /** The number of tasks that are migrating to this machine. */
  int arriving;

  /** The total memory of the incoming tasks, in MiB. */
  long arrivingMb;

  /** The resident memory of the running tasks, in MiB. */
  long memoryMb;

  boolean up = true;

  /** The time at which the machine last went down. */
  long downSinceMillis;

  /** Incremented whenever the next finish time changes, to invalidate queued events. */
  int version;

  Machine(int number, MachineSpec spec, double thrashing) {
    this.number = number;
    this.spec = spec;
    this.thrashing = thrashing;
  }

  int running() {
    return running;
  }

  int task(int place) {
    return tasks[place];
  }

  /** Returns the standard CPU seconds that each task receives per second. */
  double pace() {
    if (running == 0) {
      return 0;
    }
    double pace = spec.speed() * Math.min(1, spec.cores() / (double) running);
    return memoryMb > spec.memoryMb() ? pace / thrashing : pace;
  }

  void advance(long nowMicros) {
    service += pace() * (nowMicros - updatedMicros) / MICROS;
    updatedMicros = nowMicros;
  }

  /** Starts running a task. {@code places} maps each task to its index in the heap. */
  void add(int task, double remaining, int taskMb, int[] places, long nowMicros) {
    advance(nowMicros);
    if (running == tasks.length) {
      tasks = Arrays.copyOf(tasks, 2 * running);
      goals = Arrays.copyOf(goals, 2 * running);
    }
    memoryMb += taskMb;
    int place = running++;
    up(place, task, service + remaining, places);
    version++;
  }

  /** Removes a task and returns its remaining CPU seconds. */
  double remove(int task, int taskMb, int[] places, long nowMicros) {
    advance(nowMicros);
    int place = places[task];
    double remaining = Math.max(0, goals[place] - service);
    memoryMb -= taskMb;
    int last = --running;
    if (place != last) {
      int moved = tasks[last];
      double goal = goals[last];
      down(place, moved, goal, places);
      up(places[moved], moved, goal, places);
    }
    version++;
    return remaining;
  }

  /**
   * Returns the time at which the next task finishes, rounded up, or {@link Long#MAX_VALUE} if
   * idle.
   */
  long nextEndMicros() {
    if (running == 0) {
      return Long.MAX_VALUE;
    }
    double left = Math.max(0, goals[0] - service) / pace();
    return updatedMicros + (long) Math.ceil(left * MICROS);
  }

  /** Returns the task that will finish next. */
  int first() {
    return tasks[0];
  }

  private void up(int from, int task, double goal, int[] places) {
    int place = from;
    while (place > 0 && goals[place - 1 >>> 1] > goal) {
      set(place, tasks[place - 1 >>> 1], goals[place - 1 >>> 1], places);
      place = place - 1 >>> 1;
    }
    set(place, task, goal, places);
  }

  private void down(int from, int task, double goal, int[] places) {
    int place = from;
    while (2 * place + 1 < running) {
      int child = 2 * place + 1;
      if (child + 1 < running && goals[child + 1] < goals[child]) {
        child++;
      }
      if (goals[child] >= goal) {
        break;
      }
      set(place, tasks[child], goals[child], places);
      place = child;
    }
    set(place, task, goal, places);
  }

  private void set(int place, int task, double goal, int[] places) {
    tasks[place] = task;
    goals[place] = goal;
    places[task] = place;
  }
}
