package dev.mosey.policy.place;

import dev.mosey.policy.home.message.Assignment;
import dev.mosey.policy.home.queue.QueueHead;
import dev.mosey.protocol.wire.NextJob;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Selects the job with which a home competes for its fair share of hosts: the first job that no
 * later job has overtaken. Otherwise, a job that fits nowhere would keep winning capacity for the
 * jobs of other users queued after it. Not thread-safe.
 */
public final class NextJobSelector {
  private final Set<Long> overtakenJobs = new HashSet<>();

  /** Records which of the ordered queue heads were overtaken by these assignments. */
  public void recordAssignments(List<QueueHead> heads, List<Assignment> assignments) {
    if (assignments.isEmpty()) {
      return;
    }
    Set<Long> placedJobs = assignments.stream().map(Assignment::job).collect(Collectors.toSet());
    Set<Long> previouslyOvertaken = Set.copyOf(overtakenJobs);
    Set<Long> laterPlacedJobs = new HashSet<>(placedJobs);
    overtakenJobs.clear();
    for (QueueHead head : heads) {
      long job = head.id().number();
      laterPlacedJobs.remove(job);
      if (!placedJobs.contains(job)
          && (!laterPlacedJobs.isEmpty() || previouslyOvertaken.contains(job))) {
        overtakenJobs.add(job);
      }
    }
  }

  /** Returns the job that represents the home, or null if the queue is empty. */
  public NextJob select(List<QueueHead> heads) {
    return heads.stream()
        .filter(head -> !overtakenJobs.contains(head.id().number()))
        .findFirst()
        .or(() -> heads.stream().findFirst())
        .map(head -> new NextJob(head.spec().user(), head.priority()))
        .orElse(null);
  }
}
