package dev.mosey.sim.explore;

import static dev.mosey.sim.explore.DaemonState.DOWN;
import static dev.mosey.sim.explore.DaemonState.RUNNING;
import static dev.mosey.sim.explore.DaemonState.SUSPENDED;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

import org.junit.jupiter.api.Test;

class DaemonStateTest {
  @Test
  void eachFaultHasItsOwnRepair() {
    assertThat(RUNNING.stop()).isEqualTo(DOWN);
    assertThat(DOWN.start()).isEqualTo(RUNNING);
    assertThat(RUNNING.suspend()).isEqualTo(SUSPENDED);
    assertThat(SUSPENDED.resume()).isEqualTo(RUNNING);
    assertThatIllegalStateException().isThrownBy(DOWN::resume);
    assertThatIllegalStateException().isThrownBy(SUSPENDED::start);
  }

  @Test
  void faultsDoNotOverlap() {
    assertThatIllegalStateException().isThrownBy(DOWN::suspend);
    assertThatIllegalStateException().isThrownBy(SUSPENDED::stop);
  }
}
