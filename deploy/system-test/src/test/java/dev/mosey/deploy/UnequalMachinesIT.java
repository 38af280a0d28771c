package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.mosey.machines.CpuLimit;
import dev.mosey.machines.Machine;
import dev.mosey.machines.Shell;
import dev.mosey.machines.Testbed;
import dev.mosey.testkit.Prerequisites;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that a testbed's machines really differ, for the jobs and for their nodes. */
class UnequalMachinesIT {
  /** Prints the microseconds of CPU time per 100 ms for this process and for its machine. */
  private static final String QUOTAS =
      """
      until group=$(grep -o "/mosey-test-.*/$$\\$" /proc/$$/cgroup); do sleep 0.1; done
      cd /sys/fs/cgroup/cpu$group || cd /sys/fs/cgroup$group
      cat cpu.cfs_quota_us ../cpu.cfs_quota_us || cut -d' ' -f1 cpu.max ../cpu.max
      """;

  @Test
  void jobFromHomeDirectoryGetsCpuAndSoftwareOfItsHost(@TempDir Path system) throws IOException {
    Prerequisites.assumeRoot();
    assumeTrue(CpuLimit.isSupported(), "needs writable cgroups");
    Files.createSymbolicLink(system.resolve("usr"), Path.of("/usr"));
    Files.createSymbolicLink(system.resolve("etc"), Path.of("/etc"));
    Files.writeString(Files.createDirectory(system.resolve("opt")).resolve("release"), "other");
    List<Machine> machines =
        List.of(Machine.named("alpha"), Machine.named("beta").withCpu(4, 0.2).withSystem(system));
    try (Testbed lab = new Testbed(Installation.DISTRIBUTION, machines)) {
      lab.start();
      Shell alpha = lab.shell("alpha");
      alpha.run("sh", "-c", "echo home >input");

      assertThat(alpha.run("mosrun", "--on", "beta", "cat", "input", "/opt/release"))
          .isEqualTo("home\nother");
      assertThat(alpha.run("mosrun", "--on", "beta", "sh", "-c", QUOTAS))
          .isEqualTo("20000\n80000\n");
      assertThat(lab.shell("beta").run("mosctl", "status", "-o", "json"))
          .contains("\"cores\":4", "\"slots\":4", "\"speed\":0.2");
      checkDryRunsWithoutBeta(lab);
    } finally {
      Files.delete(system.resolve("usr"));
      Files.delete(system.resolve("etc"));
    }
  }

  private static void checkDryRunsWithoutBeta(Testbed lab) {
    String awaitAnswer =
        "for i in $(seq 200); do mosq submit --dry-run --on beta true | grep \"$0\" && exit; sleep"
            + " 0.2; done; exit 1";
    Shell alpha = lab.shell("alpha");
    alpha.run("mosctl", "drain", "beta");
    assertThat(alpha.run("sh", "-c", awaitAnswer, "would wait"))
        .contains("no suitable node is accepting tasks");
    lab.kill("beta");
    assertThat(alpha.run("sh", "-c", awaitAnswer, "would wait.*unreachable"))
        .contains("unreachable: beta");
  }
}
