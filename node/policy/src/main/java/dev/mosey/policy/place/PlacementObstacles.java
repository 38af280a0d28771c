package dev.mosey.policy.place;

import dev.mosey.policy.balance.NodeState;
import dev.mosey.policy.files.DirectoryRules;
import dev.mosey.policy.reason.NodeReasons;
import dev.mosey.protocol.api.WhyView.Candidate;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.JobSpec;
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

  private static final int NAMED_MOST = 4;

  private PlacementObstacles() {}

  /**
   * Returns a one-line explanation per host of whether the job can run there now.
   *
   * @param job the job's id, or null if it has not been submitted
   * @param refused the reasons given by hosts that rejected the job for a missing requirement
   */
  public static List<Candidate> explain(
      JobId job, JobSpec spec, Map<NodeName, Reason> refused, List<OfferedCapacity> rooms) {
    List<Candidate> candidates = new ArrayList<>();
    for (OfferedCapacity room : rooms) {
      String name = room.state().name().value();
      Reason lasting = lasting(spec, room.state());
      Reason never = lasting == null ? refused.get(room.state().name()) : lasting;
      Reason obstacle = never == null ? passing(job, spec, room) : never;
      candidates.add(
          obstacle == null
              ? new Candidate(name, true, "has free capacity", false)
              : new Candidate(
                  name,
                  false,
                  obstacle.text(),
                  never != null,
                  keptFor(never, job, spec, room),
                  obstacle.cause()));
    }
    return candidates;
  }

  /**
   * Explains why none of the hosts can ever run the job as configured. Returns empty if one can,
   * even if only later.
   */
  public static Optional<String> hopeless(JobSpec spec, List<OfferedCapacity> rooms) {
    Map<Reason, List<String>> hosts = new LinkedHashMap<>();
    for (OfferedCapacity room : rooms) {
      Reason obstacle = lasting(spec, room.state());
      if (obstacle == null) {
        return Optional.empty();
      }
      hosts.computeIfAbsent(obstacle, any -> new ArrayList<>()).add(room.state().name().value());
    }
    if (hosts.size() <= 1
        && hosts.keySet().stream().allMatch(reason -> reason.cause() == Cause.NODE_EXCLUDED)) {
      // This reason describes the job, so it needs no node name.
      return hosts.keySet().stream().findFirst().map(Reason::text);
    }
    String named =
        hosts.entrySet().stream()
            .limit(NAMED_MOST)
            .map(entry -> describe(entry.getValue(), entry.getKey()))
            .collect(Collectors.joining("; "));
    int more = hosts.size() - NAMED_MOST;
    return Optional.of(
        more <= 0 ? named : named + "; " + more + (more == 1 ? " more reason" : " more reasons"));
  }

  /** A reason is worded for one node, so the other nodes that share it follow in parentheses. */
  private static String describe(List<String> nodes, Reason reason) {
    List<String> others = nodes.subList(1, nodes.size());
    String names =
        others.size() <= NAMED_MOST ? String.join(", ", others) : others.size() + " other nodes";
    String same = others.isEmpty() ? "" : " (same for " + names + ")";
    return nodes.getFirst() + ": " + reason.text() + same;
  }

  /**
   * Returns the id of the reserved job if the reservation blocks this job or belongs to it, or
   * null.
   */
  private static String keptFor(Reason never, JobId job, JobSpec spec, OfferedCapacity room) {
    boolean kept =
        never == null
            && room.state().open()
            && room.kept() != null
            && room.fits(job, spec) == 0
            && (room.keepsFor(job) || room.fitsInAll(spec.resources()) > 0);
    return kept ? room.kept().job().toString() : null;
  }

  /** Returns an obstacle that may go away by waiting, or null. */
  private static Reason passing(JobId job, JobSpec spec, OfferedCapacity room) {
    NodeState state = room.state();
    if (!state.open()) {
      return NodeReasons.CLOSED;
    }
    if (room.fits(job, spec) > 0) {
      return null;
    }
    if (room.keepsFor(job) || room.fitsInAll(spec.resources()) > 0) {
      return NodeReasons.reserved(room.kept(), job);
    }
    if (state.freeSlots() < 1) {
      return NodeReasons.noFreeSlot(state.slots());
    }
    for (Map.Entry<String, Double> amount : spec.resources().amounts().entrySet()) {
      String name = amount.getKey();
      double free = state.available(name);
      if (room.slots() > 0) {
        free = Math.min(free, room.available(name));
      }
      if (amount.getValue() > free) {
        return NodeReasons.notFree(name, amount.getValue(), free);
      }
    }
    return NodeReasons.NOT_OFFERED;
  }

  /** Returns an obstacle that waiting cannot resolve, or null. */
  static Reason lasting(JobSpec spec, NodeState state) {
    String excluded = DirectoryRules.exclusion(spec.origin(), state.name());
    if (excluded != null) {
      return NodeReasons.noDirectory(excluded);
    }
    if (!spec.mayRunOn(state.name())) {
      return spec.on().isEmpty() || spec.on().contains(state.name())
          ? NodeReasons.EXCLUDED
          : NodeReasons.restrictedTo(spec.on());
    }
    if (state.hostsNothing()) {
      return NodeReasons.NOT_A_HOST;
    }
    for (Map.Entry<String, Double> amount : spec.resources().amounts().entrySet()) {
      double most = most(amount.getKey(), state);
      String label = Resources.labelIn(amount.getKey());
      if (label != null && most == 0) {
        return NodeReasons.missingLabel(label);
      }
      if (amount.getValue() > most) {
        return NodeReasons.tooSmall(amount.getKey(), amount.getValue(), most);
      }
    }
    return null;
  }

  /** Returns an upper bound on the host's total amount of a resource, derived from its report. */
  private static double most(String resource, NodeState state) {
    double free = state.free().get(resource);
    boolean idle = state.running() == 0;
    return switch (resource) {
      case Resources.CORES -> idle ? free : Math.max(free, Math.max(state.cores(), state.slots()));
      case Resources.MEMORY_MB ->
          idle
              ? free
              : state.memoryTotalMb() > 0
                  ? Math.max(free, (double) state.memoryTotalMb())
                  : Double.POSITIVE_INFINITY;
      default -> Math.max(free, state.has().get(resource));
    };
  }
}
