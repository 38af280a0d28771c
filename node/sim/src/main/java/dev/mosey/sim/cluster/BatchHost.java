package dev.mosey.sim.cluster;

import dev.mosey.policy.balance.NodeState;
import dev.mosey.policy.gossip.ClusterUsage;
import dev.mosey.policy.place.BackfillReservation;
import dev.mosey.policy.place.FreeCapacity;
import dev.mosey.policy.place.HomeFairShare;
import dev.mosey.policy.place.OfferedCapacity;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.wire.NextJob;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.IntFunction;

/** A simulated host that divides its capacity with the production fair-share and backfill code. */
final class BatchHost {
  final SimulatedNode node;

  /** Requests never expire, because no home fails to renew one. */
  final BackfillReservation backfill = new BackfillReservation(Long.MAX_VALUE);

  private final SimulatedCluster cluster;
  private final HomeFairShare fairShare;
  private final IntFunction<JobSpec> specOfTask;
  private final Map<NodeName, Long> acceptedByHome = new HashMap<>();
  private NodeState state;
  private HomeFairShare.Allocation allocation;

  BatchHost(SimulatedNode node, SimulatedCluster cluster, IntFunction<JobSpec> specOfTask) {
    this.node = node;
    this.cluster = cluster;
    this.specOfTask = specOfTask;
    this.fairShare = new HomeFairShare(node.name, backfill);
  }

  /** Recomputes the offers for the homes that have pending jobs. */
  void allocate(NodeState currentState, Map<BatchHome, NextJob> nextJobs, ClusterUsage usage) {
    state = currentState;
    List<HomeFairShare.Claim> claims = new ArrayList<>();
    nextJobs.forEach(
        (home, nextJob) ->
            claims.add(
                new HomeFairShare.Claim(
                    home.name,
                    nextJob,
                    home.pendingCount(),
                    acceptedByHome.getOrDefault(home.name, 0L))));
    FreeCapacity capacity =
        new FreeCapacity(state.freeSlots(), state.free(), /* prefetchSlots= */ 0);
    allocation =
        fairShare.allocate(capacity, this::runningTasks, claims, usage, cluster.nowMillis());
  }

  OfferedCapacity offerFor(BatchHome home) {
    HomeFairShare.Share share = allocation.shareOf(home.name);
    return new OfferedCapacity(
        state, share.slots(), share.free(), share.prefetchSlots(), share.reservation());
  }

  void start(int task, BatchHome home) {
    if (!cluster.start(task, cluster.tasks.home(task), node.machine.number)) {
      throw new Violation("task " + task + " was placed on a full machine", cluster.nowMillis());
    }
    acceptedByHome.merge(home.name, 1L, Long::sum);
  }

  boolean canBackfill(int task, NodeState currentState) {
    return backfill
        .activeRequest(cluster.nowMillis())
        .map(
            request ->
                BackfillReservation.backfillOffer(
                    request, currentState.free(), currentState.freeSlots(), runningTasks()))
        .map(offer -> offer.canBackfill(specOfTask.apply(task)))
        .orElse(true);
  }

  private List<BackfillReservation.RunningTask> runningTasks() {
    long now = cluster.nowMillis();
    return node.machine
        .runningTasks()
        .mapToObj(
            task ->
                BackfillReservation.RunningTask.of(
                    specOfTask.apply(task), now - cluster.residentMillis(task), now))
        .toList();
  }
}
