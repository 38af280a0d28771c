package dev.mosey.policy.balance;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class MoveAuditTest {
  private static MoveAudit afterMoves(
      MoveAudit audit, int moves, double predictedSeconds, double realisedSeconds) {
    MoveAudit current = audit;
    for (int i = 0; i < moves; i++) {
      current = current.withSample(predictedSeconds, realisedSeconds, 1_000);
    }
    return current;
  }

  @Test
  void raisesMarginAfterEightUnprofitableMigrations() {
    assertThat(afterMoves(MoveAudit.INITIAL, 7, 10, -5).marginFactor()).isEqualTo(1);
    assertThat(afterMoves(MoveAudit.INITIAL, 8, 10, -5).marginFactor()).isEqualTo(2);
  }

  @Test
  void marginGrowsUpToLimit() {
    assertThat(afterMoves(MoveAudit.INITIAL, 16, 10, 1).marginFactor()).isEqualTo(4);
    assertThat(afterMoves(MoveAudit.INITIAL, 1_000, 10, 1).marginFactor())
        .isEqualTo(MoveAudit.MARGIN_FACTOR_MAX);
  }

  @Test
  void profitableMigrationsResetMargin() {
    MoveAudit cautiousAudit = afterMoves(MoveAudit.INITIAL, 16, 10, -5);
    assertThat(afterMoves(cautiousAudit, 200, 10, 9).marginFactor()).isEqualTo(1);
    assertThat(afterMoves(MoveAudit.INITIAL, 200, 10, 9).marginFactor()).isEqualTo(1);
  }

  @Test
  void marginDecaysWithoutMigrations() {
    MoveAudit cautiousAudit = afterMoves(MoveAudit.INITIAL, 16, 10, -5);
    assertThat(cautiousAudit.decay(60_999)).isEqualTo(cautiousAudit);
    assertThat(cautiousAudit.decay(61_000).marginFactor()).isEqualTo(2);
    assertThat(cautiousAudit.decay(61_000).decay(121_000).marginFactor()).isEqualTo(1);
  }

  @Test
  void describesAverageGainAndMargin() {
    assertThat(MoveAudit.INITIAL.summary()).isEqualTo("no migration has been evaluated yet");
    assertThat(afterMoves(MoveAudit.INITIAL, 3, 10, 8).summary())
        .isEqualTo("migrations saved 8.0 s on average (10.0 s predicted)");
    assertThat(afterMoves(MoveAudit.INITIAL, 8, 10, -5).summary())
        .contains("(-5.0 s of 10.0 s on average)", "2 times the usual one");
  }
}
