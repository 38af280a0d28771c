package dev.mosey.node.host.command;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

final class SharedOutputCreditTest {
  private final SharedOutputCredit credit = new SharedOutputCredit();

  @Test
  void slowerReaderLimitsCredit() {
    assertThat(credit.onClientAck(100)).isZero();
    assertThat(credit.onHomeAck(30)).isEqualTo(30);
    assertThat(credit.onHomeAck(90)).isEqualTo(70);
    assertThat(credit.onClientAck(50)).isEqualTo(20);
  }

  @Test
  void disconnectedClientDoesNotDelayExit() {
    assertThat(credit.onHomeAck(500)).isZero();
    credit.ignoreClient();
    assertThat(credit.onHomeAck(40)).isEqualTo(540);
    assertThat(credit.onClientAck(700)).isZero();
  }
}
