package dev.mosey.policy.home;

import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.FairShareUsage;
import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.books.MemoryRequests;
import dev.mosey.policy.home.books.QueueOrder;
import dev.mosey.policy.home.books.RecordedExit;
import dev.mosey.policy.home.books.TaskKey;
import dev.mosey.policy.home.books.TaskRangeSet;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.SingletonClaim;
import dev.mosey.policy.home.message.TaskFilter;
import dev.mosey.policy.home.queue.FairShareInterleaver;
import dev.mosey.policy.home.queue.PendingReason;
import dev.mosey.policy.home.queue.QueueHead;
import dev.mosey.policy.home.queue.QueuePosition;
import dev.mosey.policy.home.queue.StartForecast;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.load.Loads;
import dev.mosey.policy.reason.NodeReasons;
import dev.mosey.policy.reason.PendingReasons;
import dev.mosey.protocol.api.JobView.State;
import dev.mosey.protocol.api.ShareView;
import dev.mosey.protocol.event.BooksEvent.Outcome;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.job.Resources;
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
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** A read-only view of a home's jobs, used by the scheduler, job lists and {@code mosq why}. */
public final class BooksView {
  private static final int QUEUE_SCAN_MAX = 10_000;
  private static final int RANGES_MAX = 32;

  /**
   * The maximum number of tasks whose start time is estimated. Later estimates would be
   * meaningless.
   */
  private static final int FORECAST_MAX = 10_000;

  /** Idle users with less usage than this are omitted from the fair-share list. */
  private static final double USAGE_SECONDS_MIN = 0.1;

  /** The maximum time from lease expiry until a lost task runs again; see guarantees.md. */
  private static final long RESTART_DELAY_MILLIS = 3_000;

  /**
   * The maximum number of a job's tasks with individual placement constraints that are offered to
   * the scheduler at once.
   */
  private static final int CONSTRAINED_TASKS_MAX = 16;

  /**
   * The queue scan skips a user's remaining jobs after this many were blocked by the user's limits.
   */
  private static final int BLOCKED_JOBS_MAX = 64;

  private final Books books;
  private final HomeLinks links;
  private final UserQuota userQuota;

  /** Creates a view of the given job records and host state. */
  public BooksView(Books books, HomeLinks links) {
    this.books = books;
    this.links = links;
    this.userQuota = new UserQuota(books, links);
  }

  /**
   * Returns the first jobs that can start now, ordered by priority, fair share and rank.
   *
   * @param max the maximum number of jobs
   * @param remoteUsage each user's usage at other homes; an absent user has none
   */
  public List<QueueHead> heads(int max, Map<String, Double> remoteUsage, ClockReading now) {
    books.index().advanceTime(now.epochMillis());
    List<QueueHead> heads = new ArrayList<>();
    Map<String, Integer> blockedJobsByUser = new HashMap<>();
    books
        .index()
        .queue()
        .walk(
            fairShareWeights(remoteUsage, now),
            user -> blockedJobsByUser.getOrDefault(user, 0) < BLOCKED_JOBS_MAX,
            job -> {
              int allowedTasks = userQuota.allowedTasks(job);
              if (allowedTasks == 0) {
                blockedJobsByUser.merge(job.spec().user(), 1, Integer::sum);
              } else if (!links.awaitsBackupRecovery(books, job, now)) {
                heads.addAll(heads(job, Math.min(allowedTasks, job.startableCount()), now));
              }
              return heads.size() < max;
            });
    return FairShareInterleaver.interleave(heads, max, fairShareWeights(remoteUsage, now));
  }

  private ToDoubleFunction<String> fairShareWeights(
      Map<String, Double> remoteUsage, ClockReading now) {
    FairShareUsage usage = books.index().usage();
    return user -> usage.weight(user, now.epochMillis()) + remoteUsage.getOrDefault(user, 0.0);
  }

  /**
   * Returns the queue positions of the first eligible jobs, keyed by job number and in scheduling
   * order.
   */
  public Map<Long, QueuePosition> queue(Map<String, Double> remoteUsage, ClockReading now) {
    Map<String, StartForecast> forecasts = new HashMap<>();
    Map<Long, QueuePosition> queue = new LinkedHashMap<>();
    int[] forecastBudget = {FORECAST_MAX};
    books
        .index()
        .queue()
        .walk(
            fairShareWeights(remoteUsage, now),
            job -> {
              int tasks = Math.min(forecastBudget[0], job.startableCount());
              long startMillis =
                  tasks == 0 || userQuota.allowedTasks(job) == 0
                      ? 0
                      : forecastStart(job.spec(), tasks, forecasts, now);
              forecastBudget[0] -= tasks;
              queue.put(job.number(), new QueuePosition(queue.size(), startMillis));
              return queue.size() < QUEUE_SCAN_MAX;
            });
    return queue;
  }

  /** Returns 0 if no task of this home holds a resource that the job needs. */
  private long forecastStart(
      JobSpec spec, int tasks, Map<String, StartForecast> forecasts, ClockReading now) {
    long delayMillis = 0;
    // Most memory is free or used without a request, so its requests predict nothing.
    Resources request =
        spec.resources()
            .withoutLabels()
            .with(Resources.MEMORY_MB, 0)
            .with(Resources.CORES, Loads.demand(spec.resources()));
    for (String name : request.amounts().keySet()) {
      StartForecast forecast = forecasts.computeIfAbsent(name, _ -> forecastOf(name, now));
      if (forecast.isEmpty()) {
        return 0;
      }
      delayMillis =
          Math.max(
              delayMillis, forecast.schedule(tasks, spec.timeLimitMillis(), request.get(name)));
    }
    return now.epochMillis() + delayMillis;
  }

  private StartForecast forecastOf(String resource, ClockReading now) {
    List<StartForecast.RunningTask> running = new ArrayList<>();
    for (NodeName host : books.index().hosts()) {
      for (TaskKey task : books.index().placedAt(host)) {
        Job job = books.job(task.job());
        JobSpec spec = job.specOf(task.position());
        double amount =
            resource.equals(Resources.CORES)
                ? Loads.demand(spec.resources())
                : spec.resources().get(resource);
        if (amount > 0 && task.share() == 0) {
          running.add(
              new StartForecast.RunningTask(
                  runMillis(job, task.position(), now), spec.timeLimitMillis(), amount));
        }
      }
    }
    return new StartForecast(running);
  }

  /** Returns the fair-share weights of the users with the highest usage at this home. */
  public Map<String, Double> fairShareWeights(int limit, ClockReading now) {
    FairShareUsage usage = books.index().usage();
    Map<String, Double> weights = new TreeMap<>();
    for (String user : usage.users()) {
      double weight = Math.rint(usage.weight(user, now.epochMillis()));
      if (weight > 0) {
        weights.put(user, weight);
      }
    }
    Map<String, Double> result = new TreeMap<>();
    weights.entrySet().stream()
        .sorted(Map.Entry.<String, Double>comparingByValue().reversed())
        .limit(limit)
        .forEach(entry -> result.put(entry.getKey(), entry.getValue()));
    return result;
  }

  /** Returns the current load and demand of the busiest users at this home. */
  public Map<String, UserLoad> loads(int limit) {
    return books.index().userLoads().topUsers(limit);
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
    waiting.forEach((user, tasks) -> {
      double seconds = usage.coreSeconds(user, now.epochMillis());
      if (seconds >= USAGE_SECONDS_MIN || usage.cores(user) > 0 || tasks > 0) {
        ShareView.Limits limits = books.limits().users().limitFor(user).view();
        shares.add(
            new ShareView(
                user, seconds, 0, books.index().userLoads().loadOf(user).cores(), tasks, limits));
      }
    });
    return shares;
  }

  /** Returns the first task that can start or, if none can, the first blocked task. */
  public Optional<ProcessId> firstPendingTask(Map<String, Double> remoteUsage, ClockReading now) {
    List<QueueHead> heads = heads(1, remoteUsage, now);
    if (!heads.isEmpty()) {
      QueueHead head = heads.getFirst();
      return Optional.of(firstPendingTask(head.id().number(), head.tasks()));
    }
    return books.jobs().stream()
        .filter(job -> !job.waiting().isEmpty())
        .findFirst()
        .map(job -> firstPendingTask(job.number(), job.waiting().first(1, 1)));
  }

  private ProcessId firstPendingTask(long job, List<Run> tasks) {
    return books.processOf(new TaskKey(job, tasks.getFirst().from()));
  }

  /**
   * Returns one queue head for each task with individual placement constraints, and one for the
   * job's remaining tasks.
   */
  private List<QueueHead> heads(Job job, int limit, ClockReading now) {
    int count = limit;
    TaskRangeSet readyTasks = job.ready();
    List<QueueHead> heads = new ArrayList<>();
    if (!job.constrainedTasks().isEmpty()) {
      TaskRangeSet constrainedTasks = readyTasks.intersect(job.constrainedTasks());
      for (Run range :
          constrainedTasks.first(Math.min(count, CONSTRAINED_TASKS_MAX), CONSTRAINED_TASKS_MAX)) {
        for (int position = range.from(); position <= range.to(); position++) {
          // Each of these tasks avoids different nodes, and must not block the others.
          Set<NodeName> failedNodes = recentlyFailedNodes(job.taskState(position), now);
          heads.add(head(job, List.of(Run.of(position)), 1, failedNodes, now));
        }
      }
      readyTasks = readyTasks.minus(job.constrainedTasks());
      count = Math.min(count - heads.size(), readyTasks.size());
    }
    if (count > 0 && job.placedCount() == 0 && expectedMemoryBytes(job) > 0) {
      count = 1; // Start one task anywhere, so that a memory estimate cannot block the whole job.
    }
    if (count > 0) {
      heads.add(head(job, readyTasks.first(count, RANGES_MAX), count, Set.of(), now));
    }
    return heads;
  }

  private QueueHead head(
      Job job, List<Run> tasks, int count, Set<NodeName> failedNodes, ClockReading now) {
    TaskState task = job.taskState(tasks.get(0).from());
    long expectedBytes = job.placedCount() == 0 ? 0 : expectedMemoryBytes(job);
    JobSpec spec = MemoryRequests.withEstimate(specOf(job, tasks.get(0).from()), expectedBytes);
    return new QueueHead(
        new JobId(books.home(), job.number()),
        spec,
        tasks,
        count,
        job.priority(),
        job.rank(),
        task == null ? job.submittedAt() : task.sinceMillis(),
        nodesToAvoid(job, now),
        failedNodes,
        task == null ? null : task.requiredMachine());
  }

  /**
   * Returns the job spec for one task. A task that has failed may request more memory than the
   * others.
   */
  public JobSpec specOf(Job job, int position) {
    TaskState task = job.taskState(position);
    return task == null
        ? job.spec()
        : MemoryRequests.afterFailures(job.specOf(position), task.failures());
  }

  /**
   * Estimates a task's memory usage from the job's finished tasks. Returns 0 if the job requests
   * memory explicitly or there is no estimate.
   */
  public long expectedMemoryBytes(Job job) {
    return MemoryRequests.usesEstimate(job.spec()) ? links.peakBytes(job.number()) : 0;
  }

  /**
   * Returns the nodes on which the task has failed. After a timeout the set is empty, because any
   * node is better than none.
   */
  private Set<NodeName> recentlyFailedNodes(TaskState task, ClockReading now) {
    long eligibleAtMillis = Math.max(task.sinceMillis(), task.notBeforeMillis());
    boolean isWithinTimeout =
        now.epochMillis() < eligibleAtMillis + books.limits().retry().avoidNodeMillis();
    return isWithinTimeout ? Set.copyOf(task.failedOn()) : Set.of();
  }

  /** Returns the hosts that the circuit breaker has excluded, with the reasons. */
  public Map<NodeName, String> excludedHosts() {
    return links.circuitBreaker().excludedHosts();
  }

  private Set<NodeName> nodesToAvoid(Job job, ClockReading now) {
    Set<NodeName> nodes = new TreeSet<>(links.refusals(job, now).keySet());
    nodes.addAll(links.circuitBreaker().blockedHosts(job.number(), now.bootMillis()).keySet());
    return nodes;
  }

  /** Returns the state of one task. */
  public State state(Job job, int position, ClockReading now) {
    RecordedExit exit = job.exitOf(position);
    if (exit != null) {
      return state(exit.outcome());
    }
    TaskState task = job.taskState(position);
    if (task != null && !task.isPlaced() && task.frozen() != null) {
      return State.FROZEN;
    }
    if (task == null || !task.isPlaced()) {
      return job.isHeld() || job.heldTasks().contains(position) ? State.HELD : State.WAITING;
    }
    return placedState(job, task, now);
  }

  private static State state(Outcome outcome) {
    return switch (outcome) {
      case DONE -> State.DONE;
      case FAILED -> State.FAILED;
      case CANCELLED -> State.CANCELLED;
      case LOST -> State.LOST;
    };
  }

  private boolean isUnreachable(TaskState task, ClockReading now) {
    HostLink link = links.host(task.host().node());
    boolean hasReported = link != null && link.hasReported();
    long lastReportMillis = hasReported ? link.receivedMillis() : links.openedMillis();
    boolean isUnreachable =
        now.bootMillis() - lastReportMillis > books.limits().reportTimeoutMillis();
    boolean isRecentlyPlaced =
        now.epochMillis() - task.hostSinceMillis() <= books.limits().reportTimeoutMillis();
    boolean isRemote = !task.host().node().equals(books.home());
    return (isUnreachable || isRemote && !hasReported) && !isRecentlyPlaced && task.holdsHost();
  }

  /**
   * Returns the share that determines a placed task's state: one that is unreachable or suspended,
   * or else the first.
   */
  public TaskKey criticalShare(Job job, int position, ClockReading now) {
    TaskKey first = new TaskKey(job.number(), position);
    TaskState task = job.taskState(position);
    if (task == null || task.group() == null) {
      return first;
    }
    List<TaskKey> shares =
        IntStream.range(0, task.hosts().size()).mapToObj(first::withShare).toList();
    return Stream.concat(
            shares.stream().filter(share -> isUnreachable(books.taskState(share), now)),
            shares.stream()
                .filter(share ->
                    guest(share) != null
                        && guest(share).state() instanceof GuestState.Running running
                        && running.frozen()))
        .findFirst()
        .orElse(first);
  }

  /** Returns the latest report on one share of a placed task, or null. */
  public Report.Guest guest(TaskKey share) {
    TaskState task = books.taskState(share);
    return MultiNodeAttempts.guestOn(links, task.host(), books.processOf(share), task);
  }

  private State placedState(Job job, TaskState task, ClockReading now) {
    TaskKey share = criticalShare(job, task.position(), now);
    if (isUnreachable(books.taskState(share), now)) {
      return State.UNKNOWN;
    }
    Report.Guest guest = guest(share);
    State transitionalState = task.movesCount() > 0 ? State.MOVING : State.STARTING;
    if (guest == null) {
      boolean hasRun = links.hasRun(new TaskKey(job.number(), task.position()), task.incarnation());
      return hasRun ? State.RUNNING : transitionalState;
    }
    return switch (guest.state()) {
      case GuestState.Preparing() -> transitionalState;
      case GuestState.AsksToMove moveRequest -> State.MOVING;
      case GuestState.Running running when running.frozen() -> State.FROZEN;
      // The workload has not started yet, and its start may still fail.
      case GuestState.Running running when running.startedAtMillis() == 0 -> transitionalState;
      case GuestState.Running running -> State.RUNNING;
      case GuestState.Left left -> State.RUNNING;
      case GuestState.Refused refused -> transitionalState;
      case GuestState.Ended ended -> State.RUNNING;
    };
  }

  /** Counts a job's tasks by state, omitting states with no tasks. */
  public Map<State, Integer> countByState(Job job, ClockReading now) {
    Map<State, Integer> result = new EnumMap<>(State.class);
    int waiting = job.waiting().size();
    int held = job.isHeld() ? waiting : job.heldTasks().size();
    for (TaskState task : job.taskStates()) {
      if (task.phase() == TaskState.Phase.WAITING && task.frozen() != null) {
        result.merge(State.FROZEN, 1, Integer::sum);
        waiting--;
        held -= job.isHeld() || job.heldTasks().contains(task.position()) ? 1 : 0;
      }
    }
    if (held > 0) {
      result.put(State.HELD, held);
    }
    if (waiting > held) {
      result.put(State.WAITING, waiting - held);
    }
    job.tasksByExit()
        .forEach(
            (exit, ranges) -> result.merge(state(exit.outcome()), ranges.size(), Integer::sum));
    for (TaskState task : job.taskStates()) {
      switch (task.phase()) {
        case WAITING -> {}
        case PLACED -> result.merge(placedState(job, task, now), 1, Integer::sum);
        case ENDED -> result.merge(state(task.ending().outcome()), 1, Integer::sum);
      }
    }
    return result;
  }

  /**
   * Counts the tasks that have exited and freed their slots, but keep the state {@code RUNNING}
   * until their files are delivered.
   */
  public int completingCount(Job job, ClockReading now) {
    return job.isRunning()
        ? (int)
            job.taskStates().stream()
                .filter(task -> isCompleting(job, task.position(), now))
                .count()
        : 0;
  }

  /** True if {@link #completingCount} counts the task. */
  public boolean isCompleting(Job job, int position, ClockReading now) {
    Report.Guest guest = guest(job, position);
    return guest != null
        && guest.state() instanceof GuestState.Ended
        && state(job, position, now) == State.RUNNING;
  }

  /** Groups a job's tasks by state, omitting states with no tasks. */
  public Map<State, TaskRangeSet> tasksByState(Job job, ClockReading now) {
    Map<State, TaskRangeSet> result = new EnumMap<>(State.class);
    job.tasksByExit().forEach((exit, ranges) -> add(result, state(exit.outcome()), ranges));
    TaskRangeSet waiting = job.waiting().copy();
    for (TaskState task : job.taskStates()) {
      waiting.remove(task.position());
      State state = state(job, task.position(), now);
      add(result, state, TaskRangeSet.of(List.of(Run.of(task.position()))));
    }
    TaskRangeSet held = job.isHeld() ? waiting : waiting.intersect(job.heldTasks());
    add(result, State.HELD, held);
    add(result, State.WAITING, waiting.minus(held));
    return result;
  }

  private static void add(Map<State, TaskRangeSet> tasksByState, State state, TaskRangeSet tasks) {
    if (!tasks.isEmpty()) {
      TaskRangeSet ranges = tasksByState.computeIfAbsent(state, key -> new TaskRangeSet());
      tasks.ranges().forEach(ranges::add);
    }
  }

  /** Returns the task's last checkpoint that its host or this home has failed to store, or null. */
  public Report.CheckpointFailure checkpointFailure(Job job, int position) {
    Report.Guest guest = guest(job, position);
    Report.CheckpointFailure onHost = guest == null ? null : guest.checkpointFailure();
    HomeLinks.Fetch fetch = links.fetchState(new TaskKey(job.number(), position));
    if (fetch == null
        || fetch.failures() < books.limits().fetchAttempts()
        || (onHost != null && onHost.atMillis() > fetch.image().takenAtMillis())) {
      return onHost;
    }
    return new Report.CheckpointFailure(
        onHost == null ? 1 : onHost.count() + 1,
        fetch.image().takenAtMillis(),
        "the home node cannot store the checkpoint: " + fetch.failure());
  }

  /** Returns the host's latest report on the task's current attempt, or null. */
  public Report.Guest guest(Job job, int position) {
    TaskState task = job.taskState(position);
    if (task == null || !task.isPlaced()) {
      return null;
    }
    Report.Guest guest =
        MultiNodeAttempts.guestOn(
            links, task.host(), TaskKey.processId(books.home(), job, position), task);
    return guest == null || task.group() == null
        ? guest
        : MultiNodeAttempts.withTotalUsage(links, guest, task);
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

  /** Returns the nodes that have refused the job or that the circuit breaker excludes. */
  public Map<NodeName, Reason> refusals(Job job, ClockReading now) {
    Map<NodeName, Reason> refusals = new TreeMap<>();
    links
        .circuitBreaker()
        .blockedHosts(job.number(), now.bootMillis())
        .forEach((node, failures) -> refusals.put(node, NodeReasons.failing(failures)));
    links
        .refusals(job, now)
        .forEach((node, refusal) ->
            refusals.put(node, NodeReasons.refused(refusal.code(), refusal.reason())));
    return refusals;
  }

  /**
   * Returns how long a task has been placed, regardless of clock changes; 0 if it is not placed.
   */
  public long runMillis(Job job, int position, ClockReading now) {
    TaskState task = job.taskState(position);
    return task == null || !task.isPlaced()
        ? 0
        : links.runMillis(new TaskKey(job.number(), position), task, now);
  }

  /** Returns how much of its time limit a placed task has used, including before a freeze. */
  public long usedLimitMillis(Job job, int position, ClockReading now) {
    TaskState task = job.taskState(position);
    if (task == null || !task.isPlaced() || task.image() == null || task.image().runMillis() == 0) {
      return runMillis(job, position, now);
    }
    return task.image().runMillis() + Math.max(0, now.epochMillis() - task.hostSinceMillis());
  }

  /**
   * Returns the progress of a job for dependents at other homes; empty unless the job is
   * unfinished.
   */
  public Optional<BooksCommand.DependencyEnded> dependencyProgress(JobId id) {
    return Optional.ofNullable(books.job(id.number()))
        .filter(job -> !job.isEnded())
        .map(job -> DependencyStatus.of(job, this).toProgress(id));
  }

  /** Returns the jobs for which a singleton job at another home may have to wait. */
  public List<SingletonClaim> singletonClaims(String user, String name) {
    return new SingletonResolver(books, links).claims(user, name);
  }

  /** Counts the pending tasks by the reason for which they wait. */
  public Map<Cause, Long> pendingByCause(ClockReading now) {
    Map<Cause, Long> counts = new EnumMap<>(Cause.class);
    for (Job job : books.jobs()) {
      if (job.waiting().isEmpty()) {
        continue;
      }
      TaskRangeSet delayed = job.delayedTasks().minus(job.heldTasks());
      TaskRangeSet dependent =
          job.waiting().minus(job.ready()).minus(job.heldTasks()).minus(delayed);
      for (TaskRangeSet tasks : List.of(job.ready(), job.heldTasks(), delayed, dependent)) {
        if (tasks.isEmpty()) {
          continue;
        }
        Reason reason = blockedBy(job, tasks.first(1, 1).getFirst().from(), now);
        long queued = reason == null ? Math.min(tasks.size(), job.startableCount()) : 0;
        counts.merge(Cause.QUEUED, queued, Long::sum);
        counts.merge(
            reason == null ? Cause.ARRAY_LIMIT : reason.cause(), tasks.size() - queued, Long::sum);
      }
    }
    counts.values().removeIf(count -> count == 0);
    return counts;
  }

  /**
   * Returns the unfinished tasks that are among {@code tasks} (null for all) and match the filter.
   */
  TaskRangeSet select(Job job, List<Run> tasks, TaskFilter filter) {
    TaskRangeSet matches =
        filter.matches(TaskFilter.State.PENDING, /* host= */ null)
            ? job.waiting().copy()
            : new TaskRangeSet();
    for (TaskState task : job.taskStates()) {
      TaskFilter.State state = filterState(job, task);
      if (task.isPlaced()
          ? task.hosts().stream().anyMatch(host -> filter.matches(state, host.node()))
          : task.ending() == null && filter.matches(state, /* host= */ null)) {
        matches.add(task.position());
      } else {
        matches.remove(task.position());
      }
    }
    return matches.intersect(TaskRangeSet.of(HomeCommands.selection(job, tasks)));
  }

  private TaskFilter.State filterState(Job job, TaskState task) {
    if (!task.isPlaced()) {
      return task.frozen() == null ? TaskFilter.State.PENDING : TaskFilter.State.SUSPENDED;
    }
    Report.Guest guest = guest(job, task.position());
    return guest != null && guest.state() instanceof GuestState.Running running && running.frozen()
        ? TaskFilter.State.SUSPENDED
        : TaskFilter.State.RUNNING;
  }

  /** Returns why a task is pending, or null if it is not. */
  public PendingReason pendingReason(
      Job job, int position, Map<String, Double> remoteUsage, ClockReading now) {
    if (!job.waiting().contains(position)) {
      return null;
    }
    Map<NodeName, Reason> refusals = refusals(job, now);
    TaskState task = job.taskState(position);
    if (job.constrainedTasks().contains(position)) {
      recentlyFailedNodes(task, now)
          .forEach(node -> refusals.put(node, NodeReasons.TASK_FAILED_THERE));
    }
    int arrayLimit = arrayLimit(job);
    Reason blockingReason = blockedBy(job, position, now);
    if (blockingReason != null) {
      return new PendingReason(
          blockingReason,
          /* retryAtMillis= */ 0,
          job.placedCount(),
          arrayLimit,
          /* jobsAhead= */ 0,
          refusals,
          /* requiredMachine= */ null);
    }
    int jobsAhead = countJobsAhead(job, remoteUsage, now);
    return new PendingReason(
        PendingReasons.queued(jobsAhead, refusals),
        firstRefusalExpiry(job, now),
        job.placedCount(),
        arrayLimit,
        jobsAhead,
        refusals,
        task == null ? null : task.requiredMachine());
  }

  /**
   * Returns why a pending task cannot be placed. Unlike {@link #pendingReason}, this does not walk
   * the queue, so job listings can call it for every job.
   *
   * @return null if the task is not pending, or is eligible and only queued
   */
  public Reason blockedBy(Job job, int position, ClockReading now) {
    if (!job.waiting().contains(position)) {
      return null;
    }
    TaskState task = job.taskState(position);
    if (task != null && task.held() != null) {
      return task.holdReason();
    }
    if (job.isHeld()) {
      return job.holdReason();
    }
    if (job.heldTasks().contains(position)) {
      return PendingReasons.HELD;
    }
    long recoveryDeadline = links.backupRecoveryDeadline(books, job);
    if (recoveryDeadline > now.bootMillis()) {
      long untilMillis = now.epochMillis() + recoveryDeadline - now.bootMillis();
      return PendingReasons.retryDelay(PendingReasons.MAY_STILL_RUN.text(), untilMillis);
    }
    if (links.awaitsBackupRecovery(books, job, now)) {
      return links.unconfirmedHosts(books, job).stream()
          .findFirst()
          .map(PendingReasons::mayStillRunOn)
          .orElse(new Reason(Cause.RETRY_DELAY, PendingReasons.MAY_STILL_RUN.text()));
    }
    if (job.delayedTasks().contains(position)) {
      return PendingReasons.retryDelay(task.why(), task.notBeforeMillis());
    }
    if (QueueOrder.hasBeginTime(job) && job.spec().beginMillis() > now.epochMillis()) {
      return PendingReasons.beginTime(job.spec().beginMillis());
    }
    for (int i = 0; i < job.satisfiedByDependency().size(); i++) {
      if (!job.satisfiedByDependency().get(i).contains(position)) {
        return PendingReasons.dependency(job.dependency(i));
      }
    }
    if (job.awaitsSingleton()) {
      return new SingletonResolver(books, links).pendingReason(job);
    }
    if (job.startableCount() == 0) {
      return PendingReasons.arrayLimit(job.placedCount(), arrayLimit(job));
    }
    String limitReason = userQuota.blockingReason(job);
    return limitReason == null ? null : PendingReasons.userLimit(limitReason);
  }

  private static int arrayLimit(Job job) {
    return job.spec().array() == null ? 0 : job.spec().array().atOnce();
  }

  /**
   * Returns when the job's first node refusal expires, in epoch milliseconds, or 0 if no node has
   * refused it.
   */
  private long firstRefusalExpiry(Job job, ClockReading now) {
    return links.refusals(job, now).values().stream()
        .mapToLong(refusal -> refusal.untilMillis() - now.bootMillis() + now.epochMillis())
        .min()
        .orElse(0);
  }

  private int countJobsAhead(Job job, Map<String, Double> remoteUsage, ClockReading now) {
    int[] count = {0};
    books
        .index()
        .queue()
        .walk(
            fairShareWeights(remoteUsage, now),
            other -> {
              if (other == job) {
                return false;
              }
              count[0]++;
              return count[0] < QUEUE_SCAN_MAX;
            });
    return count[0];
  }

  /**
   * Returns the maximum time from now until the task runs again if its host never reports again.
   * Returns 0 if the task is not placed, or runs without a lease on the home's own node.
   */
  public long recoveryMillis(Job job, int position, ClockReading now) {
    TaskKey share = leasedShare(job, position, now);
    if (!isLeased(books.taskState(share))) {
      return 0;
    }
    long expiresAtMillis = new LeaseExpiry(books, links, now).earliestLossMillis(share);
    return Math.max(0, expiresAtMillis - now.bootMillis()) + restartDelayMillis(job);
  }

  /**
   * Returns the maximum time from the loss of the task's host until the task runs again, or 0 if
   * the task has no lease or would wait for its host.
   */
  public long recoveryMillisMax(Job job, int position) {
    return isLeased(job.taskState(position))
            && !LeaseExpiry.lacksConfirmation(books, links, new TaskKey(job.number(), position))
        ? links.enforcedLeaseMillis(books, new TaskKey(job.number(), position))
            + restartDelayMillis(job)
        : 0;
  }

  /**
   * True if the task would wait for a lost host to return, because no node can confirm the loss.
   */
  public boolean waitsForLostHost(Job job, int position, ClockReading now) {
    TaskKey task = leasedShare(job, position, now);
    return isLeased(books.taskState(task))
        && (LeaseExpiry.lacksConfirmation(books, links, task)
            || new LeaseExpiry(books, links, now).isConfirmationOverdue(task));
  }

  /** Like {@link #criticalShare}, but prefers another node to the home, which has no lease. */
  public TaskKey leasedShare(Job job, int position, ClockReading now) {
    TaskKey share = criticalShare(job, position, now);
    TaskState task = books.taskState(share);
    return task != null && task.group() != null && !isLeased(task) ? share.withShare(1) : share;
  }

  /** The other nodes of a multi-node task get their grace period first. */
  private static long restartDelayMillis(Job job) {
    return RESTART_DELAY_MILLIS
        + (job.spec().options().isMultiNode() ? job.spec().graceMillis() : 0);
  }

  private boolean isLeased(TaskState task) {
    return task != null
        && task.isPlaced()
        && (links.leaseRules().requiresLocalLeases()
            || !task.host().node().equals(books.openedBy().node()));
  }
}
