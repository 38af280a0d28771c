package dev.mosey.sim.cluster;

import java.util.Comparator;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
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
    if (!tasks.isMultiNode(task) || task == tasks.job(task).firstTask()) {
      queue.add(task);
    }
    round.setAfter(0);
  }

  @Override
  public void onTaskFinished(int task, Machine machine) {
    round.setAfter(0);
  }

  private void schedule() {
    Map<Machine, Reservation> reservations = Map.of();
    int blockedTask = -1;
    int freeCoresMax = cluster.freeCoresMax();
    for (Iterator<Integer> pending = queue.iterator(); freeCoresMax > 0 && pending.hasNext(); ) {
      int task = pending.next();
      List<Machine> hosts =
          tasks.cores(task) > freeCoresMax ? List.of() : bestHosts(task, reservations);
      if (hosts.size() == tasks.job(task).nodeCount()) {
        cluster.synchronize(task, hosts);
        for (int i = 0; i < hosts.size(); i++) {
          cluster.start(task + i, hosts.get(i).number, hosts.get(i).number);
        }
        pending.remove();
        freeCoresMax = cluster.freeCoresMax();
        reservations =
            blockedTask < 0 ? reservations : reserve(blockedTask, reservations.keySet().stream());
      } else if (!backfills) {
        return;
      } else if (blockedTask < 0) {
        blockedTask = task;
        reservations = reserve(task, Stream.of(cluster.machines));
      }
    }
  }

  private List<Machine> bestHosts(int task, Map<Machine, Reservation> reservations) {
    return Stream.of(cluster.machines)
        .filter(machine -> cluster.fits(task, machine))
        .filter(machine ->
            !reservations.containsKey(machine) || canBackfill(task, reservations.get(machine)))
        .sorted(PREFERENCE)
        .limit(tasks.job(task).nodeCount())
        .toList();
  }

  private boolean canBackfill(int task, Reservation reservation) {
    long limitMillis = tasks.job(task).timeLimitMillis();
    return limitMillis > 0
            && reservation.startsInMillis() != NEVER
            && limitMillis <= reservation.startsInMillis()
        || tasks.cores(task) <= reservation.spareCores()
            && tasks.memoryMb(task) <= reservation.spareMb();
  }

  /** A multi-node job starts when the last of its machines is free. */
  private Map<Machine, Reservation> reserve(int task, Stream<Machine> machines) {
    List<Reservation> soonest =
        machines
            .filter(machine -> machine.spec.canHold(tasks.cores(task), tasks.memoryMb(task)))
            .map(machine -> reserveOn(machine, task, 0))
            .sorted(
                Comparator.comparingLong(Reservation::startsInMillis)
                    .thenComparingInt(reservation -> -reservation.machine().freeCores()))
            .limit(tasks.job(task).nodeCount())
            .toList();
    long startsInMillis =
        soonest.stream()
            .mapToLong(Reservation::startsInMillis)
            .filter(millis -> millis != NEVER)
            .max()
            .orElse(0);
    return soonest.stream()
        .collect(
            Collectors.toMap(
                Reservation::machine, own -> reserveOn(own.machine(), task, startsInMillis)));
  }

  private Reservation reserveOn(Machine machine, int task, long earliestMillis) {
    List<Integer> byEndTime =
        machine
            .runningTasks()
            .boxed()
            .sorted(Comparator.comparingLong(this::endsInMillis))
            .toList();
    int spareCores = machine.freeCores() - tasks.cores(task);
    long spareMb = machine.freeMb() - tasks.memoryMb(task);
    long startsInMillis = earliestMillis;
    for (int running : byEndTime) {
      if (spareCores >= 0 && spareMb >= 0 && endsInMillis(running) > startsInMillis) {
        break;
      }
      startsInMillis = Math.max(startsInMillis, endsInMillis(running));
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
