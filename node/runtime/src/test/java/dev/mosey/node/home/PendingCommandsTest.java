package dev.mosey.node.home;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.home.BooksCommand;
import java.util.List;
import org.junit.jupiter.api.Test;

class PendingCommandsTest {
  private static final int KIB = 32;

  private final PendingCommands pending = new PendingCommands(100_000);

  private static BatchItem large() {
    return new BatchItem(
        new BooksCommand.Submit("k", TestHome.spec("x".repeat(KIB << 10)), false), null);
  }

  @Test
  void takesSoManyBytesAndThenIsBusy() {
    int taken = 0;
    while (pending.offer(large())) {
      taken++;
    }
    assertThat(taken).isBetween(1_900, 2_048);
    int left = taken;
    while (!pending.isEmpty()) {
      List<BatchItem> batch = pending.take(512);
      assertThat(batch).hasSizeBetween(1, 128);
      left -= batch.size();
    }
    assertThat(left).isZero();
    assertThat(pending.offer(large())).isTrue();
  }
}
