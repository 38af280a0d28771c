package dev.mosey.node.gateway.events;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.api.EventView;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class EventLogTest {
  private final EventLog log = new EventLog("alpha", 7, 5);

  private void addEvents(int count) {
    for (int i = 0; i < count; i++) {
      log.add(EventView.node("node-up", Instant.EPOCH, "alpha", "beta"));
    }
  }

  private EventLog.Batch readAfter(String cursor) {
    return log.readAfter(cursor, 3, Duration.ZERO).join();
  }

  private static List<Long> sequenceNumbers(EventLog.Batch batch) {
    return batch.items().stream().map(EventLog.Entry::sequence).toList();
  }

  @Test
  void pagesFromCursorWithoutGaps() {
    addEvents(5);
    EventLog.Batch first = readAfter("alpha-7-0");
    assertThat(sequenceNumbers(first)).containsExactly(1L, 2L, 3L);
    assertThat(sequenceNumbers(readAfter(first.cursor()))).containsExactly(4L, 5L);
    assertThat(readAfter(log.latestCursor()).items()).isEmpty();
    assertThat(readAfter(log.latestCursor()).cursor()).isEqualTo("alpha-7-5");
  }

  @Test
  void reportsMissedEventsForInvalidCursor() {
    addEvents(6);
    assertThat(sequenceNumbers(readAfter("alpha-7-1"))).containsExactly(2L, 3L, 4L);
    for (String invalidCursor :
        List.of("alpha-7-0", "alpha-6-3", "beta-7-3", "alpha-7-7", "alpha-7-x", "")) {
      assertThat(readAfter(invalidCursor).gapReason()).as(invalidCursor).isNotNull();
      assertThat(readAfter(invalidCursor).items()).isEmpty();
      assertThat(readAfter(invalidCursor).cursor()).isEqualTo("alpha-7-6");
    }
  }

  @Test
  void wakesWaitingReader() {
    CompletableFuture<EventLog.Batch> pendingRead =
        log.readAfter(log.latestCursor(), 3, Duration.ofMinutes(1));
    assertThat(pendingRead).isNotDone();
    addEvents(1);
    assertThat(sequenceNumbers(pendingRead.join())).containsExactly(1L);
    assertThat(log.readAfter(log.latestCursor(), 3, Duration.ofMillis(20)).join().items())
        .isEmpty();
  }

  @Test
  void pageForPeerFitsMessageLimit() {
    EventLog largeLog = new EventLog("alpha", 7, 100);
    for (int i = 0; i < 100; i++) {
      largeLog.add(EventView.reread(Instant.EPOCH, "alpha", "x".repeat(1000)));
    }
    ClusterFeed.Page page =
        ClusterFeed.toPage(largeLog, largeLog.readAfter("alpha-7-0", 100, Duration.ZERO).join());
    assertThat(page.items()).hasSizeBetween(10, 24);
    assertThat(page.place()).isEqualTo("alpha-7-" + page.items().size());
  }
}
