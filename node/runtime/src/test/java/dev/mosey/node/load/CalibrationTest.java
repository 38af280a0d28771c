package dev.mosey.node.load;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class CalibrationTest {
  /** The bounds are wide enough for any current machine. */
  @Test
  void measuresPlausibleSpeedRoundedToTwentieths() {
    double speed = Calibration.measure();
    assertThat(speed).isBetween(0.05, 20.0);
    assertThat(speed * 20).isEqualTo(Math.rint(speed * 20));
  }
}
