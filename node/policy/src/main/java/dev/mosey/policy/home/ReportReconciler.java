package dev.mosey.policy.home;

import dev.mosey.policy.end.ExitClassifier;
import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.MemoryRequests;
import dev.mosey.policy.home.books.TaskKey;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.Decision;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.lease.GrantedLeases;
import dev.mosey.policy.reason.ExitReasons;
import dev.mosey.policy.reason.InterruptionReasons;
import dev.mosey.policy.reason.NodeReasons;
import dev.mosey.protocol.event.BooksEvent;
import dev.mosey.protocol.event.BooksEvent.Outcome;
import dev.mosey.protocol.event.BooksEvent.Proof;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.FrozenBy;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Reason;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.Report.GuestState;
import dev.mosey.protocol.wire.Report.OutputEnds;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;

/**
 * Reconciles a host's report with the job records, and produces the resulting events. Only a task's
 * current attempt is considered. {@link OrdersWriter} stops or drops older attempts.
 */
final class ReportReconciler {
  /** The number of retries for a task that exits instead of checkpointing. */
  static final int CHECKPOINT_RETRIES_MAX = 8;

  private final Books books;
  private final HomeLinks links;
  private final ClockReading now;
  private final PartialImages partialImages;
  private final List<BooksEvent> events = new ArrayList<>();

  ReportReconciler(Books books, HomeLinks links, ClockReading now) {
    this.books = books;
    this.links = links;
    this.now = now;
    this.partialImages = new PartialImages(books, links, now);
  }

  Decision decide(Report report) {
    HostId host = report.host();
    Set<TaskKey> reconciledTasks = new HashSet<>();
    for (Report.Guest guest : report.guests()) {
      TaskKey task = books.taskOf(guest.id(), host.node());
      TaskState taskState = task == null ? null : books.taskState(task);
      if (taskState != null && guest.state() instanceof GuestState.Left left && left.cutOff()) {
        clearNodeLoss(task, taskState, guest.incarnation(), host);
      }
      if (taskState != null
          && isCurrentAttempt(taskState, guest, host)
          && reconcileGuest(task, taskState, guest, host)) {
        reconciledTasks.add(task);
      }
    }
    if (!report.partial()) {
      HostLink link = links.host(host.node());
      for (TaskKey task : books.placedAt(host.node())) {
        TaskState taskState = books.taskState(task);
        if (partialImages.awaitsSource(task, taskState)) {
          continue;
        }
        boolean isAuthoritative = isAuthoritative(link, task, taskState);
        if (isAuthoritative
            && taskState.host().session() < host.session()
            && !reconciledTasks.contains(task)) {
          onHostRestarted(task, taskState, link);
        } else if (isAuthoritative && links.isPlacementExpired(books, task, now)) {
          onUnacknowledged(task, taskState, InterruptionReasons.notAcknowledged(host.node()));
        }
      }
    }
    return Decision.withoutReply(events);
  }

  /**
   * Returns the events that record a cancellation made on the host, to be applied before {@link
   * #decide}.
   */
  List<BooksEvent> cancellationOf(Report.Guest guest) {
    boolean isCancelled =
        guest.state() instanceof GuestState.Ended ended
            && ended.exit().cause() == Cause.CANCELLED_ON_HOST;
    TaskKey task = isCancelled ? books.taskOf(guest.id()) : null;
    TaskState taskState = task == null ? null : books.taskState(task);
    if (taskState == null
        || taskState.cancelled()
        || !continuesAttempt(taskState, guest.incarnation())) {
      return List.of();
    }
    List<Run> tasks = List.of(Run.of(task.position()));
    String user = books.job(task.job()).spec().user();
    return new HomeCommands(books, links, now)
        .decide(new BooksCommand.Cancel(task.job(), tasks, user))
        .events();
  }

  /**
   * True if the task is still doing this attempt's work, as opposed to a run that a user requested
   * later.
   */
  private static boolean continuesAttempt(TaskState taskState, int incarnation) {
    return taskState.isPlaced() && taskState.incarnation() == incarnation
        || taskState.arrivedByMigration() && taskState.incarnation() == incarnation + 1
        || taskState.attempts().stream()
            .anyMatch(
                attempt -> attempt.incarnation() == incarnation && attempt.interruption() != null);
  }

  /**
   * True if the guest is the task's current attempt, and the task is on this host or was until its
   * lease expired.
   */
  private static boolean isCurrentAttempt(TaskState taskState, Report.Guest guest, HostId host) {
    return taskState.incarnation() == guest.incarnation()
        && taskState.host() != null
        && taskState.host().node().equals(host.node())
        && taskState.host().session() <= host.session()
        && (taskState.holdsHost()
            || (taskState.phase() == TaskState.Phase.WAITING
                && taskState.lapsed()
                && !wasStoppedAsStale(guest)));
  }

  /** The home's own order to stop a lost attempt says nothing about the task's outcome. */
  private static boolean wasStoppedAsStale(Report.Guest guest) {
    return guest.state() instanceof GuestState.Ended ended
        && ended.exit().cause() == Cause.SUPERSEDED;
  }

  /**
   * Reconciles one guest. Returns true if that produced an event or the guest was carried over from
   * an earlier session.
   */
  private boolean reconcileGuest(
      TaskKey task, TaskState taskState, Report.Guest guest, HostId host) {
    if (MultiNodeAttempts.hasStoppedAsOrdered(task, taskState, guest.state())) {
      emit(task, /* verdict= */ null);
      return true;
    }
    boolean hasFailed =
        guest.state() instanceof GuestState.Refused
            || (guest.state() instanceof GuestState.Left gone && gone.image() == null);
    if (hasFailed && partialImages.awaitsSource(task, taskState)) {
      return true;
    }
    int previousEventCount = events.size();
    switch (guest.state()) {
      case GuestState.Preparing() -> {}
      case GuestState.Running running -> {
        // The guest was handed over to a newer session, or has exited and is still sending its
        // output.
        return taskState.host().session() < host.session();
      }
      case GuestState.AsksToMove moveRequest -> {
        if (taskState.isPlaced() && isAssignedTo(taskState, host)) {
          onMoveRequested(task, taskState, moveRequest);
          // A repeated request yields no event, but proves that the guest survived a handover.
          return true;
        }
      }
      case GuestState.Left left -> onLeft(task, taskState, left, host);
      case GuestState.Refused refused -> onRefused(task, taskState, refused);
      case GuestState.Ended ended -> {
        if (MemoryRequests.usesEstimate(books.job(task.job()).spec())) {
          links.recordMemoryUsage(task.job(), guest.rssBytes());
        }
        onEnded(task, taskState, ended, host);
      }
    }
    return events.size() > previousEventCount;
  }

  private void onHostRestarted(TaskKey task, TaskState taskState, HostLink link) {
    Reason reason = InterruptionReasons.hostRestarted(taskState.host().node());
    if (wasMissedInHandover(task, taskState, link)) {
      emit(
          new Requeue(task, taskState, Proof.REFUSED, reason)
              .resumingFrom(partialImages.resumeFrom(task, taskState)));
    } else {
      onAttemptLost(task, taskState, Proof.HOST_WORD, reason, now.epochMillis());
    }
  }

  /**
   * Handles the restart of a migration's target that {@link #decide} has put off for the source. A
   * host without tasks does not repeat its report.
   */
  void reconcileRestartedTargets() {
    for (NodeName node : books.hosts()) {
      HostLink link = links.host(node);
      for (TaskKey task : books.placedAt(node)) {
        TaskState taskState = books.taskState(task);
        if (link != null
            && taskState.host().session() < link.host().session()
            && taskState.arrivedByMigration()
            && isAuthoritative(link, task, taskState)
            && link.isMissing(books.processOf(task), taskState.incarnation())
            && !partialImages.awaitsSource(task, taskState)) {
          onHostRestarted(task, taskState, link);
        }
      }
    }
  }

  /** A task whose placement is known only from a backup may have migrated since. */
  private boolean isAuthoritative(HostLink link, TaskKey task, TaskState taskState) {
    return !books.backupRecovery().contains(task.job(), taskState.incarnation())
        && (link == null || taskState.host().session() >= link.firstSessionOnMachine());
  }

  /** A daemon hands over every task that it has started, so a missing one never resumed there. */
  private boolean wasMissedInHandover(TaskKey task, TaskState taskState, HostLink link) {
    return link != null
        && link.coversSession(taskState.host())
        && taskState.arrivedByMigration()
        && taskState.image() != null
        && !taskState.cancelled()
        && !mayHaveRun(task, taskState);
  }

  private boolean isAssignedTo(TaskState taskState, HostId host) {
    HostLink link = links.host(host.node());
    return link == null ? taskState.host().equals(host) : link.coversSession(taskState.host());
  }

  private void onMoveRequested(
      TaskKey task, TaskState taskState, GuestState.AsksToMove moveRequest) {
    if (moveRequest.move() <= taskState.move()) {
      return;
    }
    String obstacle = migrationObstacle(taskState, moveRequest.target());
    if (obstacle != null) {
      events.add(
          new BooksEvent.MoveAborted(
              task.job(), task.position(), moveRequest.move(), obstacle, now.epochMillis()));
      return;
    }
    events.add(
        new BooksEvent.Moved(
            task.job(),
            task.position(),
            taskState.host(),
            moveRequest.target(),
            books.backupRecovery().nextIncarnation(task.job(), taskState.incarnation()),
            moveRequest.move(),
            moveRequest.image(),
            moveRequest.reason(),
            moveRequest.predictedGainSeconds(),
            pausedAtMillis(moveRequest),
            now.epochMillis(),
            links.witnessesFor(books.job(task.job()).spec(), moveRequest.target().node())));
  }

  /** Returns the start of a pause on the home's clock, which also times the commit. */
  private long pausedAtMillis(GuestState.AsksToMove request) {
    return request.pausedAtMillis() == 0 || request.pausedMillis() == null
        ? request.pausedAtMillis()
        : now.epochMillis() - request.pausedMillis();
  }

  private String migrationObstacle(TaskState taskState, HostId target) {
    if (taskState.cancelled()) {
      return "the task was cancelled";
    }
    if (taskState.hasFreezeRequest()) {
      return "the task is being frozen";
    }
    if (target.node().equals(taskState.host().node())) {
      return "the task is already on that node";
    }
    return links.isSuperseded(books, target) ? target.node() + " was restarted" : null;
  }

  private void onLeft(TaskKey task, TaskState taskState, GuestState.Left left, HostId host) {
    if (taskState.cancelled()) {
      onCancelled(task, taskState, Proof.HOST_WORD, endedWithoutStatus(left.ends()), host);
      return;
    }
    if (!taskState.isPlaced()) {
      // The task was requeued when its lease expired, and the host may now have a newer image.
      if (left.image() != null
          && HomeCommands.needsImage(taskState, taskState.incarnation(), left.image())) {
        requeueAfterLeaving(task, taskState, left.image(), left);
      }
      return;
    }
    if (left.image() == null && !books.job(task.job()).spec().restartsWhenLost()) {
      finishTask(
          task,
          taskState,
          Outcome.LOST,
          endedWithoutStatus(left.ends(), reasonOf(left, taskState)),
          host);
      return;
    }
    Image resumeImage =
        left.image() != null ? left.image() : partialImages.resumeFrom(task, taskState);
    requeueAfterLeaving(task, taskState, resumeImage, left);
  }

  private Reason reasonOf(GuestState.Left left, TaskState taskState) {
    return left.cutOff() && left.cause() == Cause.LEASE_EXPIRED
        ? InterruptionReasons.leaseNotRenewed(books.home(), taskState.host().node())
        : left.reason();
  }

  private void requeueAfterLeaving(
      TaskKey task, TaskState taskState, Image resumeImage, GuestState.Left left) {
    FrozenBy frozenBy = FreezeOrders.frozenBy(taskState, left.frozen());
    // Back off exponentially, so that the task does not oscillate around the hosts' freeze
    // thresholds.
    boolean isFrozenByHost =
        frozenBy != null
            && frozenBy != FrozenBy.HAND
            && frozenBy != FrozenBy.SLEEP
            && !taskState.hasFreezeRequest();
    long backoffMillis =
        isFrozenByHost ? books.limits().retry().delayMillis(taskState.freezes()) : 0;
    emit(
        new Requeue(task, taskState, Proof.HOST_WORD, reasonOf(left, taskState))
            .resumingFrom(resumeImage)
            .delayedBy(backoffMillis)
            .frozenBy(frozenBy)
            .unsaved(left.image() == null));
  }

  private void onRefused(TaskKey task, TaskState taskState, GuestState.Refused refused) {
    if (taskState.cancelled()) {
      onCancelled(
          task, taskState, Proof.REFUSED, endedWithoutStatus(OutputEnds.NONE), taskState.host());
      return;
    }
    if (!taskState.isPlaced()) {
      return;
    }
    boolean isUnusable =
        refused.code() == RefusalCode.IMAGE_STALE
            || refused.code() == RefusalCode.RESTORE_FAILED
                && shouldAbandonImage(books, links, task, taskState, now);
    if (isUnusable) {
      restartWithoutImage(task, taskState, refused);
      return;
    }
    boolean lacksImage =
        refused.code() == RefusalCode.NO_IMAGE
            && taskState.image() != null
            && !Image.isPartial(taskState.image());
    Image resumeImage =
        lacksImage ? fallbackImage(task, taskState) : partialImages.resumeFrom(task, taskState);
    Reason reason =
        NodeReasons.named(
            taskState.host().node(),
            NodeReasons.refused(
                refused.code(), NodeReasons.refusalText(refused, books.job(task.job()).spec())));
    if (!Objects.equals(resumeImage, taskState.image())) {
      reason = InterruptionReasons.withFallback(reason, resumeImage);
    }
    emit(new Requeue(task, taskState, Proof.REFUSED, reason).resumingFrom(resumeImage));
  }

  /** True if restoring the task's image has failed too often to try again. */
  static boolean shouldAbandonImage(
      Books books, HomeLinks links, TaskKey task, TaskState taskState, ClockReading now) {
    RestoreFailures failures = links.restoreFailures(task);
    NodeName host = taskState.host().node();
    NodeName source = taskState.lastRanOn();
    boolean waitsForSource =
        source != null
            && !source.equals(host)
            && links.hasReportedRecently(source, books.limits(), now);
    return failures != null && failures.isExhausted(host, waitsForSource);
  }

  /**
   * Does not fall back to an earlier checkpoint, because the task's files have changed even more
   * since then.
   */
  private void restartWithoutImage(TaskKey task, TaskState taskState, GuestState.Refused refused) {
    Reason reason = InterruptionReasons.restoreFailed(taskState.host().node(), refused.why());
    if (books.job(task.job()).spec().restartsWhenLost()) {
      emit(new Requeue(task, taskState, Proof.REFUSED, reason));
    } else {
      finishAsLost(task, taskState, reason);
    }
  }

  /**
   * Chooses the image to use after a host could not fetch one. The fallbacks are the home's
   * checkpoint, then after repeated failures the previous checkpoint, then null for a restart.
   */
  private Image fallbackImage(TaskKey task, TaskState taskState) {
    Image checkpoint = taskState.checkpoint();
    boolean usedHomeCheckpoint = checkpoint != null && checkpoint.equals(taskState.image());
    if (!usedHomeCheckpoint) {
      return checkpoint;
    }
    return links.hostsMissingImage(task).size() < HomeLinks.IMAGE_REFUSALS_MAX
        ? checkpoint
        : taskState.earlier();
  }

  private void onEnded(
      TaskKey task, TaskState taskState, GuestState.Ended reportedState, HostId host) {
    JobSpec spec = books.job(task.job()).specOf(task.position());
    boolean needsFiles = spec.staging() != null && spec.staging().required() != null;
    Exit exit =
        needsFiles ? ExitClassifier.requireFiles(reportedState.exit()) : reportedState.exit();
    if (task.share() > 0) {
      exit = MultiNodeAttempts.asFailure(exit, host.node());
    }
    if (exit.cause() == Cause.TIME_LIMIT && spec.timeLimitMillis() > 0) {
      exit = exit.withReason(ExitReasons.timeLimit(spec.timeLimitMillis()));
    }
    GuestState.Ended ended =
        new GuestState.Ended(
            exit,
            reportedState.ends(),
            reportedState.startedAtMillis(),
            reportedState.endedAtMillis(),
            reportedState.files());
    ExitClassifier classification = ExitClassifier.of(exit);
    if (taskState.cancelled()) {
      onCancelled(task, taskState, Proof.HOST_WORD, ended, host);
    } else if (classification == ExitClassifier.SUCCESS) {
      finishTask(task, taskState, Outcome.DONE, ended, host);
    } else if (taskState.failures() < retryLimit(spec, exit)) {
      boolean isTransient = classification == ExitClassifier.TRANSIENT_FAILURE;
      Reason reason = InterruptionReasons.failed(host.node(), ExitClassifier.forDisplay(exit));
      Image resumeImage = isTransient ? partialImages.resumeFrom(task, taskState) : null;
      long backoffMillis = books.limits().retry().delayMillis(taskState.failures());
      emit(
          new Requeue(task, taskState, Proof.HOST_WORD, reason)
              .resumingFrom(resumeImage)
              .asFailure()
              .delayedBy(backoffMillis));
    } else {
      finishTask(task, taskState, Outcome.FAILED, ended, host);
    }
  }

  /**
   * Returns the retry limit for an exit. A task that ran out of memory may succeed elsewhere, but
   * is limited like a poison task so that it cannot exhaust host after host. A task that was asked
   * to checkpoint before it was ready also gets a few retries.
   */
  private int retryLimit(JobSpec spec, Exit exit) {
    boolean isRetryable =
        ExitClassifier.of(exit) == ExitClassifier.TRANSIENT_FAILURE && spec.restartsWhenLost();
    int retriesMin =
        exit.cause() == Cause.NOT_SAVED ? CHECKPOINT_RETRIES_MAX : books.limits().poisonAfter() - 1;
    return isRetryable ? Math.max(spec.retries(), retriesMin) : spec.retries();
  }

  /** Clears a node loss counted against the task, because the host was only partitioned. */
  private void clearNodeLoss(TaskKey task, TaskState taskState, int incarnation, HostId host) {
    boolean hasLoss =
        taskState.losses().stream()
            .anyMatch(loss -> loss.incarnation() == incarnation && loss.node().equals(host.node()));
    if (hasLoss) {
      events.add(
          new BooksEvent.Cleared(task.job(), task.position(), incarnation, now.epochMillis()));
    }
  }

  /**
   * Requeues or finishes a task whose current attempt is known to have stopped without reporting an
   * exit.
   *
   * @param hostLostAt when the host was lost, in epoch milliseconds; 0 if it was not
   */
  void onAttemptLost(
      TaskKey task, TaskState taskState, Proof proof, Reason reason, long hostLostAt) {
    if (taskState.cancelled()) {
      onCancelled(task, taskState, proof, endedWithoutStatus(OutputEnds.NONE), taskState.host());
    } else if (books.job(task.job()).spec().restartsWhenLost()) {
      long lossAtMillis =
          mayHaveRun(task, taskState) && books.limits().poisonAfter() > 0 ? hostLostAt : 0;
      emit(
          new Requeue(task, taskState, proof, reason)
              .resumingFrom(partialImages.resumeFrom(task, taskState))
              .withHostLostAt(lossAtMillis));
    } else {
      finishAsLost(task, taskState, reason);
    }
  }

  /**
   * Handles a placement that the host never acknowledged. A task that never ran is requeued even if
   * its job forbids restarts.
   */
  private void onUnacknowledged(TaskKey task, TaskState taskState, Reason reason) {
    if (taskState.cancelled() || mayHaveRun(task, taskState)) {
      onAttemptLost(task, taskState, Proof.LEASE_LAPSED, reason, /* hostLostAt= */ 0);
    } else {
      emit(
          new Requeue(task, taskState, Proof.LEASE_LAPSED, reason)
              .resumingFrom(partialImages.resumeFrom(task, taskState)));
    }
  }

  /**
   * True if the host reported that the attempt started, or could have done so before the job
   * records were reopened.
   */
  private boolean mayHaveRun(TaskKey task, TaskState taskState) {
    GrantedLeases.Grant grant = links.leases().latestGrant(task, taskState.incarnation());
    boolean isPlacedSinceOpen = grant != null && grant.placedMillis() != Long.MIN_VALUE;
    return !isPlacedSinceOpen || links.hasRun(task, taskState.incarnation());
  }

  List<BooksEvent> events() {
    return events;
  }

  private void emit(Requeue requeue) {
    emit(requeue.task(), requeue.toEvent(now.epochMillis()));
  }

  /** Ends the attempt or, if it has several nodes, only this node's share. */
  private void emit(TaskKey task, BooksEvent verdict) {
    events.add(
        books.taskState(task).group() == null
            ? verdict
            : new BooksEvent.ShareEnded(task.job(), task.position(), task.share(), verdict));
  }

  /**
   * Converts the start time to the home's clock, because the host's may be minutes off. Returns 0
   * if the task never started.
   */
  private long localStartMillis(GuestState.Ended ended) {
    long runTimeMillis = ended.endedAtMillis() - ended.startedAtMillis();
    return ended.startedAtMillis() == 0 ? 0 : now.epochMillis() - Math.max(0, runTimeMillis);
  }

  /**
   * Builds the final state of an attempt for which only the output offsets and a reason are known.
   */
  private static GuestState.Ended endedWithoutStatus(OutputEnds outputEnds, Reason reason) {
    return new GuestState.Ended(
        reason == null ? null : Exit.withoutStatus(reason),
        outputEnds,
        /* startedAtMillis= */ 0,
        /* endedAtMillis= */ 0);
  }

  private static GuestState.Ended endedWithoutStatus(OutputEnds outputEnds) {
    return endedWithoutStatus(outputEnds, /* reason= */ null);
  }

  /** Finishes a task that the user cancelled, or requeues it if the user requested a restart. */
  private void onCancelled(
      TaskKey task, TaskState taskState, Proof proof, GuestState.Ended ended, HostId host) {
    if (taskState.again()) {
      emit(Requeue.requestedByUser(task, taskState, proof));
    } else {
      finishTask(task, taskState, Outcome.CANCELLED, ended, host);
    }
  }

  /** Finishes a task that may not restart and whose host has reported no output offsets. */
  private void finishAsLost(TaskKey task, TaskState taskState, Reason reason) {
    GuestState.Ended ended = endedWithoutStatus(OutputEnds.NONE, reason);
    finishTask(task, taskState, Outcome.LOST, ended, taskState.host());
  }

  private void finishTask(
      TaskKey task, TaskState taskState, Outcome outcome, GuestState.Ended ended, HostId host) {
    boolean hasResultFiles =
        ended.files() != null && books.job(task.job()).spec().staging() != null;
    long ageMillis = exitAgeMillis(taskState, ended, host);
    long startMillis = localStartMillis(ended) - ageMillis;
    emit(
        task,
        new BooksEvent.Ended(
            task.job(),
            List.of(Run.of(task.position())),
            outcome,
            ended.exit() == null ? null : ExitClassifier.forDisplay(ended.exit()),
            taskState.incarnation(),
            host,
            ended.ends(),
            taskState.movesCount() > 0
                ? firstStartMillis(task, taskState, startMillis)
                : startMillis,
            now.epochMillis(),
            hasResultFiles ? ended.files().blob() : null,
            /* delivery= */ null,
            ageMillis == 0 ? null : now.epochMillis() - ageMillis));
  }

  /** Whatever the host's clock says, a task cannot have started before its placement. */
  private long exitAgeMillis(TaskState taskState, GuestState.Ended ended, HostId host) {
    HostLink link = ended.startedAtMillis() == 0 ? null : links.host(host.node());
    if (link == null) {
      return 0;
    }
    long placedMillis =
        taskState.isPlaced() || taskState.attempts().isEmpty()
            ? taskState.hostSinceMillis()
            : taskState.attempts().getLast().startedAtMillis();
    long startMillis = Math.max(placedMillis, ended.startedAtMillis());
    return link.exitAgeMillis(localStartMillis(ended) - startMillis, now.bootMillis());
  }

  /** Returns a migrated task's start time, so that its run time excludes any wait for the home. */
  private long firstStartMillis(TaskKey task, TaskState taskState, long lastStartMillis) {
    long earlierHostsMillis = taskState.hostSinceMillis() - taskState.sinceMillis();
    return Math.max(
        now.epochMillis() - links.runMillis(task, taskState, now),
        lastStartMillis - earlierHostsMillis);
  }
}
