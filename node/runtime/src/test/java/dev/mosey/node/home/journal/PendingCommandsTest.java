package dev.mosey.node.home.journal;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.home.TestHome;
import dev.mosey.policy.home.message.BooksCommand;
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
}
