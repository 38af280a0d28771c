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

/** A read-only view of the scheduler's state, valid only while the query function runs. */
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
  /** Returns the known costs of migrating from this node to each other node. */
  public List<LinkView> links() {
    return owned.costs().all(Instant.ofEpochMilli(now.wall())).entrySet().stream()
        .map(entry -> entry.getValue().view(self.value(), entry.getKey().value()))
        .toList();
  }

  /** True if the balancer may not migrate any task away from this node. */
  public boolean stay() {
    return switches.stay();
  }

  /** True if the balancer may not migrate the local home's tasks away from this node. */
  public boolean ownStay() {
    return switches.ownStay();
  }

  /**
   * Returns the most recent entries of the move ledger, newest first.
   *
   * @param id the task to filter by, or null for all tasks
   */
  public List<MoveView> moves(ProcessId id, int limit) {
    return ledger.tail(id, limit);
  }

  /** Returns why a task on this node did not migrate in the last balancing round. */
  public Optional<Stay> stay(ProcessId id) {
    return Optional.ofNullable(owned.stays().get(id));
  }

  /** Returns the task if it is on this node. */
  public Optional<GuestView> guest(ProcessId id) {
    return Optional.ofNullable(owned.guest(id));
  }

  /** Estimates the gain and cost of migrating the task to each other node. */
  public List<MoveEstimate> prospects(ProcessId id) {
    return owned.prospects(id, picture, policy, now);
  }

  /**
   * Explains for each node whether a pending task of the job could start there now.
   *
   * @param job the job's id, or null if it has not been submitted
   * @param refused the reasons given by nodes that rejected the job for a missing requirement
   * @param needs the requirements for restoring the task's image, or null if there are none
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

  /**
   * Returns the requirements for restoring a live checkpoint taken on the node, or null if unknown.
   */
  public MachineCompatibility needsAt(NodeName node) {
    return picture.needsAt(node);
  }

  /** Adds the specific reason why the candidate's node is closed, if the node reports one. */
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
   * Explains why no node could run the job even when idle. Returns empty if one could, or if an
   * allowed node has not reported yet.
   */
  public Optional<String> hopeless(JobSpec spec) {
    List<OfferedCapacity> rooms = rooms();
    Set<NodeName> unknown = new TreeSet<>(picture.hosts());
    rooms.forEach(room -> unknown.remove(room.state().name()));
    boolean mayTurnOut = unknown.stream().anyMatch(spec::mayRunOn);
    return mayTurnOut ? Optional.empty() : PlacementObstacles.hopeless(spec, rooms);
  }

  /**
   * Predicts and explains where {@code count} new tasks would be placed. Returns fewer choices if
   * capacity runs out.
   *
   * @param allowed selects the nodes to consider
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

  /** Returns a one-line summary of this node's realised migration gains. */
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
