package dev.mosey.node.schedule;

import dev.mosey.policy.balance.BalanceDecision.Departure;
import dev.mosey.policy.balance.MoveAudit;
import dev.mosey.policy.balance.MoveGain;
import dev.mosey.policy.balance.MoveGain.Evaluation;
import dev.mosey.policy.balance.NodeState;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.load.Loads;
import dev.mosey.protocol.api.MoveView;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks this node's automatic migrations until their realised gain is known, records that gain in
 * the move ledger, and raises the required gain while migrations do not pay off. If a target
 * becomes unreachable, the samples so far are used. Migrations beyond a fixed limit are not
 * tracked.
 */
final class MigrationAuditor {
  private static final Logger LOG = LoggerFactory.getLogger(MigrationAuditor.class);
  private static final int TRACKED_MAX = 64;
  private static final long POLL_INTERVAL_MILLIS = 5_000;

  private final MoveLedger ledger;
  private final Map<ProcessId, TrackedMigration> migrations = new LinkedHashMap<>();
  private MoveAudit audit = MoveAudit.INITIAL;
  private long evaluatedCount;
  private double predictedSeconds;
  private double realisedSeconds;

  /** A migration's gain so far, its ledger entry, and when the task's home was last polled. */
  private record TrackedMigration(
      MoveGain gain, MoveView ledgerEntry, NodeName target, double demand, long polledAtMillis) {
    TrackedMigration withGain(MoveGain newGain) {
      return new TrackedMigration(newGain, ledgerEntry, target, demand, polledAtMillis);
    }

    TrackedMigration polledAt(long nowMillis) {
      return new TrackedMigration(gain, ledgerEntry, target, demand, nowMillis);
    }
  }

  MigrationAuditor(MoveLedger ledger) {
    this.ledger = ledger;
  }

  /** Starts tracking a completed migration, if it was predicted to save time. */
  void track(Departure departure, MoveView ledgerEntry, double downtimeSeconds, long bootMillis) {
    if (departure.gainSeconds() > 0 && migrations.size() < TRACKED_MAX) {
      double remainingSeconds =
          departure.factors().getOrDefault("resident_seconds", departure.gainSeconds());
      migrations.put(
          departure.id(),
          new TrackedMigration(
              MoveGain.start(
                  departure.gainSeconds(), remainingSeconds, downtimeSeconds, bootMillis),
              ledgerEntry,
              departure.target(),
              Loads.demand(departure.request()) + departure.undeclaredDemand(),
              bootMillis));
    }
  }

  /**
   * Samples the current loads and evaluates the migrations that are due. Called every round.
   *
   * @param self this node with its internal load
   * @param states all reachable nodes
   */
  void sampleLoads(NodeState self, Map<NodeName, NodeState> states, ClockReading now) {
    updateAudit(audit.decay(now.bootMillis()));
    double migratedDemand =
        migrations.values().stream().mapToDouble(TrackedMigration::demand).sum();
    double loadWithoutMigrations =
        Loads.afterArrival(self.load(), migratedDemand, self.cores(), self.speed());
    double sourceSlowdown = self.slowdownAt(loadWithoutMigrations);
    for (Map.Entry<ProcessId, TrackedMigration> entry : List.copyOf(migrations.entrySet())) {
      TrackedMigration migration = entry.getValue();
      NodeState target = states.get(migration.target());
      if (target == null) {
        recordEvaluation(entry.getKey(), migration.gain().evaluateRunning(), now);
        continue;
      }
      MoveGain gain =
          migration.gain().withSample(sourceSlowdown, target.slowdown(), now.bootMillis());
      migrations.put(entry.getKey(), migration.withGain(gain));
      if (gain.isDue(now.bootMillis())) {
        recordEvaluation(entry.getKey(), gain.evaluateRunning(), now);
      }
    }
  }

  /**
   * Returns the tasks whose status should be polled from their homes now, and marks them as polled.
   */
  List<ProcessId> takeTasksToPoll(long bootMillis) {
    List<ProcessId> dueTasks = new ArrayList<>();
    migrations.replaceAll((id, migration) -> {
      if (bootMillis - migration.polledAtMillis() < POLL_INTERVAL_MILLIS) {
        return migration;
      }
      dueTasks.add(id);
      return migration.polledAt(bootMillis);
    });
    return dueTasks;
  }

  /** Evaluates the migration if the home reports that the task has finished or left the target. */
  void onTaskOutcome(ProcessId id, TaskOutcome outcome, ClockReading now) {
    TrackedMigration migration = migrations.get(id);
    if (migration == null) {
      return;
    }
    if (outcome.finishedAtMillis() > 0) {
      recordEvaluation(
          id,
          migration
              .gain()
              .evaluateFinished(
                  now.bootMillis() - (now.epochMillis() - outcome.finishedAtMillis())),
          now);
    } else if (!migration.target().equals(outcome.host())) {
      recordEvaluation(id, migration.gain().evaluateFinished(now.bootMillis()), now);
    }
  }

  private void recordEvaluation(ProcessId id, Evaluation evaluation, ClockReading now) {
    TrackedMigration migration = migrations.remove(id);
    evaluatedCount++;
    predictedSeconds += evaluation.predictedSeconds();
    realisedSeconds += evaluation.realisedSeconds();
    MoveView ledgerEntry = migration.ledgerEntry();
    Map<String, Double> factors = new TreeMap<>(ledgerEntry.figures());
    factors.put("watched_seconds", evaluation.observedSeconds());
    factors.put("gain_due_seconds", evaluation.predictedSeconds());
    ledger.append(
        new MoveView(
            ledgerEntry.id(),
            ledgerEntry.from(),
            ledgerEntry.to(),
            ledgerEntry.at(),
            ledgerEntry.pauseSeconds(),
            ledgerEntry.reason(),
            ledgerEntry.predictedGainSeconds(),
            evaluation.realisedSeconds(),
            ledgerEntry.outcome(),
            factors));
    updateAudit(
        audit.withSample(
            evaluation.predictedSeconds(), evaluation.realisedSeconds(), now.bootMillis()));
  }

  private void updateAudit(MoveAudit newAudit) {
    double previousFactor = audit.marginFactor();
    audit = newAudit;
    if (newAudit.marginFactor() != previousFactor) {
      LOG.info(
          "event={} before={} now={} why={}",
          newAudit.marginFactor() > previousFactor ? "moves-cautious" : "moves-trusted",
          previousFactor,
          newAudit.marginFactor(),
          newAudit.summary());
    }
  }

  /** Returns the current multiplier for the gain that a migration requires. */
  double marginFactor() {
    return audit.marginFactor();
  }

  /** Returns a one-line summary for users. */
  String summary() {
    return audit.summary();
  }

  Map<String, Double> metrics() {
    return Map.of(
        "mosey_moves_judged_total",
        (double) evaluatedCount,
        "mosey_moves_watched",
        (double) migrations.size(),
        "mosey_moves_gain_predicted_seconds",
        predictedSeconds,
        "mosey_moves_gain_realised_seconds",
        realisedSeconds,
        "mosey_moves_caution",
        audit.marginFactor());
  }
}
