package dev.mosey.policy.files;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class CachePolicyTest {
  @Test
  void unwatchedEntryExpiresAfterOneSecondOrAtBarrier() {
    assertThat(CachePolicy.isFresh(false, 5_000, 4_000, 5_999)).isTrue();
    assertThat(CachePolicy.isFresh(false, 5_000, 4_000, 6_000)).isFalse();
    assertThat(CachePolicy.isFresh(false, 5_000, 5_000, 5_001)).isFalse();
    assertThat(CachePolicy.isFresh(true, 5_000, 9_000, 99_000)).isTrue();
  }

  @Test
  void unlockingMiddleOfRangeKeepsBothEnds() {
    ByteRanges locks = new ByteRanges();
    locks.lock(0, Long.MAX_VALUE, true);
    locks.unlock(10, 19);
    assertThat(locks.all())
        .containsExactly(
            new ByteRanges.Range(0, 9, true), new ByteRanges.Range(20, Long.MAX_VALUE, true));
    locks.unlock(0, Long.MAX_VALUE);
    assertThat(locks.isEmpty()).isTrue();
  }

  @Test
  void waitShareNeedsFullWindowAndIgnoresOutages() {
    WaitShare share = new WaitShare();
    share.add(0, 0, 0);
    share.add(4_000, 0, 4_000);
    assertThat(share.isMostlyWaiting()).isFalse();
    share.add(4_000, 0, 5_000);
    assertThat(share.isMostlyWaiting()).isTrue();
    share.add(4_000, 9_000, 14_000);
    share.add(14_000, 0, 15_000);
    share.add(14_100, 0, 20_000);
    assertThat(share.isMostlyWaiting()).isFalse();
  }
}
