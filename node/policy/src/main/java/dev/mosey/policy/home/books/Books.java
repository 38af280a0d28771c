package dev.mosey.policy.home.books;

import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import java.util.Collection;
import java.util.Collections;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * The durable job records of a home: all unfinished jobs, plus the {@value #FINISHED_JOBS_MAX} most
 * recently finished ones for retries and dependencies. Only {@link #apply} changes the records. The
 * queue and the indexes of dependencies and placements are derived from them.
 *
 * <p>Not thread-safe.
 */
public final class Books {
  /**
   * The number of finished jobs to retain. Not configurable, because replaying a journal must
   * produce the same state under any configuration.
   */
  public static final int FINISHED_JOBS_MAX = 1_000;

  private final NodeName home;
  private final BooksLimits limits;
  private Consumer<BooksEvent> eventListener = event -> {};
  private String storeId;
  private long epoch;
  private long openCount;
  private HostId openedBy;
  private long nextJob = 1;
  private long newestJob;
  private BackupRecovery backupRecovery = BackupRecovery.NONE;
  private long firstRank;
  private long lastRank = Long.MAX_VALUE / 2;
  private final TreeMap<Long, Job> jobs = new TreeMap<>();
  private final TreeMap<Integer, Job> jobsByAssignedNumber = new TreeMap<>();
  private final LinkedHashSet<Long> finishedJobs = new LinkedHashSet<>();
  private final LinkedHashMap<String, BooksSnapshot.KeyPart> jobsByKey = new LinkedHashMap<>();

  private final BooksIndex index;
  private LostNodes lostNodes = new LostNodes();

  /** Creates empty job records that have not been opened yet. */
  public Books(NodeName home, BooksLimits limits) {
    this.home = home;
    this.limits = limits;
    this.index = new BooksIndex(limits);
  }

  /** Restores the job records from a snapshot. */
  public static Books restore(BooksSnapshot snapshot, BooksLimits limits) {
    Books books = new Books(snapshot.home(), limits);
    books.storeId = snapshot.storeId();
    books.epoch = snapshot.epoch();
    books.openCount = snapshot.opening();
    books.nextJob = snapshot.nextJob();
    books.newestJob = snapshot.nextJob() - 1;
    books.backupRecovery = snapshot.fromBackup();
    books.firstRank = snapshot.firstRank();
    books.lastRank = snapshot.lastRank();
    snapshot.jobs().forEach(part -> books.addJob(Job.restore(part)));
    books.finishedJobs.addAll(snapshot.ended());
    snapshot.keys().forEach(part -> books.jobsByKey.put(part.key(), part));
    books.lostNodes = new LostNodes(snapshot.lost());
    return books;
  }

  /** Returns a snapshot that shares no mutable state with this object. */
  public BooksSnapshot snapshot() {
    return new BooksSnapshot(
        home,
        storeId,
        epoch,
        openCount,
        nextJob,
        firstRank,
        lastRank,
        jobs.values().stream().map(Job::snapshot).toList(),
        List.copyOf(finishedJobs),
        List.copyOf(jobsByKey.values()),
        lostNodes.snapshot(),
        backupRecovery);
  }

  /** Returns the fair-share usage of each user, which is stored alongside the snapshot. */
  public List<BooksSnapshot.UsagePart> usageSnapshot() {
    return index.usage().snapshot();
  }

  /** Restores the fair-share usage. Call this after {@link #restore}. */
  public void restoreUsage(List<BooksSnapshot.UsagePart> parts) {
    index.usage().restore(parts);
  }

  /** Returns a deep copy. */
  public Books copy() {
    Books copy = new Books(home, limits);
    copy.storeId = storeId;
    copy.epoch = epoch;
    copy.openCount = openCount;
    copy.openedBy = openedBy;
    copy.nextJob = nextJob;
    copy.newestJob = newestJob;
    copy.backupRecovery = backupRecovery;
    copy.firstRank = firstRank;
    copy.lastRank = lastRank;
    jobs.values().forEach(job -> copy.addJob(job.copy()));
    copy.finishedJobs.addAll(finishedJobs);
    copy.jobsByKey.putAll(jobsByKey);
    copy.lostNodes = new LostNodes(lostNodes.snapshot());
    copy.index.copyStateFrom(index);
    return copy;
  }

  /**
   * Sets a listener that sees each event before it is applied, while any data that the event
   * removes is still present. The listener must not modify the job records.
   */
  public void setEventListener(Consumer<BooksEvent> eventListener) {
    this.eventListener = eventListener;
  }

  /** Makes tasks eligible whose begin time or retry delay has passed. No event records this. */
  public void advanceTime(long epochMillis) {
    index.advanceTime(epochMillis);
  }

  /** Applies a new event, or one that is replayed from the journal. */
  public void apply(BooksEvent event) {
    eventListener.accept(event);
    index.setEventTime(event);
    switch (event) {
      case BooksEvent.Opened e -> {
        if (openCount > 0) {
          // The home's own node may have crashed. Recording a loss after a clean restart does
          // little harm.
          lostNodes.recordLoss(home, e.at());
        }
        storeId = e.storeId();
        epoch = e.epoch();
        openCount = e.opening();
        openedBy = e.by();
        if (e.nextJob() > 0) {
          backupRecovery = new BackupRecovery(nextJob, e.nextJob(), e.leastIncarnation());
          nextJob = Math.max(nextJob, e.nextJob());
        }
      }
      case BooksEvent.Submitted e -> applySubmitted(e);
      case BooksEvent.Held e when e.tasks() != null && e.why() == null ->
          updateJob(e.job(), job -> holdPendingTasks(job, e.tasks()));
      case BooksEvent.Held e ->
          updateTasks(
              e.job(), e.tasks(), job -> job.hold(e.why()), task -> task.held(e.why(), e.frozen()));
      case BooksEvent.Released e -> applyReleased(e);
      case BooksEvent.Ordered e -> {
        firstRank = Math.min(firstRank, e.rank());
        lastRank = Math.max(lastRank, e.rank());
        updateJob(e.job(), job -> job.reorder(e.priority(), e.rank()));
      }
      case BooksEvent.Placed e -> updateJob(e.job(), job -> applyPlaced(job, e));
      case BooksEvent.Moved e -> updateJob(e.job(), job -> applyMoved(job, e));
      case BooksEvent.MoveAborted e ->
          updateTask(e.job(), e.task(), task -> task.moveAborted(e.move(), e.why()));
      case BooksEvent.Requeued e -> applyRequeued(e);
      case BooksEvent.ShareEnded e ->
          updateTask(e.job(), e.task(), task -> task.withGroup(task.group().with(e)));
      case BooksEvent.Cleared e ->
          updateTask(e.job(), e.task(), task -> task.withoutLoss(e.incarnation()));
      case BooksEvent.Checkpointed e ->
          updateTask(e.job(), e.task(), task -> task.checkpointed(e.image(), e.incarnation()));
      case BooksEvent.ImageLost e ->
          updateTask(e.job(), e.task(), task -> task.imageLost(e.image(), e.why()));
      case BooksEvent.CancelAsked e ->
          updateTasks(e.job(), e.tasks(), job -> {}, TaskState::withCancelRequested);
      case BooksEvent.Ended e -> updateJob(e.job(), job -> applyEnded(job, e));
      case BooksEvent.DependencyMet e ->
          updateJob(e.job(), job -> job.markDependencyMet(e.dependency(), e.tasks()));
      case BooksEvent.Retried e -> updateJob(e.job(), job -> applyRetried(job, e));
      case BooksEvent.Updated e -> updateJob(e.job(), job -> applyUpdated(job, e.spec()));
      case BooksEvent.SingletonChecked e ->
          updateJob(
              e.job(), job -> job.setSingletonCheck(new BooksSnapshot.SingletonPart(e.blocker())));
    }
  }

  private void applySubmitted(BooksEvent.Submitted e) {
    Job job = new Job(e.job(), e.spec(), e.key(), e.held(), e.at());
    nextJob = Math.max(nextJob, e.job() + 1);
    if (e.spec().attached() == null || e.spec().attached().beside() == null) {
      newestJob = Math.max(newestJob, e.job());
    }
    addJob(job);
    if (e.key() != null) {
      jobsByKey.put(e.key(), new BooksSnapshot.KeyPart(e.key(), e.job(), /* digest= */ null));
      while (jobsByKey.size() > limits.idempotencyKeysMax()) {
        jobsByKey.pollFirstEntry();
      }
    }
  }

  private void holdPendingTasks(Job job, List<Run> tasks) {
    for (Run range : job.waiting().intersect(TaskRangeSet.of(tasks)).ranges()) {
      job.taskStatesIn(range).forEach(task -> replaceTask(job, task.heldByUser()));
    }
    job.holdRanges(tasks);
  }

  private void applyReleased(BooksEvent.Released e) {
    updateTasks(e.job(), e.tasks(), Job::release, TaskState::released);
    if (e.tasks() != null) {
      updateJob(e.job(), job -> job.releaseRanges(e.tasks()));
    }
  }

  private void applyPlaced(Job job, BooksEvent.Placed e) {
    for (Run range : e.tasks()) {
      for (int position = range.from(); position <= range.to(); position++) {
        TaskState previous = job.taskState(position);
        TaskState base = previous == null ? TaskState.waiting(position, 0, e.at()) : previous;
        TaskState placed = base.placed(e.host(), e.incarnation(), e.at(), e.witnesses());
        replaceTask(
            job,
            e.shares() == null ? placed : placed.withGroup(new NodeGroup(e.shares(), List.of())));
      }
    }
  }

  private void applyMoved(Job job, BooksEvent.Moved e) {
    TaskState previous = job.taskState(e.task());
    if (previous != null) {
      MoveRecord moveRecord =
          new MoveRecord(
              e.from(), e.to(), e.reason(), e.predictedGainSeconds(), e.pausedAt(), e.at());
      replaceTask(job, previous.moved(moveRecord, e));
    }
  }

  private void applyRequeued(BooksEvent.Requeued e) {
    updateTask(
        e.job(),
        e.task(),
        task -> {
          if (e.hostLostAt() > 0 && task.host() != null) {
            lostNodes.recordLoss(task.failedNode(), e.hostLostAt(), e.job());
          }
          return task.requeued(e);
        });
  }

  /**
   * Updates the given tasks that have individual state. If {@code tasks} is null, applies {@code
   * jobChange} to the job instead.
   */
  private void updateTasks(
      long jobNumber, List<Run> tasks, JobChange jobChange, TaskChange taskChange) {
    updateJob(
        jobNumber,
        job -> {
          if (tasks == null) {
            jobChange.apply(job);
            return;
          }
          for (Run range : tasks) {
            job.taskStatesIn(range).forEach(task -> replaceTask(job, taskChange.apply(task)));
          }
        });
  }

  private void applyEnded(Job job, BooksEvent.Ended e) {
    RecordedExit exit = new RecordedExit(e.outcome(), e.exit(), e.incarnation());
    boolean isPlainExit = e.exit() == null || e.exit().cause() == null;
    for (Run range : e.tasks()) {
      Collection<TaskState> taskStates = job.taskStatesIn(range);
      taskStates.forEach(task -> index.removeTask(job, task));
      boolean isUntouchedRange = range.size() > 1 && taskStates.isEmpty();
      if (isUntouchedRange
          || (isPlainExit && taskStates.stream().allMatch(task -> task.movesCount() == 0))) {
        job.finishRange(range, exit);
        continue;
      }
      for (int position = range.from(); position <= range.to(); position++) {
        TaskState previous = job.taskState(position);
        TaskState base =
            previous == null ? TaskState.waiting(position, e.incarnation(), e.at()) : previous;
        job.put(base.beforeExit(e).ended(exit, e.host(), e.endMillis()));
      }
    }
    index.recheckDependents(new JobId(home, job.number()));
    job.setEndedAt(job.lastEndWith(e));
    if (job.isEnded()) {
      job.setSingletonCheck(/* result= */ null); // A retry must wait for its turn again.

      finishedJobs.add(job.number());
      evictFinishedJobs();
    }
  }

  private void applyUpdated(Job job, JobSpec spec) {
    index.replaceSpec(job, spec);
    if (!job.isEnded()) {
      finishedJobs.remove(job.number());
    }
  }

  private void applyRetried(Job job, BooksEvent.Retried e) {
    finishedJobs.remove(job.number());
    job.setEndedAt(0);
    for (Run range : e.tasks()) {
      for (int position = range.from(); position <= range.to(); position++) {
        RecordedExit exit = job.exitOf(position);
        TaskState task = job.taskState(position);
        if (exit != null) {
          TaskState pending = TaskState.waiting(position, exit.incarnation(), e.at());
          replaceTask(job, e.attempts() == null ? pending : pending.withAttempts(e.attempts()));
        } else if (e.running() != null && task != null && task.isPlaced()) {
          replaceTask(job, task.withRestartRequested());
        }
      }
    }
    index.registerDependencies(job);
  }

  // Evicts the oldest finished jobs beyond the limit, except those that still have unresolved
  // dependents.
  private void evictFinishedJobs() {
    int excess = finishedJobs.size() - FINISHED_JOBS_MAX;
    Iterator<Long> iterator = finishedJobs.iterator();
    while (excess > 0 && iterator.hasNext()) {
      long jobNumber = iterator.next();
      if (!index.hasDependents(new JobId(home, jobNumber))) {
        iterator.remove();
        Job job = jobs.remove(jobNumber);
        keepDigest(job);
        if (job.spec().number() != null) {
          jobsByAssignedNumber.remove(job.spec().number(), job);
        }
        excess--;
      }
    }
  }

  private void keepDigest(Job job) {
    BooksSnapshot.KeyPart entry = jobsByKey.get(job.idempotencyKey());
    // A key that was forgotten may belong to a later job by now.
    if (entry != null && entry.job() == job.number()) {
      jobsByKey.put(
          entry.key(),
          new BooksSnapshot.KeyPart(entry.key(), entry.job(), job.submittedSpec().requestDigest()));
    }
  }

  private interface JobChange {
    void apply(Job job);
  }

  private interface TaskChange {
    TaskState apply(TaskState task);
  }

  /** Updates a job and its index entries. Does nothing if the job is no longer known. */
  private void updateJob(long jobNumber, JobChange change) {
    Job job = jobs.get(jobNumber);
    if (job == null) {
      return;
    }
    index.beforeChange(job);
    change.apply(job);
    index.afterChange(job);
  }

  private void updateTask(long jobNumber, int position, TaskChange change) {
    updateJob(
        jobNumber,
        job -> {
          TaskState previous = job.taskState(position);
          if (previous != null) {
            replaceTask(job, change.apply(previous));
          }
        });
  }

  private void replaceTask(Job job, TaskState task) {
    index.removeTask(job, job.taskState(task.position()));
    job.put(task);
    index.addTask(job, task);
  }

  private void addJob(Job job) {
    jobs.put(job.number(), job);
    if (job.spec().number() != null) {
      jobsByAssignedNumber.put(job.spec().number(), job);
    }
    index.addJob(job);
  }

  /** Marks the dependencies of these jobs as checked until they next change. */
  public void markDependenciesChecked(Collection<Long> jobNumbers) {
    index.jobsToRecheck().removeAll(jobNumbers);
  }

  /** Schedules a dependency check for the jobs that depend on this one. */
  public void recheckDependents(JobId job) {
    index.recheckDependents(job);
  }

  /** Returns the jobs whose dependencies must be checked. Callers must not modify the set. */
  public Set<Long> jobsToRecheck() {
    return index.jobsToRecheck();
  }

  /** Returns the indexes that are derived from the jobs. */
  public BooksIndex index() {
    return index;
  }

  /** Returns a lower bound on the queue ranks in use. */
  public long firstRank() {
    return firstRank;
  }

  /** Returns an upper bound on the queue ranks in use. */
  public long lastRank() {
    return lastRank;
  }

  /** Returns the tasks placed on a node, in any of its sessions. */
  public Set<TaskKey> placedAt(NodeName node) {
    return index.placedAt(node);
  }

  /** Returns the nodes on which tasks of this home are placed. */
  public Set<NodeName> hosts() {
    return index.hosts();
  }

  /** Returns the home that owns these job records. */
  public NodeName home() {
    return home;
  }

  /** Returns the ID under which the job records were last opened. */
  public BooksId id() {
    return new BooksId(home, storeId, epoch, openCount);
  }

  /** Returns the store's random ID, or null if the job records have never been opened. */
  public String storeId() {
    return storeId;
  }

  /** Returns the daemon that last opened the job records, or null. */
  public HostId openedBy() {
    return openedBy;
  }

  /** Returns the configured limits. */
  public BooksLimits limits() {
    return limits;
  }

  /** Returns all known jobs, ordered by number. */
  public Collection<Job> jobs() {
    return Collections.unmodifiableCollection(jobs.values());
  }

  /**
   * Streams the unfinished jobs in list order. The stream is lazy, so a page costs only the jobs
   * that it visits.
   *
   * @param after the exclusive starting point, or null to start at the beginning
   */
  public Stream<Job> jobsInListOrder(ListSortKey after) {
    NavigableSet<ListSortKey> sortedJobs = index.sortedJobs(jobs.values());
    return (after == null ? sortedJobs : sortedJobs.tailSet(after, false))
        .stream().map(Job.class::cast);
  }

  /**
   * Streams the unfinished jobs, newest first.
   *
   * @param before the exclusive upper bound on job numbers
   */
  public Stream<Job> newestFirst(long before) {
    return jobs.headMap(before, false).descendingMap().values().stream()
        .filter(job -> !job.isEnded());
  }

  /** Returns the job, or null if it never existed or has been evicted. */
  public Job job(long jobNumber) {
    return jobs.get(jobNumber);
  }

  /** Returns the job with the highest {@code spec().number()} that is at most this one, or null. */
  public Job jobAtOrBelow(int assignedNumber) {
    Map.Entry<Integer, Job> entry = jobsByAssignedNumber.floorEntry(assignedNumber);
    return entry == null ? null : entry.getValue();
  }

  /** Returns the job that was submitted with this idempotency key, or null. */
  public JobId jobOfKey(String key) {
    BooksSnapshot.KeyPart entry = jobsByKey.get(key);
    return entry == null ? null : new JobId(home, entry.job());
  }

  /**
   * True if this key, which must have a {@link #jobOfKey}, is known to belong to another request.
   */
  public boolean isKeyOfOtherRequest(String key, JobSpec spec) {
    BooksSnapshot.KeyPart entry = jobsByKey.get(key);
    Job job = jobs.get(entry.job());
    return job != null
        ? !job.submittedSpec().asksTheSameAs(spec)
        : entry.digest() != null && entry.digest() != spec.requestDigest();
  }

  /** Returns the restrictions that apply after a backup was restored. */
  public BackupRecovery backupRecovery() {
    return backupRecovery;
  }

  /**
   * Returns the number of the latest job, or 0 if there is none. Ignores attached commands that
   * only run alongside another job.
   */
  public long newestJob() {
    return newestJob;
  }

  /** Returns the number that the next submitted job will get. */
  public long nextJob() {
    return nextJob;
  }

  /** Returns the number of pending tasks, including held and blocked ones. */
  public long waitingTasks() {
    return index.waitingTasks();
  }

  /** Returns the number of unfinished tasks. */
  public long liveTasks() {
    return index.liveTasks();
  }

  /** Returns the number of jobs with at least one unfinished task. */
  public int liveJobs() {
    return jobs.size() - finishedJobs.size();
  }

  /**
   * Converts a process ID to a task key. Returns null if the job is unknown or has no such task.
   */
  public TaskKey taskOf(ProcessId id) {
    Job job = id.home().equals(home) ? jobs.get(id.job()) : null;
    int position = job == null ? -1 : job.positionOf(id.task());
    return position < 0 ? null : new TaskKey(id.job(), position);
  }

  /** Like {@link #taskOf(ProcessId)}, but selects this node's share of a multi-node task. */
  public TaskKey taskOf(ProcessId id, NodeName node) {
    TaskKey task = taskOf(id);
    return task != null && index.multiNodeTasks().contains(task)
        ? task.withShare(Math.max(0, taskState(task).group().indexOf(node)))
        : task;
  }

  /** Converts a task key to a process ID. The job must exist. */
  public ProcessId processOf(TaskKey task) {
    return new ProcessId(home, task.job(), jobs.get(task.job()).indexOf(task.position()));
  }

  /** Returns the task's individual state, or null if it has none. */
  public TaskState taskState(TaskKey task) {
    Job job = jobs.get(task.job());
    TaskState state = job == null ? null : job.taskState(task.position());
    return state == null ? null : state.onShare(task.share());
  }

  /** Returns the record of node losses, which is used to detect poison tasks. */
  public LostNodes lostNodes() {
    return lostNodes;
  }

  /**
   * Returns the blobs that known jobs and their images refer to. These blobs must not be deleted.
   */
  public Set<Blob> referencedBlobs() {
    Set<Blob> result = currentImages();
    result.addAll(previousCheckpoints());
    for (Job job : jobs.values()) {
      result.addAll(job.spec().blobs());
      result.add(job.spec().entries());
    }
    result.remove(null);
    return result;
  }

  /** Returns the images from which tasks can resume. */
  public Set<Blob> currentImages() {
    return images(TaskState::currentImages);
  }

  /** Returns the fallbacks for corrupt checkpoints. A home that is short of space deletes them. */
  public Set<Blob> previousCheckpoints() {
    return images(task -> Stream.ofNullable(task.earlier()));
  }

  private Set<Blob> images(Function<TaskState, Stream<Image>> imagesOfTask) {
    Set<Blob> result = new HashSet<>();
    for (Job job : jobs.values()) {
      for (TaskState task : job.taskStates()) {
        imagesOfTask.apply(task).forEach(image -> result.add(image.blob()));
      }
    }
    return result;
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof Books that && snapshot().equals(that.snapshot());
  }

  @Override
  public int hashCode() {
    return snapshot().hashCode();
  }
}
