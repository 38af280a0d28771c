package dev.mosey.sim.explore;

import dev.mosey.policy.home.Job;
import dev.mosey.policy.home.TaskState;
import dev.mosey.policy.host.Guest;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Checks the invariants of a {@link Fleet} after each event, for the affected nodes only. {@link
 * HomeNode} checks the invariants of journal events.
 */
final class FleetInvariants {
  private final Fleet fleet;

  /** The nodes on which each task has an active workload. */
  private final Map<ProcessId, Set<FleetNode>> runs = new HashMap<>();

  /** The active tasks of each node at its last check. */
  private final Map<NodeName, Set<ProcessId>> here = new HashMap<>();

  FleetInvariants(Fleet fleet) {
    this.fleet = fleet;
  }

  /** Checks a node after any action of its host. */
  void host(FleetNode node) {
    Set<ProcessId> now = new HashSet<>();
    for (ModelWorkload body : node.host.bodies) {
      if (body.counts() && !now.add(body.id())) {
        throw new InvariantViolation(
            "two attempts of " + body.id() + " are running on " + node.name);
      }
    }
    for (ProcessId gone : here.getOrDefault(node.name, Set.of())) {
      if (!now.contains(gone)) {
        runs.get(gone).remove(node);
      }
    }
    here.put(node.name, now);
    for (ProcessId id : now) {
      runs.computeIfAbsent(id, i -> new HashSet<>()).add(node);
      process(id);
    }
    guests(node);
  }

  /** Checks a node after any action of its home. */
  void home(FleetNode node) {
    for (Job job : node.home.books().jobs()) {
      process(new ProcessId(node.name, job.number(), ProcessId.SINGLE));
    }
  }

  /** Checks that at most one attempt of the task runs, and that it matches the job records. */
  private void process(ProcessId id) {
    Set<FleetNode> at = runs.getOrDefault(id, Set.of());
    int running = 0;
    for (FleetNode node : at) {
      for (ModelWorkload body : node.host.bodies) {
        if (body.id().equals(id) && body.counts()) {
          running++;
          HomeNode home = fleet.home(id.home());
          if (!home.isOfLostBooks(id.job(), body.incarnation())) {
            owns(home.books().job(id.job()), node, body);
          }
        }
      }
    }
    if (running > 1) {
      throw new InvariantViolation("two attempts of " + id + " are running");
    }
  }

  private static void owns(Job job, FleetNode node, ModelWorkload body) {
    TaskState element = job == null ? null : job.element(0);
    boolean owned =
        element != null
            && element.isPlaced()
            && element.host().node().equals(node.name)
            && element.host().session() >= node.host.guests.continues()
            && element.incarnation() == body.incarnation();
    if (!owned) {
      throw new InvariantViolation(
          body.id()
              + "/"
              + body.incarnation()
              + " runs on "
              + node.host.id()
              + ", which is not its assigned host");
    }
  }

  private void guests(FleetNode node) {
    for (Guest guest : node.host.guests.all()) {
      HomeNode home = fleet.home(guest.id().home());
      Job job = home.books().job(guest.id().job());
      int given = job == null ? 0 : HomeNode.lastIncarnation(job);
      if (guest.incarnation() > given
          && !home.isOfLostBooks(guest.id().job(), guest.incarnation())) {
        throw new InvariantViolation(
            node.name + " has an attempt of " + guest.id() + " that the home node never issued");
      }
    }
  }

  /** Summarizes the unfinished jobs and remaining guests. */
  String unended() {
    List<String> left = new ArrayList<>();
    for (FleetNode node : fleet.nodes) {
      node.host.guests.all().forEach(guest -> left.add(node.name + " has " + guest));
      if (node.home != null) {
        node.home.books().jobs().stream()
            .filter(job -> !job.isEnded())
            .forEach(job -> left.add(node.name + "." + job.number() + ": " + job.element(0)));
      }
    }
    return left.size() + " left: " + String.join("; ", left.subList(0, Math.min(3, left.size())));
  }

  /** Checks that every acknowledged job is recorded, unless a restore from backup discarded it. */
  void nothingLost() {
    int kept = 0;
    for (FleetNode node : fleet.homes()) {
      kept += node.home.books().jobs().size() + node.home.forgotten;
    }
    if (kept != fleet.submitted()) {
      throw new InvariantViolation(
          fleet.submitted() + " jobs were acknowledged, but the job records contain " + kept);
    }
  }
}
