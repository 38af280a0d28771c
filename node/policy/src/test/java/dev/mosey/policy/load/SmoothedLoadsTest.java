package dev.mosey.policy.load;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.DoubleRange;
import net.jqwik.api.constraints.Size;
import org.junit.jupiter.api.Test;

class SmoothedLoadsTest {
  @Test
  void internalLoadRisesSlowlyAndExportedLoadImmediately() {
    SmoothedLoads loads = SmoothedLoads.NONE.withSample(8);
    assertThat(loads).isEqualTo(new SmoothedLoads(3.0, 8.0));
    assertThat(loads.withSample(8)).isEqualTo(new SmoothedLoads((5 * 3.0 + 3 * 8) / 8, 8.0));
  }

  @Test
  void internalLoadFallsImmediatelyAndExportedLoadSlowly() {
    assertThat(new SmoothedLoads(8, 8).withSample(0)).isEqualTo(new SmoothedLoads(0, 7));
    assertThat(new SmoothedLoads(8, 8).withSample(0).withSample(0))
        .isEqualTo(new SmoothedLoads(0, 7 * 7 / 8.0));
  }

  @Test
  void taskChangesApplyImmediatelyAndZeroResetsBothLoads() {
    SmoothedLoads loads = new SmoothedLoads(2, 4);
    assertThat(loads.withImmediateChange(6)).isEqualTo(new SmoothedLoads(2, 6));
    assertThat(loads.withImmediateChange(1)).isEqualTo(new SmoothedLoads(1, 4));
    assertThat(loads.withImmediateChange(0)).isEqualTo(SmoothedLoads.NONE);
  }

  @Test
  void bothLoadsConvergeToSteadySample() {
    SmoothedLoads loads = new SmoothedLoads(0, 20);
    for (int second = 0; second < 60; second++) {
      loads = loads.withSample(5);
    }
    assertThat(loads.internal()).isCloseTo(5, within(0.01));
    assertThat(loads.exported()).isCloseTo(5, within(0.01));
  }

  /**
   * This is the hysteresis: a node never advertises less load than it uses for its own decisions.
   */
  @Property(seed = "1")
  void sampleLiesBetweenInternalAndExportedLoad(
      @ForAll @Size(max = 50) java.util.List<@DoubleRange(min = 0, max = 100) Double> samples) {
    SmoothedLoads loads = SmoothedLoads.NONE;
    for (double sample : samples) {
      loads = loads.withSample(sample);
      assertThat(loads.internal()).isLessThanOrEqualTo(sample + 1e-9);
      assertThat(loads.exported()).isGreaterThanOrEqualTo(sample - 1e-9);
    }
  }
}
