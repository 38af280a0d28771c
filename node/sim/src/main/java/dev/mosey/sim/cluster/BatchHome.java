package dev.mosey.sim.cluster;

import dev.mosey.policy.home.BooksView;
import dev.mosey.policy.home.HomeMachine;
import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.BooksLimits;
import dev.mosey.policy.home.message.Assignment;
import dev.mosey.policy.home.queue.QueueHead;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.lease.LeaseRules;
import dev.mosey.policy.lease.SafetyRules;
import dev.mosey.policy.place.NextJobSelector;
import dev.mosey.policy.place.ReservationRequests;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.wire.RoomWish;
import java.util.List;
import java.util.Map;

/** A simulated home whose production job records order the queue and account for fair share. */
final class BatchHome {
  /** Mirrors the number of users whose usage the daemon publishes. */
  private static final int SHARED_USERS_MAX = 32;

  final NodeName name;
  final ReservationRequests reservationRequests = new ReservationRequests();
  final NextJobSelector nextJobSelector = new NextJobSelector();

  /** The host that was last asked for a reservation, or null. */
  BatchHost reservationHost;

  private final SimulatedCluster cluster;
  private final Books books;
  private final BooksView view;

  /** The cached queue heads, or null after a change. */
  private List<QueueHead> heads;

  private long headsAtMillis;

  BatchHome(NodeName name, SimulatedCluster cluster) {
    this.name = name;
    this.cluster = cluster;
    this.books = new Books(name, BooksLimits.DEFAULTS);
    this.view = new HomeMachine(books, LeaseRules.DEFAULTS, SafetyRules.SAFE, now()).view();
  }

  /** The wall clock starts at 1, because the job records treat the time 0 as unset. */
  private ClockReading now() {
    return new ClockReading(cluster.nowMillis() + 1, cluster.nowMillis());
  }

  private static long numberOf(BatchJob job) {
    return job.firstTask() + 1L;
  }

  static int firstTaskOf(long jobNumber) {
    return (int) jobNumber - 1;
  }

  void submit(BatchJob job, Resources request) {
    apply(
        new BooksEvent.Submitted(
            numberOf(job),
            PlainJob.of(job, request),
            /* key= */ null,
            /* held= */ false,
            now().epochMillis()));
  }

  void recordStart(Assignment assignment) {
    apply(
        new BooksEvent.Placed(
            assignment.job(),
            assignment.tasks(),
            assignment.host(),
            /* incarnation= */ 1,
            now().epochMillis()));
  }

  void recordFinish(int task) {
    BatchJob job = cluster.tasks.job(task);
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
            now().epochMillis(),
            /* files= */ null));
  }

  private void apply(BooksEvent event) {
    books.apply(event);
    heads = null;
  }

  JobSpec specOf(int task) {
    return books.job(numberOf(cluster.tasks.job(task))).spec();
  }

  long pendingCount() {
    return books.waitingTasks();
  }

  /** Returns the queue heads. Each user has one home, so there is no remote usage to add. */
  List<QueueHead> heads() {
    if (heads == null || headsAtMillis != cluster.nowMillis()) {
      heads = view.heads(TaskPlacer.HEADS_MAX, /* remoteUsage= */ Map.of(), now());
      headsAtMillis = cluster.nowMillis();
    }
    return heads;
  }

  Map<String, Double> usageByUser() {
    return view.fairShareWeights(SHARED_USERS_MAX, now());
  }

  RoomWish reservationRequest(QueueHead head) {
    return new RoomWish(
        head.id(),
        head.spec().resources(),
        head.priority(),
        now().epochMillis() - head.sinceMillis(),
        head.spec().user());
  }
}
