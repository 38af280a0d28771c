package dev.mosey.node.keeper;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import org.junit.jupiter.api.Test;

/** Runs the keeper contract against the Java fallback for machines without a C compiler. */
class JavaKeeperTest extends KeeperContract {
  private static final int BODIES = 30;

  @Override
  Keeper start(KeeperSettings settings) {
    return new JavaKeeper(settings, Keeping.newMark(), _ -> {});
  }

  /** The keeper finds processes by their environment, which is briefly empty during exec. */
  @Test
  void endsWhatBecomesAnotherProgramWithoutPause() throws IOException {
    Files.writeString(directory.resolve("again"), "exec /bin/sh again\n");
    for (int i = 0; i < BODIES; i++) {
      String mark = Keeping.newMark();
      WorkloadSpec body = Keeping.shell("sh again & exit 0", mark).directory(directory).build();
      assertThat(run(body).exit().value()).isZero();
      Keeping.awaitNobody(mark);
    }
  }

  @Test
  void saysThatItsSupervisionIsWeak() {
    assertThat(keeper.supervision()).isEqualTo(Keeper.Supervision.WEAK);
    assertThat(keeper.supervision().text()).isEqualTo("weak supervision");
  }
}
