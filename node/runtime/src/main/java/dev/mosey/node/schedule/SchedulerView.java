package dev.mosey.node.schedule;

import dev.mosey.node.host.ProcessHost.GuestView;
import dev.mosey.node.schedule.NodeModeFile.Switches;
import dev.mosey.policy.balance.BalanceDecision.Stay;
import dev.mosey.policy.balance.BalancePolicy;
import dev.mosey.policy.balance.MachineCompatibility;
import dev.mosey.policy.balance.MoveEstimate;
import dev.mosey.policy.place.BestNodes;
import dev.mosey.policy.place.OfferedCapacity;
import dev.mosey.policy.place.PlacementObstacles;
import dev.mosey.policy.reason.NodeReasons;
import dev.mosey.protocol.api.LinkView;
import dev.mosey.protocol.api.MoveView;
import dev.mosey.protocol.api.WhyView;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.job.Resources;
import java.time.Instant;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;

/** What a scheduler knows, for readers; valid only while the question is asked. */
public record SchedulerView(
    Switches switches,
    MoveLedger ledger,
    OutgoingMigrations owned,
    JobPlacement placing,
    ResourceOffers inviting,
    ClusterView picture,
    BalancePolicy policy,
    NodeName self,
    SchedulerTime now) {
  /** What moves from here to other nodes cost, as far as it is known. */
  public List<LinkView> links() {
    return owned.costs().all(Instant.ofEpochMilli(now.wall())).entrySet().stream()
        .map(entry -> entry.getValue().view(self.value(), entry.getKey().value()))
        .toList();
  }

  /** Whether the processes here stay when the balancer would move them. */
  public boolean stay() {
    return switches.stay();
  }

  /** Whether those stay whose home this node is. */
  public boolean ownStay() {
    return switches.ownStay();
  }

  /**
   * The end of the move ledger, newest first.
   *
   * @param id only of this process; null = of all
   */
  public List<MoveView> moves(ProcessId id, int limit) {
    return ledger.tail(id, limit);
  }

  /** Why a process that runs here stayed in the last round of balancing. */
  public Optional<Stay> stay(ProcessId id) {
    return Optional.ofNullable(owned.stays().get(id));
  }

  /** A process that is here. */
  public Optional<GuestView> guest(ProcessId id) {
    return Optional.ofNullable(owned.guest(id));
  }

  /** What a move of a process from here to each of the others would bring. */
  public List<MoveEstimate> prospects(ProcessId id) {
    return owned.prospects(id, picture, policy, now);
  }

  /**
   * Whether a waiting task of this job could start on each node now, one line each.
   *
   * @param job its id; null when it is none yet
   * @param refused nodes that lack what it needs, with their words
   * @param needs what the machine must be on which it goes on; null = any
   */
  public List<WhyView.Candidate> candidates(
      JobId job, JobSpec spec, Map<NodeName, Reason> refused, MachineCompatibility needs) {
    Map<NodeName, Reason> all = new HashMap<>(refused);
    for (OfferedCapacity room : rooms()) {
      String obstacle = needs == null ? null : needs.obstacle(room.state());
      String forbidden = picture.refusal(self, room.state().name());
      if (forbidden != null) {
        all.put(room.state().name(), NodeReasons.forbidden(forbidden));
      } else if (obstacle != null) {
        all.put(room.state().name(), NodeReasons.incompatible(obstacle));
      }
    }
    long stoodStill = job == null ? 0 : placing.stoodStillMillis(job, now.boot());
    return PlacementObstacles.explain(job, spec, all, rooms()).stream()
        .map(each -> each.could() && stoodStill > 0 ? triedAnew(each, stoodStill) : each)
        .map(this::closed)
        .toList();
  }

  /** What the machine must be on which a live program goes on that runs at this node; or null. */
  public MachineCompatibility needsAt(NodeName node) {
    return picture.needsAt(node);
  }

  /** The same with the reason that its owner gives it. */
  private WhyView.Candidate closed(WhyView.Candidate each) {
    String why =
        each.cause() == Cause.NODE_CLOSED && !each.lasting()
            ? picture.closedFor(NodeName.of(each.node()))
            : null;
    return why == null
        ? each
        : new WhyView.Candidate(
            each.node(),
            false,
            NodeReasons.closed(why).text(),
            false,
            each.keptFor(),
            each.cause());
  }

  private static WhyView.Candidate triedAnew(WhyView.Candidate could, long stoodStillMillis) {
    String since =
        ", but the task has not started for " + stoodStillMillis / 1_000 + " s; retrying placement";
    return new WhyView.Candidate(could.node(), true, could.why() + since, false);
  }

  private List<OfferedCapacity> rooms() {
    return placing.rooms(picture, now.boot()).stream()
        .sorted(Comparator.comparing(room -> room.state().name()))
        .toList();
  }

  /**
   * Why no node of the cluster could run this job, busy or not; empty while one could, or may when
   * more is known of it.
   */
  public Optional<String> hopeless(JobSpec spec) {
    List<OfferedCapacity> rooms = rooms();
    Set<NodeName> unknown = new TreeSet<>(picture.hosts());
    rooms.forEach(room -> unknown.remove(room.state().name()));
    boolean mayTurnOut = unknown.stream().anyMatch(spec::mayRunOn);
    return mayTurnOut ? Optional.empty() : PlacementObstacles.hopeless(spec, rooms);
  }

  /**
   * Where so many new processes would go, and why; shorter when nothing has room.
   *
   * @param allowed which nodes count
   */
  public List<BestNodes.Choice> best(Resources request, int count, Predicate<NodeName> allowed) {
    return BestNodes.choose(
        policy,
        picture.exported(now.boot()).values().stream()
            .filter(state -> allowed.test(state.name()))
            .filter(state -> picture.allows(self, state.name()))
            .toList(),
        request,
        count);
  }

  /** Whether the moves of this node pay, in one line. */
  public String movesPay() {
    return owned.audit().sentence();
  }

  /** The factor by which a migration must exceed the usual gain; 1 unless recent ones lost time. */
  public double caution() {
    return owned.audit().caution();
  }

  /** Counters and gauges by their Prometheus name, {@code mosey_...}. */
  public Map<String, Double> metrics() {
    Map<String, Double> metrics = new TreeMap<>(owned.metrics());
    metrics.putAll(placing.metrics());
    metrics.put("mosey_invitations_sent_total", (double) inviting.sent());
    return metrics;
  }
}
