package dev.mosey.policy.home;

import dev.mosey.policy.end.ExitClassifier;
import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.TaskKey;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.policy.home.message.HomeEffect;
import dev.mosey.policy.lease.ClockReading;
import dev.mosey.policy.reason.NodeReasons;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.Report.GuestState;
import dev.mosey.protocol.wire.Report.RefusalCode;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Set;

/**
 * Records the parts of a host report that are not written to the journal: which attempts have
 * started, refusals, and results for the circuit breaker.
 */
final class HostObservations {
  /** The statuses after SIGHUP, SIGINT, SIGPIPE and SIGTERM, which users and pipelines cause. */
  private static final Set<Integer> INTERRUPTED_STATUSES = Set.of(129, 130, 141, 143);

  private final Books books;
  private final HomeLinks links;
  private final ClockReading now;
  private final List<HomeEffect> effects = new ArrayList<>();

  HostObservations(Books books, HomeLinks links, ClockReading now) {
    this.books = books;
    this.links = links;
    this.now = now;
  }

  /**
   * Records a report in {@link HomeLinks}, and returns the image and input checks that it triggers.
   */
  List<HomeEffect> record(Report report) {
    NodeName node = report.host().node();
    for (Report.Guest guest : report.guests()) {
      TaskKey task = books.taskOf(guest.id(), node);
      TaskState taskState = task == null ? null : books.taskState(task);
      if (taskState == null || taskState.incarnation() != guest.incarnation()) {
        continue;
      }
      links
          .pendingOrders()
          .onReport(task, taskState, guest, now.bootMillis(), books.limits().orderResendMillis());
      switch (guest.state()) {
        case GuestState.Running running -> {
          links.recordStarted(task, guest.incarnation());
          books.index().onTaskRunning(guest.id().jobId());
          links
              .circuitBreaker()
              .onTaskRunning(node, task, links.runMillis(task, taskState, now), now.bootMillis());
        }
        case GuestState.AsksToMove moveRequest -> links.recordStarted(task, guest.incarnation());
        case GuestState.Ended ended -> {
          links.recordStarted(task, guest.incarnation());
          onEnded(task, taskState, node, ended);
        }
        case GuestState.Refused refused -> onRefused(task, taskState, node, refused);
        case GuestState.Preparing() -> {}
        case GuestState.Left left -> {}
      }
    }
    for (TaskKey task : books.placedAt(node)) {
      if (links.isPlacementExpired(books, task, now)) {
        String reason = "the node did not acknowledge " + books.processOf(task);
        long untilMillis = now.bootMillis() + books.limits().retry().avoidNodeMillis();
        links.recordRefusal(
            task.job(), node, new HomeLinks.Refusal(RefusalCode.UNKNOWN, reason, untilMillis));
      }
    }
    return effects;
  }

  private void onRefused(
      TaskKey task, TaskState taskState, NodeName node, GuestState.Refused refused) {
    if (!taskState.holdsHost()) {
      return;
    }
    switch (refused.code()) {
      case NO_DIRECTORY, NO_COMMAND, NOT_EXECUTABLE, NOT_ABLE, NO_SPACE -> {
        if (refused.code() == RefusalCode.NOT_ABLE) {
          recordStartFailure(task, node, refused);
        }
        // Retry these hosts sooner. A host whose disk stays full stops accepting tasks by itself.
        // If the task has run before, the missing command or directory once existed and may return.
        boolean shouldRetrySoon =
            refused.code() == RefusalCode.NO_SPACE || taskState.image() != null;
        long durationMillis =
            shouldRetrySoon
                ? books.limits().retry().avoidNodeMillis()
                : books.limits().refusalMillis();
        avoidHost(task, node, refused, durationMillis);
      }
      case NO_USER -> {
        String user = books.job(task.job()).spec().user();
        long untilMillis = now.bootMillis() + books.limits().refusalMillis();
        links.recordUserRefusal(
            user, node, new HomeLinks.Refusal(refused.code(), refused.why(), untilMillis));
      }
      case NO_IMAGE -> onImageUnavailable(task, taskState, node, refused);
      case RESTORE_FAILED -> onRestoreFailed(task, taskState, node, refused);
      case IMAGE_STALE, FULL, BLOCKED, STALE, STOPPED, UNKNOWN -> {}
    }
  }

  /**
   * Backs off from the host. The circuit breaker ignores the failure, because the task's image
   * caused it.
   */
  private void onRestoreFailed(
      TaskKey task, TaskState taskState, NodeName node, GuestState.Refused refused) {
    if (taskState.resumeFrom() == null) {
      return;
    }
    int failures =
        links.recordRestoreFailure(task, taskState.resumeFrom().blob(), node).countFor(node);
    if (!ReportReconciler.shouldAbandonImage(books, links, task, taskState, now)) {
      long backoffMillis =
          books.limits().retry().avoidNodeMillis()
              << Math.min(failures - 1, RestoreFailures.TRIES_WHILE_WAITING_FOR_SOURCE);
      avoidHost(task, node, refused, Math.min(backoffMillis, books.limits().refusalMillis()));
    }
  }

  /** Stops offering the job to the host for the given time. */
  private void avoidHost(
      TaskKey task, NodeName node, GuestState.Refused refused, long durationMillis) {
    long untilMillis = now.bootMillis() + durationMillis;
    links.recordRefusal(
        task.job(),
        node,
        new HomeLinks.Refusal(
            refused.code(),
            NodeReasons.refusalText(refused, books.job(task.job()).spec()),
            untilMillis));
  }

  private void onImageUnavailable(
      TaskKey task, TaskState taskState, NodeName node, GuestState.Refused refused) {
    Image image = taskState.image();
    boolean isStoredAtHome = image != null && image.at().equals(books.home());
    if (isStoredAtHome && !taskState.hasCheckpoint(image)
        || links.lostInputs().contains(task.job())) {
      return; // The home's copy has since proved corrupt, so the host is not at fault.
    }
    recordStartFailure(task, node, refused);
    links.recordMissingImage(task, image, node);
    if (isStoredAtHome) {
      effects.add(new HomeEffect.CheckImage(books.processOf(task), image));
    }
    List<Blob> inputBlobs = books.job(task.job()).spec().blobs();
    HomeEffect check = new HomeEffect.CheckInputs(task.job(), inputBlobs);
    if (!inputBlobs.isEmpty() && !effects.contains(check)) {
      effects.add(check);
    }
    if (Collections.frequency(links.hostsMissingImage(task), node) > 1) {
      avoidHost(task, node, refused, books.limits().retry().avoidNodeMillis());
    }
  }

  /** Reports a task's exit to the circuit breaker. */
  private void onEnded(TaskKey task, TaskState taskState, NodeName node, GuestState.Ended ended) {
    Exit exit = ended.exit();
    // A task that was cancelled or hit a limit says nothing about the host's health.
    if (!taskState.isPlaced() || taskState.mustStop() || exit.cause() != null) {
      return;
    }
    long runTimeMillis = ended.endedAtMillis() - ended.startedAtMillis();
    if (ExitClassifier.of(exit) == ExitClassifier.SUCCESS
        || !links.circuitBreaker().isImmediateFailure(runTimeMillis)) {
      links.circuitBreaker().recordSuccess(node, task, now.bootMillis());
    } else if (mayIndicateFaultyHost(task, exit)) {
      String reason = books.processOf(task) + " exited with status " + exit.shellStatus();
      links.circuitBreaker().recordFailure(node, task, reason, now.bootMillis());
      if (links.circuitBreaker().awaitsVerdict(node, task.job())
          && runsElsewhere(task.job(), node)) {
        links.circuitBreaker().suspect(node, task.job(), now.bootMillis());
      }
    }
  }

  private boolean runsElsewhere(long job, NodeName node) {
    return books.hosts().stream()
        .filter(host -> !host.equals(node))
        .flatMap(host -> books.placedAt(host).stream())
        .anyMatch(task -> task.job() == job);
  }

  /** A job that is pinned to one host cannot show whether it would succeed on another. */
  private boolean mayIndicateFaultyHost(TaskKey task, Exit exit) {
    return !INTERRUPTED_STATUSES.contains(exit.shellStatus())
        && books.taskState(task).group() == null
        && books.job(task.job()).spec().on().size() != 1;
  }

  private void recordStartFailure(TaskKey task, NodeName node, GuestState.Refused refused) {
    String reason = books.processOf(task) + ": " + refused.why();
    links.circuitBreaker().recordFailure(node, task, reason, now.bootMillis());
  }
}
