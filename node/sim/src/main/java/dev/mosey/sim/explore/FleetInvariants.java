package dev.mosey.sim.explore;

import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.books.TaskState;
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
  private final Map<ProcessId, Set<FleetNode>> nodesByTask = new HashMap<>();

  /** The active tasks of each node at its last check. */
  private final Map<NodeName, Set<ProcessId>> tasksByNode = new HashMap<>();

  FleetInvariants(Fleet fleet) {
    this.fleet = fleet;
  }

  /** Checks a node after any action of its host. */
  void checkHost(FleetNode node) {
    Set<ProcessId> activeTasks = new HashSet<>();
    for (ModelWorkload workload : node.host.workloads) {
      if (workload.countsAsRunning() && !activeTasks.add(workload.id())) {
        throw new InvariantViolation(
            "two attempts of " + workload.id() + " are running on " + node.name);
      }
    }
    for (ProcessId previousTask : tasksByNode.getOrDefault(node.name, Set.of())) {
      if (!activeTasks.contains(previousTask)) {
        nodesByTask.get(previousTask).remove(node);
      }
    }
    tasksByNode.put(node.name, activeTasks);
    for (ProcessId id : activeTasks) {
      nodesByTask.computeIfAbsent(id, key -> new HashSet<>()).add(node);
      checkTask(id);
    }
    checkGuests(node);
  }

  /** Checks a node after any action of its home. */
  void checkHome(FleetNode node) {
    for (Job job : node.home.books().jobs()) {
      checkTask(new ProcessId(node.name, job.number(), ProcessId.SINGLE));
    }
  }

  /** Checks that at most one attempt of the task runs, and that it matches the job records. */
  private void checkTask(ProcessId id) {
    Set<FleetNode> hosts = nodesByTask.getOrDefault(id, Set.of());
    int runningCount = 0;
    for (FleetNode node : hosts) {
      for (ModelWorkload workload : node.host.workloads) {
        if (workload.id().equals(id) && workload.countsAsRunning()) {
          runningCount++;
          HomeNode home = fleet.home(id.home());
          if (!home.isFromLostRecords(id.job(), workload.incarnation())) {
            checkAssignment(home.books().job(id.job()), node, workload);
          }
        }
      }
    }
    if (runningCount > 1) {
      throw new InvariantViolation("two attempts of " + id + " are running");
    }
  }

  private static void checkAssignment(Job job, FleetNode node, ModelWorkload workload) {
    TaskState task = job == null ? null : job.taskState(0);
    boolean isAssigned =
        task != null
            && task.isPlaced()
            && task.host().node().equals(node.name)
            && task.host().session() >= node.host.hostMachine.oldestGuestSession()
            && task.incarnation() == workload.incarnation();
    if (!isAssigned) {
      throw new InvariantViolation(
          workload.id()
              + "/"
              + workload.incarnation()
              + " runs on "
              + node.host.id()
              + ", which is not its assigned host");
    }
  }

  private void checkGuests(FleetNode node) {
    for (Guest guest : node.host.hostMachine.allGuests()) {
      HomeNode home = fleet.home(guest.id().home());
      Job job = home.books().job(guest.id().job());
      int lastIssued = job == null ? 0 : HomeNode.lastIncarnation(job);
      if (guest.incarnation() > lastIssued
          && !home.isFromLostRecords(guest.id().job(), guest.incarnation())) {
        throw new InvariantViolation(
            node.name + " has an attempt of " + guest.id() + " that the home node never issued");
      }
    }
  }

  /** Summarizes the unfinished jobs and remaining guests. */
  String describeUnfinished() {
    List<String> descriptions = new ArrayList<>();
    for (FleetNode node : fleet.nodes) {
      node.host
          .hostMachine
          .allGuests()
          .forEach(guest -> descriptions.add(node.name + " has " + guest));
      if (node.home != null) {
        node.home.books().jobs().stream()
            .filter(job -> !job.isEnded())
            .forEach(
                job -> descriptions.add(node.name + "." + job.number() + ": " + job.taskState(0)));
      }
    }
    return descriptions.size()
        + " left: "
        + String.join("; ", descriptions.subList(0, Math.min(3, descriptions.size())));
  }

  /** Checks that every acknowledged job is recorded, unless a restore from backup discarded it. */
  void checkNoJobLost() {
    int accountedJobs = 0;
    for (FleetNode node : fleet.homes()) {
      accountedJobs += node.home.books().jobs().size() + node.home.lostJobCount;
    }
    if (accountedJobs != fleet.submittedCount()) {
      throw new InvariantViolation(
          fleet.submittedCount()
              + " jobs were acknowledged, but the job records contain "
              + accountedJobs);
    }
  }
}
