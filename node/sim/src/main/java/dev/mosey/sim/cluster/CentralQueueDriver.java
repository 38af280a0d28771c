package dev.mosey.sim.cluster;

import java.util.Comparator;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/**
 * The baselines for job logs: one queue in submission order, with exact knowledge of all machines
 * and no delays. A task takes the fastest machine that fits, and among those the fullest.
 *
 * <p>First-come-first-served stops at the first task that fits nowhere. EASY backfilling reserves
 * the machine on which the time limits let that task start soonest, and starts every later task
 * that cannot delay the reservation.
 */
final class CentralQueueDriver implements Driver {
  private static final long NEVER = Long.MAX_VALUE;
  private static final Comparator<Machine> PREFERENCE =
      Comparator.comparingDouble((Machine machine) -> -machine.spec.speed())
          .thenComparingInt(Machine::freeCores);

  private final boolean backfills;
  private final Set<Integer> queue = new LinkedHashSet<>();
  private SimulatedCluster cluster;
  private Tasks tasks;
  private Alarm round;

  /** A guaranteed start, and the capacity that the reserved task will leave unused. */
  private record Reservation(Machine machine, long startsInMillis, int spareCores, long spareMb) {}

  CentralQueueDriver(boolean backfills) {
    this.backfills = backfills;
  }

  @Override
  public void initialize(SimulatedCluster simulatedCluster) {
    cluster = simulatedCluster;
    tasks = cluster.tasks;
    round = new Alarm(cluster, this::schedule);
  }

  @Override
  public void onTaskArrived(int task) {
    queue.add(task);
    round.setAfter(0);
  }

  @Override
  public void onTaskFinished(int task, Machine machine) {
    round.setAfter(0);
  }

  private void schedule() {
    Reservation reservation = null;
    int blockedTask = -1;
    int freeCoresMax = cluster.freeCoresMax();
    for (Iterator<Integer> pending = queue.iterator(); freeCoresMax > 0 && pending.hasNext(); ) {
      int task = pending.next();
      Machine host = tasks.cores(task) > freeCoresMax ? null : bestHost(task, reservation);
      if (host != null && cluster.start(task, host.number, host.number)) {
        pending.remove();
        freeCoresMax = cluster.freeCoresMax();
        reservation = reservation == null ? null : reserveOn(reservation.machine(), blockedTask);
      } else if (!backfills) {
        return;
      } else if (reservation == null) {
        blockedTask = task;
        reservation = reserve(task);
      }
    }
  }

  private Machine bestHost(int task, Reservation reservation) {
    Machine best = null;
    for (Machine machine : cluster.machines) {
      boolean isReserved = reservation != null && reservation.machine() == machine;
      if (cluster.fits(task, machine)
          && (!isReserved || canBackfill(task, reservation))
          && (best == null || PREFERENCE.compare(machine, best) < 0)) {
        best = machine;
      }
    }
    return best;
  }

  private boolean canBackfill(int task, Reservation reservation) {
    long limitMillis = tasks.job(task).timeLimitMillis();
    return limitMillis > 0
            && reservation.startsInMillis() != NEVER
            && limitMillis <= reservation.startsInMillis()
        || tasks.cores(task) <= reservation.spareCores()
            && tasks.memoryMb(task) <= reservation.spareMb();
  }

  private Reservation reserve(int task) {
    return Stream.of(cluster.machines)
        .filter(machine -> machine.spec.canHold(tasks.cores(task), tasks.memoryMb(task)))
        .map(machine -> reserveOn(machine, task))
        .min(
            Comparator.comparingLong(Reservation::startsInMillis)
                .thenComparingInt(reservation -> -reservation.machine().freeCores()))
        .orElseThrow();
  }

  private Reservation reserveOn(Machine machine, int task) {
    List<Integer> byEndTime =
        machine
            .runningTasks()
            .boxed()
            .sorted(Comparator.comparingLong(this::endsInMillis))
            .toList();
    int spareCores = machine.freeCores() - tasks.cores(task);
    long spareMb = machine.freeMb() - tasks.memoryMb(task);
    long startsInMillis = 0;
    for (int running : byEndTime) {
      if (spareCores >= 0 && spareMb >= 0 && endsInMillis(running) > startsInMillis) {
        break;
      }
      startsInMillis = endsInMillis(running);
      if (startsInMillis == NEVER) {
        break;
      }
      spareCores += tasks.cores(running);
      spareMb += tasks.memoryMb(running);
    }
    return new Reservation(machine, startsInMillis, spareCores, spareMb);
  }

  private long endsInMillis(int task) {
    long limitMillis = tasks.job(task).timeLimitMillis();
    return limitMillis == 0 ? NEVER : limitMillis - cluster.residentMillis(task);
  }
}
