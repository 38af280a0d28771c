package dev.mosey.node.schedule;

import dev.mosey.policy.balance.BalanceDecision;
import dev.mosey.policy.balance.BalanceDecision.Departure;
import dev.mosey.policy.host.HostInput.Mode;
import dev.mosey.policy.owner.GuestAdmission;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.FrozenBy;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Admits other homes' tasks only while the machine's owner is inactive. When the owner returns,
 * guests are suspended. After a delay, those that can be checkpointed migrate to nodes with free
 * capacity.
 */
final class OwnerActivityGate {
  private static final Logger LOG = LoggerFactory.getLogger(OwnerActivityGate.class);

  /** The delay before a guest's migration is retried. */
  private static final long RETRY_MILLIS = 15_000;

  private final NodeName self;
  private final GuestAdmission.Rules rules;
  private final Map<ProcessId, Long> lastAttemptMillis = new HashMap<>();
  private GuestAdmission admission;

  OwnerActivityGate(NodeName self, GuestAdmission.Rules rules) {
    this.self = self;
    this.rules = rules;
    this.admission = rules.isAlwaysOpen() ? GuestAdmission.OPEN : GuestAdmission.UNKNOWN;
  }

  boolean isOpen() {
    return admission.isOpen();
  }

  boolean admits(NodeName home) {
    return admission.isOpen() || home.equals(self);
  }

  /** Returns the node's effective mode, given the mode that the operator has set. */
  Mode effectiveMode(Mode configuredMode) {
    return configuredMode == Mode.OPEN ? admission.mode() : configuredMode;
  }

  /**
   * Updates the gate from an observation of the machine. Returns true if the gate's mode has
   * changed.
   */
  boolean update(GuestAdmission.Sample observation, long nowMillis) {
    Mode previousMode = admission.mode();
    admission = admission.update(rules, observation, nowMillis);
    if (admission.mode() == previousMode) {
      return false;
    }
    LOG.info(
        "event=door mode={} idle={}s own_load={}",
        admission.mode().externalName(),
        observation.idleMillis() / 1_000,
        observation.ownerLoad());
    return true;
  }

  /**
   * Migrates guests that have been suspended for long enough.
   *
   * @param planner selects targets for the given tasks and reason
   * @param limit the maximum number of migrations to start
   * @param startMigration starts a migration
   */
  void evictSuspendedGuests(
      OutgoingMigrations migrations,
      BiFunction<List<ProcessId>, String, BalanceDecision> planner,
      int limit,
      Consumer<Departure> startMigration,
      long nowMillis) {
    lastAttemptMillis.values().removeIf(attemptMillis -> nowMillis - attemptMillis > RETRY_MILLIS);
    if (!admission.shouldEvict(rules, nowMillis)) {
      return;
    }
    List<ProcessId> candidates =
        migrations.localTasks().stream()
            .filter(id ->
                !id.home().equals(self)
                    && !migrations.isMigrating(id)
                    && !lastAttemptMillis.containsKey(id))
            .filter(id -> migrations.guest(id).spec().move().saves())
            .toList();
    if (candidates.isEmpty() || limit <= 0) {
      return;
    }
    List<Departure> departures = planner.apply(candidates, FrozenBy.OWNER.word()).departures();
    for (Departure departure : departures.subList(0, Math.min(limit, departures.size()))) {
      lastAttemptMillis.put(departure.id(), nowMillis);
      startMigration.accept(departure);
    }
  }
}
