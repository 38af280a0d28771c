package dev.mosey.node.home;

import dev.mosey.node.home.history.HistoryRow;
import dev.mosey.node.home.history.HomeQuery;
import dev.mosey.node.home.history.JobRows;
import dev.mosey.node.home.history.JobViews;
import dev.mosey.node.home.history.ListCursor;
import dev.mosey.node.home.history.NumberedJob;
import dev.mosey.node.home.history.RowBatch;
import dev.mosey.policy.files.CopyLayout;
import dev.mosey.policy.home.BooksView;
import dev.mosey.policy.home.HomeLinks;
import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.books.TaskRangeSet;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.SingletonClaim;
import dev.mosey.policy.home.queue.PendingReason;
import dev.mosey.policy.home.queue.QueuePosition;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.membership.ClusterRecord;
import dev.mosey.policy.reason.PendingReasons;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.JobView.State;
import dev.mosey.protocol.api.Page;
import dev.mosey.protocol.api.ShareView;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.OptionKey;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.wire.Report;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * A read-only view of the committed job records. It is valid only while the function of a {@link
 * Home.Read} runs.
 */
public final class HomeView {
  private static final double MILLIS_PER_SECOND = 1000.0;

  /** The maximum number of users whose usage is shared with other homes. */
  public static final int SHARED_USERS_MAX = ClusterRecord.ACTIVE_USERS_MAX;

  private final Books books;
  private final SortedMap<Long, List<HistoryRow>> unprojectedRows;
  private final BooksView view;
  private final Map<String, Double> shares;
  private final HomeDependencies dependencies;
  private final ClockReading now;
  private final JobViews views;

  HomeView(
      Books books,
      HomeLinks links,
      SortedMap<Long, List<HistoryRow>> unprojectedRows,
      Map<String, Double> shares,
      HomeDependencies dependencies) {
    this.books = books;
    this.unprojectedRows = unprojectedRows;
    this.view = new BooksView(books, links);
    this.shares = shares;
    this.dependencies = dependencies;
    this.now = dependencies.now();
    this.views = new JobViews(books.home());
  }

  /** Returns the first jobs that are eligible to start and the total number of pending tasks. */
  public Home.Queue queue(Set<NodeName> unreachableHosts) {
    return new Home.Queue(
        view.heads(dependencies.settings().queueHeadsMax(), shares, now),
        books.waitingTasks(),
        unreachableHosts,
        view.fairShareWeights(SHARED_USERS_MAX, now),
        view.loads(SHARED_USERS_MAX));
  }

  /** Returns each user's fair-share usage at this home. */
  public List<ShareView> shares() {
    return view.shares(now);
  }

  /** Returns the first task in the queue, or empty if no task is pending. */
  public Optional<ProcessId> firstInQueue() {
    return view.firstPendingTask(shares, now);
  }

  /**
   * Returns the hosts that this home excludes because tasks keep failing there, with the reasons.
   */
  public Map<NodeName, String> excludedHosts() {
    return view.excludedHosts();
  }

  /** Maps the snapshots of unfinished jobs to whether they are of this machine's software. */
  public Map<String, Boolean> snapshotsInUse() {
    Map<String, Boolean> isOwnById = new HashMap<>();
    for (Job job : books.jobs()) {
      JobOptions options = job.spec().options();
      if (!job.isEnded() && options.snapshot() != null) {
        isOwnById.merge(
            options.snapshot(), !options.has(OptionKey.COPIED_FROM), Boolean::logicalAnd);
      }
    }
    return isOwnById;
  }

  /** Maps each copy to the unfinished jobs that work on it, with their finished tasks. */
  public Map<String, Map<Long, Integer>> progressByCopy() {
    Map<String, Map<Long, Integer>> progress = new HashMap<>();
    for (Job job : books.jobs()) {
      String copy = job.isEnded() ? null : CopyLayout.idOf(CopyLayout.viewOf(job.spec()));
      if (copy != null) {
        progress.computeIfAbsent(copy, _ -> new HashMap<>()).put(job.number(), job.endedCount());
      }
    }
    return progress;
  }

  /** Returns the number of pending tasks. */
  public long pendingTaskCount() {
    return books.waitingTasks();
  }

  /** Returns the number of unfinished tasks. */
  public long liveTaskCount() {
    return books.liveTasks();
  }

  /** Returns the most recently submitted job, which may have finished long ago. */
  public Optional<JobId> newestJob() {
    long jobNumber = books.newestJob();
    return jobNumber == 0 ? Optional.empty() : Optional.of(new JobId(books.home(), jobNumber));
  }

  /** Returns the last failed checkpoint of an unfinished task. */
  public Optional<Report.CheckpointFailure> checkpointFailure(long jobNumber, int taskIndex) {
    Job job = books.job(jobNumber);
    int position = job == null ? -1 : taskIndex == ProcessId.SINGLE ? 0 : job.positionOf(taskIndex);
    return Optional.ofNullable(position < 0 ? null : view.checkpointFailure(job, position));
  }

  /** Returns the job's spec, or empty if the job is not in the job records. */
  public Optional<JobSpec> spec(long jobNumber) {
    return Optional.ofNullable(books.job(jobNumber)).map(Job::spec);
  }

  /**
   * Looks up a job or task in the job records. For finished tasks, the history has more detail.
   *
   * @param taskIndex the array index, or {@link ProcessId#SINGLE} for the whole job
   */
  public Optional<JobView> find(long jobNumber, int taskIndex) {
    Job job = books.job(jobNumber);
    if (job == null) {
      return Optional.empty();
    }
    if (taskIndex == ProcessId.SINGLE) {
      JobView jobView = views.job(job, view, now, reasonOf(job, 0));
      boolean isPending = State.WAITING.word().equals(jobView.state());
      return Optional.of(
          isPending ? withEstimatedStart(jobView, job, view.queue(shares, now)) : jobView);
    }
    int position = job.positionOf(taskIndex);
    return position < 0 ? Optional.empty() : Optional.of(task(job, position));
  }

  /** Returns a job's tasks grouped by state, or empty if the job is not in the job records. */
  public Optional<Map<JobView.State, TaskRangeSet>> tasks(long jobNumber) {
    return Optional.ofNullable(books.job(jobNumber)).map(job -> view.tasksByState(job, now));
  }

  /**
   * Returns the job with the highest assigned number up to {@code number}, ignoring the history.
   */
  public Optional<NumberedJob> jobAtOrBelow(int number) {
    Stream<NumberedJob> recorded =
        Stream.ofNullable(books.jobAtOrBelow(number))
            .map(job ->
                new NumberedJob(
                    new JobId(books.home(), job.number()),
                    job.spec().number(),
                    job.spec().array()));
    Stream<NumberedJob> unprojected =
        unprojectedRows.values().stream()
            .flatMap(rows -> RowBatch.jobRowsOf(rows).stream())
            .map(HistoryRow::view)
            .filter(job -> job.number() != null && job.number() <= number)
            .map(NumberedJob::of);
    return Stream.concat(recorded, unprojected).max(Comparator.comparingLong(NumberedJob::first));
  }

  /** True if the job or task exists and has not finished. */
  public boolean isActive(ProcessId id) {
    Job job = books.job(id.job());
    if (job == null || job.isEnded()) {
      return false;
    }
    int position = job.positionOf(id.task());
    return !id.isElement() || (position >= 0 && job.exitOf(position) == null);
  }

  /** Returns the unfinished arrays that have at least one finished task. */
  public List<JobView> arraysWithFinishedTasks() {
    return books.jobs().stream()
        .filter(job -> job.spec().array() != null && job.endedCount() > 0 && !job.isEnded())
        .map(job -> views.job(job, view, now, /* reason= */ null))
        .toList();
  }

  /** Returns the rows that are not yet in the history, newest first. */
  public List<HistoryRow> unprojectedRows() {
    List<HistoryRow> rows = new ArrayList<>();
    unprojectedRows.values().forEach(rows::addAll);
    return rows.reversed();
  }

  /** Like {@link #unprojectedRows}, but without array tasks. */
  public List<HistoryRow> unprojectedJobRows() {
    return unprojectedRows.values().stream()
        .flatMap(rows -> RowBatch.jobRowsOf(rows).stream())
        .toList()
        .reversed();
  }

  /** Returns a finished task or array that is not yet in the history. */
  public Optional<JobView> findUnprojected(ProcessId id) {
    return unprojectedRows.values().stream()
        .flatMap(rows -> RowBatch.find(rows, id).stream())
        .map(HistoryRow::view)
        .reduce((older, newer) -> newer); // A retried task can have several rows.
  }

  /**
   * True if the job is finished or unknown, and none of its rows are waiting to be written to the
   * history.
   */
  public boolean isHistoryComplete(long jobNumber) {
    Job job = books.job(jobNumber);
    return (job == null || job.isEnded())
        && unprojectedRows.values().stream()
            .flatMap(List::stream)
            .noneMatch(row -> row.id().jobId().number() == jobNumber);
  }

  /**
   * True if a pending history row will add copy results or array task counts for this job or task.
   */
  public boolean hasPendingDetails(long jobNumber, int taskIndex) {
    return unprojectedRows.values().stream()
        .flatMap(List::stream)
        .filter(HistoryRow::hasWaiters)
        .map(HistoryRow::id)
        .anyMatch(id ->
            id.jobId().number() == jobNumber
                && (taskIndex == ProcessId.SINGLE || id.task() == taskIndex));
  }

  private JobView task(Job job, int position) {
    return views.task(job, position, view, now, reasonOf(job, position));
  }

  private Reason reasonOf(Job job, int position) {
    PendingReason pendingReason = view.pendingReason(job, position, shares, now);
    return pendingReason == null ? null : pendingReason.reason();
  }

  /** Returns why a task is pending, or empty if the task is not pending or is unknown. */
  public Optional<PendingReason> pendingReason(long jobNumber, int taskIndex) {
    Job job = books.job(jobNumber);
    int position = job == null ? -1 : positionOf(job, taskIndex);
    return position < 0
        ? Optional.empty()
        : Optional.ofNullable(view.pendingReason(job, position, shares, now));
  }

  /**
   * Returns the task's position. For a whole array, uses the first pending task, or else the first
   * placed task.
   */
  private static int positionOf(Job job, int taskIndex) {
    if (taskIndex != ProcessId.SINGLE || job.spec().array() == null) {
      return job.positionOf(taskIndex);
    }
    if (!job.waiting().isEmpty()) {
      return job.waiting().first(1, 1).getFirst().from();
    }
    return job.taskStates().stream()
        .filter(TaskState::isPlaced)
        .mapToInt(TaskState::position)
        .min()
        .orElse(0);
  }

  /**
   * Describes what happens to a task if its host is lost.
   *
   * @param atHome true if the task runs on its home and so has no lease
   * @param restarts true if the task is restarted instead of marked as lost
   * @param resumes true if the restart uses a checkpoint
   * @param recoverySeconds the maximum time until the restart; 0 on the home, where the task waits
   *     for the node to return
   * @param waitsForHost true if no other node can confirm the loss, so that recovery is not
   *     automatic
   * @param restoreFailure why another node has refused a checkpoint of this attempt, or null
   */
  public record HostLossImpact(
      String host,
      boolean atHome,
      boolean restarts,
      boolean resumes,
      double recoverySeconds,
      boolean waitsForHost,
      String restoreFailure) {}

  /**
   * Returns the effect of losing the task's host, or empty if the task is cancelled or not placed.
   */
  public Optional<HostLossImpact> hostLossImpact(long jobNumber, int taskIndex) {
    Job job = books.job(jobNumber);
    int position = job == null ? -1 : positionOf(job, taskIndex);
    TaskState task = position < 0 ? null : job.taskState(position);
    if (task == null || !task.isPlaced() || isCancelled(task)) {
      return Optional.empty();
    }
    NodeName host = books.taskState(view.leasedShare(job, position, now)).host().node();
    Report.Guest guest = view.guest(job, position);
    // The image of a migration protects the task only if the home can store it.
    boolean resumes =
        task.checkpoint() != null
            || (task.resumeFrom() != null && view.checkpointFailure(job, position) == null);
    return Optional.of(
        new HostLossImpact(
            host.value(),
            host.equals(books.home()),
            job.spec().restartsWhenLost(),
            resumes,
            view.recoveryMillis(job, position, now) / MILLIS_PER_SECOND,
            view.waitsForLostHost(job, position, now),
            guest == null ? null : guest.restoreFailure()));
  }

  /**
   * Returns the longest time that any running task would need to restart after host loss, or 0 if
   * none is running.
   */
  public double recoverySecondsMax() {
    long maxMillis = 0;
    for (Job job : books.jobs()) {
      if (job.placedCount() > 0) {
        for (TaskState task : job.taskStates()) {
          maxMillis = Math.max(maxMillis, view.recoveryMillis(job, task.position(), now));
        }
      }
    }
    return maxMillis / MILLIS_PER_SECOND;
  }

  /** Returns the last reported resource usage of all running tasks. */
  public Map<ProcessId, Report.Guest> guests() {
    return view.guests();
  }

  /** Returns the number of tasks in each state, across all jobs in the job records. */
  public Map<State, Long> taskCountsByState() {
    Map<State, Long> counts = new EnumMap<>(State.class);
    for (Job job : books.jobs()) {
      view.countByState(job, now)
          .forEach((state, count) -> counts.merge(state, count.longValue(), Long::sum));
    }
    return counts;
  }

  /** Returns the values for {@code /metrics}, keyed by series. */
  public Map<String, Double> metrics() {
    Map<String, Double> metrics = new TreeMap<>();
    metrics.put("mosey_home_jobs", (double) books.liveJobs());
    metrics.put("mosey_home_tasks_live", (double) books.liveTasks());
    metrics.put("mosey_home_tasks_waiting", (double) books.waitingTasks());
    metrics.put("mosey_home_books_epoch", (double) books.id().epoch());
    metrics.put("mosey_home_books_opening", (double) books.id().opening());
    metrics.put(
        "mosey_home_history_lag_rows",
        (double) unprojectedRows.values().stream().mapToInt(List::size).sum());
    metrics.put("mosey_home_hosts", (double) books.hosts().size());
    metrics.put("mosey_home_recovery_seconds", recoverySecondsMax());
    Map<State, Long> counts = taskCountsByState();
    for (State state : State.values()) {
      metrics.put(
          "mosey_tasks{state=\"" + state.word() + "\"}",
          counts.getOrDefault(state, 0L).doubleValue());
    }
    return metrics;
  }

  /**
   * Returns a page of unfinished jobs, with its pending jobs in fair-share order. The query's limit
   * is capped at the home's maximum page size. Jobs that do not match cost only a quick filter
   * check.
   *
   * @throws IllegalArgumentException if the cursor is invalid
   */
  public Page<JobView> list(HomeQuery query) {
    int limit = Math.min(query.limit(), dependencies.settings().pageMax());
    ListCursor cursor = query.cursor() == null ? null : ListCursor.parse(query.cursor());
    JobRows rows = new JobRows(limit);
    ListCursor lastCursor = null;
    Map<Long, QueuePosition> queue =
        query.states().isEmpty() || query.states().contains(State.WAITING)
            ? view.queue(shares, now)
            : Map.of();
    Iterator<Job> jobs = jobsAfter(query, cursor).iterator();
    while (jobs.hasNext()) {
      Job job = jobs.next();
      boolean isContinuation = cursor != null && cursor.job() == job.number();
      ListCursor jobCursor = isContinuation ? cursor : ListCursor.of(job, query.newestFirst());
      if (!query.expandArrays() || job.spec().array() == null) {
        if (rows.isFull()) {
          return pageEndingAt(lastCursor, sortByQueuePosition(rows.items(), queue, query));
        }
        JobView item =
            withEstimatedStart(
                views.job(job, view, now, reasonForListing(job, queue, query)), job, queue);
        if (query.matches(item)) {
          rows.add(item);
          lastCursor = jobCursor;
        }
        continue;
      }
      int firstPosition = isContinuation ? cursor.position() + 1 : 0;
      for (int position : positionsToList(job, query, firstPosition, limit + 1)) {
        if (rows.isFull()) {
          return pageEndingAt(lastCursor, sortByQueuePosition(rows.items(), queue, query));
        }
        JobView item = views.task(job, position, view, now, briefReason(job, position, queue));
        if (query.matches(item)) {
          rows.add(item);
          lastCursor = jobCursor.withPosition(position);
        }
      }
    }
    return Page.of(sortByQueuePosition(rows.items(), queue, query));
  }

  /** Returns the first unfinished tasks in the requested states, without visiting the others. */
  private int[] positionsToList(Job job, HomeQuery query, int firstPosition, int max) {
    return view.tasksByState(job, now).entrySet().stream()
        .filter(tasks ->
            !tasks.getKey().isEnd()
                && (query.states().isEmpty() || query.states().contains(tasks.getKey())))
        .flatMap(tasks -> tasks.getValue().ranges().stream())
        .sorted(Comparator.comparingInt(Run::from))
        .flatMapToInt(
            range -> IntStream.rangeClosed(Math.max(firstPosition, range.from()), range.to()))
        .limit(max)
        .toArray();
  }

  private static Page<JobView> pageEndingAt(ListCursor cursor, List<JobView> items) {
    return new Page<>(items, cursor.toString(), /* incomplete= */ null, /* notes= */ null);
  }

  /**
   * Returns the pending reason to list. A partly running array has one only if the query asks for
   * pending jobs.
   */
  private Reason reasonForListing(Job job, Map<Long, QueuePosition> queue, HomeQuery query) {
    boolean showsReason = job.placedCount() == 0 || query.states().contains(State.WAITING);
    return showsReason ? briefReason(job, positionOf(job, ProcessId.SINGLE), queue) : null;
  }

  private Reason briefReason(Job job, int position, Map<Long, QueuePosition> queue) {
    Reason blockingReason = view.blockedBy(job, position, now);
    QueuePosition queuePosition = queue.get(job.number());
    return blockingReason == null && queuePosition != null && job.waiting().contains(position)
        ? PendingReasons.queued(queuePosition.jobsAhead(), Map.of())
        : blockingReason;
  }

  /**
   * Sorts the queued jobs into queue order and leaves the other rows in place. A partly running
   * array counts as queued if the query asks for pending jobs.
   */
  private static List<JobView> sortByQueuePosition(
      List<JobView> items, Map<Long, QueuePosition> queue, HomeQuery query) {
    if (query.newestFirst() || query.expandArrays()) {
      return items;
    }
    List<Integer> indices = new ArrayList<>();
    List<JobView> queuedJobs = new ArrayList<>();
    for (int i = 0; i < items.size(); i++) {
      JobView item = items.get(i);
      boolean isPending = State.WAITING.word().equals(item.state());
      if ((isPending || query.states().contains(State.WAITING))
          && queue.containsKey(jobNumber(item))) {
        indices.add(i);
        queuedJobs.add(item);
      }
    }
    queuedJobs.sort(Comparator.comparingInt(item -> queue.get(jobNumber(item)).jobsAhead()));
    List<JobView> result = new ArrayList<>(items);
    for (int i = 0; i < indices.size(); i++) {
      result.set(indices.get(i), queuedJobs.get(i));
    }
    return result;
  }

  private static long jobNumber(JobView item) {
    return JobId.parse(item.job()).number();
  }

  /** Adds the estimated start time to a job that is waiting for capacity or for its begin time. */
  private JobView withEstimatedStart(JobView item, Job job, Map<Long, QueuePosition> queue) {
    QueuePosition queuePosition = queue.get(job.number());
    long startMillis =
        Math.max(job.spec().beginMillis(), queuePosition == null ? 0 : queuePosition.startMillis());
    return startMillis > now.epochMillis() && State.WAITING.word().equals(item.state())
        ? item.starting(Instant.ofEpochMilli(startMillis).truncatedTo(ChronoUnit.SECONDS))
        : item;
  }

  /**
   * Returns the matching jobs after the cursor, in order. If the previous page ended within an
   * array, that array comes first.
   */
  private Stream<Job> jobsAfter(HomeQuery query, ListCursor cursor) {
    Stream<Job> jobs =
        query.newestFirst()
            ? books.newestFirst(cursor == null ? Long.MAX_VALUE : cursor.job())
            : books.jobsInListOrder(cursor);
    Job continuedJob = cursor != null && cursor.isWithinJob() ? books.job(cursor.job()) : null;
    if (continuedJob != null && !continuedJob.isEnded()) {
      // The array's sort position may have changed since the previous page.
      jobs = Stream.concat(Stream.of(continuedJob), jobs.filter(job -> job != continuedJob));
    }
    return jobs.filter(job -> matches(job, query));
  }

  private boolean matches(Job job, HomeQuery query) {
    if (!query.matchesUserAndName(job.spec().user(), job.spec().name())) {
      return false;
    }
    if (query.expandArrays() || query.states().isEmpty()) {
      return true;
    }
    if (job.spec().array() == null) {
      return query.states().contains(view.state(job, 0, now));
    }
    Map<State, Integer> states = view.countByState(job, now);
    return query.states().contains(JobViews.stateOf(states))
        || query.states().stream().anyMatch(state -> !state.isEnd() && states.containsKey(state));
  }

  /** Returns the figures that {@code mosq why} reports for the whole queue. */
  public Map<String, Double> queueStatistics() {
    Map<String, Double> statistics = new TreeMap<>();
    statistics.put("waiting", (double) pendingTaskCount());
    statistics.put("startable", (double) queue(Set.of()).heads().size());
    view.pendingByCause(now)
        .forEach((cause, count) -> statistics.put("waiting_" + cause.word(), count.doubleValue()));
    return statistics;
  }

  /** Returns the nodes that have refused a job, which must be in the job records. */
  public Map<NodeName, Reason> refusals(long jobNumber) {
    return view.refusals(books.job(jobNumber), now);
  }

  /** See {@link BooksView#dependencyProgress}. */
  public Optional<BooksCommand.DependencyEnded> dependencyProgress(JobId job) {
    return view.dependencyProgress(job);
  }

  /** See {@link BooksView#singletonClaims}. */
  public List<SingletonClaim> singletonClaims(String user, String name) {
    return view.singletonClaims(user, name);
  }

  /** Explains that this home's disk holds up its tasks, if it does. */
  public Optional<String> fullDiskNotice() {
    return dependencies.storage().diskSpace().hadSpaceForNewWork()
        ? Optional.empty()
        : Optional.of(
            "the disk of "
                + dependencies.name()
                + " is full: output, checkpoints and exits may wait until space is freed there");
  }

  /** Explains that a task is still listed although it was cancelled, if so. */
  public Optional<String> cancellationNotice(long jobNumber, int taskIndex) {
    return Optional.ofNullable(books.job(jobNumber))
        .filter(job -> positionOf(job, taskIndex) >= 0)
        .map(job -> job.taskState(positionOf(job, taskIndex)))
        .filter(task -> task.isPlaced() && isCancelled(task))
        .map(_ -> "the task was cancelled, and is listed until its exit and output are stored");
  }

  private static boolean isCancelled(TaskState task) {
    return task.cancelled() && !task.again();
  }

  /** Returns the nodes on which tasks of a job are placed. */
  public Set<NodeName> hostsOf(long jobNumber) {
    return Stream.ofNullable(books.job(jobNumber))
        .flatMap(job -> job.taskStates().stream())
        .filter(TaskState::isPlaced)
        .map(task -> task.host().node())
        .collect(Collectors.toSet());
  }

  /** True if a placed task of the job started longer ago than its time limit. */
  public boolean hasOverdueTask(long jobNumber) {
    Job job = books.job(jobNumber);
    return job != null
        && job.taskStates().stream()
            .filter(TaskState::isPlaced)
            .anyMatch(task -> {
              long limitMillis = job.specOf(task.position()).timeLimitMillis();
              return limitMillis > 0
                  && view.usedLimitMillis(job, task.position(), now) >= limitMillis;
            });
  }
}
