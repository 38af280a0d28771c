package dev.mosey.node.host.step;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class MpiBindingTest {
  @ParameterizedTest
  @CsvSource({
    "mpirun -np 2 a --type=x, PATH, none",
    "mpirun --map-by node:PE=4 a, PATH,",
    "mpirun a, I_MPI_PIN_DOMAIN,"
  })
  void leavesTheUsersBindingAloneEvenInANestedJob(
      String command, String variable, String expected) {
    Map<String, String> environment = new HashMap<>();
    MpiBinding.addTo(environment, /* wantsBinding= */ false);
    environment.put(variable, "x");
    MpiBinding.addTo(environment, MpiBinding.isChosenIn(command));
    assertThat(environment.get("PRTE_MCA_hwloc_default_binding_policy")).isEqualTo(expected);
  }
}
