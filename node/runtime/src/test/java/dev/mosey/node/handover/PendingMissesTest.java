package dev.mosey.node.handover;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.files.daemon.Miss;
import dev.mosey.policy.files.Need;
import dev.mosey.protocol.id.ProcessId;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class PendingMissesTest {
  private static final ProcessId TASK = ProcessId.parse("beta.1");
  private static final String VIEW = "view";

  private final PendingMisses misses = new PendingMisses();

  private static Miss missOf(String path) {
    return new Miss(TASK, new Need(Need.Kind.NAME, path), path, /* isExcluded= */ false);
  }

  @Test
  void oneTransferServesAllMissesOfAView() {
    misses.add(VIEW, missOf("/a"), 0);
    assertThat(misses.pollNotice(0)).isTrue();
    CompletableFuture<Void> arrival = misses.add(VIEW, missOf("/b"), 1);
    misses.add("other", missOf("/c"), 1);
    assertThat(misses.pollNotice(1)).isFalse();

    PendingMisses.Batch batch = misses.begin(2).orElseThrow();
    misses.end(batch, /* isDone= */ true, /* problem= */ null, 3);

    assertThat(batch.needs()).map(Need::path).containsExactly("/a", "/b");
    arrival.join();
    assertThat(misses.pollNotice(3)).isTrue();
    assertThat(misses.waitOf(TASK, 3)).contains(new PendingMisses.Wait("/c", null));
  }

  @Test
  void pathThatCannotBeSentHoldsUpNoOther() {
    misses.add(VIEW, missOf("/huge"), 0);
    misses.add(VIEW, missOf("/small"), 0);
    misses.end(misses.begin(0).orElseThrow(), /* isDone= */ false, "no space", 0);
    assertThat(misses.hasFailed(VIEW, missOf("/small").need())).isFalse();

    PendingMisses.Batch first = misses.begin(0).orElseThrow();
    misses.end(first, /* isDone= */ false, "no space", 0);

    assertThat(first.prefetches()).isFalse();
    assertThat(misses.waitOf(TASK, 0)).contains(new PendingMisses.Wait("/huge", "no space"));
    assertThat(misses.begin(0).orElseThrow().needs()).map(Need::path).containsExactly("/small");
  }

  @Test
  void missOfAKilledTaskExpires() {
    misses.add(VIEW, missOf("/a"), 0);

    assertThat(misses.waitOf(TASK, 10_000)).isEmpty();
    assertThat(misses.begin(10_000)).isEmpty();
  }
}
