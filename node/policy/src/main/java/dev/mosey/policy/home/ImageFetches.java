package dev.mosey.policy.home;

import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Image;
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
  List<HomeEffect> of(HostLink host) {
    List<HomeEffect> fetches = new ArrayList<>();
    for (ProcessId id : host.processes()) {
      TaskKey task = books.taskOf(id);
      TaskState element = task == null ? null : books.elementOf(task);
      if (element == null || element.cancelled() || element.phase() == TaskState.Phase.ENDED) {
        continue;
      }
      for (Report.Guest guest : host.guests(id)) {
        Image image = image(guest.state());
        if (HomeCommands.needs(element, guest.incarnation(), image)
            && element.incarnation() >= guest.incarnation()
            && begins(task, guest.incarnation(), image)) {
          fetches.add(new HomeEffect.FetchImage(id, guest.incarnation(), image));
        }
      }
    }
    return fetches;
  }

  private static Image image(GuestState state) {
    return switch (state) {
      case GuestState.Running running -> running.checkpoint();
      case GuestState.Left left -> left.image();
      case GuestState.AsksToMove asks -> null;
      case GuestState.Preparing() -> null;
      case GuestState.Refused refused -> null;
      case GuestState.Ended ended -> null;
    };
  }

  /**
   * Marks a fetch as started. Returns false if the task has a fetch in progress or this image has
   * failed too often.
   */
  private boolean begins(TaskKey task, int incarnation, Image image) {
    HomeLinks.Fetch last = links.fetch(task);
    boolean same = last != null && last.image().equals(image);
    int failures = same ? last.failures() : 0;
    if (last != null && last.underWay() || failures >= books.limits().fetchAttempts()) {
      return false;
    }
    links.fetch(task, new HomeLinks.Fetch(incarnation, image, failures, true));
    return true;
  }

  /** Records the success or failure of a fetch. */
  void ended(ProcessId id, int incarnation, boolean kept) {
    TaskKey task = books.taskOf(id);
    HomeLinks.Fetch fetch = task == null ? null : links.fetch(task);
    if (fetch != null && fetch.incarnation() == incarnation) {
      int failures = kept ? 0 : fetch.failures() + 1;
      links.fetch(task, new HomeLinks.Fetch(incarnation, fetch.image(), failures, false));
    }
  }
}
