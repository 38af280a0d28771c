package dev.mosey.policy.checkpoint;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.wire.CheckpointAllowance;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.LongRange;
import net.jqwik.api.constraints.Size;
import org.junit.jupiter.api.Test;

class CheckpointRulesTest {
  private static final long MIB = 1 << 20;
  private static final Blob FULL = image(100 * MIB);

  private static Blob image(long bytes) {
    return new Blob("%064x".formatted(bytes), bytes);
  }

  @Test
  void leavesAsMuchFreeAsItTakesUpToFourGibibytes() {
    assertThat(CheckpointRules.usableBytes(150 * MIB)).isEqualTo(75 * MIB);
    assertThat(CheckpointRules.usableBytes(100L << 30)).isEqualTo(96L << 30);
  }

  @Test
  void extendsChainUntilIncrementsEqualTheFullImage() {
    List<Blob> chain = List.of(image(49 * MIB), image(50 * MIB), FULL);
    assertThat(CheckpointRules.nextBases(chain)).isEqualTo(chain);
    assertThat(CheckpointRules.nextBases(List.of(image(50 * MIB), image(50 * MIB), FULL)))
        .isEmpty();
    assertThat(CheckpointRules.nextBases(List.of(image(MIB)))).isEmpty();
    assertThat(CheckpointRules.nextBases(List.of())).isEmpty();
  }

  @Test
  void shortensLongChainWithoutAFullImage() {
    List<Blob> chain =
        new ArrayList<>(Collections.nCopies(CheckpointRules.CHAIN_LENGTH_MAX - 1, image(MIB)));
    chain.add(FULL);
    assertThat(CheckpointRules.nextBases(chain)).containsExactly(FULL);
  }

  @Test
  void countsChainThatTheHomeHasNotFetchedYet() {
    // A chain of 200 MiB would leave no space for the full image that must replace it.
    CheckpointAllowance small = new CheckpointAllowance(0, 260 * MIB, 0);
    assertThat(CheckpointRules.homeHasSpaceForIncrement(small, List.of(FULL))).isFalse();
    CheckpointAllowance large = new CheckpointAllowance(0, 400 * MIB, 0);
    assertThat(CheckpointRules.homeHasSpaceForIncrement(large, List.of(FULL))).isTrue();
  }

  /** In the worst case, all tasks see the same allowance, and change all their memory. */
  @Property(seed = "66")
  void incrementsAlwaysLeaveSpaceForAFullImage(
      @ForAll @Size(min = 1, max = 6) List<@LongRange(min = 1, max = 100) Long> sizes,
      @ForAll @LongRange(max = 1_000) long freeBytes) {
    long usedBytes = sizes.stream().mapToLong(Long::longValue).sum();
    CheckpointAllowance store = new CheckpointAllowance(usedBytes, freeBytes, 0);
    List<Long> increments =
        sizes.stream().filter(size -> CheckpointRules.hasSpaceForIncrement(store, size)).toList();
    long remainingBytes = freeBytes - increments.stream().mapToLong(Long::longValue).sum();
    assertThat(increments).allMatch(size -> size <= remainingBytes);
  }
}
