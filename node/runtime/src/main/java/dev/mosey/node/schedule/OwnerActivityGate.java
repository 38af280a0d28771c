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
  private static final long AGAIN_MILLIS = 15_000;

  private final NodeName self;
  private final GuestAdmission.Rules rules;
  private final Map<ProcessId, Long> sent = new HashMap<>();
  private GuestAdmission door;

  OwnerActivityGate(NodeName self, GuestAdmission.Rules rules) {
    this.self = self;
    this.rules = rules;
    this.door = rules.none() ? GuestAdmission.OPEN : GuestAdmission.UNKNOWN;
  }

  boolean isOpen() {
    return door.isOpen();
  }

  boolean admits(NodeName home) {
    return door.isOpen() || home.equals(self);
  }

  /** Returns the node's effective mode, given the mode that the operator has set. */
  Mode mode(Mode switched) {
    return switched == Mode.OPEN ? door.mode() : switched;
  }

  /**
   * Updates the gate from an observation of the machine. Returns true if the gate's mode has
   * changed.
   */
  boolean look(GuestAdmission.Seen seen, long nowMillis) {
    Mode before = door.mode();
    door = door.look(rules, seen, nowMillis);
    if (door.mode() == before) {
      return false;
    }
    LOG.info(
        "event=door mode={} idle={}s own_load={}",
        door.mode().word(),
        seen.idleMillis() / 1_000,
        seen.ownLoad());
    return true;
  }

  /**
   * Migrates guests that have been suspended for long enough.
   *
   * @param planner selects targets for the given tasks and reason
   * @param most the maximum number of migrations to start
   * @param begin starts a migration
   */
  void round(
      OutgoingMigrations moves,
      BiFunction<List<ProcessId>, String, BalanceDecision> planner,
      int most,
      Consumer<Departure> begin,
      long nowMillis) {
    sent.values().removeIf(at -> nowMillis - at > AGAIN_MILLIS);
    if (!door.sendsAway(rules, nowMillis)) {
      return;
    }
    List<ProcessId> wait =
        moves.here().stream()
            .filter(id -> !id.home().equals(self) && !moves.isMoving(id) && !sent.containsKey(id))
            .filter(id -> moves.guest(id).spec().move().saves())
            .toList();
    if (wait.isEmpty() || most <= 0) {
      return;
    }
    List<Departure> departures = planner.apply(wait, FrozenBy.OWNER.word()).departures();
    for (Departure departure : departures.subList(0, Math.min(most, departures.size()))) {
      sent.put(departure.id(), nowMillis);
      begin.accept(departure);
    }
  }
}
