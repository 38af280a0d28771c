package dev.mosey.policy.place;

import dev.mosey.policy.home.Assignment;
import dev.mosey.policy.home.QueueHead;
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
  private final Set<Long> overtaken = new HashSet<>();

  /** Records which of the ordered queue heads were overtaken by these assignments. */
  public void placed(List<QueueHead> heads, List<Assignment> assignments) {
    if (assignments.isEmpty()) {
      return;
    }
    Set<Long> placed = assignments.stream().map(Assignment::job).collect(Collectors.toSet());
    Set<Long> before = Set.copyOf(overtaken);
    Set<Long> behind = new HashSet<>(placed);
    overtaken.clear();
    for (QueueHead head : heads) {
      long job = head.id().number();
      behind.remove(job);
      if (!placed.contains(job) && (!behind.isEmpty() || before.contains(job))) {
        overtaken.add(job);
      }
    }
  }

  /** Returns the job that represents the home, or null if the queue is empty. */
  public NextJob of(List<QueueHead> heads) {
    return heads.stream()
        .filter(head -> !overtaken.contains(head.id().number()))
        .findFirst()
        .or(() -> heads.stream().findFirst())
        .map(head -> new NextJob(head.spec().user(), head.priority()))
        .orElse(null);
  }
}
