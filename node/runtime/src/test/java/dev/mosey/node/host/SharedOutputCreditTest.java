package dev.mosey.node.host;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

final class SharedOutputCreditTest {
  private final SharedOutputCredit readers = new SharedOutputCredit();

  @Test
  void theSlowerOneSetsThePace() {
    assertThat(readers.client(100)).isZero();
    assertThat(readers.home(30)).isEqualTo(30);
    assertThat(readers.home(90)).isEqualTo(70);
    assertThat(readers.client(50)).isEqualTo(20);
  }

  @Test
  void aClientThatStaysAwayDoesNotHoldUpTheEnd() {
    assertThat(readers.home(500)).isZero();
    readers.waitForHomeAlone();
    assertThat(readers.home(40)).isEqualTo(540);
    assertThat(readers.client(700)).isZero();
  }
}
