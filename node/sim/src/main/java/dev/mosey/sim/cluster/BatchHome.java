package dev.mosey.sim.cluster;

import dev.mosey.policy.home.BooksView;
import dev.mosey.policy.home.HomeMachine;
import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.BooksLimits;
import dev.mosey.policy.home.queue.QueueHead;
import dev.mosey.policy.lease.LeaseRules;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.NodeRequest;
import dev.mosey.protocol.job.Resources;
import java.util.List;
import java.util.Map;

/** A simulated home whose production job records order the queue and account for fair share. */
final class BatchHome implements SimulatedHome {
  /** Mirrors the number of users whose usage the daemon publishes. */
  private static final int SHARED_USERS_MAX = 32;

  private final SimulatedCluster cluster;
  private final Books books;
  private final BooksView view;

  /** The cached queue heads, or null after a change. */
  private List<QueueHead> heads;

  private long headsAtMillis;

  BatchHome(NodeName name, SimulatedCluster cluster) {

    this.cluster = cluster;
    this.books = new Books(name, BooksLimits.DEFAULTS);
    this.view = new HomeMachine(books, LeaseRules.DEFAULTS, SafetyRules.SAFE, cluster.now()).view();
  }

  private static long numberOf(BatchJob job) {
    return job.firstTask() + 1L;
  }

  @Override
  public void add(int task, Resources request) {
    BatchJob job = cluster.tasks.job(task);
    if (task != job.firstTask() + job.taskCount() - 1) {
      return; // The other tasks of the job arrive in the same instant.
    }
    apply(
        new BooksEvent.Submitted(
            numberOf(job),
            PlainJob.of(job, request),
            /* key= */ null,
            /* held= */ false,
            cluster.now().epochMillis()));
  }

  @Override
  public void recordStart(int task, HostId host) {
    BatchJob job = cluster.tasks.job(task);
    if (job.isMultiNode() && task != job.firstTask()) {
      return; // The job records have one task for all nodes.
    }
    apply(
        new BooksEvent.Placed(
            numberOf(job),
            List.of(Run.of(task - job.firstTask())),
            host,
            /* incarnation= */ 1,
            cluster.now().epochMillis()));
  }

  @Override
  public void recordFinish(int task) {
    BatchJob job = cluster.tasks.job(task);
    if (job.isMultiNode() && task != job.firstTask()) {
      return;
    }
    apply(
        new BooksEvent.Ended(
            numberOf(job),
            List.of(Run.of(task - job.firstTask())),
            BooksEvent.Outcome.DONE,
            /* exit= */ null,
            /* incarnation= */ 1,
            /* host= */ null,
            /* ends= */ null,
            /* startedAt= */ 0,
            cluster.now().epochMillis(),
            /* files= */ null));
  }

  private void apply(BooksEvent event) {
    books.apply(event);
    heads = null;
  }

  @Override
  public JobSpec specOf(int task) {
    return NodeRequest.smallestShare(books.job(numberOf(cluster.tasks.job(task))).spec());
  }

  @Override
  public long pendingCount() {
    return books.waitingTasks();
  }

  /** Returns the queue heads. Each user has one home, so there is no remote usage to add. */
  @Override
  public List<QueueHead> heads() {
    if (heads == null || headsAtMillis != cluster.nowMillis()) {
      heads = view.heads(HEADS_MAX, /* remoteUsage= */ Map.of(), cluster.now());
      headsAtMillis = cluster.nowMillis();
    }
    return heads;
  }

  @Override
  public Map<String, Double> usageByUser() {
    return view.fairShareWeights(SHARED_USERS_MAX, cluster.now());
  }
}
