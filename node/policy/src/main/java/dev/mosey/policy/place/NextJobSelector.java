package dev.mosey.policy.place;

import dev.mosey.policy.home.Assignment;
import dev.mosey.policy.home.QueueHead;
import dev.mosey.protocol.wire.NextJob;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * By which of its jobs a home asks hosts for its turn: the first that no later one has overtaken.
 * Else a job that fits nowhere would win turn after turn for the jobs of other users behind it. Not
 * for several threads.
 */
public final class NextJobSelector {
  private final Set<Long> overtaken = new HashSet<>();

  /** Of these heads, in order, some have found room. */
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

  /** Null when there are no heads. */
  public NextJob of(List<QueueHead> heads) {
    return heads.stream()
        .filter(head -> !overtaken.contains(head.id().number()))
        .findFirst()
        .or(() -> heads.stream().findFirst())
        .map(head -> new NextJob(head.spec().user(), head.priority()))
        .orElse(null);
  }
}
