package dev.mosey.policy.home;

import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.reason.NodeReasons;
import dev.mosey.policy.reason.PendingReasons;
import dev.mosey.protocol.api.JobView.State;
import dev.mosey.protocol.api.ShareView;
import dev.mosey.protocol.event.BooksEvent.Outcome;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.Report.GuestState;
import dev.mosey.protocol.wire.UserLoad;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.ToDoubleFunction;

/** A read-only view of a home's jobs, used by the scheduler, job lists and {@code mosq why}. */
public final class BooksView {
  private static final int AHEAD_MAX = 10_000;
  private static final int RUNS_MAX = 32;

  /**
   * The maximum number of tasks whose start time is estimated. Later estimates would be
   * meaningless.
   */
  private static final int FORECAST_MAX = 10_000;

  /** Idle users with less usage than this are omitted from the fair-share list. */
  private static final double LEAST_SECONDS = 0.1;

  /** The maximum time from lease expiry until a lost task runs again; see guarantees.md. */
  private static final long TO_BEGIN_MILLIS = 3_000;

  /**
   * The maximum number of a job's tasks with individual placement constraints that are offered to
   * the scheduler at once.
   */
  private static final int AGAIN_MAX = 16;

  /**
   * The queue scan skips a user's remaining jobs after this many were blocked by the user's limits.
   */
  private static final int LIMITED_MAX = 64;

  private final Books books;
  private final HomeLinks links;
  private final UserQuota users;

  /** Creates a view of the given job records and host state. */
  public BooksView(Books books, HomeLinks links) {
    this.books = books;
    this.links = links;
    this.users = new UserQuota(books, links);
  }

  /**
   * Returns the first jobs that can start now, ordered by priority, fair share and rank.
   *
   * @param max the maximum number of jobs
   * @param shares each user's usage at other homes; an absent user has none
   */
  public List<QueueHead> heads(int max, Map<String, Double> shares, ClockReading now) {
    books.index().timeIs(now.epochMillis());
    List<QueueHead> heads = new ArrayList<>();
    Map<String, Integer> limited = new HashMap<>();
    books
        .index()
        .queue()
        .walk(
            used(shares, now),
            user -> limited.getOrDefault(user, 0) < LIMITED_MAX,
            job -> {
              int room = users.of(job);
              if (room == 0) {
                limited.merge(job.spec().user(), 1, Integer::sum);
              } else if (links.settlesAt(books, job) <= now.bootMillis()) {
                heads.addAll(heads(job, Math.min(room, job.startable()), now));
              }
              return heads.size() < max;
            });
    return FairShareInterleaver.of(heads, max, used(shares, now));
  }

  private ToDoubleFunction<String> used(Map<String, Double> elsewhere, ClockReading now) {
    FairShareUsage usage = books.index().usage();
    return user -> usage.weight(user, now.epochMillis()) + elsewhere.getOrDefault(user, 0.0);
  }

  /**
   * Returns the queue positions of the first eligible jobs, keyed by job number and in scheduling
   * order.
   */
  public Map<Long, QueuePosition> queue(Map<String, Double> shares, ClockReading now) {
    List<StartForecast.Running> running = new ArrayList<>();
    for (NodeName host : books.index().hosts()) {
      for (TaskKey task : books.index().placedAt(host)) {
        Job job = books.job(task.job());
        long ran = now.epochMillis() - job.element(task.position()).sinceMillis();
        running.add(new StartForecast.Running(Math.max(0, ran), job.spec().timeLimitMillis()));
      }
    }
    StartForecast forecast = new StartForecast(running);
    Map<Long, QueuePosition> queue = new LinkedHashMap<>();
    int[] left = {forecast.isBlind() ? 0 : FORECAST_MAX};
    books
        .index()
        .queue()
        .walk(
            used(shares, now),
            job -> {
              int tasks = Math.min(left[0], job.startable());
              long start =
                  tasks == 0 || users.of(job) == 0
                      ? 0
                      : now.epochMillis() + forecast.next(tasks, job.spec().timeLimitMillis());
              left[0] -= tasks;
              queue.put(job.number(), new QueuePosition(queue.size(), start));
              return queue.size() < AHEAD_MAX;
            });
    return queue;
  }

  /** Returns the fair-share weights of the users with the highest usage at this home. */
  public Map<String, Double> used(int most, ClockReading now) {
    FairShareUsage usage = books.index().usage();
    Map<String, Double> all = new TreeMap<>();
    for (String user : usage.users()) {
      double used = Math.rint(usage.weight(user, now.epochMillis()));
      if (used > 0) {
        all.put(user, used);
      }
    }
    Map<String, Double> result = new TreeMap<>();
    all.entrySet().stream()
        .sorted(Map.Entry.<String, Double>comparingByValue().reversed())
        .limit(most)
        .forEach(entry -> result.put(entry.getKey(), entry.getValue()));
    return result;
  }

  /** Returns the current load and demand of the busiest users at this home. */
  public Map<String, UserLoad> loads(int most) {
    return books.index().userLoads().most(most);
  }

  /**
   * Returns each user's usage, allocated cores and pending tasks at this home, in no particular
   * order.
   */
  public List<ShareView> shares(ClockReading now) {
    FairShareUsage usage = books.index().usage();
    Map<String, Long> waiting = new TreeMap<>();
    usage.users().forEach(user -> waiting.put(user, 0L));
    for (Job job : books.jobs()) {
      if (!job.waiting().isEmpty()) {
        waiting.merge(job.spec().user(), (long) job.waiting().size(), Long::sum);
      }
    }
    List<ShareView> shares = new ArrayList<>();
    waiting.forEach(
        (user, tasks) -> {
          double seconds = usage.seconds(user, now.epochMillis());
          if (seconds >= LEAST_SECONDS || usage.cores(user) > 0 || tasks > 0) {
            ShareView.Limits limits = books.limits().users().of(user).view();
            shares.add(new ShareView(user, seconds, 0, usage.cores(user), tasks, limits));
          }
        });
    return shares;
  }

  /** Returns the first task that can start or, if none can, the first blocked task. */
  public Optional<ProcessId> first(Map<String, Double> shares, ClockReading now) {
    List<QueueHead> heads = heads(1, shares, now);
    if (!heads.isEmpty()) {
      QueueHead head = heads.getFirst();
      return Optional.of(first(head.id().number(), head.tasks()));
    }
    return books.jobs().stream()
        .filter(job -> !job.waiting().isEmpty())
        .findFirst()
        .map(job -> first(job.number(), job.waiting().first(1, 1)));
  }

  private ProcessId first(long job, List<Run> tasks) {
    return books.processOf(new TaskKey(job, tasks.getFirst().from()));
  }

  /**
   * Returns one queue head for each task with individual placement constraints, and one for the
   * job's remaining tasks.
   */
  private List<QueueHead> heads(Job job, int most, ClockReading now) {
    int count = most;
    TaskRangeSet fresh = job.ready();
    List<QueueHead> heads = new ArrayList<>();
    if (!job.triedAgain().isEmpty()) {
      TaskRangeSet again = fresh.and(job.triedAgain());
      for (Run run : again.first(Math.min(count, AGAIN_MAX), AGAIN_MAX)) {
        for (int position = run.from(); position <= run.to(); position++) {
          // Each of these tasks avoids different nodes, and must not block the others.
          Set<NodeName> shun = shun(job.element(position), now);
          heads.add(head(job, List.of(Run.of(position)), 1, shun, now));
        }
      }
      fresh = fresh.minus(job.triedAgain());
      count = Math.min(count - heads.size(), fresh.size());
    }
    if (count > 0 && job.placedCount() == 0 && expectedBytes(job) > 0) {
      count = 1; // Start one task anywhere, so that a memory estimate cannot block the whole job.
    }
    if (count > 0) {
      heads.add(head(job, fresh.first(count, RUNS_MAX), count, Set.of(), now));
    }
    return heads;
  }

  private QueueHead head(
      Job job, List<Run> tasks, int count, Set<NodeName> shun, ClockReading now) {
    TaskState element = job.element(tasks.get(0).from());
    long expected = job.placedCount() == 0 ? 0 : expectedBytes(job);
    JobSpec spec = MemoryRequests.expecting(specOf(job, tasks.get(0).from()), expected);
    return new QueueHead(
        new JobId(books.home(), job.number()),
        spec,
        tasks,
        count,
        job.priority(),
        job.rank(),
        element == null ? job.submittedAt() : element.sinceMillis(),
        avoid(job, now),
        shun,
        element == null ? null : element.needs());
  }

  /**
   * Returns the job spec for one task. A task that has failed may request more memory than the
   * others.
   */
  public JobSpec specOf(Job job, int position) {
    TaskState element = job.element(position);
    return element == null ? job.spec() : MemoryRequests.after(job.spec(), element.failures());
  }

  /**
   * Estimates a task's memory usage from the job's finished tasks. Returns 0 if the job requests
   * memory explicitly or there is no estimate.
   */
  public long expectedBytes(Job job) {
    return MemoryRequests.isLearnt(job.spec()) ? links.peakBytes(job.number()) : 0;
  }

  /**
   * Returns the nodes on which the task has failed. After a timeout the set is empty, because any
   * node is better than none.
   */
  private Set<NodeName> shun(TaskState element, ClockReading now) {
    long since = Math.max(element.sinceMillis(), element.notBeforeMillis());
    boolean patient = now.epochMillis() < since + books.limits().retry().elsewhereMillis();
    return patient ? Set.copyOf(element.failedOn()) : Set.of();
  }

  /** Returns the hosts that the circuit breaker has excluded, with the reasons. */
  public Map<NodeName, String> leftOut() {
    return links.trust().excluded();
  }

  private Set<NodeName> avoid(Job job, ClockReading now) {
    Set<NodeName> avoid = new TreeSet<>(links.refusals(job, now).keySet());
    avoid.addAll(links.trust().closed(now.bootMillis()).keySet());
    return avoid;
  }

  /** Returns the state of one task. */
  public State state(Job job, int position, ClockReading now) {
    RecordedExit ending = job.ending(position);
    if (ending != null) {
      return state(ending.outcome());
    }
    TaskState element = job.element(position);
    if (element != null && !element.isPlaced() && element.frozen() != null) {
      return State.FROZEN;
    }
    if (element == null || !element.isPlaced()) {
      return job.isHeld() || job.heldBack().contains(position) ? State.HELD : State.WAITING;
    }
    return placedState(job, element, now);
  }

  private static State state(Outcome outcome) {
    return switch (outcome) {
      case DONE -> State.DONE;
      case FAILED -> State.FAILED;
      case CANCELLED -> State.CANCELLED;
      case LOST -> State.LOST;
    };
  }

  private State placedState(Job job, TaskState element, ClockReading now) {
    HostLink link = links.host(element.host().node());
    boolean heard = link != null && link.isHeard();
    long spoke = heard ? link.receivedMillis() : links.openedMillis();
    boolean silent = now.bootMillis() - spoke > books.limits().silentMillis();
    boolean young = now.epochMillis() - element.hostSinceMillis() <= books.limits().silentMillis();
    if (silent && !young) {
      return State.UNKNOWN;
    }
    Report.Guest guest = guest(job, element.position());
    State onItsWay = element.movesCount() > 0 ? State.MOVING : State.STARTING;
    if (guest == null) {
      boolean ran =
          links.hasRun(new TaskKey(job.number(), element.position()), element.incarnation());
      return ran ? State.RUNNING : onItsWay;
    }
    return switch (guest.state()) {
      case GuestState.Preparing() -> onItsWay;
      case GuestState.AsksToMove asks -> State.MOVING;
      case GuestState.Running running when running.frozen() -> State.FROZEN;
      // The workload has not started yet, and its start may still fail.
      case GuestState.Running running when running.startedAtMillis() == 0 -> onItsWay;
      case GuestState.Running running -> State.RUNNING;
      case GuestState.Left left -> State.RUNNING;
      case GuestState.Refused refused -> onItsWay;
      case GuestState.Ended ended -> State.RUNNING;
    };
  }

  /** Counts a job's tasks by state, omitting states with no tasks. */
  public Map<State, Integer> states(Job job, ClockReading now) {
    Map<State, Integer> result = new EnumMap<>(State.class);
    int waiting = job.waiting().size();
    int held = job.isHeld() ? waiting : job.heldBack().size();
    for (TaskState element : job.elements()) {
      if (element.phase() == TaskState.Phase.WAITING && element.frozen() != null) {
        result.merge(State.FROZEN, 1, Integer::sum);
        waiting--;
        held -= job.isHeld() || job.heldBack().contains(element.position()) ? 1 : 0;
      }
    }
    if (held > 0) {
      result.put(State.HELD, held);
    }
    if (waiting > held) {
      result.put(State.WAITING, waiting - held);
    }
    job.endings()
        .forEach(
            (ending, runs) -> result.merge(state(ending.outcome()), runs.size(), Integer::sum));
    for (TaskState element : job.elements()) {
      switch (element.phase()) {
        case WAITING -> {}
        case PLACED -> result.merge(placedState(job, element, now), 1, Integer::sum);
        case ENDED -> result.merge(state(element.ending().outcome()), 1, Integer::sum);
      }
    }
    return result;
  }

  /** Groups a job's tasks by state, omitting states with no tasks. */
  public Map<State, TaskRangeSet> tasks(Job job, ClockReading now) {
    Map<State, TaskRangeSet> result = new EnumMap<>(State.class);
    job.endings().forEach((ending, runs) -> add(result, state(ending.outcome()), runs));
    TaskRangeSet waiting = job.waiting().copy();
    for (TaskState element : job.elements()) {
      waiting.remove(element.position());
      State state = state(job, element.position(), now);
      add(result, state, TaskRangeSet.of(List.of(Run.of(element.position()))));
    }
    TaskRangeSet held = job.isHeld() ? waiting : waiting.and(job.heldBack());
    add(result, State.HELD, held);
    add(result, State.WAITING, waiting.minus(held));
    return result;
  }

  private static void add(Map<State, TaskRangeSet> all, State state, TaskRangeSet more) {
    if (!more.isEmpty()) {
      TaskRangeSet runs = all.computeIfAbsent(state, first -> new TaskRangeSet());
      more.runs().forEach(runs::add);
    }
  }

  /** Returns the host's latest report on the task's current attempt, or null. */
  public Report.Guest guest(Job job, int position) {
    TaskState element = job.element(position);
    if (element == null || !element.isPlaced()) {
      return null;
    }
    HostLink link = links.host(element.host().node());
    return link == null || !link.holds(element.host())
        ? null
        : link.guest(TaskKey.process(books.home(), job, position), element.incarnation());
  }

  /** Returns the latest host report on every placed task. */
  public Map<ProcessId, Report.Guest> guests() {
    Map<ProcessId, Report.Guest> guests = new HashMap<>();
    for (NodeName host : books.index().hosts()) {
      for (TaskKey task : books.index().placedAt(host)) {
        Report.Guest guest = guest(books.job(task.job()), task.position());
        if (guest != null) {
          guests.put(books.processOf(task), guest);
        }
      }
    }
    return guests;
  }

  /** Returns why a task is pending, or null if it is not. */
  public PendingReason why(Job job, int position, Map<String, Double> shares, ClockReading now) {
    if (!job.waiting().contains(position)) {
      return null;
    }
    Map<NodeName, Reason> refused = new TreeMap<>();
    links
        .trust()
        .closed(now.bootMillis())
        .forEach((node, failures) -> refused.put(node, NodeReasons.failing(failures)));
    links
        .refusals(job, now)
        .forEach(
            (node, refusal) ->
                refused.put(node, NodeReasons.refused(refusal.code(), refusal.why())));
    TaskState task = job.element(position);
    if (job.triedAgain().contains(position)) {
      shun(task, now).forEach(node -> refused.put(node, NodeReasons.TASK_FAILED_THERE));
    }
    int bound = arrayLimit(job);
    Reason blocked = blockedBy(job, position, now);
    if (blocked != null) {
      return new PendingReason(blocked, 0, job.placedCount(), bound, 0, refused, null);
    }
    int ahead = ahead(job, shares, now);
    return new PendingReason(
        PendingReasons.queued(ahead, refused),
        triedAgainAt(job, now),
        job.placedCount(),
        bound,
        ahead,
        refused,
        task == null ? null : task.needs());
  }

  /**
   * Returns what keeps a pending task from being placed. Unlike {@link #why}, this does not walk
   * the queue, so lists can call it for every job.
   *
   * @return null if the task is not pending, or only waits for its turn
   */
  public Reason blockedBy(Job job, int position, ClockReading now) {
    if (!job.waiting().contains(position)) {
      return null;
    }
    TaskState task = job.element(position);
    if (task != null && task.held() != null) {
      return task.holdReason();
    }
    if (job.isHeld()) {
      return job.holdReason();
    }
    long settlesAt = links.settlesAt(books, job);
    if (settlesAt > now.bootMillis()) {
      long until = now.epochMillis() + settlesAt - now.bootMillis();
      return PendingReasons.retryDelay(PendingReasons.MAY_STILL_RUN.text(), until);
    }
    if (job.resting().contains(position)) {
      return PendingReasons.retryDelay(task.why(), task.notBeforeMillis());
    }
    if (QueueOrder.waitsForItsTime(job) && job.spec().beginMillis() > now.epochMillis()) {
      return PendingReasons.beginTime(job.spec().beginMillis());
    }
    for (int i = 0; i < job.met().size(); i++) {
      if (!job.met().get(i).contains(position)) {
        return PendingReasons.dependency(job.dependency(i).job());
      }
    }
    if (job.startable() == 0) {
      return PendingReasons.arrayLimit(job.placedCount(), arrayLimit(job));
    }
    String limit = users.lack(job);
    return limit == null ? null : PendingReasons.userLimit(limit);
  }

  private static int arrayLimit(Job job) {
    return job.spec().array() == null ? 0 : job.spec().array().atOnce();
  }

  /**
   * Returns when the job's first node refusal expires, in epoch milliseconds, or 0 if no node has
   * refused it.
   */
  private long triedAgainAt(Job job, ClockReading now) {
    return links.refusals(job, now).values().stream()
        .mapToLong(refusal -> refusal.untilMillis() - now.bootMillis() + now.epochMillis())
        .min()
        .orElse(0);
  }

  private int ahead(Job job, Map<String, Double> shares, ClockReading now) {
    int[] count = {0};
    books
        .index()
        .queue()
        .walk(
            used(shares, now),
            other -> {
              if (other == job) {
                return false;
              }
              count[0]++;
              return count[0] < AHEAD_MAX;
            });
    return count[0];
  }

  /**
   * Returns the maximum time from now until the task runs again if its host never reports again.
   * Returns 0 if the task is not placed, or runs without a lease on the home's own node.
   */
  public long recoveryMillis(Job job, int position, ClockReading now) {
    if (!isLeased(job.element(position))) {
      return 0;
    }
    long lease = HomeLinks.leaseOf(job.spec(), books.limits());
    long lapses = links.lapsesAt(new TaskKey(job.number(), position), job.element(position), lease);
    return Math.max(0, lapses - now.bootMillis()) + TO_BEGIN_MILLIS;
  }

  /**
   * Returns the maximum time from the loss of the task's host until the task runs again, or 0 if
   * the task has no lease.
   */
  public long recoveryMillisMost(Job job, int position) {
    return isLeased(job.element(position))
        ? HomeLinks.leaseOf(job.spec(), books.limits()) + TO_BEGIN_MILLIS
        : 0;
  }

  private boolean isLeased(TaskState element) {
    return element != null
        && element.isPlaced()
        && (links.leaseRules().ownToo() || !element.host().node().equals(books.openedBy().node()));
  }
}
