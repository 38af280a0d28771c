package dev.mosey.policy.load;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.job.Resources;
import java.util.Map;
import org.junit.jupiter.api.Test;

class LoadsTest {
  @Test
  void loadIsRunnableWorkDividedByCoresAndSpeed() {
    assertThat(Loads.load(12, 4, 1.5)).isEqualTo(2.0);
    assertThat(Loads.afterArrival(2.0, 3, 4, 1.5)).isEqualTo(2.5);
  }

  @Test
  void demandDefaultsToOneCore() {
    assertThat(Loads.demand(Resources.NONE)).isEqualTo(1);
    assertThat(Loads.demand(Resources.of(Map.of("cores", 0.25)))).isEqualTo(0.25);
  }

  @Test
  void slowdownIsBoundedByCoreSpeed() {
    assertThat(Loads.slowdown(0.1, 2.0)).isEqualTo(0.5);
    assertThat(Loads.slowdown(3.0, 2.0)).isEqualTo(3.0);
  }

  @Test
  void nodesOnSameMachineSplitCores() {
    assertThat(MachineShare.cores(8, 0, 1)).isEqualTo(8);
    assertThat(MachineShare.cores(8, 0, 3)).isEqualTo(3);
    assertThat(MachineShare.cores(2, 0, 3)).isEqualTo(1);
    assertThat(MachineShare.cores(64, 1.5, 3))
        .as("a node's own CPU limit is not divided")
        .isEqualTo(2);
    assertThat(MachineShare.cores(4, 9, 1))
        .as("a limit above the core count is ignored")
        .isEqualTo(4);
  }

  @Test
  void spreadsExternalDemandOverMachine() {
    assertThat(MachineShare.externalLoad(2, 4, 0.5)).isEqualTo(1.0);
  }
}
