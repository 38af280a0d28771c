package dev.mosey.sim.cluster;

import dev.mosey.policy.home.queue.QueueHead;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Resources;
import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.IntFunction;

/** Queues the single tasks of one user. Real job records would be too large for 10,000 nodes. */
final class FifoHome implements SimulatedHome {
  private final NodeName name;
  private final Tasks tasks;
  private final IntFunction<JobSpec> specs;
  private final SortedMap<Integer, QueueHead> pending = new TreeMap<>();

  FifoHome(NodeName name, Tasks tasks, IntFunction<JobSpec> specs) {
    this.name = name;
    this.tasks = tasks;
    this.specs = specs;
  }

  @Override
  public void add(int task, Resources request) {
    long sinceMillis = Math.round(1_000 * tasks.arrivalSeconds(task));
    boolean isForced = tasks.program(task).isForced();
    pending.put(
        task,
        new QueueHead(
            new JobId(name, task + 1),
            specOf(task),
            List.of(Run.of(0)),
            1,
            isForced ? 0 : PlainJob.PRIORITY,
            /* rank= */ isForced ? -1 : 0,
            sinceMillis,
            Set.of()));
  }

  @Override
  public void recordStart(int task, HostId host) {
    pending.remove(task);
  }

  @Override
  public JobSpec specOf(int task) {
    return specs.apply(task);
  }

  @Override
  public long pendingCount() {
    return pending.size();
  }

  @Override
  public List<QueueHead> heads() {
    return pending.values().stream().limit(HEADS_MAX).toList();
  }
}
