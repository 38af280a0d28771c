package dev.mosey.policy.home;

import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.reason.ExitReasons;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.policy.reason.PendingReasons;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Outcome;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;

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
      case BooksCommand.Hold(long number) -> hold(number, true);
      case BooksCommand.Release(long number) -> hold(number, false);
      case BooksCommand.Prioritise(long number, int priority) ->
          order(number, job -> new BooksEvent.Ordered(number, priority, job.number()));
      case BooksCommand.Advance(long number) ->
          order(number, job -> new BooksEvent.Ordered(number, job.priority(), firstRank(books)));
      case BooksCommand.Retard(long number) ->
          order(
              number, job -> new BooksEvent.Ordered(number, job.priority(), books.lastRank() + 1));
      case BooksCommand.RunNow(long number) -> runNow(number);
      case BooksCommand.Retry retry -> retry(retry);
      case BooksCommand.Signal signal -> running(signal.job(), signal.tasks());
      case BooksCommand.Freeze(long number, var tasks) -> freezing().freeze(number, tasks);
      case BooksCommand.Thaw(long number, var tasks) -> freezing().thaw(number, tasks);
      case BooksCommand.Save save -> freezing().save(save);
      case BooksCommand.Place place -> new PlacementCheck(books, links, now).decide(place);
      case BooksCommand.NoHostLeft none -> noHostLeft(none);
      case BooksCommand.NoHostFitsImage none -> noHostFitsImage(none);
      case BooksCommand.HostReport(var report) ->
          new ReportReconciler(books, links, now).decide(report);
      case BooksCommand.ImageKept kept -> imageKept(kept);
      case BooksCommand.ImageNotKept notKept -> Decision.NOTHING;
      case BooksCommand.ImageDamaged damaged -> imageDamaged(damaged);
      case BooksCommand.InputLost lost -> Decision.NOTHING;
      case BooksCommand.Delivered told -> links.deliveries().decide(told, books, now.epochMillis());
      case BooksCommand.Forget(var node) -> new LeaseExpiry(books, links, now).forget(node);
      case BooksCommand.Trust trust -> Decision.done(0, List.of());
      case BooksCommand.DependencyEnded ended -> Decision.NOTHING;
      case BooksCommand.Tick() -> new LeaseExpiry(books, links, now).tick();
    };
  }

  private Decision open(BooksCommand.Open open) {
    boolean first = books.storeId() == null;
    boolean raise = !first && (open.newEpoch() || !open.storeId().equals(books.id().storeId()));
    long epoch = first ? 1 : books.id().epoch() + (raise ? 1 : 0);
    if (raise && open.newEpoch()) {
      // Two independent restores of one backup must not get the same epoch.
      epoch = Math.max(epoch, now.epochMillis() / 1000);
    }
    long opening = first ? 1 : books.id().opening() + 1;
    long at = now.epochMillis();
    // After a failed write the same session reopens the records, and must not skip ahead a second
    // time.
    boolean again = open.by().equals(books.openedBy());
    if (!raise || !open.fromBackup() || again) {
      return Decision.done(
          0, List.of(new BooksEvent.Opened(epoch, opening, open.storeId(), open.by(), at)));
    }
    BooksLimits.Backup jump = books.limits().backup();
    List<BooksEvent> events = new ArrayList<>();
    events.add(
        new BooksEvent.Opened(
            epoch,
            opening,
            open.storeId(),
            open.by(),
            at,
            books.nextJob() + jump.jobs(),
            highestIncarnation() + jump.attempts()));
    for (Job job : books.jobs()) {
      if (job.waiting().isEmpty()) {
        continue;
      }
      if (job.spec().attached() != null) {
        Exit why = Exit.withoutStatus(ExitReasons.CLIENT_GONE_AFTER_BACKUP);
        events.addAll(endWaiting(job, job.waiting(), Outcome.LOST, why, now));
      } else if (!job.spec().restartsWhenLost()) {
        // The job may already have run to completion after the backup was taken.
        events.add(new BooksEvent.Held(job.number(), at, null, PendingReasons.MAY_HAVE_RUN.text()));
      }
    }
    return Decision.done(0, events);
  }

  private int highestIncarnation() {
    int highest = books.fromBackup().leastIncarnation();
    for (Job job : books.jobs()) {
      for (TaskState element : job.elements()) {
        highest = Math.max(highest, element.incarnation());
      }
      for (RecordedExit ending : job.endings().keySet()) {
        highest = Math.max(highest, ending.incarnation());
      }
    }
    return highest;
  }

  private interface ToEvent {
    BooksEvent of(Job job);
  }

  private Decision order(long number, ToEvent event) {
    Job job = books.job(number);
    if (job == null) {
      return notFound(number);
    }
    if (job.isEnded()) {
      return ended(number);
    }
    if (event.of(job) instanceof BooksEvent.Ordered o && (o.priority() < 0)) {
      return Decision.refused("bad-request", "invalid priority: " + o.priority(), "use 0 or more");
    }
    return Decision.done(job.size(), List.of(event.of(job)));
  }

  private static long firstRank(Books books) {
    return Math.min(books.firstRank(), 0) - 1;
  }

  private Decision hold(long number, boolean hold) {
    Job job = books.job(number);
    if (job == null) {
      return notFound(number);
    }
    if (job.isEnded()) {
      return ended(number);
    }
    if (hold ? job.isHeld() : !isHeldAtAll(job)) {
      return Decision.done(job.waiting().size(), List.of());
    }
    BooksEvent event =
        hold
            ? new BooksEvent.Held(number, now.epochMillis())
            : new BooksEvent.Released(number, now.epochMillis());
    return Decision.done(job.waiting().size(), List.of(event));
  }

  /** True if releasing the job would change anything. */
  private static boolean isHeldAtAll(Job job) {
    return job.isHeld()
        || job.elements().stream().anyMatch(e -> !e.losses().isEmpty() || e.frozen() != null);
  }

  private Decision runNow(long number) {
    Job job = books.job(number);
    if (job == null) {
      return notFound(number);
    }
    if (job.isEnded()) {
      return ended(number);
    }
    List<BooksEvent> events = new ArrayList<>();
    if (job.isHeld() || !job.heldBack().isEmpty() || !job.resting().isEmpty()) {
      events.add(new BooksEvent.Released(number, now.epochMillis()));
    }
    events.add(startNow(books, number));
    return Decision.done(job.waiting().size(), events);
  }

  /**
   * Returns the event that starts a job immediately, encoded as priority 0 and a negative rank; see
   * {@link Job#runsNow}.
   */
  static BooksEvent startNow(Books books, long number) {
    return new BooksEvent.Ordered(number, 0, firstRank(books));
  }

  private Decision cancel(BooksCommand.Cancel cancel) {
    Job job = books.job(cancel.job());
    if (job == null) {
      return notFound(cancel.job());
    }
    List<Run> selection = selection(job, cancel.tasks());
    TaskRangeSet toEnd = new TaskRangeSet();
    TaskRangeSet toAsk = new TaskRangeSet();
    for (Run run : selection) {
      job.waiting().within(run).forEach(toEnd::add);
      job.waiting().within(run).forEach(toAsk::add);
    }
    for (TaskState element : job.elements()) {
      boolean asked = selection.stream().anyMatch(run -> contains(run, element.position()));
      boolean ends = element.cancelled() && !element.again();
      if (asked && element.isPlaced() && !ends && !cancel.waitingOnly()) {
        toAsk.add(element.position());
      }
    }
    if (toAsk.isEmpty()) {
      return Decision.done(0, List.of());
    }
    List<BooksEvent> events = new ArrayList<>();
    events.add(
        new BooksEvent.CancelAsked(job.number(), toAsk.runs(), cancel.user(), now.epochMillis()));
    events.addAll(endWaiting(job, toEnd, Outcome.CANCELLED, null, now));
    return Decision.done(toAsk.size(), events);
  }

  /** Returns the events that finish pending tasks, one per distinct attempt number. */
  static List<BooksEvent> endWaiting(
      Job job, TaskRangeSet tasks, Outcome outcome, Exit exit, ClockReading now) {
    TaskRangeSet untouched = tasks.copy();
    Map<Integer, TaskRangeSet> byIncarnation = new TreeMap<>();
    for (TaskState element : job.elements()) {
      if (tasks.contains(element.position())) {
        untouched.remove(element.position());
        byIncarnation
            .computeIfAbsent(element.incarnation(), i -> new TaskRangeSet())
            .add(element.position());
      }
    }
    if (!untouched.isEmpty()) {
      byIncarnation.computeIfAbsent(0, i -> new TaskRangeSet());
      untouched.runs().forEach(byIncarnation.get(0)::add);
    }
    List<BooksEvent> events = new ArrayList<>();
    byIncarnation.forEach(
        (incarnation, runs) ->
            events.add(
                new BooksEvent.Ended(
                    job.number(),
                    runs.runs(),
                    outcome,
                    exit,
                    incarnation,
                    null,
                    null,
                    0,
                    now.epochMillis())));
    return events;
  }

  private Decision retry(BooksCommand.Retry retry) {
    Job job = books.job(retry.job());
    if (job == null) {
      return notFound(retry.job());
    }
    if (job.spec().attached() != null) {
      return Decision.refused(
          "not-attached",
          "cannot retry " + books.home() + "." + job.number() + ": the job was started by mosrun",
          "run the mosrun command again");
    }
    Predicate<Outcome> wanted =
        outcome -> !retry.failedOnly() || outcome == Outcome.FAILED || outcome == Outcome.LOST;
    List<Run> selection = selection(job, retry.tasks());
    TaskRangeSet again = new TaskRangeSet();
    job.endings()
        .forEach(
            (ending, runs) -> {
              if (wanted.test(ending.outcome())) {
                selection.forEach(run -> runs.within(run).forEach(again::add));
              }
            });
    for (TaskState element : job.elements()) {
      boolean asked = selection.stream().anyMatch(run -> contains(run, element.position()));
      boolean ended = element.ending() != null && wanted.test(element.ending().outcome());
      if (asked && (ended || retry.running() && element.isPlaced() && !element.again())) {
        again.add(element.position());
      }
    }
    if (again.isEmpty()) {
      return Decision.done(0, List.of());
    }
    if (books.liveTasks() + again.size() > books.limits().tasksMax()) {
      return Decision.refused(
          "too-many",
          "the queue of " + books.home() + " is full: " + books.liveTasks() + " tasks",
          "wait until some tasks have finished");
    }
    return Decision.done(
        again.size(),
        List.of(
            new BooksEvent.Retried(
                job.number(), again.runs(), now.epochMillis(), retry.running() ? true : null)));
  }

  private Decision running(long number, List<Run> tasks) {
    Job job = books.job(number);
    if (job == null) {
      return notFound(number);
    }
    int count = placed(job, tasks).size();
    if (count == 0) {
      return Decision.refused(
          "not-running", books.home() + "." + number + " has no running tasks", null);
    }
    return Decision.done(count, List.of());
  }

  private FreezeOrders freezing() {
    return new FreezeOrders(books, now);
  }

  /** Returns the selected tasks that are placed on a host. */
  static List<TaskState> placed(Job job, List<Run> tasks) {
    List<Run> selection = selection(job, tasks);
    return job.elements().stream()
        .filter(TaskState::isPlaced)
        .filter(e -> selection.stream().anyMatch(run -> contains(run, e.position())))
        .toList();
  }

  private Decision noHostFitsImage(BooksCommand.NoHostFitsImage none) {
    Job job = books.job(none.job());
    if (job == null || now.bootMillis() - links.openedMillis() < SUITABLE_HOST_TIMEOUT_MILLIS) {
      return Decision.NOTHING;
    }
    List<BooksEvent> events = new ArrayList<>();
    for (Run run : none.tasks()) {
      for (int position = run.from(); position <= run.to(); position++) {
        TaskState task = job.waiting().contains(position) ? job.element(position) : null;
        boolean isOverdue =
            task != null
                && task.needs() != null
                && now.epochMillis() - task.sinceMillis() >= SUITABLE_HOST_TIMEOUT_MILLIS;
        if (!isOverdue) {
          continue;
        }
        Reason why = InterruptionReasons.noHostForCheckpoint(none.why());
        if (job.spec().restartsWhenLost()) {
          events.add(
              new BooksEvent.ImageLost(
                  job.number(), position, task.image().blob(), why.text(), now.epochMillis()));
        } else {
          events.addAll(
              endWaiting(
                  job,
                  TaskRangeSet.of(List.of(Run.of(position))),
                  Outcome.LOST,
                  Exit.withoutStatus(why),
                  now));
        }
      }
    }
    return new Decision(events, null);
  }

  private Decision noHostLeft(BooksCommand.NoHostLeft none) {
    Job job = books.job(none.job());
    if (job == null || job.waiting().isEmpty() || none.candidates().isEmpty()) {
      return Decision.NOTHING;
    }
    Map<NodeName, HomeLinks.Refusal> refusals = links.refusals(job, now);
    boolean missing = true;
    for (NodeName node : none.candidates()) {
      HomeLinks.Refusal refusal = refusals.get(node);
      RefusalCode code = refusal == null ? RefusalCode.UNKNOWN : refusal.code();
      if (code != RefusalCode.NO_COMMAND && code != RefusalCode.NOT_EXECUTABLE) {
        return Decision.NOTHING;
      }
      missing &= code == RefusalCode.NO_COMMAND;
    }
    String command = job.spec().command().isEmpty() ? "" : job.spec().command().get(0);
    Exit exit =
        missing
            ? Exit.code(127).withReason(ExitReasons.commandNotFound(command))
            : Exit.code(126).withReason(ExitReasons.notExecutable(command));
    return new Decision(endWaiting(job, job.waiting(), Outcome.FAILED, exit, now), null);
  }

  private Decision imageKept(BooksCommand.ImageKept kept) {
    TaskKey task = books.taskOf(kept.process());
    TaskState element = task == null ? null : books.elementOf(task);
    boolean wanted =
        element != null
            && element.phase() != TaskState.Phase.ENDED
            && element.incarnation() >= kept.incarnation()
            && needs(element, kept.incarnation(), kept.image());
    if (!wanted) {
      return Decision.NOTHING;
    }
    return new Decision(
        List.of(
            new BooksEvent.Checkpointed(
                task.job(), task.position(), kept.incarnation(), kept.image(), now.epochMillis())),
        null);
  }

  private Decision imageDamaged(BooksCommand.ImageDamaged damaged) {
    TaskKey task = books.taskOf(damaged.process());
    TaskState element = task == null ? null : books.elementOf(task);
    boolean kept = element != null && (is(element.checkpoint(), damaged.image()));
    boolean earlier = element != null && is(element.earlier(), damaged.image());
    if (!kept && !earlier) {
      return Decision.NOTHING;
    }
    Reason unreadable = InterruptionReasons.checkpointUnreadable(damaged.why());
    Reason why =
        kept ? InterruptionReasons.withFallback(unreadable, element.earlier()) : unreadable;
    return new Decision(
        List.of(
            new BooksEvent.ImageLost(
                task.job(), task.position(), damaged.image(), why.text(), now.epochMillis())),
        null);
  }

  private static boolean is(Image image, Blob blob) {
    return image != null && image.blob().equals(blob);
  }

  /**
   * True if the image is newer than the checkpoint stored at the home, and the task can still
   * resume from it.
   */
  static boolean needs(TaskState element, int incarnation, Image image) {
    if (image == null || !element.leadsOn(incarnation, image)) {
      return false;
    }
    Image kept = element.checkpoint();
    if (kept == null) {
      return true;
    }
    if (kept.blob().equals(image.blob()) || element.checkpointOf() > incarnation) {
      return false;
    }
    return element.checkpointOf() < incarnation || kept.takenAtMillis() < image.takenAtMillis();
  }

  static List<Run> selection(Job job, List<Run> tasks) {
    if (tasks == null) {
      return List.of(job.whole());
    }
    return tasks.stream()
        .filter(run -> run.from() < job.size())
        .map(run -> new Run(run.from(), Math.min(run.to(), job.size() - 1)))
        .toList();
  }

  static boolean contains(Run run, int position) {
    return position >= run.from() && position <= run.to();
  }

  private Decision notFound(long number) {
    return notFound(books, number);
  }

  static Decision notFound(Books books, long number) {
    String id = books.home() + "." + number;
    // It is unknown whether numbers that a backup restore skipped were ever issued.
    boolean was = number > 0 && number < books.nextJob() && !books.fromBackup().skipped(number);
    return Decision.refused(
        was ? "ended" : "not-found",
        was ? id + " has finished and is no longer in the queue" : "no such job: " + id,
        was ? "submit the job again" : "run 'mosq listall' to see job IDs");
  }

  private Decision ended(long number) {
    return ended(books, number);
  }

  static Decision ended(Books books, long number) {
    return Decision.refused("ended", books.home() + "." + number + " has already finished", null);
  }
}
