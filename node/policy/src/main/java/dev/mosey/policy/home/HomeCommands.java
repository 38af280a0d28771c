package dev.mosey.policy.home;

import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.BooksLimits;
import dev.mosey.policy.home.books.Job;
import dev.mosey.policy.home.books.RecordedExit;
import dev.mosey.policy.home.books.TaskKey;
import dev.mosey.policy.home.books.TaskRangeSet;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.Decision;
import dev.mosey.policy.home.message.TaskFilter;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.reason.ExitReasons;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.policy.reason.NodeReasons;
import dev.mosey.policy.reason.PendingReasons;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Outcome;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;

/**
 * Computes the events and the reply for a command. Reads the job records and the host state without
 * changing them.
 */
final class HomeCommands {
  /** How long a task keeps an image that only an absent machine could restore. */
  static final long SUITABLE_HOST_TIMEOUT_MILLIS = 3_600_000;

  private final Books books;
  private final HomeLinks links;
  private final ClockReading now;

  HomeCommands(Books books, HomeLinks links, ClockReading now) {
    this.books = books;
    this.links = links;
    this.now = now;
  }

  /**
   * Returns the command's events and reply, without applying the events. A host report must already
   * be recorded in the {@link HomeLinks}.
   */
  Decision decide(BooksCommand command) {
    if (books.openedBy() == null && !(command instanceof BooksCommand.Open)) {
      return Decision.refused(
          "not-open",
          books.home() + " has not opened its job records yet",
          "try again in a moment");
    }
    return switch (command) {
      case BooksCommand.Open open -> open(open);
      case BooksCommand.Submit submit -> new SubmitAdmission(books, links, now).decide(submit);
      case BooksCommand.Cancel cancel -> cancel(cancel);
      case BooksCommand.Hold hold ->
          ifUnfinished(hold.job(), job -> Holds.hold(job, hold.tasks(), now));
      case BooksCommand.Release release ->
          ifUnfinished(release.job(), job -> Holds.release(job, release.tasks(), now));
      case BooksCommand.Update update -> update(update);
      case BooksCommand.SetSlots request -> new SlotRequests(books, links, now).decide(request);
      case BooksCommand.SingletonClaims answer ->
          new SingletonResolver(books, links).decide(answer);
      case BooksCommand.Prioritise(long jobNumber, int priority) ->
          reorder(jobNumber, job -> new BooksEvent.Ordered(jobNumber, priority, job.number()));
      case BooksCommand.MoveToFront(long jobNumber) ->
          reorder(
              jobNumber,
              job -> new BooksEvent.Ordered(jobNumber, job.priority(), nextFrontRank(books)));
      case BooksCommand.MoveToBack(long jobNumber) ->
          reorder(
              jobNumber,
              job -> new BooksEvent.Ordered(jobNumber, job.priority(), books.lastRank() + 1));
      case BooksCommand.RunNow(long jobNumber) -> ifUnfinished(jobNumber, this::runNow);
      case BooksCommand.Retry retry -> new Retries(books, links, now).decide(retry);
      case BooksCommand.Signal signal -> signal(signal);
      case BooksCommand.Freeze(long jobNumber, var tasks) ->
          freezeOrders().freeze(jobNumber, tasks);
      case BooksCommand.Thaw(long jobNumber, var tasks) -> freezeOrders().thaw(jobNumber, tasks);
      case BooksCommand.Checkpoint checkpoint -> freezeOrders().checkpoint(checkpoint);
      case BooksCommand.Place place -> new PlacementCheck(books, links, now).decide(place);
      case BooksCommand.NoHostLeft noHost -> onNoHostLeft(noHost);
      case BooksCommand.NoHostFitsImage noHost -> onNoHostFitsImage(noHost);
      case BooksCommand.HostReport(var report) ->
          new ReportReconciler(books, links, now).decide(report);
      case BooksCommand.ImageStored stored -> onImageStored(stored);
      case BooksCommand.ImageFetchFailed fetchFailed -> Decision.EMPTY;
      case BooksCommand.ImageDamaged damaged -> onImageDamaged(damaged);
      case BooksCommand.InputLost inputLost -> Decision.EMPTY;
      case BooksCommand.Delivered delivered ->
          links.deliveries().decide(delivered, books, now.epochMillis());
      case BooksCommand.ForgetNode(var node, long atMillis) ->
          new LeaseExpiry(books, links, now).forget(node, atMillis);
      case BooksCommand.TrustHost trust -> Decision.done(0, List.of());
      case BooksCommand.DependencyEnded ended -> Decision.EMPTY;
      case BooksCommand.Tick() -> new LeaseExpiry(books, links, now).tick();
    };
  }

  private Decision open(BooksCommand.Open open) {
    boolean isFirstOpen = books.storeId() == null;
    boolean needsNewEpoch =
        !isFirstOpen && (open.newEpoch() || !open.storeId().equals(books.id().storeId()));
    long epoch = isFirstOpen ? 1 : books.id().epoch() + (needsNewEpoch ? 1 : 0);
    if (needsNewEpoch && open.newEpoch()) {
      // Two independent restores of one backup must not get the same epoch.
      epoch = Math.max(epoch, now.epochMillis() / 1000);
    }
    long openCount = isFirstOpen ? 1 : books.id().opening() + 1;
    long nowMillis = now.epochMillis();
    // After a failed write the same session reopens the records, and must not skip ahead a second
    // time.
    boolean isReopen = open.openedBy().equals(books.openedBy());
    if (!needsNewEpoch || !open.fromBackup() || isReopen) {
      return Decision.done(
          0,
          List.of(
              new BooksEvent.Opened(epoch, openCount, open.storeId(), open.openedBy(), nowMillis)));
    }
    BooksLimits.BackupGap gap = books.limits().backupGap();
    List<BooksEvent> events = new ArrayList<>();
    events.add(
        new BooksEvent.Opened(
            epoch,
            openCount,
            open.storeId(),
            open.openedBy(),
            nowMillis,
            books.nextJob() + gap.jobs(),
            highestIncarnation() + gap.attempts()));
    for (Job job : books.jobs()) {
      if (job.waiting().isEmpty()) {
        continue;
      }
      if (job.spec().attached() != null) {
        Exit exit = Exit.withoutStatus(ExitReasons.CLIENT_GONE_AFTER_BACKUP);
        events.addAll(finishPendingTasks(job, job.waiting(), Outcome.LOST, exit, now));
      } else if (!job.spec().restartsWhenLost()) {
        // The job may already have run to completion after the backup was taken.
        events.add(
            new BooksEvent.Held(
                job.number(), nowMillis, /* tasks= */ null, PendingReasons.MAY_HAVE_RUN.text()));
      }
    }
    return Decision.done(0, events);
  }

  private int highestIncarnation() {
    int highest = books.backupRecovery().leastIncarnation();
    for (Job job : books.jobs()) {
      for (TaskState taskState : job.taskStates()) {
        highest = Math.max(highest, taskState.incarnation());
      }
      for (RecordedExit exit : job.tasksByExit().keySet()) {
        highest = Math.max(highest, exit.incarnation());
      }
    }
    return highest;
  }

  private interface EventFactory {
    BooksEvent create(Job job);
  }

  private Decision reorder(long jobNumber, EventFactory eventFactory) {
    Job job = books.job(jobNumber);
    if (job == null) {
      return notFound(jobNumber);
    }
    if (job.isEnded()) {
      return alreadyFinished(jobNumber);
    }
    if (eventFactory.create(job) instanceof BooksEvent.Ordered ordered
        && (ordered.priority() < 0)) {
      return Decision.refused(
          "bad-request", "invalid priority: " + ordered.priority(), "use 0 or more");
    }
    return Decision.done(job.waiting().size(), List.of(eventFactory.create(job)));
  }

  private static long nextFrontRank(Books books) {
    return Math.min(books.firstRank(), 0) - 1;
  }

  private Decision ifUnfinished(long jobNumber, Function<Job, Decision> action) {
    Job job = books.job(jobNumber);
    if (job == null) {
      return notFound(jobNumber);
    }
    return job.isEnded() ? alreadyFinished(jobNumber) : action.apply(job);
  }

  private Decision update(BooksCommand.Update update) {
    Job job = books.job(update.job());
    if (job == null) {
      return notFound(update.job());
    }
    return job.isEnded()
        ? Decision.refused(
            "ended",
            books.home() + "." + job.number() + " has already finished",
            "'mosq retry' runs it again, and accepts the same options")
        : new UpdateAdmission(books, links, now)
            .decide(job, update, /* retried= */ new TaskRangeSet());
  }

  private Decision runNow(Job job) {
    long jobNumber = job.number();
    List<BooksEvent> events = new ArrayList<>();
    if (job.isHeld() || !job.heldTasks().isEmpty() || !job.delayedTasks().isEmpty()) {
      events.add(new BooksEvent.Released(jobNumber, now.epochMillis()));
    }
    events.add(startNow(books, jobNumber));
    return Decision.done(job.waiting().size(), events);
  }

  /**
   * Returns the event that starts a job immediately, encoded as priority 0 and a negative rank; see
   * {@link Job#runsNow}.
   */
  static BooksEvent startNow(Books books, long jobNumber) {
    return new BooksEvent.Ordered(jobNumber, 0, nextFrontRank(books));
  }

  private Decision cancel(BooksCommand.Cancel cancel) {
    Job job = books.job(cancel.job());
    if (job == null) {
      return notFound(cancel.job());
    }
    TaskRangeSet tasksToCancel =
        new BooksView(books, links).select(job, cancel.tasks(), cancel.filter());
    TaskRangeSet pendingTasks = job.waiting().intersect(tasksToCancel);
    for (TaskState taskState : job.taskStates()) {
      boolean isAlreadyCancelled = taskState.cancelled() && !taskState.again();
      if (taskState.isPlaced() && (isAlreadyCancelled || cancel.waitingOnly())) {
        tasksToCancel.remove(taskState.position());
      }
    }
    if (tasksToCancel.isEmpty()) {
      return Decision.done(0, List.of());
    }
    List<BooksEvent> events = new ArrayList<>();
    events.add(
        new BooksEvent.CancelAsked(
            job.number(), tasksToCancel.ranges(), cancel.user(), now.epochMillis()));
    events.addAll(finishPendingTasks(job, pendingTasks, Outcome.CANCELLED, /* exit= */ null, now));
    return Decision.done(tasksToCancel.size(), events);
  }

  /** Returns the events that finish pending tasks, one per distinct attempt number. */
  static List<BooksEvent> finishPendingTasks(
      Job job, TaskRangeSet tasks, Outcome outcome, Exit exit, ClockReading now) {
    TaskRangeSet neverPlaced = tasks.copy();
    Map<Integer, TaskRangeSet> byIncarnation = new TreeMap<>();
    for (TaskState taskState : job.taskStates()) {
      if (tasks.contains(taskState.position())) {
        neverPlaced.remove(taskState.position());
        byIncarnation
            .computeIfAbsent(taskState.incarnation(), i -> new TaskRangeSet())
            .add(taskState.position());
      }
    }
    if (!neverPlaced.isEmpty()) {
      byIncarnation.computeIfAbsent(0, i -> new TaskRangeSet());
      neverPlaced.ranges().forEach(byIncarnation.get(0)::add);
    }
    List<BooksEvent> events = new ArrayList<>();
    byIncarnation.forEach((incarnation, ranges) ->
        events.add(
            new BooksEvent.Ended(
                job.number(),
                ranges.ranges(),
                outcome,
                exit,
                incarnation,
                /* host= */ null,
                /* ends= */ null,
                /* startedAt= */ 0,
                now.epochMillis())));
    return events;
  }

  private Decision signal(BooksCommand.Signal signal) {
    Job job = books.job(signal.job());
    if (job == null) {
      return notFound(signal.job());
    }
    TaskRangeSet tasks =
        new BooksView(books, links)
            .select(job, signal.tasks(), signal.filter())
            .minus(job.waiting());
    if (tasks.isEmpty() && signal.filter().equals(TaskFilter.ANY)) {
      return Decision.refused(
          "not-running", books.home() + "." + job.number() + " has no running tasks");
    }
    if (signal.cancelledBy() == null && hasSignalBacklog(job, tasks)) {
      return Decision.refused(
          "not-running",
          books.home() + "." + job.number() + " has too many signals waiting for its host",
          "try again when the task is running, or cancel it");
    }
    if (tasks.isEmpty() || signal.cancelledBy() == null) {
      return Decision.done(tasks.size(), List.of());
    }
    return Decision.done(
        tasks.size(),
        List.of(
            new BooksEvent.CancelAsked(
                job.number(), tasks.ranges(), signal.cancelledBy(), now.epochMillis())));
  }

  private boolean hasSignalBacklog(Job job, TaskRangeSet tasks) {
    return placedTasks(job, tasks.ranges()).stream()
        .map(task -> new TaskKey(job.number(), task.position()))
        .anyMatch(
            task -> links.pendingOrders().unacknowledgedCount(task) >= PendingOrders.SIGNALS_MAX);
  }

  private FreezeOrders freezeOrders() {
    return new FreezeOrders(books, now);
  }

  /** Returns the selected tasks that are placed on a host. */
  static List<TaskState> placedTasks(Job job, List<Run> tasks) {
    List<Run> selection = selection(job, tasks);
    return job.taskStates().stream()
        .filter(TaskState::isPlaced)
        .filter(taskState ->
            selection.stream().anyMatch(range -> contains(range, taskState.position())))
        .toList();
  }

  private Decision onNoHostFitsImage(BooksCommand.NoHostFitsImage command) {
    Job job = books.job(command.job());
    if (job == null || now.bootMillis() - links.openedMillis() < SUITABLE_HOST_TIMEOUT_MILLIS) {
      return Decision.EMPTY;
    }
    List<BooksEvent> events = new ArrayList<>();
    for (Run range : command.tasks()) {
      for (int position = range.from(); position <= range.to(); position++) {
        TaskState task = job.waiting().contains(position) ? job.taskState(position) : null;
        boolean isOverdue =
            task != null
                && task.requiredMachine() != null
                && now.epochMillis() - task.sinceMillis() >= SUITABLE_HOST_TIMEOUT_MILLIS;
        if (!isOverdue) {
          continue;
        }
        Reason reason = InterruptionReasons.noHostForCheckpoint(command.reason());
        if (job.spec().restartsWhenLost()) {
          events.add(
              new BooksEvent.ImageLost(
                  job.number(), position, task.image().blob(), reason.text(), now.epochMillis()));
        } else {
          events.addAll(
              finishPendingTasks(
                  job,
                  TaskRangeSet.of(List.of(Run.of(position))),
                  Outcome.LOST,
                  Exit.withoutStatus(reason),
                  now));
        }
      }
    }
    return Decision.withoutReply(events);
  }

  private Decision onNoHostLeft(BooksCommand.NoHostLeft noHostLeft) {
    Job job = books.job(noHostLeft.job());
    if (job == null || job.waiting().isEmpty() || noHostLeft.candidates().isEmpty()) {
      return Decision.EMPTY;
    }
    Map<NodeName, HomeLinks.Refusal> refusals = links.refusals(job, now);
    Set<RefusalCode> codes = EnumSet.noneOf(RefusalCode.class);
    for (NodeName node : noHostLeft.candidates()) {
      HomeLinks.Refusal refusal = refusals.get(node);
      codes.add(refusal == null ? RefusalCode.UNKNOWN : refusal.code());
    }
    // A node that lacks the directory or the user is no reason to wait for a mistyped command.
    codes.removeAll(Set.of(RefusalCode.NO_DIRECTORY, RefusalCode.NO_USER));
    if (codes.isEmpty()
        || !Set.of(RefusalCode.NO_COMMAND, RefusalCode.NOT_EXECUTABLE).containsAll(codes)) {
      return Decision.EMPTY;
    }
    boolean isMissingEverywhere = !codes.contains(RefusalCode.NOT_EXECUTABLE);
    String command = job.spec().command().isEmpty() ? "the program" : job.spec().command().get(0);
    if (job.spec().script() != null) {
      command = "the interpreter of " + command;
    }
    List<NodeName> searchedHosts =
        noHostLeft.candidates().stream()
            .filter(node -> refusals.get(node).code() == RefusalCode.NO_COMMAND)
            .toList();
    Exit exit =
        isMissingEverywhere
            ? Exit.code(127).withReason(ExitReasons.commandNotFound(command, searchedHosts))
            : Exit.code(126).withReason(ExitReasons.notExecutable(command, execErrors(refusals)));
    exit = ExitReasons.withUnexportedHint(exit, job.spec());
    return Decision.withoutReply(finishPendingTasks(job, job.waiting(), Outcome.FAILED, exit, now));
  }

  private static Map<NodeName, Reason> execErrors(Map<NodeName, HomeLinks.Refusal> refusals) {
    Map<NodeName, Reason> errors = new HashMap<>();
    refusals.forEach((node, refusal) -> {
      if (refusal.code() == RefusalCode.NOT_EXECUTABLE) {
        errors.put(node, NodeReasons.refused(refusal.code(), refusal.reason()));
      }
    });
    return errors;
  }

  private Decision onImageStored(BooksCommand.ImageStored stored) {
    TaskKey task = books.taskOf(stored.process());
    TaskState taskState = task == null ? null : books.taskState(task);
    boolean isNeeded =
        taskState != null
            && taskState.phase() != TaskState.Phase.ENDED
            && taskState.incarnation() >= stored.incarnation()
            && needsImage(taskState, stored.incarnation(), stored.image());
    if (!isNeeded) {
      return Decision.EMPTY;
    }
    return Decision.withoutReply(
        List.of(
            new BooksEvent.Checkpointed(
                task.job(),
                task.position(),
                stored.incarnation(),
                stored.image(),
                now.epochMillis())));
  }

  private Decision onImageDamaged(BooksCommand.ImageDamaged damaged) {
    TaskKey task = books.taskOf(damaged.process());
    TaskState taskState = task == null ? null : books.taskState(task);
    boolean isLatest = taskState != null && (hasBlob(taskState.checkpoint(), damaged.image()));
    boolean isPrevious = taskState != null && hasBlob(taskState.earlier(), damaged.image());
    if (!isLatest && !isPrevious) {
      return Decision.EMPTY;
    }
    Reason unreadable = InterruptionReasons.checkpointUnreadable(damaged.reason());
    Reason reason =
        isLatest ? InterruptionReasons.withFallback(unreadable, taskState.earlier()) : unreadable;
    return Decision.withoutReply(
        List.of(
            new BooksEvent.ImageLost(
                task.job(), task.position(), damaged.image(), reason.text(), now.epochMillis())));
  }

  private static boolean hasBlob(Image image, Blob blob) {
    return image != null && image.blob().equals(blob);
  }

  /**
   * True if the image is newer than the checkpoint stored at the home, and the task can still
   * resume from it.
   */
  static boolean needsImage(TaskState taskState, int incarnation, Image image) {
    if (image == null || !taskState.canResumeFrom(incarnation, image)) {
      return false;
    }
    Image checkpoint = taskState.checkpoint();
    if (checkpoint == null) {
      return true;
    }
    if (checkpoint.blob().equals(image.blob()) || taskState.checkpointOf() > incarnation) {
      return false;
    }
    return taskState.checkpointOf() < incarnation
        || checkpoint.takenAtMillis() < image.takenAtMillis();
  }

  static List<Run> selection(Job job, List<Run> tasks) {
    if (tasks == null) {
      return List.of(job.allTasks());
    }
    return tasks.stream()
        .filter(range -> range.from() < job.size())
        .map(range -> new Run(range.from(), Math.min(range.to(), job.size() - 1)))
        .toList();
  }

  static boolean contains(Run range, int position) {
    return position >= range.from() && position <= range.to();
  }

  private Decision notFound(long jobNumber) {
    return notFound(books, jobNumber);
  }

  static Decision notFound(Books books, long jobNumber) {
    String id = books.home() + "." + jobNumber;
    // It is unknown whether numbers that a backup restore skipped were ever issued.
    boolean hasExisted =
        jobNumber > 0
            && jobNumber < books.nextJob()
            && !books.backupRecovery().wasSkipped(jobNumber);
    return hasExisted
        ? new Decision(List.of(), HomeMachine.evictedRefusal(new JobId(books.home(), jobNumber)))
        : Decision.refused("not-found", "no such job: " + id, "run 'mosq listall' to see job IDs");
  }

  private Decision alreadyFinished(long jobNumber) {
    return alreadyFinished(books, jobNumber);
  }

  static Decision alreadyFinished(Books books, long jobNumber) {
    return Decision.refused("ended", books.home() + "." + jobNumber + " has already finished");
  }
}
