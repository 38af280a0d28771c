package dev.mosey.policy.home;

import dev.mosey.policy.end.ExitClassifier;
import dev.mosey.policy.lease.ClockReading;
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

/**
 * Records the parts of a host report that are not written to the journal: which attempts have
 * started, refusals, and results for the circuit breaker.
 */
final class HostObservations {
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
  List<HomeEffect> note(Report report) {
    NodeName node = report.host().node();
    for (Report.Guest guest : report.guests()) {
      TaskKey task = books.taskOf(guest.id());
      TaskState element = task == null ? null : books.elementOf(task);
      if (element == null || element.incarnation() != guest.incarnation()) {
        continue;
      }
      switch (guest.state()) {
        case GuestState.Running running -> {
          links.ran(task, guest.incarnation());
          links.trust().runs(node, task, now.bootMillis());
        }
        case GuestState.AsksToMove asks -> links.ran(task, guest.incarnation());
        case GuestState.Ended ended -> {
          links.ran(task, guest.incarnation());
          ended(task, element, node, ended);
        }
        case GuestState.Refused refused -> refused(task, element, node, refused);
        case GuestState.Preparing() -> {}
        case GuestState.Left left -> {}
      }
    }
    for (TaskKey task : books.placedAt(node)) {
      if (links.isGivenUp(books, task, now)) {
        String why = "the node did not acknowledge " + books.processOf(task);
        long until = now.bootMillis() + books.limits().retry().elsewhereMillis();
        links.refused(task.job(), node, new HomeLinks.Refusal(RefusalCode.UNKNOWN, why, until));
      }
    }
    return effects;
  }

  private void refused(TaskKey task, TaskState element, NodeName node, GuestState.Refused refused) {
    if (!element.isPlaced()) {
      return;
    }
    switch (refused.code()) {
      case NO_DIRECTORY, NO_COMMAND, NOT_EXECUTABLE, NOT_ABLE, NO_SPACE -> {
        if (refused.code() == RefusalCode.NOT_ABLE) {
          failedToStart(task, node, refused);
        }
        // Retry these cases sooner. A host whose disk stays full stops accepting tasks by itself. A
        // task that has run before lacks something that once existed and may return at any time.
        boolean soon = refused.code() == RefusalCode.NO_SPACE || element.image() != null;
        long millis =
            soon ? books.limits().retry().elsewhereMillis() : books.limits().refusalMillis();
        rests(task, node, refused, millis);
      }
      case NO_USER -> {
        String user = books.job(task.job()).spec().user();
        long until = now.bootMillis() + books.limits().refusalMillis();
        links.lacksUser(user, node, new HomeLinks.Refusal(refused.code(), refused.why(), until));
      }
      case NO_IMAGE -> noImage(task, element, node, refused);
      case RESTORE_FAILED -> restoreFailed(task, element, node, refused);
      case IMAGE_STALE, FULL, BLOCKED, STALE, STOPPED, UNKNOWN -> {}
    }
  }

  /** The cause lies with the task's image, so it does not count against the host. */
  private void restoreFailed(
      TaskKey task, TaskState element, NodeName node, GuestState.Refused refused) {
    if (element.resumeFrom() == null) {
      return;
    }
    int failures = links.restoreFailed(task, element.resumeFrom().blob(), node).of(node);
    if (!ReportReconciler.givesUpImage(books, links, task, element, now)) {
      long pause =
          books.limits().retry().elsewhereMillis()
              << Math.min(failures - 1, RestoreFailures.TRIES_WHILE_WAITING_FOR_SOURCE);
      rests(task, node, refused, Math.min(pause, books.limits().refusalMillis()));
    }
  }

  /** Stops offering the job to the host for the given time. */
  private void rests(TaskKey task, NodeName node, GuestState.Refused refused, long millis) {
    long until = now.bootMillis() + millis;
    links.refused(task.job(), node, new HomeLinks.Refusal(refused.code(), refused.why(), until));
  }

  private void noImage(TaskKey task, TaskState element, NodeName node, GuestState.Refused refused) {
    Image image = element.image();
    boolean atHome = image != null && image.at().equals(books.home());
    if (atHome && !element.keeps(image) || links.lostInputs().has(task.job())) {
      return; // The home's copy has since proved corrupt, so the host is not at fault.
    }
    failedToStart(task, node, refused);
    links.lackedImage(task, image, node);
    if (atHome) {
      effects.add(new HomeEffect.CheckImage(books.processOf(task), image));
    }
    List<Blob> named = books.job(task.job()).spec().blobs();
    HomeEffect check = new HomeEffect.CheckInputs(task.job(), named);
    if (!named.isEmpty() && !effects.contains(check)) {
      effects.add(check);
    }
    if (Collections.frequency(links.noImage(task), node) > 1) {
      rests(task, node, refused, books.limits().retry().elsewhereMillis());
    }
  }

  /** Reports a task's exit to the circuit breaker. */
  private void ended(TaskKey task, TaskState element, NodeName node, GuestState.Ended ended) {
    Exit exit = ended.exit();
    // A task that was cancelled or hit a limit says nothing about the host's health.
    if (!element.isPlaced() || element.cancelled() || exit.cause() != null) {
      return;
    }
    long ran = ended.endedAtMillis() - ended.startedAtMillis();
    if (ExitClassifier.of(exit) == ExitClassifier.GOOD || !links.trust().isAtOnce(ran)) {
      links.trust().wentWell(node, task, now.bootMillis());
    } else {
      String why = books.processOf(task) + " exited with status " + exit.shellStatus();
      links.trust().failed(node, task, why, now.bootMillis());
    }
  }

  private void failedToStart(TaskKey task, NodeName node, GuestState.Refused refused) {
    String why = books.processOf(task) + ": " + refused.why();
    links.trust().failed(node, task, why, now.bootMillis());
  }
}
