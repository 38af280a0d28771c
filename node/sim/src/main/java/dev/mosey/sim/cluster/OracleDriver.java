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
  private static final double EPSILON = 1e-9;

  private final Deque<Integer> pendingTasks = new ArrayDeque<>();
  private SimulatedCluster cluster;

  /** True if the scenario has no outages or partitions. */
  private boolean isFaultFree;

  @Override
  public void initialize(SimulatedCluster simulatedCluster) {
    cluster = simulatedCluster;
    isFaultFree =
        simulatedCluster.scenario.outages().isEmpty()
            && simulatedCluster.scenario.network().partitions().isEmpty();
    if (!isFaultFree) {
      simulatedCluster.scheduleTick(0, 0);
    }
  }

  /** Returns the total slowdown of the given number of tasks with the given total memory. */
  static double cost(Machine machine, double thrashingFactor, int taskCount, long memoryMb) {
    double slowdown =
        Math.max(1, taskCount / (double) machine.spec.cores()) / machine.spec.coreSpeed(taskCount);
    return taskCount * slowdown * (memoryMb > machine.spec.memoryMb() ? thrashingFactor : 1);
  }

  private double costOfAdding(Machine machine, int taskMb) {
    if (!machine.isUp || machine.runningCount() >= machine.spec.slots()) {
      return Double.POSITIVE_INFINITY;
    }
    double thrashingFactor = cluster.scenario.thrashingFactor();
    return cost(machine, thrashingFactor, machine.runningCount() + 1, machine.memoryMb + taskMb)
        - cost(machine, thrashingFactor, machine.runningCount(), machine.memoryMb);
  }

  private double gainFromRemoving(Machine machine, int taskMb) {
    double thrashingFactor = cluster.scenario.thrashingFactor();
    return cost(machine, thrashingFactor, machine.runningCount(), machine.memoryMb)
        - cost(machine, thrashingFactor, machine.runningCount() - 1, machine.memoryMb - taskMb);
  }

  private boolean isConnected(Machine from, Machine to) {
    return isFaultFree || cluster.canReach(from.number, to.number);
  }

  @Override
  public void onTaskArrived(int task) {
    pendingTasks.add(task);
    placePending();
  }

  /**
   * Starts as many pending tasks as possible. Even the oracle requires a task's home to be up and
   * able to reach the host.
   */
  private void placePending() {
    Iterator<Integer> tasks = pendingTasks.iterator();
    List<Machine> usedMachines = new ArrayList<>();
    while (tasks.hasNext()) {
      int task = tasks.next();
      Machine home = cluster.machines[cluster.tasks.home(task)];
      Machine bestMachine = home.isUp ? cheapestMachine(home, cluster.tasks.memoryMb(task)) : null;
      if (bestMachine != null && cluster.start(task, home.number, bestMachine.number)) {
        tasks.remove();
        usedMachines.add(bestMachine);
      } else if (isFaultFree) {
        break; // all machines are full
      }
    }
    usedMachines.forEach(this::pushTasks);
  }

  private Machine cheapestMachine(Machine home, int taskMb) {
    Machine bestMachine = null;
    double lowestCost = Double.POSITIVE_INFINITY;
    for (Machine machine : cluster.machines) {
      double addedCost = costOfAdding(machine, taskMb);
      if (addedCost < lowestCost - EPSILON
          && (isFaultFree || cluster.canReach(home.number, machine.number))) {
        lowestCost = addedCost;
        bestMachine = machine;
      }
    }
    return bestMachine;
  }

  /** Migrates tasks off the machine while that lowers the total cost. */
  private void pushTasks(Machine from) {
    boolean hasMigrated = true;
    while (hasMigrated) {
      hasMigrated = false;
      for (int i = 0; i < from.runningCount() && !hasMigrated; i++) {
        int task = from.taskAt(i);
        int taskMb = cluster.tasks.memoryMb(task);
        double removalGain = gainFromRemoving(from, taskMb);
        for (Machine to : cluster.machines) {
          if (to != from
              && costOfAdding(to, taskMb) < removalGain - EPSILON
              && isConnected(from, to)) {
            cluster.migrateInstantly(task, to.number);
            hasMigrated = true;
            break;
          }
        }
      }
    }
  }

  @Override
  public void onTaskFinished(int task, Machine machine) {
    placePending();
    pullTasks(machine);
  }

  /** Migrates tasks onto the machine while that lowers the total cost. */
  private void pullTasks(Machine to) {
    while (true) {
      int bestTask = -1;
      double bestGain = EPSILON;
      for (Machine from : cluster.machines) {
        for (int i = 0; from != to && isConnected(from, to) && i < from.runningCount(); i++) {
          int task = from.taskAt(i);
          int taskMb = cluster.tasks.memoryMb(task);
          double gain = gainFromRemoving(from, taskMb) - costOfAdding(to, taskMb);
          if (gain > bestGain + EPSILON) {
            bestGain = gain;
            bestTask = task;
          }
          if (from.memoryMb <= from.spec.memoryMb()) {
            break; // tasks differ only in memory, which matters only when thrashing
          }
        }
      }
      if (bestTask < 0) {
        return;
      }
      cluster.migrateInstantly(bestTask, to.number);
    }
  }

  @Override
  public void onTick(int tickId) {
    placePending();
    cluster.scheduleTick(cluster.nowMillis() + 1_000, 0);
  }

  @Override
  public void onMachineStateChanged(Machine machine) {
    if (machine.isUp) {
      placePending();
      pullTasks(machine);
    }
  }
}
