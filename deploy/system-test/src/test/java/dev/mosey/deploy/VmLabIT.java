package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.testkit.Prerequisites;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.parallel.Isolated;

/** Runs {@code deploy/vm-lab}, which describes the machines. */
@Tag("long")
@Isolated("the emulated machines need two cores")
class VmLabIT {
  @Test
  @Timeout(value = 95, unit = TimeUnit.MINUTES)
  void packageWorksOnDifferentKernelsAndCpus() {
    Prerequisites.assumeRoot();
    Prerequisites.assumeInstalled("debootstrap");
    Prerequisites.assumeInstalled("qemu-system-x86_64");
    try (Installation mosey = new Installation()) {
      String lab = mosey.root().resolve("deploy/vm-lab").toString();
      assertThat(mosey.run(Duration.ofMinutes(90), lab).ok().out()).contains("all checks passed");
    }
  }
}
