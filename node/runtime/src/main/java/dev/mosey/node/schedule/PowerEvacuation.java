package dev.mosey.node.schedule;

import dev.mosey.node.host.ProcessHost;
import dev.mosey.policy.host.GuestView;
import dev.mosey.policy.owner.SaveRules;
import dev.mosey.policy.owner.SaveRules.Stage;
import dev.mosey.policy.owner.SaveRules.Step;
import dev.mosey.policy.schedule.ClusterView;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.FrozenBy;
import java.util.HashMap;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.BiPredicate;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Applies {@link SaveRules} to this node's tasks during one announced sleep or shutdown. */
final class PowerEvacuation {
  private static final Logger LOG = LoggerFactory.getLogger(PowerEvacuation.class);

  /** Gives the host time to report the effect of a request before it is repeated. */
  private static final long RETRY_MILLIS = 1_000;

  private final NodeName self;
  private final Scheduler.PreparePowerDown request;
  private final long deadlineMillis;
  private final Map<ProcessId, Integer> attempts = new HashMap<>();
  private final Map<ProcessId, Long> retryAtMillis = new HashMap<>();
  private final SortedMap<ProcessId, String> unsavedTasks = new TreeMap<>();

  PowerEvacuation(NodeName self, Scheduler.PreparePowerDown request, long nowMillis) {
    this.self = self;
    this.request = request;
    this.deadlineMillis = nowMillis + request.timeout().toMillis();
  }

  /** Returns the tasks that are or were left behind, with the reasons. */
  SortedMap<ProcessId, String> unsavedTasks() {
    return new TreeMap<>(unsavedTasks);
  }

  /**
   * Takes the next step for each task. Returns true once the request has been completed.
   *
   * @param migrate starts a task's migration, and returns false if there is no target
   */
  boolean advance(
      OutgoingMigrations migrations,
      ClusterView cluster,
      Consumer<ProcessHost.Command> host,
      BiPredicate<ProcessId, String> migrate,
      long nowMillis) {
    unsavedTasks.clear();
    boolean isWaiting = false;
    for (GuestView guest : migrations.guestViews()) {
      ProcessId id = guest.id();
      if (!SaveRules.isAtRisk(request.event(), id.home().equals(self))) {
        continue;
      }
      boolean isHomeReachable = cluster.isReachable(id.home());
      Stage stage = stageOf(guest, migrations.isMigrating(id));
      unsavedTasks.put(id, SaveRules.explain(guest.spec().movesBy(), stage, isHomeReachable));
      Step step =
          SaveRules.next(guest.spec(), stage, attempts.getOrDefault(id, 0), isHomeReachable);
      boolean isTooSoon =
          stage == Stage.RUNNING && nowMillis < retryAtMillis.getOrDefault(id, Long.MIN_VALUE);
      if (step == Step.WAIT || isTooSoon || nowMillis >= deadlineMillis) {
        isWaiting = true;
      } else if (step == Step.FREEZE) {
        host.accept(new ProcessHost.Freeze(id, FrozenBy.SLEEP));
        recordAttempt(id, stage, nowMillis);
        isWaiting = true;
      } else if (step == Step.MIGRATE && migrate.test(id, request.event().word())) {
        recordAttempt(id, stage, nowMillis);
        isWaiting = true;
      }
    }
    if (isWaiting && nowMillis < deadlineMillis) {
      return false;
    }
    unsavedTasks.forEach((id, reason) ->
        LOG.warn(
            "event=task-not-saved id={} before={} reason=\"{}\"",
            id,
            request.event().word(),
            reason));
    LOG.info(
        "event=power-down-ready before={} not_saved={}",
        request.event().word(),
        unsavedTasks.size());
    request.done().complete(null);
    return true;
  }

  private void recordAttempt(ProcessId id, Stage stage, long nowMillis) {
    if (stage == Stage.RUNNING) {
      attempts.merge(id, 1, Integer::sum);
      retryAtMillis.put(id, nowMillis + RETRY_MILLIS);
    }
  }

  private Stage stageOf(GuestView guest, boolean isMigrating) {
    // The first freeze takes over a periodic checkpoint or a pre-copy, which saves a second dump.
    boolean needsFreeze = guest.spec().movesBy().saves() && !attempts.containsKey(guest.id());
    return switch (guest.phase()) {
      case PREPARING, ARRIVING -> Stage.STARTING;
      case RUNNING, SUSPENDED, FROZEN, BLOCKED, OFFERED ->
          isMigrating && !needsFreeze ? Stage.SAVING : Stage.RUNNING;
      case MOVING -> needsFreeze && !isMigrating ? Stage.RUNNING : Stage.SAVING;
      case LEFT -> Stage.SENDING;
    };
  }
}
