package dev.mosey.node.home;

import dev.mosey.policy.home.Books;
import dev.mosey.policy.home.BooksView;
import dev.mosey.policy.home.HomeLinks;
import dev.mosey.policy.home.Job;
import dev.mosey.policy.home.PendingReason;
import dev.mosey.policy.home.QueuePosition;
import dev.mosey.policy.home.TaskRangeSet;
import dev.mosey.policy.home.TaskState;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.reason.PendingReasons;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.JobView.State;
import dev.mosey.protocol.api.Page;
import dev.mosey.protocol.api.ShareView;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.wire.Report;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * A read-only view of the committed job records. It is valid only while the function of a {@link
 * Home.Read} runs.
 */
public final class HomeView {
  private static final double MILLIS = 1000.0;

  /** The maximum number of users whose usage is shared with other homes. */
  private static final int USERS_TOLD = 32;

  private final Books books;
  private final SortedMap<Long, List<HistoryRow>> unprojected;
  private final BooksView view;
  private final Map<String, Double> shares;
  private final HomeDependencies parts;
  private final ClockReading now;
  private final JobViews views;

  HomeView(
      Books books,
      HomeLinks links,
      SortedMap<Long, List<HistoryRow>> unprojected,
      Map<String, Double> shares,
      HomeDependencies parts) {
    this.books = books;
    this.unprojected = unprojected;
    this.view = new BooksView(books, links);
    this.shares = shares;
    this.parts = parts;
    this.now = parts.now();
    this.views = new JobViews(books.home());
  }

  /** Returns the first jobs that are eligible to start and the total number of pending tasks. */
  public Home.Queue queue(Set<NodeName> silent) {
    return new Home.Queue(
        view.heads(parts.settings().headsMax(), shares, now),
        books.waitingTasks(),
        silent,
        view.used(USERS_TOLD, now),
        view.loads(USERS_TOLD));
  }

  /** Returns each user's fair-share usage at this home. */
  public List<ShareView> shares() {
    return view.shares(now);
  }

  /** Returns the first task in the queue, or empty if no task is pending. */
  public Optional<ProcessId> first() {
    return view.first(shares, now);
  }

  /**
   * Returns the hosts that this home excludes because tasks keep failing there, with the reasons.
   */
  public Map<NodeName, String> leftOut() {
    return view.leftOut();
  }

  /** Returns the number of pending tasks. */
  public long waiting() {
    return books.waitingTasks();
  }

  /** Returns the number of unfinished tasks. */
  public long live() {
    return books.liveTasks();
  }

  /** Returns the most recently submitted job, which may have finished long ago. */
  public Optional<JobId> newest() {
    long newest = books.newestJob();
    return newest == 0 ? Optional.empty() : Optional.of(new JobId(books.home(), newest));
  }

  /** Returns the last failed checkpoint of a task that is running. */
  public Optional<Report.CheckpointFailure> checkpointFailure(long number, int element) {
    Job job = books.job(number);
    int position = job == null ? -1 : element == ProcessId.SINGLE ? 0 : job.positionOf(element);
    return Optional.ofNullable(position < 0 ? null : view.guest(job, position))
        .map(Report.Guest::checkpointFailure);
  }

  /** Returns the job's spec, or empty if the job is not in the job records. */
  public Optional<JobSpec> spec(long job) {
    return Optional.ofNullable(books.job(job)).map(Job::spec);
  }

  /**
   * Looks up a job or task in the job records. For finished tasks, the history has more detail.
   *
   * @param element the array index, or {@link ProcessId#SINGLE} for the whole job
   */
  public Optional<JobView> find(long job, int element) {
    Job found = books.job(job);
    if (found == null) {
      return Optional.empty();
    }
    if (element == ProcessId.SINGLE) {
      JobView whole = views.job(found, view, now, reasonOf(found, 0));
      boolean waits = State.WAITING.word().equals(whole.state());
      return Optional.of(waits ? starting(whole, found, view.queue(shares, now)) : whole);
    }
    int position = found.positionOf(element);
    return position < 0 ? Optional.empty() : Optional.of(task(found, position));
  }

  /** Returns a job's tasks grouped by state, or empty if the job is not in the job records. */
  public Optional<Map<JobView.State, TaskRangeSet>> tasks(long job) {
    return Optional.ofNullable(books.job(job)).map(found -> view.tasks(found, now));
  }

  /** Returns the arrays in the job records that have at least one finished task. */
  public List<JobView> partlyEnded() {
    return books.jobs().stream()
        .filter(job -> job.spec().array() != null && job.endedCount() > 0)
        .map(job -> views.job(job, view, now, null))
        .toList();
  }

  /** Returns the rows that are not yet in the history, newest first. */
  public List<HistoryRow> unprojected() {
    List<HistoryRow> rows = new ArrayList<>();
    unprojected.values().forEach(rows::addAll);
    return rows.reversed();
  }

  /** Returns a finished task or array that is not yet in the history. */
  public Optional<JobView> unprojected(ProcessId id) {
    return unprojected.values().stream()
        .flatMap(List::stream)
        .filter(row -> row.id().equals(id))
        .map(HistoryRow::view)
        .reduce((older, newer) -> newer); // A retried task can have several rows.
  }

  /**
   * True if the job is finished or unknown, and none of its rows are waiting to be written to the
   * history.
   */
  public boolean isOver(long job) {
    Job found = books.job(job);
    return (found == null || found.isEnded())
        && unprojected.values().stream()
            .flatMap(List::stream)
            .noneMatch(row -> row.id().jobId().number() == job);
  }

  /**
   * True if a pending history row will add copy results or array task counts for this job or task.
   */
  public boolean copies(long job, int element) {
    return unprojected.values().stream()
        .flatMap(List::stream)
        .filter(HistoryRow::isAwaited)
        .map(HistoryRow::id)
        .anyMatch(
            id ->
                id.jobId().number() == job
                    && (element == ProcessId.SINGLE || id.task() == element));
  }

  private JobView task(Job job, int position) {
    return views.task(job, position, view, now, reasonOf(job, position));
  }

  private Reason reasonOf(Job job, int position) {
    PendingReason why = view.why(job, position, shares, now);
    return why == null ? null : why.reason();
  }

  /** Returns why a task is pending, or empty if the task is not pending or is unknown. */
  public Optional<PendingReason> why(long job, int element) {
    Job found = books.job(job);
    int position = found == null ? -1 : positionOf(found, element);
    return position < 0
        ? Optional.empty()
        : Optional.ofNullable(view.why(found, position, shares, now));
  }

  /**
   * Returns the task's position. For a whole array, uses the first pending task, or else the first
   * placed task.
   */
  private static int positionOf(Job job, int element) {
    if (element != ProcessId.SINGLE || job.spec().array() == null) {
      return job.positionOf(element);
    }
    if (!job.waiting().isEmpty()) {
      return job.waiting().first(1, 1).getFirst().from();
    }
    return job.elements().stream()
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
   * @param seconds the maximum time until the restart; 0 on the home, where the task waits for the
   *     node to return
   */
  public record Loss(boolean atHome, boolean restarts, boolean resumes, double seconds) {}

  /** Returns the effect of losing the task's host, or empty if the task is not placed. */
  public Optional<Loss> loss(long job, int element) {
    Job found = books.job(job);
    int position = found == null ? -1 : positionOf(found, element);
    TaskState placed = position < 0 ? null : found.element(position);
    if (placed == null || !placed.isPlaced()) {
      return Optional.empty();
    }
    return Optional.of(
        new Loss(
            placed.host().node().equals(books.home()),
            found.spec().restartsWhenLost(),
            placed.resumeFrom() != null,
            view.recoveryMillis(found, position, now) / MILLIS));
  }

  /**
   * Returns the longest time that any running task would need to restart after host loss, or 0 if
   * none is running.
   */
  public double recoverySecondsMax() {
    long longest = 0;
    for (Job job : books.jobs()) {
      if (job.placedCount() > 0) {
        for (TaskState element : job.elements()) {
          longest = Math.max(longest, view.recoveryMillis(job, element.position(), now));
        }
      }
    }
    return longest / MILLIS;
  }

  /** Returns the last reported resource usage of all running tasks. */
  public Map<ProcessId, Report.Guest> guests() {
    return view.guests();
  }

  /** Returns the number of tasks in each state, across all jobs in the job records. */
  public Map<State, Long> counts() {
    Map<State, Long> counts = new EnumMap<>(State.class);
    for (Job job : books.jobs()) {
      view.states(job, now)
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
        (double) unprojected.values().stream().mapToInt(List::size).sum());
    metrics.put("mosey_home_hosts", (double) books.hosts().size());
    metrics.put("mosey_home_recovery_seconds", recoverySecondsMax());
    Map<State, Long> counts = counts();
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
    int limit = Math.min(query.limit(), parts.settings().pageMax());
    ListCursor after = query.after() == null ? null : ListCursor.parse(query.after());
    List<JobView> items = new ArrayList<>();
    ListCursor last = null;
    Map<Long, QueuePosition> queue =
        query.states().isEmpty() || query.states().contains(State.WAITING)
            ? view.queue(shares, now)
            : Map.of();
    Iterator<Job> jobs = jobs(query, after).iterator();
    while (jobs.hasNext()) {
      Job job = jobs.next();
      boolean isBegun = after != null && after.job() == job.number();
      ListCursor place = isBegun ? after : ListCursor.of(job, query.newest());
      if (!query.elements() || job.spec().array() == null) {
        if (items.size() == limit) {
          return new Page<>(inTurn(items, queue, query), last.toString(), null, null);
        }
        JobView item = starting(views.job(job, view, now, reason(job, queue, query)), job, queue);
        if (query.wants(item)) {
          items.add(item);
          last = place;
        }
        continue;
      }
      int from = isBegun ? after.position() + 1 : 0;
      for (int position = from; position < job.size(); position++) {
        if (job.ending(position) != null) {
          continue;
        }
        if (items.size() == limit) {
          return new Page<>(inTurn(items, queue, query), last.toString(), null, null);
        }
        JobView item = views.task(job, position, view, now, brief(job, position, queue));
        if (query.wants(item)) {
          items.add(item);
          last = place.at(position);
        }
      }
    }
    return new Page<>(inTurn(items, queue, query), null, null, null);
  }

  /**
   * Returns the pending reason to list. A partly running array has one only if the query asks for
   * pending jobs.
   */
  private Reason reason(Job job, Map<Long, QueuePosition> queue, HomeQuery query) {
    boolean asked = job.placedCount() == 0 || query.states().contains(State.WAITING);
    return asked ? brief(job, positionOf(job, ProcessId.SINGLE), queue) : null;
  }

  private Reason brief(Job job, int position, Map<Long, QueuePosition> queue) {
    Reason brief = view.blockedBy(job, position, now);
    QueuePosition place = queue.get(job.number());
    return brief == null && place != null && job.waiting().contains(position)
        ? PendingReasons.queued(place.ahead(), Map.of())
        : brief;
  }

  /**
   * Sorts the queued jobs into queue order and leaves the other rows in place. A partly running
   * array counts as queued if the query asks for pending jobs.
   */
  private static List<JobView> inTurn(
      List<JobView> items, Map<Long, QueuePosition> queue, HomeQuery query) {
    if (query.newest() || query.elements()) {
      return items;
    }
    List<Integer> places = new ArrayList<>();
    List<JobView> waiting = new ArrayList<>();
    for (int i = 0; i < items.size(); i++) {
      JobView item = items.get(i);
      boolean waits = State.WAITING.word().equals(item.state());
      if ((waits || query.states().contains(State.WAITING)) && queue.containsKey(number(item))) {
        places.add(i);
        waiting.add(item);
      }
    }
    waiting.sort(Comparator.comparingInt(item -> queue.get(number(item)).ahead()));
    List<JobView> result = new ArrayList<>(items);
    for (int i = 0; i < places.size(); i++) {
      result.set(places.get(i), waiting.get(i));
    }
    return result;
  }

  private static long number(JobView item) {
    return JobId.parse(item.job()).number();
  }

  /** Adds the estimated start time to a job that is waiting for capacity or for its begin time. */
  private JobView starting(JobView item, Job job, Map<Long, QueuePosition> queue) {
    QueuePosition place = queue.get(job.number());
    long begin = Math.max(job.spec().beginMillis(), place == null ? 0 : place.startMillis());
    return begin > now.epochMillis() && State.WAITING.word().equals(item.state())
        ? item.starting(Instant.ofEpochMilli(begin).truncatedTo(ChronoUnit.SECONDS))
        : item;
  }

  /**
   * Returns the matching jobs after the cursor, in order. If the previous page ended within an
   * array, that array comes first.
   */
  private Stream<Job> jobs(HomeQuery query, ListCursor after) {
    Stream<Job> jobs =
        query.newest()
            ? books.newest(after == null ? Long.MAX_VALUE : after.job())
            : books.listed(after);
    Job begun = after != null && after.isWithinJob() ? books.job(after.job()) : null;
    if (begun != null && !begun.isEnded()) {
      // The array's sort position may have changed since the previous page.
      jobs = Stream.concat(Stream.of(begun), jobs.filter(job -> job != begun));
    }
    return jobs.filter(job -> isWanted(job, query));
  }

  private boolean isWanted(Job job, HomeQuery query) {
    if (query.user() != null && !query.user().equals(job.spec().user())) {
      return false;
    }
    if (query.elements() || query.states().isEmpty()) {
      return true;
    }
    if (job.spec().array() == null) {
      return query.states().contains(view.state(job, 0, now));
    }
    Map<State, Integer> states = view.states(job, now);
    return query.states().contains(JobViews.stateOf(states))
        || query.states().stream().anyMatch(s -> !s.isEnd() && states.containsKey(s));
  }
}
