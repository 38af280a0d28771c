package dev.mosey.sim.membership;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class MembershipSimulationTest {
  private static Stream<MembershipSimulation.Result> failures(int size, boolean checksRoutes) {
    return LongStream.range(0, 70)
        .mapToObj(seed -> MembershipSimulation.run(size, seed, checksRoutes))
        .filter(result -> result.violation() != null);
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 4, 7})
  void nodesThatReachOnlyEachOtherEndInOneCluster(int size) {
    assertThat(failures(size, /* checksRoutes= */ true)).isEmpty();
  }

  @Test
  void detectsNodesThatLeaveForClusterTheyCannotJoin() {
    assertThat(failures(4, /* checksRoutes= */ false).findFirst()).isPresent();
  }

  @Test
  void sameSeedGivesSameRun() {
    assertThat(MembershipSimulation.run(5, 3, true))
        .isEqualTo(MembershipSimulation.run(5, 3, true));
  }
}
