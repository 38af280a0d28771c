package dev.mosey.node.schedule;

import dev.mosey.node.host.ProcessHost;
import dev.mosey.node.host.ProcessHost.GuestView;
import dev.mosey.node.host.ProcessHost.Guests;
import dev.mosey.node.host.ProcessHost.Phase;
import dev.mosey.policy.balance.BalanceDecision;
import dev.mosey.policy.balance.BalanceDecision.Departure;
import dev.mosey.policy.partner.Partners;
import dev.mosey.policy.partner.PreemptionPolicy;
import dev.mosey.policy.partner.PreemptionPolicy.Claim;
import dev.mosey.policy.partner.PreemptionPolicy.Running;
import dev.mosey.policy.partner.PreemptionPolicy.Step;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.FrozenBy;
import dev.mosey.protocol.load.LoadReport;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Preempts guests for partner clusters with better precedence, and holds the freed capacity for
 * them.
 */
final class Preemptor {
  private static final Logger LOG = LoggerFactory.getLogger(Preemptor.class);

  /**
   * A preempted guest that is still here after this time failed to leave and may be preempted
   * again.
   */
  private static final long TOLD_MILLIS = 15_000;

  private final NodeName self;
  private final PreemptionPolicy.Rules rules;
  private final Map<ProcessId, Long> told = new HashMap<>();
  private Guests guests;
  private PreemptionPolicy state = PreemptionPolicy.CALM;
  private int invited = Integer.MAX_VALUE;

  Preemptor(NodeName self, PreemptionPolicy.Rules rules) {
    this.self = self;
    this.rules = rules;
  }

  void guests(Guests changed) {
    guests = changed;
  }

  /** True if the home may use this node and no home with better precedence is waiting. */
  boolean admits(ClusterView picture, NodeName home) {
    return picture.allows(home, self)
        && (picture.partners().none() || picture.partners().precedence(home, self) <= invited);
  }

  /**
   * Runs one preemption round. Each victim migrates to another node, or is frozen and returned to
   * its home. Returns true if the precedence required for capacity offers has changed.
   *
   * @param planner selects targets for the given tasks and reason
   * @param begin starts a migration
   * @param host receives the freeze commands for victims without a target
   */
  boolean round(
      ClusterView picture,
      OutgoingMigrations moves,
      BiFunction<List<ProcessId>, String, BalanceDecision> planner,
      Consumer<Departure> begin,
      Consumer<ProcessHost.Command> host,
      long nowMillis) {
    int before = invited;
    if (guests == null || picture.partners().none()) {
      state = PreemptionPolicy.CALM;
      invited = Integer.MAX_VALUE;
      return before != invited;
    }
    told.keySet().retainAll(moves.here());
    told.values().removeIf(at -> nowMillis - at > TOLD_MILLIS);
    List<Running> running = new ArrayList<>();
    for (ProcessId id : moves.here()) {
      running.add(running(moves.guest(id), picture.partners(), moves.isMoving(id)));
    }
    Step step =
        state.round(rules, guests.freeSlots(), claims(picture, nowMillis), running, nowMillis);
    state = step.next();
    invited = step.invited();
    Set<ProcessId> stay = new TreeSet<>(step.leave());
    for (ProcessId id : step.leave()) {
      told.put(id, nowMillis);
      LOG.info("event=leaves id={} for=owners precedence={}", id, invited);
    }
    if (!stay.isEmpty()) {
      for (Departure departure : planner.apply(step.leave(), FrozenBy.OWNER.word()).departures()) {
        stay.remove(departure.id());
        begin.accept(departure);
      }
    }
    stay.forEach(id -> host.accept(new ProcessHost.Freeze(id, FrozenBy.OWNER)));
    return before != invited;
  }

  private Running running(GuestView guest, Partners partners, boolean moves) {
    return new Running(
        guest.id(),
        partners.precedence(guest.id().home(), self),
        guest.phase() == Phase.RUNNING && guest.spec().move().saves(),
        moves || told.containsKey(guest.id()),
        guest.imageBytes());
  }

  private List<Claim> claims(ClusterView picture, long nowMillis) {
    List<LoadReport> homes = new ArrayList<>(picture.others());
    LoadReport own = picture.own(nowMillis);
    if (own != null) {
      homes.add(own);
    }
    List<Claim> claims = new ArrayList<>();
    for (LoadReport report : homes) {
      NodeName home = report.host().node();
      if (report.waiting() > 0 && picture.allows(home, self)) {
        claims.add(
            new Claim(
                home,
                picture.partners().precedence(home, self),
                report.waiting(),
                report.headAgeMillis(),
                guests.placedByHome().getOrDefault(home, 0L)));
      }
    }
    return claims;
  }
}
