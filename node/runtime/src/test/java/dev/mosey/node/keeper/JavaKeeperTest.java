package dev.mosey.node.keeper;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.config.KeeperSettings;
import java.io.IOException;
import java.nio.file.Files;
import org.junit.jupiter.api.Test;

/** Runs the keeper contract against the Java fallback for machines without a C compiler. */
class JavaKeeperTest extends KeeperContract {
  private static final int WORKLOAD_COUNT = 30;

  @Override
  Keeper start(KeeperSettings settings) {
    return new JavaKeeper(settings, KeeperTestSupport.newMarker(), _ -> {});
  }

  /** The keeper finds processes by their environment, which is briefly empty during exec. */
  @Test
  void killsProcessThatExecsContinuously() throws IOException {
    Files.writeString(directory.resolve("again"), "exec /bin/sh again\n");
    for (int i = 0; i < WORKLOAD_COUNT; i++) {
      String marker = KeeperTestSupport.newMarker();
      WorkloadSpec spec =
          KeeperTestSupport.shell("sh again & exit 0", marker).directory(directory).build();
      assertThat(run(spec).awaitExit().value()).isZero();
      KeeperTestSupport.awaitNoProcesses(marker);
    }
  }

  @Test
  void reportsWeakSupervision() {
    assertThat(keeper.supervision()).isEqualTo(Keeper.Supervision.WEAK);
    assertThat(keeper.supervision().text()).isEqualTo("weak supervision");
  }
}
