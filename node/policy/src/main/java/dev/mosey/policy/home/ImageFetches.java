package dev.mosey.policy.home;

import dev.mosey.policy.checkpoint.CheckpointRules;
import dev.mosey.policy.home.books.Books;
import dev.mosey.policy.home.books.TaskKey;
import dev.mosey.policy.home.books.TaskState;
import dev.mosey.policy.home.message.HomeEffect;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.wire.Report;
import dev.mosey.protocol.wire.Report.GuestState;
import java.util.ArrayList;
import java.util.List;

/** Decides which images the home fetches from its hosts, at most one per task at a time. */
final class ImageFetches {
  private final Books books;
  private final HomeLinks links;

  ImageFetches(Books books, HomeLinks links) {
    this.books = books;
    this.links = links;
  }

  /** Returns the fetches to start for the images in the host's latest report. */
  List<HomeEffect> startFetches(HostLink host) {
    List<HomeEffect> fetches = new ArrayList<>();
    for (ProcessId id : host.processes()) {
      TaskKey task = books.taskOf(id);
      TaskState taskState = task == null ? null : books.taskState(task);
      if (taskState == null
          || taskState.cancelled()
          || taskState.phase() == TaskState.Phase.ENDED) {
        continue;
      }
      for (Report.Guest guest : host.guests(id)) {
        Image image = imageOf(guest.state());
        if (HomeCommands.needsImage(taskState, guest.incarnation(), image)
            && taskState.incarnation() >= guest.incarnation()
            && tryStart(task, guest.incarnation(), image)) {
          JobSpec spec = books.job(task.job()).spec();
          boolean isBudgeted =
              guest.state() instanceof GuestState.Running && CheckpointRules.isBudgeted(spec);
          fetches.add(new HomeEffect.FetchImage(id, guest.incarnation(), image, isBudgeted));
        }
      }
    }
    return fetches;
  }

  private static Image imageOf(GuestState state) {
    return switch (state) {
      case GuestState.Running running -> running.checkpoint();
      case GuestState.Left left -> left.image();
      case GuestState.AsksToMove moveRequest -> null;
      case GuestState.Preparing() -> null;
      case GuestState.Refused refused -> null;
      case GuestState.Ended ended -> null;
    };
  }

  /**
   * Marks a fetch as started. Returns false if the task has a fetch in progress or this image has
   * failed too often.
   */
  private boolean tryStart(TaskKey task, int incarnation, Image image) {
    HomeLinks.Fetch previous = links.fetchState(task);
    boolean isSameImage = previous != null && previous.image().equals(image);
    int failures = isSameImage ? previous.failures() : 0;
    if (previous != null && previous.inProgress() || failures >= books.limits().fetchAttempts()) {
      return false;
    }
    links.putFetch(
        task,
        new HomeLinks.Fetch(
            incarnation, image, failures, /* inProgress= */ true, /* failure= */ null));
    return true;
  }

  /** Records the end of a fetch. The failure is null if it has succeeded. */
  void onFetchFinished(ProcessId id, int incarnation, String failure) {
    TaskKey task = books.taskOf(id);
    HomeLinks.Fetch fetch = task == null ? null : links.fetchState(task);
    if (fetch != null && fetch.incarnation() == incarnation) {
      int failures = failure == null ? 0 : fetch.failures() + 1;
      links.putFetch(
          task,
          new HomeLinks.Fetch(
              incarnation, fetch.image(), failures, /* inProgress= */ false, failure));
    }
  }
}
