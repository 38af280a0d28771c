package dev.mosey.chaos;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

class MigrationDriverTest {
  @Test
  void runFailsWithTooFewMigrationsOrWithoutHaltAtEveryStep() {
    List<String> steps = MigrationDriver.STEPS;
    assertThat(MigrationDriver.findGaps(15, 200, steps)).isEmpty();
    assertThat(MigrationDriver.findGaps(15, 199, steps)).hasSize(1);
    assertThat(MigrationDriver.findGaps(30, 399, steps)).hasSize(1);
    assertThat(MigrationDriver.findGaps(15, 200, steps.subList(1, steps.size())))
        .containsExactly("no daemon was halted before Offer");
    assertThat(MigrationDriver.findGaps(1, 0, List.of())).hasSize(1);
  }
}
