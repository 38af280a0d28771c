package dev.mosey.node.schedule;

import dev.mosey.node.schedule.NodeModeFile.Switches;
import dev.mosey.policy.balance.BalanceDecision.Stay;
import dev.mosey.policy.balance.BalancePolicy;
import dev.mosey.policy.balance.MoveEstimate;
import dev.mosey.policy.balance.NodeState;
import dev.mosey.policy.eligibility.Eligibility;
import dev.mosey.policy.eligibility.InstructionUse;
import dev.mosey.policy.eligibility.MachineCompatibility;
import dev.mosey.policy.host.GuestView;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.owner.InhibitorStatus;
import dev.mosey.policy.place.BestNodes;
import dev.mosey.policy.place.OfferedCapacity;
import dev.mosey.policy.place.PlacementObstacles;
import dev.mosey.policy.reason.NodeReasons;
import dev.mosey.policy.schedule.ClusterView;
import dev.mosey.policy.schedule.PlacementLoop;
import dev.mosey.protocol.api.LinkView;
import dev.mosey.protocol.api.MoveView;
import dev.mosey.protocol.api.WhyView;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.job.Resources;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/** A read-only view of the scheduler's state, valid only while the query function runs. */
public record SchedulerView(
    Switches switches,
    MoveLedger ledger,
    OutgoingMigrations migrations,
    PlacementLoop placement,
    ClusterView cluster,
    BalancePolicy policy,
    NodeName self,
    ClockReading now,
    InhibitorStatus inhibitorStatus,
    Map<ProcessId, String> unsavedAtLastSleep) {
  /** Returns the known costs of migrating from this node to each other node. */
  public List<LinkView> links() {
    return migrations
        .costs()
        .currentCosts(Instant.ofEpochMilli(now.epochMillis()))
        .entrySet()
        .stream()
        .map(entry -> entry.getValue().view(self.value(), entry.getKey().value()))
        .toList();
  }

  /** True if the balancer may not migrate any task away from this node. */
  public boolean isMigrationDisabled() {
    return switches.migrationDisabled();
  }

  /** True if the balancer may not migrate the local home's tasks away from this node. */
  public boolean isLocalMigrationDisabled() {
    return switches.localMigrationDisabled();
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
  public Optional<Stay> stayDecision(ProcessId id) {
    return Optional.ofNullable(migrations.stays().get(id));
  }

  /** Returns the task if it is on this node. */
  public Optional<GuestView> guest(ProcessId id) {
    return Optional.ofNullable(migrations.guest(id));
  }

  /** Estimates the gain and cost of migrating the task to each other node. */
  public List<MoveEstimate> estimateMoves(ProcessId id) {
    return migrations.estimateMoves(id, cluster, policy, now);
  }

  /**
   * Explains for each node whether a pending task of the job could start there now.
   *
   * @param job the job's id, or null if it has not been submitted
   * @param rejections the reasons given by nodes that rejected the job for a missing requirement
   * @param requirements the requirements for restoring the task's image, or null if there are none
   */
  public List<WhyView.Candidate> candidates(
      JobId job,
      JobSpec spec,
      Map<NodeName, Reason> rejections,
      MachineCompatibility requirements) {
    Eligibility eligibility =
        cluster.eligibility(self, spec).withCheckpoint(requirements).withRefusals(rejections::get);
    long stalledMillis = job == null ? 0 : placement.stalledMillis(job);
    return PlacementObstacles.explain(job, spec, eligibility, capacities()).stream()
        .map(candidate ->
            candidate.could() && stalledMillis > 0
                ? withStallNote(candidate, stalledMillis)
                : candidate)
        .map(this::withClosedReason)
        .toList();
  }

  /**
   * Returns the requirements for restoring a live checkpoint taken on the node, or null if unknown.
   * Only that node knows the job's code; see {@link #missingInstructions}.
   */
  public MachineCompatibility restoreRequirements(NodeName node, JobSpec spec) {
    return cluster.restoreRequirements(node, spec, InstructionUse.BASIC);
  }

  /** Returns the reasons, by node, why other CPUs cannot run the code of a task on this node. */
  public Map<String, String> missingInstructions(ProcessId id) {
    Map<String, String> reasons = new TreeMap<>();
    MachineCompatibility requirements =
        guest(id).map(guest -> migrations.requirements(guest, cluster)).orElse(null);
    for (NodeName host : cluster.hosts()) {
      MachineCompatibility machine =
          MachineCompatibility.fromResources(cluster.profileOf(host).totalResources());
      if (requirements != null && machine != null) {
        reasons.compute(
            host.value(), (name, _) -> requirements.findMissingInstructions(name, machine));
      }
    }
    return reasons;
  }

  /** Adds the specific reason why the candidate's node is closed, if the node reports one. */
  private WhyView.Candidate withClosedReason(WhyView.Candidate candidate) {
    String reason =
        candidate.cause() == Cause.NODE_CLOSED && !candidate.lasting()
            ? cluster.closedReason(NodeName.of(candidate.node()))
            : null;
    return reason == null
        ? candidate
        : new WhyView.Candidate(
            candidate.node(),
            /* could= */ false,
            NodeReasons.closed(reason).text(),
            /* lasting= */ false,
            candidate.keptFor(),
            candidate.cause());
  }

  private static WhyView.Candidate withStallNote(WhyView.Candidate candidate, long stalledMillis) {
    String note =
        ", but the task has not started for " + stalledMillis / 1_000 + " s; retrying placement";
    return new WhyView.Candidate(
        candidate.node(), /* could= */ true, candidate.why() + note, /* lasting= */ false);
  }

  private List<OfferedCapacity> capacities() {
    return placement.capacities().stream()
        .sorted(Comparator.comparing(capacity -> capacity.state().name()))
        .toList();
  }

  /**
   * Explains why no node could run the job even when idle. Returns empty if one could, or if an
   * allowed node has not reported yet.
   */
  public Optional<String> explainUnschedulable(JobSpec spec) {
    return unreportedHosts().stream().anyMatch(Eligibility.of(spec)::allowsName)
        ? Optional.empty()
        : PlacementObstacles.explainUnschedulable(spec, capacities());
  }

  /**
   * Returns the members and absent nodes that suit the job. One without a load report has unknown
   * memory.
   */
  public List<NodeState> suitableNodes(JobSpec spec, Map<NodeName, Resources> absentNodes) {
    List<OfferedCapacity> members = new ArrayList<>(capacities());
    Map<NodeName, Resources> unreported = new TreeMap<>(absentNodes);
    members.forEach(member -> unreported.remove(member.state().name()));
    unreportedHosts()
        .forEach(name -> unreported.put(name, cluster.profileOf(name).totalResources()));
    for (NodeName name : unreported.keySet()) {
      Resources total = unreported.get(name);
      int cores = (int) total.get(Resources.NODE_CORES);
      Resources free = Resources.of(cores, Resources.PLENTY);
      NodeState idle =
          new NodeState(
              new HostId(name, 1), 0, 1, cores, cores, 0, free, 0, 0, /* open= */ true, 0, 0);
      members.add(new OfferedCapacity(idle.withTotalResources(total), cores, free, 0));
    }
    return PlacementObstacles.suitableNodes(cluster.eligibility(self, spec), members);
  }

  private Set<NodeName> unreportedHosts() {
    Set<NodeName> hosts = new TreeSet<>(cluster.hosts());
    capacities().forEach(capacity -> hosts.remove(capacity.state().name()));
    return hosts;
  }

  /**
   * Predicts and explains where {@code count} new tasks would be placed. Returns fewer choices if
   * capacity runs out.
   */
  public List<BestNodes.Choice> bestNodes(Resources request, int count, Eligibility eligibility) {
    return BestNodes.choose(
        policy,
        cluster.placementStates(now.bootMillis()).values().stream()
            .filter(eligibility::allows)
            .filter(state -> cluster.isAllowed(self, state.name()))
            .toList(),
        request,
        count);
  }

  /** Returns a one-line summary of this node's realised migration gains. */
  public String migrationGainSummary() {
    return migrations.auditor().summary();
  }

  /**
   * Returns the multiplier for the gain that a migration requires; 1 unless recent migrations did
   * not pay off.
   */
  public double marginFactor() {
    return migrations.auditor().marginFactor();
  }

  /** Counters and gauges by their Prometheus name, {@code mosey_...}. */
  public Map<String, Double> metrics() {
    Map<String, Double> metrics = new TreeMap<>(migrations.metrics());
    metrics.putAll(placement.metrics());

    return metrics;
  }
}
