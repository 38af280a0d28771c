package dev.mosey.node.home;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class BooksLifecycleTest {
  private final BooksLifecycle lifecycle = new BooksLifecycle();

  @Test
  void becomesWritableAfterReplayAndOpenAfterFirstCommit() {
    lifecycle.onEntityStarted();
    assertThat(lifecycle.isClosed()).isFalse();
    assertThat(lifecycle.isWritable()).isFalse();

    lifecycle.onRecovered();
    assertThat(lifecycle.isWritable()).isTrue();
    assertThat(lifecycle.isOpen()).isFalse();

    lifecycle.onOpened();
    assertThat(lifecycle.isWritable()).isTrue();
    assertThat(lifecycle.isOpen()).isTrue();
  }

  @Test
  void staysOpenButUnwritableUntilEntityHasStopped() {
    lifecycle.onEntityStarted();
    lifecycle.onRecovered();
    lifecycle.onOpened();

    lifecycle.onEntityStopping();
    assertThat(lifecycle.isWritable()).isFalse();
    assertThat(lifecycle.isOpen()).isTrue();

    lifecycle.onEntityStopped();
    assertThat(lifecycle.isOpen()).isFalse();
    assertThat(lifecycle.isClosed()).isTrue();
    assertThat(lifecycle.hasOpenedBefore()).isTrue();
  }

  @Test
  void failedOpeningNeverCountsAsOpen() {
    lifecycle.onEntityStarted();
    lifecycle.onRecovered();

    lifecycle.onEntityStopping();
    assertThat(lifecycle.isWritable()).isFalse();
    assertThat(lifecycle.isOpen()).isFalse();
    assertThat(lifecycle.isClosed()).isFalse();
    assertThat(lifecycle.hasOpenedBefore()).isFalse();
  }
}
