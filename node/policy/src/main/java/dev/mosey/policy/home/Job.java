package dev.mosey.policy.home;

import dev.mosey.policy.reason.PendingReasons;
import dev.mosey.protocol.event.BooksEvent.Run;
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
import java.util.TreeMap;

/**
 * The record of one job. Tasks in the same state are stored as ranges, and only tasks that differ
 * from the rest have an individual {@link TaskState}. Code outside this package may only read a
 * job, and only between batches.
 */
public final class Job implements ListSortKey {
  private final long number;
  private final JobSpec spec;
  private final String key;
  private final long submittedAt;
  private final List<TaskRangeSet> met;
  private boolean held;
  private String heldFor;
  private int priority;
  private long rank;
  private long endedAt;
  private int placedCount;
  private int endedCount;
  private final TaskRangeSet waiting;
  // Pending tasks that are held individually. Each has a task state with the reason.
  private final TaskRangeSet heldBack = new TaskRangeSet();
  // Pending tasks that are waiting for their retry delay.
  private final TaskRangeSet resting = new TaskRangeSet();
  private final TaskRangeSet triedAgain = new TaskRangeSet();
  private Map<RecordedExit, TaskRangeSet> endings;
  private Map<Integer, TaskState> elements;
  // Pending tasks that are not held, delayed or blocked by a dependency. Null if all pending tasks
  // are ready.
  private TaskRangeSet narrowed;

  // The job's queue entry, kept so that it can be removed after the priority or rank has changed.
  QueueOrder.Place place;

  Job(long number, JobSpec spec, String key, boolean held, long submittedAt) {
    this(
        number,
        spec,
        key,
        submittedAt,
        TaskRangeSet.all(spec.tasks()),
        Map.of(),
        Map.of(),
        new ArrayList<>());
    this.held = held;
    this.priority = spec.priority();
    // Immediate jobs rank ahead of all queued jobs, in submission order; see runsNow.
    this.rank = spec.startsNow() ? number + Long.MIN_VALUE / 2 : number;
    spec.after().forEach(dependency -> met.add(new TaskRangeSet()));
    refreshReady();
  }

  private Job(
      long number,
      JobSpec spec,
      String key,
      long submittedAt,
      TaskRangeSet waiting,
      Map<RecordedExit, TaskRangeSet> endings,
      Map<Integer, TaskState> elements,
      List<TaskRangeSet> met) {
    this.number = number;
    this.spec = spec;
    this.key = key;
    this.submittedAt = submittedAt;
    this.waiting = waiting;
    this.endings = endings;
    this.elements = elements;
    this.met = met;
  }

  Job copy() {
    List<TaskRangeSet> metCopy = new ArrayList<>(met.size());
    met.forEach(runs -> metCopy.add(runs.copy()));
    Job copy =
        new Job(
            number,
            spec,
            key,
            submittedAt,
            waiting.copy(),
            Map.of(),
            elements.isEmpty() ? Map.of() : new HashMap<>(elements),
            metCopy);
    endings.forEach((ending, runs) -> copy.ownEndings().put(ending, runs.copy()));
    copy.held = held;
    copy.heldFor = heldFor;
    copy.priority = priority;
    copy.rank = rank;
    copy.endedAt = endedAt;
    copy.placedCount = placedCount;
    copy.endedCount = endedCount;
    heldBack.runs().forEach(copy.heldBack::add);
    resting.runs().forEach(copy.resting::add);
    triedAgain.runs().forEach(copy.triedAgain::add);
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
    job.heldFor = part.heldFor();
    job.priority = part.priority();
    job.rank = part.rank();
    job.endedAt = part.endedAt();
    part.endings().forEach(e -> job.ownEndings().put(e.ending(), TaskRangeSet.of(e.tasks())));
    part.elements().forEach(e -> job.ownElements().put(e.position(), e));
    part.met().forEach(runs -> job.met.add(TaskRangeSet.of(runs)));
    job.endings.values().forEach(runs -> job.endedCount += runs.size());
    for (TaskState element : job.elements.values()) {
      switch (element.phase()) {
        case PLACED -> job.placedCount++;
        case ENDED -> job.endedCount++;
        case WAITING -> job.noteBack(element);
      }
    }
    job.refreshReady();
    return job;
  }

  BooksSnapshot.JobPart snapshot() {
    return new BooksSnapshot.JobPart(
        number,
        spec,
        key,
        held,
        priority,
        rank,
        submittedAt,
        endedAt,
        waiting.runs(),
        endings.entrySet().stream()
            .map(e -> new BooksSnapshot.EndingPart(e.getKey(), e.getValue().runs()))
            .sorted(BooksSnapshot.EndingPart.ORDER)
            .toList(),
        new TreeMap<>(elements).values().stream().toList(),
        met.stream().map(TaskRangeSet::runs).toList(),
        heldFor);
  }

  @Override
  public long number() {
    return number;
  }

  /** Returns the submitted job spec. */
  public JobSpec spec() {
    return spec;
  }

  /** Returns the individual task states within a range. */
  Collection<TaskState> deviating(Run run) {
    if (run.size() == 1) {
      TaskState element = element(run.from());
      return element == null ? List.of() : List.of(element);
    }
    List<TaskState> result = new ArrayList<>();
    for (TaskState element : elements()) {
      if (element.position() >= run.from() && element.position() <= run.to()) {
        result.add(element);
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
    return endedAt;
  }

  /** True if the whole job is held. */
  public boolean isHeld() {
    return held;
  }

  /** Returns why the whole job is held, or null if it is not. */
  public Reason holdReason() {
    // Only the restore of a backup holds a whole job without being asked to.
    Reason automatic = Reason.of(Cause.FROM_BACKUP, heldFor);
    return held && automatic == null ? PendingReasons.HELD : automatic;
  }

  /** Returns the pending tasks that are held individually. Callers must not modify the set. */
  public TaskRangeSet heldBack() {
    return heldBack;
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
  public TaskRangeSet resting() {
    return resting;
  }

  /**
   * Returns the pending tasks whose placement is constrained by earlier failures or by an image.
   * Callers must not modify the set.
   */
  TaskRangeSet triedAgain() {
    return triedAgain;
  }

  /** Ends a task's retry delay. */
  void wake(int position) {
    if (resting.contains(position)) {
      resting.remove(position);
      refreshReady();
    }
  }

  /**
   * Returns the pending tasks that are not held, delayed or blocked by a dependency. Callers must
   * not modify the set.
   */
  public TaskRangeSet ready() {
    return narrowed == null ? waiting : narrowed;
  }

  /**
   * Returns the finished tasks that have no individual state, grouped by exit. Callers must not
   * modify the sets.
   */
  public Map<RecordedExit, TaskRangeSet> endings() {
    return Collections.unmodifiableMap(endings);
  }

  /** Returns the individual task states, in no particular order. */
  public Collection<TaskState> elements() {
    return Collections.unmodifiableCollection(elements.values());
  }

  /** Returns the task's individual state, or null if it has none. */
  public TaskState element(int position) {
    return elements.get(position);
  }

  /** Returns the task's exit, or null if the task has not finished. */
  public RecordedExit ending(int position) {
    TaskState element = elements.get(position);
    if (element != null) {
      return element.ending();
    }
    for (Map.Entry<RecordedExit, TaskRangeSet> entry : endings.entrySet()) {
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
  public List<TaskRangeSet> met() {
    return Collections.unmodifiableList(met);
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
  public int startable() {
    int bound = spec.array() == null ? 0 : spec.array().atOnce();
    int size = ready().size();
    return bound == 0 ? size : Math.max(0, Math.min(size, bound - placedCount));
  }

  /** Returns the range of all task positions. */
  Run whole() {
    return new Run(0, size() - 1);
  }

  void hold(String why) {
    held = true;
    heldFor = why;
  }

  /** Releases the job, and clears the holds, retry delays and node losses of all its tasks. */
  void release() {
    held = false;
    heldFor = null;
    ownElements().replaceAll((position, element) -> element.released());
    heldBack.clear();
    resting.clear();
    refreshReady();
  }

  void order(int newPriority, long newRank) {
    priority = newPriority;
    rank = newRank;
  }

  void dependencyMet(int dependency, List<Run> tasks) {
    tasks.forEach(met.get(dependency)::add);
    refreshReady();
  }

  /** Replaces the state of a task. */
  void put(TaskState element) {
    int position = element.position();
    leave(position);
    ownElements().put(position, element);
    switch (element.phase()) {
      case WAITING -> enqueue(element);
      case PLACED -> placedCount++;
      case ENDED -> endedCount++;
    }
  }

  /** Marks a range of tasks as finished, and discards their individual states. */
  void dissolve(Run tasks, RecordedExit ending) {
    for (int position = tasks.from(); position <= tasks.to() && !elements.isEmpty(); position++) {
      leave(position);
      elements.remove(position);
    }
    waiting.remove(tasks);
    if (narrowed != null) {
      narrowed.remove(tasks);
    }
    TaskRangeSet runs = ownEndings().computeIfAbsent(ending, e -> new TaskRangeSet());
    int before = runs.size();
    runs.add(tasks);
    endedCount += runs.size() - before;
  }

  void endedAt(long at) {
    endedAt = at;
  }

  private void leave(int position) {
    TaskState old = elements.get(position);
    if (old == null) {
      waiting.remove(position);
      if (narrowed != null) {
        narrowed.remove(position);
      }
      leaveEndings(position);
      return;
    }
    switch (old.phase()) {
      case WAITING -> {
        waiting.remove(position);
        heldBack.remove(position);
        resting.remove(position);
        triedAgain.remove(position);
        if (narrowed != null) {
          narrowed.remove(position);
        }
      }
      case PLACED -> placedCount--;
      case ENDED -> endedCount--;
    }
  }

  /** Allocates the map on first use, because most jobs have no finished tasks. */
  private Map<RecordedExit, TaskRangeSet> ownEndings() {
    endings = endings.isEmpty() ? new LinkedHashMap<>() : endings;
    return endings;
  }

  private Map<Integer, TaskState> ownElements() {
    elements = elements.isEmpty() ? new HashMap<>() : elements;
    return elements;
  }

  private void leaveEndings(int position) {
    if (endings.isEmpty()) {
      return;
    }
    for (TaskRangeSet runs : endings.values()) {
      if (runs.contains(position)) {
        runs.remove(position);
        endedCount--;
      }
    }
    endings.values().removeIf(TaskRangeSet::isEmpty);
  }

  private void enqueue(TaskState element) {
    int position = element.position();
    waiting.add(position);
    noteBack(element);
    boolean back = element.held() != null || element.rests();
    if (narrowed == null && back) {
      refreshReady();
    } else if (narrowed != null
        && !back
        && met.stream().allMatch(runs -> runs.contains(position))) {
      narrowed.add(position);
    }
  }

  private void noteBack(TaskState element) {
    if (element.held() != null) {
      heldBack.add(element.position());
    }
    if (element.rests()) {
      resting.add(element.position());
    }
    if (element.isTriedAgain()) {
      triedAgain.add(element.position());
    }
  }

  private void refreshReady() {
    boolean all = met.stream().allMatch(runs -> runs.size() == size());
    if (all && heldBack.isEmpty() && resting.isEmpty()) {
      narrowed = null;
      return;
    }
    narrowed = waiting.minus(heldBack).minus(resting);
    for (TaskRangeSet runs : met) {
      narrowed = narrowed.and(runs);
    }
  }

  /** True if the dependency is satisfied for every task. */
  boolean isMet(int dependency) {
    return met.get(dependency).size() == size();
  }

  /** Returns the dependency with the given index. */
  After dependency(int place) {
    return spec.after().get(place);
  }
}
