package dev.mosey.policy.home;

import dev.mosey.policy.eligibility.Eligibility;
import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.books.QueueOrder;
import dev.mosey.policy.home.books.TaskKey;
import dev.mosey.policy.home.books.TaskRangeSet;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.policy.home.books.UserLoads;
import dev.mosey.policy.home.message.Assignment;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.BooksReply;
import dev.mosey.policy.home.message.Decision;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.NodeShare;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.Report.GuestState;
import dev.mosey.protocol.wire.UserLoad;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Validates the scheduler's assignments before they are committed, because the scheduler may have
 * used a stale view of the queue.
 */
final class PlacementCheck {
  private final Books books;
  private final HomeLinks links;
  private final ClockReading now;
  private final List<BooksEvent> events = new ArrayList<>();
  private final Map<Long, TaskRangeSet> placedByJob = new HashMap<>();
  private final Map<NodeName, Integer> placedCountByNode = new HashMap<>();
  private final UserQuota userQuota;
  private final Map<String, UserLoad> addedLoadByUser = new HashMap<>();

  PlacementCheck(Books books, HomeLinks links, ClockReading now) {
    this.books = books;
    this.links = links;
    this.now = now;
    this.userQuota = new UserQuota(books, links);
  }

  Decision decide(BooksCommand.Place place) {
    List<Assignment> accepted = new ArrayList<>();
    for (Assignment assignment : place.assignments()) {
      Job job = books.job(assignment.job());
      boolean isRecoveryOver = job != null && !links.awaitsBackupRecovery(books, job, now);
      if (isRecoveryOver && mayStart(job) && isHostEligible(job, assignment)) {
        List<Run> ranges = claimStartableTasks(job, assignment);
        if (!ranges.isEmpty()) {
          accepted.add(
              new Assignment(job.number(), ranges, assignment.host(), assignment.shares()));
          place(job, ranges, assignment);
        }
      }
    }
    return new Decision(events, new BooksReply.Placed(accepted));
  }

  private boolean mayStart(Job job) {
    boolean isBeginTimeReached =
        !QueueOrder.hasBeginTime(job) || job.spec().beginMillis() <= now.epochMillis();
    return !job.isHeld() && isBeginTimeReached;
  }

  private boolean isHostEligible(Job job, Assignment assignment) {
    Eligibility eligibility = Eligibility.of(job.spec());
    return assignment.hosts().size() == job.spec().options().nodeCount()
        && assignment.hosts().stream()
            .allMatch(
                host -> !links.isSuperseded(books, host) && eligibility.allowsName(host.node()));
  }

  private List<Run> claimStartableTasks(Job job, Assignment assignment) {
    List<Run> requestedTasks = assignment.tasks();
    TaskRangeSet awaitingReport = tasksAwaitingReport(job, assignment);
    TaskRangeSet alreadyPlaced =
        placedByJob.computeIfAbsent(job.number(), key -> new TaskRangeSet());
    NodeName node = assignment.host().node();
    int hostLimit = links.circuitBreaker().placementLimit(node, job.number(), now.bootMillis());
    if (hostLimit != Integer.MAX_VALUE) {
      hostLimit = Math.max(0, hostLimit - placedCountByNode.getOrDefault(node, 0));
    }
    String user = job.spec().user();
    int userLimit = userQuota.allowedTasks(job, addedLoadByUser.getOrDefault(user, UserLoad.NONE));
    int remaining =
        Math.min(Math.min(hostLimit, userLimit), job.startableCount() - alreadyPlaced.size());
    List<Run> result = new ArrayList<>();
    for (Run range : requestedTasks) {
      for (Run readyRange : job.ready().within(range)) {
        TaskRangeSet available =
            TaskRangeSet.of(List.of(readyRange)).minus(alreadyPlaced).minus(awaitingReport);
        for (Run claimedRange : available.first(remaining, Integer.MAX_VALUE)) {
          result.add(claimedRange);
          alreadyPlaced.add(claimedRange);
          remaining -= claimedRange.size();
          placedCountByNode.merge(node, claimedRange.size(), Integer::sum);
          addedLoadByUser.merge(
              user, UserLoads.runningLoad(job.spec(), claimedRange.size()), UserLoad::plus);
        }
      }
    }
    return result;
  }

  /** Returns the tasks whose previous host may still report an exit or a newer image. */
  private TaskRangeSet tasksAwaitingReport(Job job, Assignment assignment) {
    TaskRangeSet awaitingReport = new TaskRangeSet();
    if (job.taskStates().isEmpty()) {
      return awaitingReport;
    }
    for (Run range : assignment.tasks()) {
      for (int position = range.from(); position <= range.to(); position++) {
        TaskState task = job.taskState(position);
        boolean isLeaseExpired = task != null && task.lapsed() && task.host() != null;
        if (isLeaseExpired && isAwaitingReport(job, task, assignment.host())) {
          awaitingReport.add(position);
        }
      }
    }
    return awaitingReport;
  }

  /**
   * True if a task whose lease has expired should wait for its previous host to report an exit or a
   * checkpoint. This applies while its results are delivered, if the host recently reported the
   * task as running, or if the host is back but has yet to report.
   */
  private boolean isAwaitingReport(Job job, TaskState task, HostId target) {
    if (links
        .deliveries()
        .isDeferred(new TaskKey(job.number(), task.position()), task.incarnation())) {
      return true;
    }
    if (links.isFirstReportDue(task.host().node(), books.limits(), now)) {
      return true;
    }
    HostLink link = links.host(task.host().node());
    if (link == null || !link.hasReported()) {
      long timeoutMillis =
          links.leaseRules().homeWaitMillis(HomeLinks.leaseMillis(job.spec(), books.limits()));
      return task.host().equals(target) && now.bootMillis() < links.openedMillis() + timeoutMillis;
    }
    ProcessId id = TaskKey.processId(books.home(), job, task.position());
    Report.Guest guest = link.guest(id, task.incarnation());
    boolean wasRunning = guest != null && guest.state() instanceof GuestState.Running;
    boolean isHostAlive = links.hasReportedRecently(task.host().node(), books.limits(), now);
    return wasRunning && isHostAlive;
  }

  private void place(Job job, List<Run> ranges, Assignment assignment) {
    Map<Integer, TaskRangeSet> byIncarnation = new TreeMap<>();
    for (Run range : ranges) {
      if (job.taskStates().isEmpty()) {
        int firstIncarnation = books.backupRecovery().nextIncarnation(job.number(), 0);
        byIncarnation.computeIfAbsent(firstIncarnation, i -> new TaskRangeSet()).add(range);
        continue;
      }
      for (int position = range.from(); position <= range.to(); position++) {
        TaskState task = job.taskState(position);
        int lastIncarnation = task == null ? 0 : task.incarnation();
        int nextIncarnation = books.backupRecovery().nextIncarnation(job.number(), lastIncarnation);
        byIncarnation.computeIfAbsent(nextIncarnation, i -> new TaskRangeSet()).add(position);
      }
    }
    byIncarnation.forEach((incarnation, tasks) ->
        events.add(
            new BooksEvent.Placed(
                job.number(),
                tasks.ranges(),
                assignment.host(),
                incarnation,
                now.epochMillis(),
                links.witnessesFor(job.spec(), assignment.host().node()),
                assignment.shares().isEmpty() ? null : withWitnesses(job, assignment.shares()))));
  }

  private List<NodeShare> withWitnesses(Job job, List<NodeShare> shares) {
    return shares.stream()
        .map(share ->
            new NodeShare(
                share.host(),
                share.ranks(),
                share.resources(),
                links.witnessesFor(job.spec(), share.host().node())))
        .toList();
  }
}
