package dev.mosey.policy.home.books;

import dev.mosey.policy.reason.PendingReasons;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.After;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Reason;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.stream.IntStream;

/**
 * The record of one job. Tasks in the same state are stored as ranges, and only tasks that differ
 * from the rest have an individual {@link TaskState}. Code outside this package may only read a
 * job, and only between batches.
 */
public final class Job implements ListSortKey {
  private final long number;
  private JobSpec spec;
  // Null until the job is updated.
  private ReplacedSpecs replacedSpecs;
  // Null until the first singleton check.
  private BooksSnapshot.SingletonPart singletonCheck;
  private final String idempotencyKey;
  private final long submittedAt;
  private final List<TaskRangeSet> satisfiedByDependency;
  private boolean held;
  private String holdMessage;
  private int priority;
  private long rank;
  private long endedAt;
  private int placedCount;
  private int endedCount;
  private final TaskRangeSet waiting;
  // Pending tasks that are held individually. A user holds those without a task state.
  private final TaskRangeSet heldTasks = new TaskRangeSet();
  // Pending tasks that are waiting for their retry delay.
  private final TaskRangeSet delayedTasks = new TaskRangeSet();
  private final TaskRangeSet constrainedTasks = new TaskRangeSet();
  private Map<RecordedExit, TaskRangeSet> tasksByExit;
  private Map<Integer, TaskState> taskStates;
  // Pending tasks that are not held, delayed or blocked by a dependency. Null if all pending tasks
  // are ready.
  private TaskRangeSet readyTasks;

  // The job's queue entry, kept so that it can be removed after the priority or rank has changed.
  QueueOrder.QueueEntry queueEntry;

  Job(long number, JobSpec spec, String idempotencyKey, boolean held, long submittedAt) {
    this(
        number,
        spec,
        idempotencyKey,
        submittedAt,
        TaskRangeSet.all(spec.tasks()),
        Map.of(),
        Map.of(),
        new ArrayList<>());
    this.held = held;
    this.priority = spec.priority();
    // Immediate jobs rank ahead of all queued jobs, in submission order; see runsNow.
    this.rank = spec.startsNow() ? number + Long.MIN_VALUE / 2 : number;
    spec.after().forEach(dependency -> satisfiedByDependency.add(new TaskRangeSet()));
    refreshReady();
  }

  private Job(
      long number,
      JobSpec spec,
      String idempotencyKey,
      long submittedAt,
      TaskRangeSet waiting,
      Map<RecordedExit, TaskRangeSet> tasksByExit,
      Map<Integer, TaskState> taskStates,
      List<TaskRangeSet> satisfiedByDependency) {
    this.number = number;
    this.spec = spec;
    this.idempotencyKey = idempotencyKey;
    this.submittedAt = submittedAt;
    this.waiting = waiting;
    this.tasksByExit = tasksByExit;
    this.taskStates = taskStates;
    this.satisfiedByDependency = satisfiedByDependency;
  }

  Job copy() {
    List<TaskRangeSet> satisfiedCopy = new ArrayList<>(satisfiedByDependency.size());
    satisfiedByDependency.forEach(ranges -> satisfiedCopy.add(ranges.copy()));
    Job copy =
        new Job(
            number,
            spec,
            idempotencyKey,
            submittedAt,
            waiting.copy(),
            Map.of(),
            taskStates.isEmpty() ? Map.of() : new HashMap<>(taskStates),
            satisfiedCopy);
    tasksByExit.forEach((exit, ranges) -> copy.mutableTasksByExit().put(exit, ranges.copy()));
    copy.held = held;
    copy.replacedSpecs =
        replacedSpecs == null ? null : ReplacedSpecs.restore(replacedSpecs.snapshot());
    copy.singletonCheck = singletonCheck;
    copy.holdMessage = holdMessage;
    copy.priority = priority;
    copy.rank = rank;
    copy.endedAt = endedAt;
    copy.placedCount = placedCount;
    copy.endedCount = endedCount;
    heldTasks.ranges().forEach(copy.heldTasks::add);
    delayedTasks.ranges().forEach(copy.delayedTasks::add);
    constrainedTasks.ranges().forEach(copy.constrainedTasks::add);
    copy.refreshReady();
    return copy;
  }

  static Job restore(BooksSnapshot.JobPart part) {
    Job job =
        new Job(
            part.number(),
            part.spec(),
            part.key(),
            part.submittedAt(),
            TaskRangeSet.of(part.waiting()),
            Map.of(),
            Map.of(),
            new ArrayList<>());
    job.held = part.held();
    job.replacedSpecs = part.updates() == null ? null : ReplacedSpecs.restore(part.updates());
    job.singletonCheck = part.singleton();
    job.holdMessage = part.heldFor();
    if (part.heldTasks() != null) {
      part.heldTasks().forEach(job.heldTasks::add);
    }
    job.priority = part.priority();
    job.rank = part.rank();
    job.endedAt = part.endedAt();
    part.endings()
        .forEach(e -> job.mutableTasksByExit().put(e.ending(), TaskRangeSet.of(e.tasks())));
    part.elements().forEach(e -> job.mutableTaskStates().put(e.position(), e));
    part.met().forEach(ranges -> job.satisfiedByDependency.add(TaskRangeSet.of(ranges)));
    job.tasksByExit.values().forEach(ranges -> job.endedCount += ranges.size());
    for (TaskState task : job.taskStates.values()) {
      switch (task.phase()) {
        case PLACED -> job.placedCount++;
        case ENDED -> job.endedCount++;
        case WAITING -> job.indexPendingTask(task);
      }
    }
    job.refreshReady();
    return job;
  }

  BooksSnapshot.JobPart snapshot() {
    TaskRangeSet statelessHolds = heldTasks.copy();
    taskStates.keySet().forEach(statelessHolds::remove);
    return new BooksSnapshot.JobPart(
        number,
        spec,
        idempotencyKey,
        held,
        priority,
        rank,
        submittedAt,
        endedAt,
        waiting.ranges(),
        tasksByExit.entrySet().stream()
            .map(e -> new BooksSnapshot.ExitPart(e.getKey(), e.getValue().ranges()))
            .sorted(BooksSnapshot.ExitPart.ORDER)
            .toList(),
        new TreeMap<>(taskStates).values().stream().toList(),
        satisfiedByDependency.stream().map(TaskRangeSet::ranges).toList(),
        holdMessage,
        replacedSpecs == null ? null : replacedSpecs.snapshot(),
        singletonCheck,
        statelessHolds.isEmpty() ? null : statelessHolds.ranges());
  }

  @Override
  public long number() {
    return number;
  }

  /** Returns the current specification, which applies to the pending tasks. */
  public JobSpec spec() {
    return spec;
  }

  /** Returns the specification as it was before any update. */
  public JobSpec submittedSpec() {
    return replacedSpecs == null ? spec : replacedSpecs.submitted();
  }

  String idempotencyKey() {
    return idempotencyKey;
  }

  /** Returns a task's specification. A placed task keeps the allocation that it was placed with. */
  public JobSpec specOf(int position) {
    JobSpec placed = replacedSpecs == null ? null : replacedSpecs.byPlacedTask().get(position);
    return placed == null
        ? spec
        : spec.toBuilder()
            .resources(placed.resources())
            .timeLimitMillis(placed.timeLimitMillis())
            .on(placed.on())
            .not(placed.not())
            .build();
  }

  /** Returns the specification of each task that was placed before an update. */
  Collection<JobSpec> replacedSpecsInUse() {
    return replacedSpecs == null ? List.of() : replacedSpecs.byPlacedTask().values();
  }

  /**
   * Replaces the specification, whose array may be longer. Dependencies that remain stay satisfied.
   */
  void update(JobSpec newSpec) {
    if (replacedSpecs == null) {
      replacedSpecs = new ReplacedSpecs(spec);
    }
    for (TaskState task : taskStates.values()) {
      if (task.isPlaced()) {
        replacedSpecs.byPlacedTask().putIfAbsent(task.position(), spec);
      }
    }
    if (newSpec.timeLimitMillis() != spec.timeLimitMillis()) {
      replacedSpecs
          .byPlacedTask()
          .replaceAll((_, placed) ->
              acceptsTimeLimit(placed, newSpec.timeLimitMillis())
                  ? placed.toBuilder().timeLimitMillis(newSpec.timeLimitMillis()).build()
                  : placed);
    }
    List<TaskRangeSet> previous = List.copyOf(satisfiedByDependency);
    satisfiedByDependency.clear();
    for (After dependency : newSpec.after()) {
      int index = spec.after().indexOf(dependency);
      satisfiedByDependency.add(index < 0 ? new TaskRangeSet() : previous.get(index).copy());
    }
    if (!newSpec.name().equals(spec.name())
        || !Objects.equals(newSpec.singleton(), spec.singleton())) {
      singletonCheck = null;
    }
    if (newSpec.tasks() > size()) {
      waiting.add(new Run(size(), newSpec.tasks() - 1));
    }
    spec = newSpec;
    refreshReady();
  }

  /** True if a new time limit applies to a placed task. An array task's limit only grows. */
  public static boolean acceptsTimeLimit(JobSpec placed, long limitMillis) {
    return placed.array() == null
        || limitMillis == 0
        || (placed.timeLimitMillis() != 0 && limitMillis >= placed.timeLimitMillis());
  }

  /** True if the task's host may have an outdated specification. */
  public boolean wasUpdatedSincePlacement(int position) {
    return replacedSpecs != null && replacedSpecs.byPlacedTask().containsKey(position);
  }

  /** True for a singleton job whose turn has not come. */
  public boolean awaitsSingleton() {
    return Boolean.TRUE.equals(spec.singleton()) && !holdsSingleton();
  }

  /** True for a singleton job whose turn has come. */
  public boolean holdsSingleton() {
    return singletonCheck != null && singletonCheck.blocker() == null;
  }

  /** Returns the job at another home for which this singleton job waits, or null. */
  public JobId singletonBlocker() {
    return singletonCheck == null ? null : singletonCheck.blocker();
  }

  /** Records the result of a singleton check; null requires a new check. */
  void setSingletonCheck(BooksSnapshot.SingletonPart result) {
    singletonCheck = result;
    refreshReady();
  }

  private void dropReplacedSpec(int position) {
    if (replacedSpecs != null) {
      replacedSpecs.byPlacedTask().remove(position);
    }
  }

  /** Returns the individual task states within a range. */
  Collection<TaskState> taskStatesIn(Run range) {
    if (range.size() == 1) {
      TaskState task = taskState(range.from());
      return task == null ? List.of() : List.of(task);
    }
    if (range.size() < taskStates.size()) {
      return IntStream.rangeClosed(range.from(), range.to())
          .mapToObj(taskStates::get)
          .filter(Objects::nonNull)
          .toList();
    }
    List<TaskState> result = new ArrayList<>();
    for (TaskState task : taskStates()) {
      if (task.position() >= range.from() && task.position() <= range.to()) {
        result.add(task);
      }
    }
    return result;
  }

  /** Returns the submission time in epoch milliseconds. */
  public long submittedAt() {
    return submittedAt;
  }

  /** Returns when the last task finished, in epoch milliseconds, or 0 if the job is unfinished. */
  public long endedAt() {
    return isEnded() ? endedAt : 0;
  }

  /** Returns the latest end of any task, including this one. Late exits arrive in any order. */
  public long lastEndWith(BooksEvent.Ended event) {
    return event.exitedAt() == null ? event.at() : Math.max(endedAt, event.exitedAt());
  }

  /** True if the whole job is held. */
  public boolean isHeld() {
    return held;
  }

  /** Returns why the whole job is held, or null if it is not. */
  public Reason holdReason() {
    // Only a backup restore holds a whole job automatically.
    Reason automaticReason = Reason.of(Cause.FROM_BACKUP, holdMessage);
    return held && automaticReason == null ? PendingReasons.HELD : automaticReason;
  }

  /** Returns the pending tasks that are held individually. Callers must not modify the set. */
  public TaskRangeSet heldTasks() {
    return heldTasks;
  }

  @Override
  public int priority() {
    return priority;
  }

  /** True if the job starts immediately, regardless of load and ahead of other urgent jobs. */
  public boolean runsNow() {
    return priority == 0 && rank < 0;
  }

  @Override
  public long rank() {
    return rank;
  }

  /** Returns the number of tasks. */
  public int size() {
    return spec.tasks();
  }

  /** Returns the number of tasks placed on hosts. */
  public int placedCount() {
    return placedCount;
  }

  @Override
  public boolean isRunning() {
    return placedCount > 0;
  }

  /** Returns the number of finished tasks. */
  public int endedCount() {
    return endedCount;
  }

  /** True if all tasks have finished. */
  public boolean isEnded() {
    return endedCount == size();
  }

  /** Returns the pending tasks. Callers must not modify the set. */
  public TaskRangeSet waiting() {
    return waiting;
  }

  /**
   * Returns the pending tasks that are waiting for their retry delay. Callers must not modify the
   * set.
   */
  public TaskRangeSet delayedTasks() {
    return delayedTasks;
  }

  /**
   * Returns the pending tasks whose placement is constrained by earlier failures or by an image.
   * Callers must not modify the set.
   */
  public TaskRangeSet constrainedTasks() {
    return constrainedTasks;
  }

  void endRetryDelay(int position) {
    if (delayedTasks.contains(position)) {
      delayedTasks.remove(position);
      refreshReady();
    }
  }

  /**
   * Returns the pending tasks that are not held, delayed or blocked by a dependency. Callers must
   * not modify the set.
   */
  public TaskRangeSet ready() {
    return readyTasks == null ? waiting : readyTasks;
  }

  /**
   * Returns the finished tasks that have no individual state, grouped by exit. Callers must not
   * modify the sets.
   */
  public Map<RecordedExit, TaskRangeSet> tasksByExit() {
    return Collections.unmodifiableMap(tasksByExit);
  }

  /** Returns the individual task states, in no particular order. */
  public Collection<TaskState> taskStates() {
    return Collections.unmodifiableCollection(taskStates.values());
  }

  /** Returns the task's individual state, or null if it has none. */
  public TaskState taskState(int position) {
    return taskStates.get(position);
  }

  /** Returns the task's exit, or null if the task has not finished. */
  public RecordedExit exitOf(int position) {
    TaskState task = taskStates.get(position);
    if (task != null) {
      return task.ending();
    }
    for (Map.Entry<RecordedExit, TaskRangeSet> entry : tasksByExit.entrySet()) {
      if (entry.getValue().contains(position)) {
        return entry.getKey();
      }
    }
    return null;
  }

  /**
   * Returns, for each dependency, the tasks for which it is satisfied. Callers must not modify the
   * sets.
   */
  public List<TaskRangeSet> satisfiedByDependency() {
    return Collections.unmodifiableList(satisfiedByDependency);
  }

  /**
   * Converts a position to an array index, or to {@link ProcessId#SINGLE} if the job is not an
   * array.
   */
  public int indexOf(int position) {
    return spec.array() == null ? ProcessId.SINGLE : spec.array().indexAt(position);
  }

  /**
   * Converts an array index or {@link ProcessId#SINGLE} to a position. Returns -1 if there is no
   * such task.
   */
  public int positionOf(int index) {
    if (spec.array() == null) {
      return index == ProcessId.SINGLE ? 0 : -1;
    }
    return index == ProcessId.SINGLE ? -1 : spec.array().positionOf(index);
  }

  /**
   * Returns how many ready tasks can start within the array's concurrency limit. Ignores the job's
   * begin time and hold.
   */
  public int startableCount() {
    int arrayLimit = spec.array() == null ? 0 : spec.array().atOnce();
    int size = ready().size();
    return arrayLimit == 0 ? size : Math.max(0, Math.min(size, arrayLimit - placedCount));
  }

  /** Returns the range of all task positions. */
  public Run allTasks() {
    return new Run(0, size() - 1);
  }

  void hold(String reason) {
    held = true;
    holdMessage = reason;
  }

  /** Releases the job, and clears the holds, retry delays and node losses of all its tasks. */
  void release() {
    held = false;
    holdMessage = null;
    mutableTaskStates().replaceAll((position, task) -> task.released());
    heldTasks.clear();
    delayedTasks.clear();
    refreshReady();
  }

  /** Holds the pending tasks in these ranges. The caller updates their task states, if any. */
  void holdRanges(List<Run> tasks) {
    waiting.intersect(TaskRangeSet.of(tasks)).ranges().forEach(heldTasks::add);
    refreshReady();
  }

  /** Releases the tasks in these ranges. The caller updates their task states, if any. */
  void releaseRanges(List<Run> tasks) {
    tasks.forEach(heldTasks::remove);
    refreshReady();
  }

  void reorder(int newPriority, long newRank) {
    priority = newPriority;
    rank = newRank;
  }

  void markDependencyMet(int dependency, List<Run> tasks) {
    tasks.forEach(satisfiedByDependency.get(dependency)::add);
    refreshReady();
  }

  /** Replaces the state of a task. */
  void put(TaskState task) {
    int position = task.position();
    removeFromIndexes(position);
    mutableTaskStates().put(position, task);
    if (!task.isPlaced()) {
      dropReplacedSpec(position);
    }
    switch (task.phase()) {
      case WAITING -> enqueue(task);
      case PLACED -> placedCount++;
      case ENDED -> endedCount++;
    }
  }

  /** Marks a range of tasks as finished, and discards their individual states. */
  void finishRange(Run tasks, RecordedExit exit) {
    for (int position = tasks.from(); position <= tasks.to() && !taskStates.isEmpty(); position++) {
      removeFromIndexes(position);
      taskStates.remove(position);
      dropReplacedSpec(position);
    }
    waiting.remove(tasks);
    heldTasks.remove(tasks);
    if (readyTasks != null) {
      readyTasks.remove(tasks);
    }
    TaskRangeSet ranges = mutableTasksByExit().computeIfAbsent(exit, e -> new TaskRangeSet());
    int previousSize = ranges.size();
    ranges.add(tasks);
    endedCount += ranges.size() - previousSize;
  }

  void setEndedAt(long epochMillis) {
    endedAt = epochMillis;
  }

  private void removeFromIndexes(int position) {
    TaskState previous = taskStates.get(position);
    if (previous == null) {
      waiting.remove(position);
      heldTasks.remove(position);
      if (readyTasks != null) {
        readyTasks.remove(position);
      }
      removeExit(position);
      return;
    }
    switch (previous.phase()) {
      case WAITING -> {
        waiting.remove(position);
        heldTasks.remove(position);
        delayedTasks.remove(position);
        constrainedTasks.remove(position);
        if (readyTasks != null) {
          readyTasks.remove(position);
        }
      }
      case PLACED -> placedCount--;
      case ENDED -> endedCount--;
    }
  }

  /** Allocates the map on first use, because most jobs have no finished tasks. */
  private Map<RecordedExit, TaskRangeSet> mutableTasksByExit() {
    tasksByExit = tasksByExit.isEmpty() ? new LinkedHashMap<>() : tasksByExit;
    return tasksByExit;
  }

  private Map<Integer, TaskState> mutableTaskStates() {
    taskStates = taskStates.isEmpty() ? new HashMap<>() : taskStates;
    return taskStates;
  }

  private void removeExit(int position) {
    if (tasksByExit.isEmpty()) {
      return;
    }
    for (TaskRangeSet ranges : tasksByExit.values()) {
      if (ranges.contains(position)) {
        ranges.remove(position);
        endedCount--;
      }
    }
    tasksByExit.values().removeIf(TaskRangeSet::isEmpty);
  }

  private void enqueue(TaskState task) {
    int position = task.position();
    waiting.add(position);
    indexPendingTask(task);
    boolean isBlocked = task.held() != null || task.hasRetryDelay();
    if (readyTasks == null && isBlocked) {
      refreshReady();
    } else if (readyTasks != null
        && !isBlocked
        && !awaitsSingleton()
        && satisfiedByDependency.stream().allMatch(ranges -> ranges.contains(position))) {
      readyTasks.add(position);
    }
  }

  private void indexPendingTask(TaskState task) {
    if (task.held() != null) {
      heldTasks.add(task.position());
    }
    if (task.hasRetryDelay()) {
      delayedTasks.add(task.position());
    }
    if (task.hasPlacementConstraints()) {
      constrainedTasks.add(task.position());
    }
  }

  private void refreshReady() {
    if (awaitsSingleton()) {
      readyTasks = new TaskRangeSet();
      return;
    }
    boolean areDependenciesMet =
        satisfiedByDependency.stream().allMatch(ranges -> ranges.size() == size());
    if (areDependenciesMet && heldTasks.isEmpty() && delayedTasks.isEmpty()) {
      readyTasks = null;
      return;
    }
    readyTasks = waiting.minus(heldTasks).minus(delayedTasks);
    for (TaskRangeSet ranges : satisfiedByDependency) {
      readyTasks = readyTasks.intersect(ranges);
    }
  }

  /** True if the dependency is satisfied for every task. */
  public boolean isDependencyMet(int dependency) {
    return satisfiedByDependency.get(dependency).size() == size();
  }

  /** Returns the dependency at the given position of the job's specification. */
  public After dependency(int index) {
    return spec.after().get(index);
  }
}
