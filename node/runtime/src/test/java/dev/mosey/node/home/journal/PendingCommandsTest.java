package dev.mosey.node.home.journal;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.home.TestHome;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.json.Json;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Test;

class PendingCommandsTest {
  private static final int COMMAND_KIB = 32;

  private final PendingCommands pending = new PendingCommands(100_000);

  private static BatchItem largeItem() {
    return new BatchItem(
        new BooksCommand.Submit("k", TestHome.spec("x".repeat(COMMAND_KIB << 10)), false), null);
  }

  @Test
  void rejectsCommandsBeyondByteLimit() {
    int acceptedCount = 0;
    while (pending.offer(largeItem())) {
      acceptedCount++;
    }
    assertThat(acceptedCount).isBetween(1_900, 2_048);
    int remaining = acceptedCount;
    while (!pending.isEmpty()) {
      List<BatchItem> batch = pending.takeBatch(512);
      assertThat(batch).hasSizeBetween(1, 128);
      remaining -= batch.size();
    }
    assertThat(remaining).isZero();
    assertThat(pending.offer(largeItem())).isTrue();
  }

  @Test
  void countsNodeListsOfSubmissionsAndUpdates() {
    JobSpec spec =
        TestHome.spec("true").toBuilder().not(Collections.nCopies(30_000, TestHome.ALPHA)).build();
    for (BooksCommand command :
        List.of(
            new BooksCommand.Submit("k", spec, false),
            new BooksCommand.Update(1, spec, spec, null, false))) {
      assertThat(BatchItem.withoutReply(command).estimatedBytes())
          .isGreaterThan(Json.bytes(spec).length);
    }
  }
}
