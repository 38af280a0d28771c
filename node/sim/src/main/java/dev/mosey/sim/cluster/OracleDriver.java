package dev.mosey.sim.cluster;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;

/**
 * An idealized scheduler that knows the exact loads and migrates instantly at no cost, but does not
 * know task durations. After each event it greedily migrates tasks until no migration lowers the
 * total slowdown. It shows what a real balancer could at best approach.
 */
final class OracleDriver implements Driver {
  private static final double EQUAL = 1e-9;

  private final Deque<Integer> waiting = new ArrayDeque<>();
  private SimulatedCluster world;

  /** True if the scenario has no outages or partitions. */
  private boolean calm;

  @Override
  public void begin(SimulatedCluster begun) {
    world = begun;
    calm = begun.scenario.outages().isEmpty() && begun.scenario.network().partitions().isEmpty();
    if (!calm) {
      begun.tickAt(0, 0);
    }
  }

  /** Returns the total slowdown of the given number of tasks with the given total memory. */
  static double cost(Machine machine, double thrashing, int running, long memoryMb) {
    double each = Math.max(1, running / (double) machine.spec.cores()) / machine.spec.speed();
    return running * each * (memoryMb > machine.spec.memoryMb() ? thrashing : 1);
  }

  private double more(Machine machine, int taskMb) {
    if (!machine.up || machine.running() >= machine.spec.slots()) {
      return Double.POSITIVE_INFINITY;
    }
    double thrashing = world.scenario.thrashing();
    return cost(machine, thrashing, machine.running() + 1, machine.memoryMb + taskMb)
        - cost(machine, thrashing, machine.running(), machine.memoryMb);
  }

  private double less(Machine machine, int taskMb) {
    double thrashing = world.scenario.thrashing();
    return cost(machine, thrashing, machine.running(), machine.memoryMb)
        - cost(machine, thrashing, machine.running() - 1, machine.memoryMb - taskMb);
  }

  private boolean joined(Machine from, Machine to) {
    return calm || world.reaches(from.number, to.number);
  }

  @Override
  public void arrived(int task) {
    waiting.add(task);
    placeWaiting();
  }

  /**
   * Starts as many pending tasks as possible. Even the oracle requires a task's home to be up and
   * able to reach the host.
   */
  private void placeWaiting() {
    Iterator<Integer> tasks = waiting.iterator();
    List<Machine> begun = new ArrayList<>();
    while (tasks.hasNext()) {
      int task = tasks.next();
      Machine home = world.machines[world.tasks.home(task)];
      Machine best = home.up ? best(home, world.tasks.memoryMb(task)) : null;
      if (best != null && world.start(task, home.number, best.number)) {
        tasks.remove();
        begun.add(best);
      } else if (calm) {
        break; // all machines are full
      }
    }
    begun.forEach(this::improve);
  }

  private Machine best(Machine home, int taskMb) {
    Machine best = null;
    double least = Double.POSITIVE_INFINITY;
    for (Machine machine : world.machines) {
      double more = more(machine, taskMb);
      if (more < least - EQUAL && (calm || world.reaches(home.number, machine.number))) {
        least = more;
        best = machine;
      }
    }
    return best;
  }

  /** Migrates tasks off the machine while that lowers the total cost. */
  private void improve(Machine from) {
    boolean again = true;
    while (again) {
      again = false;
      for (int place = 0; place < from.running() && !again; place++) {
        int task = from.task(place);
        int taskMb = world.tasks.memoryMb(task);
        double less = less(from, taskMb);
        for (Machine to : world.machines) {
          if (to != from && more(to, taskMb) < less - EQUAL && joined(from, to)) {
            world.teleport(task, to.number);
            again = true;
            break;
          }
        }
      }
    }
  }

  @Override
  public void ended(Machine machine) {
    placeWaiting();
    pull(machine);
  }

  /** Migrates tasks onto the machine while that lowers the total cost. */
  private void pull(Machine to) {
    while (true) {
      int best = -1;
      double most = EQUAL;
      for (Machine from : world.machines) {
        for (int place = 0; from != to && joined(from, to) && place < from.running(); place++) {
          int task = from.task(place);
          int taskMb = world.tasks.memoryMb(task);
          double gain = less(from, taskMb) - more(to, taskMb);
          if (gain > most + EQUAL) {
            most = gain;
            best = task;
          }
          if (from.memoryMb <= from.spec.memoryMb()) {
            break; // tasks differ only in memory, which matters only when thrashing
          }
        }
      }
      if (best < 0) {
        return;
      }
      world.teleport(best, to.number);
    }
  }

  @Override
  public void tick(int number) {
    placeWaiting();
    world.tickAt(world.nowMillis() + 1_000, 0);
  }

  @Override
  public void turned(Machine machine) {
    if (machine.up) {
      placeWaiting();
      pull(machine);
    }
  }
}
