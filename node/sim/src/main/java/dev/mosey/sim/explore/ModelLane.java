package dev.mosey.sim.explore;

import dev.mosey.policy.host.HostEffect;
import dev.mosey.policy.host.HostEffect.StartWorkload;
import dev.mosey.policy.host.HostInput;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.wire.Report.OutputEnds;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.jspecify.annotations.NullMarked;

/** Models a lane during one batch. The caller decides when it runs a task, and how it stops. */
@NullMarked
final class ModelLane {
  /** How a batch stops. */
  enum Ending {
    BETWEEN_TASKS,
    PROMOTION,
    DEATH_BETWEEN_TASKS,
    DEATH_IN_TASK
  }

  private record Deferred(ProcessId id, int incarnation, HostEffect effect) {}

  private final List<StartWorkload> tasks = new ArrayList<>();
  private final List<HostInput.LaneExit> exits = new ArrayList<>();
  private final List<Deferred> deferred = new ArrayList<>();

  static ModelLane of(HostEffect.StartBatch batch) {
    ModelLane lane = new ModelLane();
    lane.tasks.addAll(batch.tasks());
    return lane;
  }

  ModelLane copy() {
    ModelLane copy = of(new HostEffect.StartBatch(tasks));
    copy.exits.addAll(exits);
    copy.deferred.addAll(deferred);
    return copy;
  }

  /** True if a task is left, and the keeper lets the lane run. */
  boolean canRun(ClockReading now) {
    return exits.size() < tasks.size()
        && tasks.stream().allMatch(task -> now.bootMillis() < task.deadlineBootMillis());
  }

  boolean isRecalled() {
    return !deferred.isEmpty();
  }

  StartWorkload next() {
    return tasks.get(exits.size());
  }

  void runNext(int code, ClockReading now) {
    HostInput.WorkloadExited exit =
        new HostInput.WorkloadExited(
            next().id(),
            next().incarnation(),
            Exit.code(code),
            OutputEnds.NONE,
            now.epochMillis(),
            /* outputAcknowledged= */ true);
    exits.add(
        new HostInput.LaneExit(now.epochMillis(), /* cpuMillis= */ 0, /* peakRssBytes= */ 0, exit));
  }

  /** Returns true if the effect is for a task of this batch. */
  boolean intercept(HostEffect effect) {
    return switch (effect) {
      case HostEffect.SetLease e -> renew(e);
      case HostEffect.StopWorkload e -> defer(e.id(), e.incarnation(), e);
      case HostEffect.KillWorkload e -> defer(e.id(), e.incarnation(), e);
      case HostEffect.SuspendWorkload e -> defer(e.id(), e.incarnation(), e);
      case HostEffect _ -> false;
    };
  }

  private int indexOf(ProcessId id, int incarnation) {
    return IntStream.range(0, tasks.size())
        .filter(i -> tasks.get(i).id().equals(id) && tasks.get(i).incarnation() == incarnation)
        .findFirst()
        .orElse(-1);
  }

  private boolean renew(HostEffect.SetLease lease) {
    int index = indexOf(lease.id(), lease.incarnation());
    if (index >= 0) {
      StartWorkload task = tasks.get(index);
      tasks.set(
          index,
          new StartWorkload(
              task.id(),
              task.incarnation(),
              task.spec(),
              task.image(),
              task.entry(),
              lease.deadlineBootMillis(),
              task.devices(),
              task.skipped()));
    }
    return index >= 0;
  }

  private boolean defer(ProcessId id, int incarnation, HostEffect effect) {
    return indexOf(id, incarnation) >= 0 && deferred.add(new Deferred(id, incarnation, effect));
  }

  List<HostEffect> deferredForNext() {
    return deferred.stream()
        .filter(entry -> indexOf(entry.id(), entry.incarnation()) == exits.size())
        .map(Deferred::effect)
        .toList();
  }

  /** Returns the inputs with which the daemon reports the batch. */
  List<HostInput> events(Ending ending, ClockReading now) {
    boolean isInTask = ending == Ending.PROMOTION || ending == Ending.DEATH_IN_TASK;
    List<HostInput> events = new ArrayList<>();
    events.add(
        new HostInput.BatchStopped(
            tasks.getFirst(),
            ending == Ending.PROMOTION
                ? new HostInput.WorkloadStarted(
                    next().id(), next().incarnation(), now.epochMillis())
                : null,
            List.copyOf(tasks.subList(exits.size() + (isInTask ? 1 : 0), tasks.size())),
            ending == Ending.DEATH_BETWEEN_TASKS || ending == Ending.DEATH_IN_TASK));
    if (ending == Ending.DEATH_IN_TASK) {
      events.add(
          new HostInput.WorkloadLost(
              next().id(),
              next().incarnation(),
              InterruptionReasons.PROCESS_GONE,
              OutputEnds.NONE));
    }
    events.add(new HostInput.BatchExited(List.copyOf(exits)));
    return events;
  }
}
