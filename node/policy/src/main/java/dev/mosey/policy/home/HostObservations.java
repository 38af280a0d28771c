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

/** What a report says that is not journalled: what ran, and what speaks against its host. */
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

  /** Notes it in the links; returns what is to be looked into. */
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
        // Whose disk stays full lets nobody in, whatever is remembered here. And what has run needs
        // nothing new: what it misses was there, and may come back at any time.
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

  /** The job is not offered to that host for so long. */
  private void rests(TaskKey task, NodeName node, GuestState.Refused refused, long millis) {
    long until = now.bootMillis() + millis;
    links.refused(task.job(), node, new HomeLinks.Refusal(refused.code(), refused.why(), until));
  }

  private void noImage(TaskKey task, TaskState element, NodeName node, GuestState.Refused refused) {
    Image image = element.image();
    boolean atHome = image != null && image.at().equals(books.home());
    if (atHome && !element.keeps(image) || links.lostInputs().has(task.job())) {
      return; // it was found damaged here meanwhile: the host is not to blame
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

  /** What an end says about its host. */
  private void ended(TaskKey task, TaskState element, NodeName node, GuestState.Ended ended) {
    Exit exit = ended.exit();
    // Who was stopped for a limit, or by hand, says nothing.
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
