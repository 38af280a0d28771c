package dev.mosey.policy.home;

import dev.mosey.policy.lease.ClockReading;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.BooksId;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Image;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * The durable job records of a home: all unfinished jobs, plus the {@value #ENDED_KEPT} most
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
  public static final int ENDED_KEPT = 1_000;

  private final NodeName home;
  private final BooksLimits limits;
  private Consumer<BooksEvent> witness = event -> {};
  private String storeId;
  private long epoch;
  private long opening;
  private HostId openedBy;
  private long nextJob = 1;
  private long newestJob;
  private BackupRecovery fromBackup = BackupRecovery.NOTHING;
  private long firstRank;
  private long lastRank = Long.MAX_VALUE / 2;
  private final TreeMap<Long, Job> jobs = new TreeMap<>();
  private final LinkedHashSet<Long> ended = new LinkedHashSet<>();
  private final LinkedHashMap<String, Long> keys = new LinkedHashMap<>();

  private final BooksIndex index;
  private LostNodes lost = new LostNodes();

  /** Creates empty job records that have not been opened yet. */
  public Books(NodeName home, BooksLimits limits) {
    this.home = home;
    this.limits = limits;
    this.index = new BooksIndex(home, limits);
  }

  /** Restores the job records from a snapshot. */
  public static Books restore(BooksSnapshot snapshot, BooksLimits limits) {
    Books books = new Books(snapshot.home(), limits);
    books.storeId = snapshot.storeId();
    books.epoch = snapshot.epoch();
    books.opening = snapshot.opening();
    books.nextJob = snapshot.nextJob();
    books.newestJob = snapshot.nextJob() - 1;
    books.fromBackup = snapshot.fromBackup();
    books.firstRank = snapshot.firstRank();
    books.lastRank = snapshot.lastRank();
    snapshot.jobs().forEach(part -> books.enter(Job.restore(part)));
    books.ended.addAll(snapshot.ended());
    snapshot.keys().forEach(part -> books.keys.put(part.key(), part.job()));
    books.lost = new LostNodes(snapshot.lost());
    return books;
  }

  /** Returns a snapshot that shares no mutable state with this object. */
  public BooksSnapshot snapshot() {
    return new BooksSnapshot(
        home,
        storeId,
        epoch,
        opening,
        nextJob,
        firstRank,
        lastRank,
        jobs.values().stream().map(Job::snapshot).toList(),
        List.copyOf(ended),
        keys.entrySet().stream()
            .map(e -> new BooksSnapshot.KeyPart(e.getKey(), e.getValue()))
            .toList(),
        lost.snapshot(),
        fromBackup);
  }

  /** Returns the fair-share usage of each user, which is stored alongside the snapshot. */
  public List<BooksSnapshot.UsedPart> used() {
    return index.usage().parts();
  }

  /** Restores the fair-share usage. Call this after {@link #restore}. */
  public void restoreUsed(List<BooksSnapshot.UsedPart> parts) {
    index.usage().restore(parts);
  }

  /** Returns a deep copy. */
  public Books copy() {
    Books copy = new Books(home, limits);
    copy.storeId = storeId;
    copy.epoch = epoch;
    copy.opening = opening;
    copy.openedBy = openedBy;
    copy.nextJob = nextJob;
    copy.newestJob = newestJob;
    copy.fromBackup = fromBackup;
    copy.firstRank = firstRank;
    copy.lastRank = lastRank;
    jobs.values().forEach(job -> copy.enter(job.copy()));
    copy.ended.addAll(ended);
    copy.keys.putAll(keys);
    copy.lost = new LostNodes(lost.snapshot());
    copy.index.same(index);
    return copy;
  }

  /**
   * Returns the events and the reply for a command, without changing any state.
   *
   * @param links the in-memory host state; a host report must already be recorded there
   */
  public Decision decide(BooksCommand command, HomeLinks links, ClockReading now) {
    return new HomeCommands(this, links, now).decide(command);
  }

  /**
   * Sets a listener that sees each event before it is applied, while any data that the event
   * removes is still present. The listener must not modify the job records.
   */
  public void witness(Consumer<BooksEvent> witness) {
    this.witness = witness;
  }

  /** Makes tasks eligible whose begin time or retry delay has passed. No event records this. */
  public void timeIs(long epochMillis) {
    index.timeIs(epochMillis);
  }

  /** Applies a new event, or one that is replayed from the journal. */
  public void apply(BooksEvent event) {
    witness.accept(event);
    index.at(event);
    switch (event) {
      case BooksEvent.Opened e -> {
        if (opening > 0) {
          // The home's own node may have crashed. Recording a loss after a clean restart does
          // little harm.
          lost.note(home, e.at());
        }
        storeId = e.storeId();
        epoch = e.epoch();
        opening = e.opening();
        openedBy = e.by();
        if (e.nextJob() > 0) {
          fromBackup = new BackupRecovery(nextJob, e.nextJob(), e.leastIncarnation());
          nextJob = Math.max(nextJob, e.nextJob());
        }
      }
      case BooksEvent.Submitted e -> submitted(e);
      case BooksEvent.Held e ->
          onElements(
              e.job(), e.tasks(), job -> job.hold(e.why()), part -> part.held(e.why(), e.frozen()));
      case BooksEvent.Released e ->
          onElements(e.job(), e.tasks(), Job::release, TaskState::released);
      case BooksEvent.Ordered e -> {
        firstRank = Math.min(firstRank, e.rank());
        lastRank = Math.max(lastRank, e.rank());
        onJob(e.job(), job -> job.order(e.priority(), e.rank()));
      }
      case BooksEvent.Placed e -> onJob(e.job(), job -> placed(job, e));
      case BooksEvent.Moved e -> onJob(e.job(), job -> moved(job, e));
      case BooksEvent.MoveAborted e ->
          onElement(e.job(), e.task(), element -> element.moveAborted(e.move(), e.why()));
      case BooksEvent.Requeued e -> requeued(e);
      case BooksEvent.Cleared e ->
          onElement(e.job(), e.task(), element -> element.cleared(e.incarnation()));
      case BooksEvent.Checkpointed e ->
          onElement(e.job(), e.task(), element -> element.checkpointed(e.image(), e.incarnation()));
      case BooksEvent.ImageLost e ->
          onElement(e.job(), e.task(), element -> element.imageLost(e.image(), e.why()));
      case BooksEvent.CancelAsked e ->
          onElements(e.job(), e.tasks(), job -> {}, TaskState::cancelAsked);
      case BooksEvent.Ended e -> onJob(e.job(), job -> ended(job, e));
      case BooksEvent.DependencyMet e ->
          onJob(e.job(), job -> job.dependencyMet(e.dependency(), e.tasks()));
      case BooksEvent.Retried e -> onJob(e.job(), job -> retried(job, e));
    }
  }

  private void submitted(BooksEvent.Submitted e) {
    Job job = new Job(e.job(), e.spec(), e.key(), e.held(), e.at());
    nextJob = Math.max(nextJob, e.job() + 1);
    if (e.spec().attached() == null || e.spec().attached().beside() == null) {
      newestJob = Math.max(newestJob, e.job());
    }
    enter(job);
    if (e.key() != null) {
      keys.put(e.key(), e.job());
      while (keys.size() > limits.keysKept()) {
        keys.pollFirstEntry();
      }
    }
  }

  private void placed(Job job, BooksEvent.Placed e) {
    for (Run run : e.tasks()) {
      for (int position = run.from(); position <= run.to(); position++) {
        TaskState old = job.element(position);
        TaskState base = old == null ? TaskState.waiting(position, 0, e.at()) : old;
        replace(job, base.placed(e.host(), e.incarnation(), e.at()));
      }
    }
  }

  private void moved(Job job, BooksEvent.Moved e) {
    TaskState old = job.element(e.task());
    if (old != null) {
      MoveRecord line =
          new MoveRecord(
              e.from(), e.to(), e.reason(), e.predictedGainSeconds(), e.pausedAt(), e.at());
      replace(job, old.moved(line, e.incarnation(), e.move(), e.image()));
    }
  }

  private void requeued(BooksEvent.Requeued e) {
    onElement(
        e.job(),
        e.task(),
        element -> {
          if (e.hostLostAt() > 0 && element.host() != null) {
            lost.note(element.host().node(), e.hostLostAt(), e.job());
          }
          return element.requeued(e);
        });
  }

  /**
   * Updates the given tasks that have individual state. If {@code tasks} is null, applies {@code
   * whole} to the job instead.
   */
  private void onElements(long number, List<Run> tasks, JobChange whole, ElementChange part) {
    onJob(
        number,
        job -> {
          if (tasks == null) {
            whole.on(job);
            return;
          }
          for (Run run : tasks) {
            job.deviating(run).forEach(element -> replace(job, part.of(element)));
          }
        });
  }

  private void ended(Job job, BooksEvent.Ended e) {
    RecordedExit ending = new RecordedExit(e.outcome(), e.exit(), e.incarnation());
    boolean unremarkable = e.exit() == null || e.exit().cause() == null;
    for (Run run : e.tasks()) {
      Collection<TaskState> deviating = job.deviating(run);
      deviating.forEach(element -> index.unplace(job, element));
      if (unremarkable && deviating.stream().allMatch(element -> element.movesCount() == 0)) {
        job.dissolve(run, ending);
        continue;
      }
      for (int position = run.from(); position <= run.to(); position++) {
        TaskState old = job.element(position);
        TaskState base = old == null ? TaskState.waiting(position, e.incarnation(), e.at()) : old;
        job.put(base.ended(ending, e.host(), e.at()));
      }
    }
    index.stir(new JobId(home, job.number()));
    if (job.isEnded()) {
      job.endedAt(e.at());
      ended.add(job.number());
      dropOldest();
    }
  }

  private void retried(Job job, BooksEvent.Retried e) {
    ended.remove(job.number());
    job.endedAt(0);
    for (Run run : e.tasks()) {
      for (int position = run.from(); position <= run.to(); position++) {
        RecordedExit ending = job.ending(position);
        TaskState element = job.element(position);
        if (ending != null) {
          replace(job, TaskState.waiting(position, ending.incarnation(), e.at()));
        } else if (e.running() != null && element != null && element.isPlaced()) {
          replace(job, element.againAsked());
        }
      }
    }
    index.hangOn(job);
  }

  // Evicts the oldest finished jobs beyond the limit, except those that still have unresolved
  // dependents.
  private void dropOldest() {
    int tooMany = ended.size() - ENDED_KEPT;
    Iterator<Long> oldest = ended.iterator();
    while (tooMany > 0 && oldest.hasNext()) {
      long number = oldest.next();
      if (!index.hasDependents(number)) {
        oldest.remove();
        jobs.remove(number);
        tooMany--;
      }
    }
  }

  private interface JobChange {
    void on(Job job);
  }

  private interface ElementChange {
    TaskState of(TaskState element);
  }

  /** Updates a job and its index entries. Does nothing if the job is no longer known. */
  private void onJob(long number, JobChange change) {
    Job job = jobs.get(number);
    if (job == null) {
      return;
    }
    index.before(job);
    change.on(job);
    index.after(job);
  }

  private void onElement(long number, int position, ElementChange change) {
    onJob(
        number,
        job -> {
          TaskState old = job.element(position);
          if (old != null) {
            replace(job, change.of(old));
          }
        });
  }

  private void replace(Job job, TaskState element) {
    index.unplace(job, job.element(element.position()));
    job.put(element);
    index.place(job, element);
  }

  private void enter(Job job) {
    jobs.put(job.number(), job);
    index.enter(job);
  }

  /** Marks the dependencies of these jobs as checked until they next change. */
  void looked(Collection<Long> numbers) {
    index.unsettled().removeAll(numbers);
  }

  /** Schedules a dependency check for the jobs that depend on this one. */
  void stir(JobId job) {
    index.stir(job);
  }

  /** Returns the jobs whose dependencies must be checked. Callers must not modify the set. */
  Set<Long> unsettled() {
    return index.unsettled();
  }

  BooksIndex index() {
    return index;
  }

  long firstRank() {
    return firstRank;
  }

  long lastRank() {
    return lastRank;
  }

  /** Returns the tasks placed on a node, in any of its sessions. */
  Set<TaskKey> placedAt(NodeName node) {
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
    return new BooksId(home, storeId, epoch, opening);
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
  public Stream<Job> listed(ListSortKey after) {
    NavigableSet<ListSortKey> all = index.listed(jobs.values());
    return (after == null ? all : all.tailSet(after, false)).stream().map(Job.class::cast);
  }

  /**
   * Streams the unfinished jobs, newest first.
   *
   * @param before the exclusive upper bound on job numbers
   */
  public Stream<Job> newest(long before) {
    return jobs.headMap(before, false).descendingMap().values().stream()
        .filter(job -> !job.isEnded());
  }

  /** Returns the job, or null if it never existed or has been evicted. */
  public Job job(long number) {
    return jobs.get(number);
  }

  /** Returns the job that was submitted with this idempotency key, or null. */
  public JobId jobOfKey(String key) {
    Long number = key == null ? null : keys.get(key);
    return number == null ? null : new JobId(home, number);
  }

  BackupRecovery fromBackup() {
    return fromBackup;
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
    return jobs.size() - ended.size();
  }

  /**
   * Converts a process ID to a task key. Returns null if the job is unknown or has no such task.
   */
  public TaskKey taskOf(ProcessId id) {
    Job job = id.home().equals(home) ? jobs.get(id.job()) : null;
    int position = job == null ? -1 : job.positionOf(id.task());
    return position < 0 ? null : new TaskKey(id.job(), position);
  }

  /** Converts a task key to a process ID. The job must exist. */
  public ProcessId processOf(TaskKey task) {
    return new ProcessId(home, task.job(), jobs.get(task.job()).indexOf(task.position()));
  }

  /** Returns the task's individual state, or null if it has none. */
  public TaskState elementOf(TaskKey task) {
    Job job = jobs.get(task.job());
    return job == null ? null : job.element(task.position());
  }

  LostNodes lost() {
    return lost;
  }

  /**
   * Returns the blobs that known jobs and their images refer to. These blobs must not be deleted.
   */
  public Set<Blob> blobsNeeded() {
    Set<Blob> result = new HashSet<>();
    for (Job job : jobs.values()) {
      result.addAll(job.spec().blobs());
      result.add(job.spec().entries());
      for (TaskState element : job.elements()) {
        for (Image image :
            Arrays.asList(element.image(), element.checkpoint(), element.earlier())) {
          result.add(image == null ? null : image.blob());
        }
      }
    }
    result.remove(null);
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
