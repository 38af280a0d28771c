package dev.mosey.node.schedule;

import dev.mosey.node.host.ProcessHost;
import dev.mosey.policy.balance.BalanceDecision;
import dev.mosey.policy.balance.BalanceDecision.Departure;
import dev.mosey.policy.host.GuestActivity;
import dev.mosey.policy.host.GuestView;
import dev.mosey.policy.host.Guests;
import dev.mosey.policy.partner.Partners;
import dev.mosey.policy.partner.PreemptionPolicy;
import dev.mosey.policy.partner.PreemptionPolicy.Claim;
import dev.mosey.policy.partner.PreemptionPolicy.RunningGuest;
import dev.mosey.policy.partner.PreemptionPolicy.Step;
import dev.mosey.policy.schedule.ClusterView;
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
  private static final long RETRY_MILLIS = 15_000;

  private final NodeName self;
  private final PreemptionPolicy.Rules rules;
  private final Map<ProcessId, Long> preemptedAtMillis = new HashMap<>();
  private Guests guests;
  private PreemptionPolicy policy = PreemptionPolicy.INITIAL;
  private int precedenceMax = Integer.MAX_VALUE;

  Preemptor(NodeName self, PreemptionPolicy.Rules rules) {
    this.self = self;
    this.rules = rules;
  }

  void setGuests(Guests newGuests) {
    guests = newGuests;
  }

  /** True if the home may use this node and no home with better precedence is waiting. */
  boolean admits(ClusterView cluster, NodeName home) {
    return cluster.isAllowed(home, self)
        && (cluster.partners().isEmpty()
            || cluster.partners().precedence(home, self) <= precedenceMax);
  }

  /**
   * Runs one preemption round. Each victim migrates to another node, or is frozen and returned to
   * its home. Returns true if the precedence required for capacity offers has changed.
   *
   * @param planner selects targets for the given tasks and reason
   * @param startMigration starts a migration
   * @param host receives the freeze commands for victims without a target
   */
  boolean runRound(
      ClusterView cluster,
      OutgoingMigrations migrations,
      BiFunction<List<ProcessId>, String, BalanceDecision> planner,
      Consumer<Departure> startMigration,
      Consumer<ProcessHost.Command> host,
      long nowMillis) {
    int previousMax = precedenceMax;
    if (guests == null || cluster.partners().isEmpty()) {
      policy = PreemptionPolicy.INITIAL;
      precedenceMax = Integer.MAX_VALUE;
      return previousMax != precedenceMax;
    }
    preemptedAtMillis.keySet().retainAll(migrations.localTasks());
    preemptedAtMillis.values().removeIf(timeMillis -> nowMillis - timeMillis > RETRY_MILLIS);
    List<RunningGuest> runningGuests = new ArrayList<>();
    for (ProcessId id : migrations.localTasks()) {
      runningGuests.add(
          toRunningGuest(migrations.guest(id), cluster.partners(), migrations.isMigrating(id)));
    }
    Step step =
        policy.decide(
            rules, guests.freeSlots(), claims(cluster, nowMillis), runningGuests, nowMillis);
    policy = step.next();
    precedenceMax = step.precedenceMax();
    Set<ProcessId> tasksToFreeze = new TreeSet<>(step.victims());
    for (ProcessId id : step.victims()) {
      preemptedAtMillis.put(id, nowMillis);
      LOG.info("event=leaves id={} for=owners precedence={}", id, precedenceMax);
    }
    if (!tasksToFreeze.isEmpty()) {
      for (Departure departure :
          planner.apply(step.victims(), FrozenBy.OWNER.word()).departures()) {
        tasksToFreeze.remove(departure.id());
        startMigration.accept(departure);
      }
    }
    tasksToFreeze.forEach(id -> host.accept(new ProcessHost.Freeze(id, FrozenBy.OWNER)));
    return previousMax != precedenceMax;
  }

  private RunningGuest toRunningGuest(GuestView guest, Partners partners, boolean isMigrating) {
    return new RunningGuest(
        guest.id(),
        partners.precedence(guest.id().home(), self),
        guest.phase() == GuestActivity.RUNNING && guest.spec().move().saves(),
        isMigrating || preemptedAtMillis.containsKey(guest.id()),
        guest.imageBytes());
  }

  private List<Claim> claims(ClusterView cluster, long nowMillis) {
    List<LoadReport> reports = new ArrayList<>(cluster.peerReports());
    LoadReport localReport = cluster.localReport(nowMillis);
    if (localReport != null) {
      reports.add(localReport);
    }
    List<Claim> claims = new ArrayList<>();
    for (LoadReport report : reports) {
      NodeName home = report.host().node();
      if (report.waiting() > 0 && cluster.isAllowed(home, self)) {
        claims.add(
            new Claim(
                home,
                cluster.partners().precedence(home, self),
                report.waiting(),
                report.headAgeMillis(),
                guests.placedByHome().getOrDefault(home, 0L)));
      }
    }
    return claims;
  }
}
