package dev.mosey.sim.cluster;

import dev.mosey.policy.home.queue.QueueHead;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Resources;
import java.util.List;
import java.util.Map;

/** The queue of a simulated node. A job's number is that of its first task, plus 1. */
interface SimulatedHome {
  /** Mirrors the daemon's {@code queue-heads-max} setting. */
  int HEADS_MAX = 64;

  void add(int task, Resources request);

  void recordStart(int task, HostId host);

  default void recordFinish(int task) {}

  JobSpec specOf(int task);

  long pendingCount();

  List<QueueHead> heads();

  default Map<String, Double> usageByUser() {
    return Map.of();
  }
}
