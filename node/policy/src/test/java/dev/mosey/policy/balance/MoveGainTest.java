package dev.mosey.policy.balance;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import dev.mosey.policy.balance.MoveGain.Evaluation;
import org.junit.jupiter.api.Test;

class MoveGainTest {
  /**
   * A task with 40 s remaining and a predicted gain of 30 s, so it should run for 10 s on the
   * target.
   */
  private static final MoveGain MIGRATION = MoveGain.start(30, 40, 0.5, 1_000);

  @Test
  void realisesPredictedGainWhenLoadsAreUnchanged() {
    MoveGain gain = MIGRATION.withSample(4, 1, 6_000).withSample(4, 1, 11_000);
    assertThat(gain.isDue(11_000)).isTrue();
    Evaluation evaluation = gain.evaluateRunning();
    assertThat(evaluation.predictedSeconds()).isEqualTo(30);
    assertThat(evaluation.realisedSeconds()).isCloseTo(29.5, within(1e-9));
    assertThat(evaluation.observedSeconds()).isEqualTo(10);
  }

  @Test
  void isNotDueBeforeExpectedFinish() {
    assertThat(MIGRATION.isDue(10_999)).isFalse();
  }

  @Test
  void losesMoreThanDowntimeWhenTargetSlowsDown() {
    assertThat(MIGRATION.withSample(1, 2, 11_000).evaluateRunning().realisedSeconds())
        .isEqualTo(-5.5);
  }

  @Test
  void earlyExitLimitsRealisedButNotPredictedGain() {
    Evaluation evaluation = MIGRATION.withSample(4, 1, 6_000).evaluateFinished(3_000);
    assertThat(evaluation.predictedSeconds()).isEqualTo(30);
    assertThat(evaluation.realisedSeconds()).isCloseTo(2 * 3 - 0.5, within(1e-9));
    assertThat(evaluation.observedSeconds()).isEqualTo(2);
  }

  @Test
  void immediateExitGainsNothing() {
    assertThat(MIGRATION.evaluateFinished(1_000).realisedSeconds()).isEqualTo(-0.5);
    assertThat(MIGRATION.evaluateFinished(0).realisedSeconds()).isEqualTo(-0.5);
  }

  @Test
  void evaluatesLongTaskOverObservationWindow() {
    MoveGain longRunning = MoveGain.start(36_000, 72_000, 0, 0);
    assertThat(longRunning.isDue(MoveGain.OBSERVATION_MILLIS_MAX - 1)).isFalse();
    assertThat(longRunning.isDue(MoveGain.OBSERVATION_MILLIS_MAX)).isTrue();
    Evaluation evaluation =
        longRunning.withSample(2, 1, MoveGain.OBSERVATION_MILLIS_MAX).evaluateRunning();
    assertThat(evaluation.predictedSeconds()).isEqualTo(600);
    assertThat(evaluation.realisedSeconds()).isEqualTo(600);
  }
}
