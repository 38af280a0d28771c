package dev.mosey.policy.place;

import static dev.mosey.policy.place.PlacementFixtures.head;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.message.Assignment;
import dev.mosey.policy.home.queue.QueueHead;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.id.HostId;
import dev.mosey.protocol.id.NodeName;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

class PendingPlacementsTest {
  private static final HostId BETA = new HostId(NodeName.of("beta"), 7);
  private static final long TIMEOUT_MILLIS = 2_000;

  private final PendingPlacements placements = new PendingPlacements(TIMEOUT_MILLIS);

  private void add(long job, int from, int to, long now) {
    placements.add(List.of(new Assignment(job, List.of(new Run(from, to)), BETA)), now);
  }

  private static List<Run> tasks(List<QueueHead> heads) {
    return heads.stream().flatMap(head -> head.tasks().stream()).toList();
  }

  @Test
  void excludesRequestedTasksUntilTimeout() {
    add(1, 0, 3, 100);
    List<QueueHead> heads = List.of(head(1, 10));
    placements.onQueueChanged(heads);
    assertThat(tasks(placements.excludeFrom(heads, 100 + TIMEOUT_MILLIS)))
        .containsExactly(new Run(4, 9));
    assertThat(tasks(placements.excludeFrom(heads, 101 + TIMEOUT_MILLIS)))
        .containsExactly(new Run(0, 9));
  }

  @Test
  void requestsForSameArrayExpireIndependently() {
    List<QueueHead> heads = List.of(head(1, 10));
    add(1, 0, 0, 0);
    add(1, 1, 1, TIMEOUT_MILLIS / 2);
    add(1, 2, 2, TIMEOUT_MILLIS);
    placements.onQueueChanged(heads);
    assertThat(tasks(placements.excludeFrom(heads, TIMEOUT_MILLIS + 1)))
        .containsExactly(Run.of(0), new Run(3, 9));
  }

  @Test
  void requeuedTaskIsEligibleImmediately() {
    add(1, 0, 0, 100);
    placements.onQueueChanged(List.of(head(1, 1)));
    assertThat(placements.excludeFrom(List.of(head(1, 1)), 110)).isEmpty();
    placements.onQueueChanged(List.of());
    placements.onQueueChanged(List.of(head(1, 1)));
    assertThat(tasks(placements.excludeFrom(List.of(head(1, 1)), 120)))
        .containsExactly(new Run(0, 0));
  }

  @Test
  void laterRequestDoesNotBlockRequeuedTasks() {
    add(1, 0, 4, 100);
    placements.onQueueChanged(List.of(head(1, head(1, 1).spec(), Set.of(), new Run(5, 9))));
    add(1, 5, 9, 150);
    List<QueueHead> heads = List.of(head(1, 10));
    placements.onQueueChanged(heads);
    assertThat(tasks(placements.excludeFrom(heads, 160))).containsExactly(new Run(0, 4));
  }

  @Test
  void combinesMultipleHeadsOfSameJob() {
    add(1, 0, 3, 100);
    List<QueueHead> heads =
        List.of(
            head(1, head(1, 1).spec(), Set.of(), Run.of(2)),
            head(1, head(1, 1).spec(), Set.of(), new Run(0, 1), new Run(3, 5)));
    placements.onQueueChanged(heads);
    assertThat(tasks(placements.excludeFrom(heads, 110))).containsExactly(new Run(4, 5));
  }

  @Test
  void requestedTasksCountTowardConcurrencyLimit() {
    QueueHead head = head(1, 10);
    QueueHead limitedHead =
        new QueueHead(head.id(), head.spec(), head.tasks(), 3, 50, 0, 0, Set.of());
    add(1, 0, 1, 0);
    placements.onQueueChanged(List.of(limitedHead));
    assertThat(placements.excludeFrom(List.of(limitedHead), 1).getFirst().count()).isEqualTo(1);
  }

  @Test
  void returnsRemainingAndRefusedArrayTasks() {
    QueueHead head = head(1, 10);
    add(1, 0, 3, 0);
    placements.onQueueChanged(List.of(head));
    QueueHead remainingHead = placements.excludeFrom(List.of(head), 10).getFirst();
    assertThat(remainingHead.tasks()).containsExactly(new Run(4, 9));
    assertThat(remainingHead.count()).isEqualTo(6);
    // The placement of tasks 0 to 3 is committed. Then the host refuses task 2, which is requeued.
    placements.onQueueChanged(List.of(head(1, head.spec(), Set.of(), new Run(4, 9))));
    QueueHead requeuedHead = head(1, head.spec(), Set.of(), Run.of(2), new Run(4, 9));
    placements.onQueueChanged(List.of(requeuedHead));
    assertThat(placements.excludeFrom(List.of(requeuedHead), 30)).containsExactly(requeuedHead);
  }
}
