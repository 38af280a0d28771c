package dev.mosey.policy.place;

import dev.mosey.policy.balance.NodeState;
import dev.mosey.policy.eligibility.Eligibility;
import dev.mosey.policy.load.GpuLoads;
import dev.mosey.policy.load.NodeNote;
import dev.mosey.policy.reason.NodeReasons;
import dev.mosey.protocol.api.WhyView.Candidate;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.NodeRequest;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.job.Resources;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;

/** Explains why a job cannot be placed, by finding the first obstacle on each host. */
public final class PlacementObstacles {

  private static final int LISTED_MAX = 4;

  private PlacementObstacles() {}

  /**
   * Returns a one-line explanation per host of whether the job can run there now.
   *
   * @param job the job's id, or null if it has not been submitted
   * @param eligibility the task's checks, whose obstacles waiting cannot resolve
   */
  public static List<Candidate> explain(
      JobId job, JobSpec spec, Eligibility eligibility, List<OfferedCapacity> capacities) {
    if (spec.options().isMultiNode()) {
      return explainMultiNode(job, spec, eligibility, capacities);
    }
    List<Candidate> candidates = new ArrayList<>();
    for (OfferedCapacity capacity : capacities) {
      String name = capacity.state().name().value();
      Reason permanentReason = permanentObstacle(eligibility, capacity);
      Reason obstacle =
          permanentReason == null ? temporaryObstacle(job, spec, capacity) : permanentReason;
      candidates.add(
          obstacle == null
              ? new Candidate(name, /* could= */ true, "has free capacity", /* lasting= */ false)
              : new Candidate(
                  name,
                  /* could= */ false,
                  obstacle.text(),
                  isLasting(permanentReason),
                  blockingReservation(permanentReason, job, spec, capacity),
                  obstacle.cause()));
    }
    return candidates;
  }

  /** A host that could take a share still cannot run the job without the other hosts. */
  private static List<Candidate> explainMultiNode(
      JobId job, JobSpec spec, Eligibility eligibility, List<OfferedCapacity> capacities) {
    List<Candidate> hosts = explain(job, NodeRequest.smallestShare(spec), eligibility, capacities);
    Optional<String> shortage = findShortage(spec, eligibility, capacities);
    if (shortage.isPresent()) {
      return hosts.stream()
          .map(host ->
              host.lasting()
                  ? host
                  : new Candidate(
                      host.node(),
                      /* could= */ false,
                      "the job " + shortage.get(),
                      /* lasting= */ true,
                      /* keptFor= */ null,
                      Cause.NODE_UNSUITABLE))
          .toList();
    }
    if (!new NodeSets(spec).onFreeHosts(job, eligibility, capacities).isEmpty()) {
      return hosts;
    }
    // A node with too little free capacity for an even share has an obstacle of its own.
    return explain(job, new NodeSets(spec).evenShare(), eligibility, capacities).stream()
        .map(host ->
            host.could()
                ? new Candidate(
                    host.node(),
                    /* could= */ false,
                    "has free capacity, but the job's other nodes are not ready",
                    /* lasting= */ false,
                    /* keptFor= */ null,
                    Cause.NODE_BUSY)
                : host)
        .toList();
  }

  /** Returns why the nodes could not hold one task of the job even if all were idle. */
  private static Optional<String> findShortage(
      JobSpec spec, Eligibility eligibility, List<OfferedCapacity> capacities) {
    return new NodeSets(spec).findShortage(suitableNodes(eligibility, capacities));
  }

  /** Returns the nodes that are eligible, or will be without anyone's help. */
  public static List<NodeState> suitableNodes(
      Eligibility eligibility, List<OfferedCapacity> capacities) {
    return capacities.stream()
        .filter(capacity -> !isLasting(permanentObstacle(eligibility, capacity)))
        .map(OfferedCapacity::state)
        .toList();
  }

  /** True if some nodes suit a job, but all of those are drained, blocked or otherwise closed. */
  public static boolean areAllClosed(List<Candidate> nodes) {
    return haveOnlyObstacle(nodes, Cause.NODE_CLOSED);
  }

  /** True if some nodes suit a job, but none of those has its software yet. */
  public static boolean areAllCopying(List<Candidate> nodes) {
    return haveOnlyObstacle(nodes, Cause.NODE_COPYING);
  }

  private static boolean haveOnlyObstacle(List<Candidate> nodes, Cause cause) {
    List<Candidate> suitable = nodes.stream().filter(node -> !node.lasting()).toList();
    return !suitable.isEmpty() && suitable.stream().allMatch(node -> node.cause() == cause);
  }

  /**
   * Explains why none of the hosts can ever run the job as configured. Returns empty if one can,
   * even if only later.
   */
  public static Optional<String> explainUnschedulable(
      JobSpec spec, List<OfferedCapacity> capacities) {
    Eligibility eligibility = Eligibility.of(spec);
    if (!spec.options().isMultiNode()) {
      return describeObstacles(eligibility, capacities, /* areAllNodes= */ true);
    }
    List<OfferedCapacity> unsuitable =
        capacities.stream()
            .filter(capacity -> isLasting(permanentObstacle(eligibility, capacity)))
            .toList();
    return findShortage(spec, eligibility, capacities)
        .map(shortage ->
            "it "
                + shortage
                + describeObstacles(eligibility, unsuitable, /* areAllNodes= */ false)
                    .map(text -> "; " + text)
                    .orElse(""));
  }

  private static Optional<String> describeObstacles(
      Eligibility eligibility, List<OfferedCapacity> capacities, boolean areAllNodes) {
    Map<Reason, List<String>> hostsByReason = new LinkedHashMap<>();
    for (OfferedCapacity capacity : capacities) {
      Reason obstacle = permanentObstacle(eligibility, capacity);
      if (!isLasting(obstacle)) {
        return Optional.empty();
      }
      hostsByReason
          .computeIfAbsent(obstacle, _ -> new ArrayList<>())
          .add(capacity.state().name().value());
    }
    if (hostsByReason.size() <= (areAllNodes ? 1 : 0)
        && hostsByReason.keySet().stream()
            .allMatch(reason -> reason.cause() == Cause.NODE_EXCLUDED)) {
      // This reason describes the job, so it needs no node name.
      return hostsByReason.keySet().stream().findFirst().map(Reason::text);
    }
    String summary =
        hostsByReason.entrySet().stream()
            .limit(LISTED_MAX)
            .map(entry -> describe(entry.getValue(), entry.getKey()))
            .collect(Collectors.joining("; "));
    int omittedCount = hostsByReason.size() - LISTED_MAX;
    return Optional.of(
        omittedCount <= 0
            ? summary
            : summary
                + "; "
                + omittedCount
                + (omittedCount == 1 ? " more reason" : " more reasons"));
  }

  /** A reason is worded for one node, so the other nodes that share it follow in parentheses. */
  private static String describe(List<String> nodes, Reason reason) {
    List<String> otherNodes = nodes.subList(1, nodes.size());
    String names =
        otherNodes.size() <= LISTED_MAX
            ? String.join(", ", otherNodes)
            : otherNodes.size() + " other nodes";
    String suffix = otherNodes.isEmpty() ? "" : " (same for " + names + ")";
    return nodes.getFirst() + ": " + reason.text() + suffix;
  }

  /**
   * Returns the id of the reserved job if the reservation blocks this job or belongs to it, or
   * null.
   */
  private static String blockingReservation(
      Reason permanentReason, JobId job, JobSpec spec, OfferedCapacity capacity) {
    boolean isReserved =
        permanentReason == null
            && capacity.state().open()
            && capacity.reservation() != null
            && capacity.fitCount(job, spec) == 0
            && (capacity.isReservedFor(job)
                || capacity.fitCountIgnoringReservation(spec.resources()) > 0);
    return isReserved ? capacity.reservation().job().toString() : null;
  }

  /** Returns an obstacle that may go away by waiting, or null. */
  private static Reason temporaryObstacle(JobId job, JobSpec spec, OfferedCapacity capacity) {
    NodeState state = capacity.state();
    if (!state.open()) {
      return NodeReasons.CLOSED;
    }
    if (capacity.fitCount(job, spec) > 0) {
      return null;
    }
    int occupied = GpuLoads.occupiedCount(state.free());
    Resources request = state.sized(spec.resources());
    String gpus =
        request.gpuType() == null ? Resources.GPU : Resources.gpuResource(request.gpuType());
    List<String> faults = NodeNote.GPU_FAULT.listIn(state.free());
    if (!faults.isEmpty() && request.get(gpus) > Math.max(0, state.available(gpus))) {
      return NodeReasons.gpusFaulty(
          gpus, request.get(gpus), state.available(gpus), faults.getFirst());
    }
    if (occupied > 0 && request.get(gpus) > Math.max(0, state.available(gpus))) {
      return NodeReasons.gpusOccupied(gpus, request.get(gpus), state.available(gpus), occupied);
    }
    if (capacity.isReservedFor(job) || capacity.fitCountIgnoringReservation(spec.resources()) > 0) {
      return NodeReasons.reserved(capacity.reservation(), job);
    }
    if (state.runsExclusiveTask()) {
      return NodeReasons.RUNS_EXCLUSIVE_TASK;
    }
    if (spec.resources().exclusive() && state.running() > 0) {
      return NodeReasons.NOT_EMPTY;
    }
    if (state.freeSlots() < 1) {
      return NodeReasons.noFreeSlot(state.slots());
    }
    for (Map.Entry<String, Double> amount : state.sized(spec.resources()).amounts().entrySet()) {
      String name = amount.getKey();
      double free = state.available(name);
      if (capacity.slots() > 0) {
        free = Math.min(free, capacity.available(name));
      }
      if (amount.getValue() > free) {
        return NodeReasons.notFree(name, amount.getValue(), free);
      }
    }
    return NodeReasons.NOT_OFFERED;
  }

  private static Reason permanentObstacle(Eligibility eligibility, OfferedCapacity capacity) {
    return eligibility
        .findObstacle(capacity.state())
        .map(Eligibility.Obstacle::reason)
        .orElse(null);
  }

  /** A node that is busy copying the job's software becomes eligible by itself. */
  private static boolean isLasting(Reason ineligibility) {
    return ineligibility != null && ineligibility.cause() != Cause.NODE_COPYING;
  }
}
