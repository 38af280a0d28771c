package dev.mosey.node.keeper;

import static dev.mosey.node.keeper.VirtualMachine.AS_USER;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.config.KeeperSettings;
import dev.mosey.node.keeper.VirtualMachine.Kernel;
import dev.mosey.node.load.LinuxMachine;
import dev.mosey.policy.eligibility.MachineCompatibility;
import dev.mosey.protocol.job.Resources;
import java.io.IOException;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.slf4j.Logger;

/** Tests the limits of cgroup v2 with a Debian kernel under QEMU. */
@Tag("long")
@Timeout(1800)
class EmulatedCgroupsTest {
  private static final String SCENARIOS =
      "java -Xmx64m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 --enable-native-access=ALL-UNNAMED"
          + " -Dmosey.keeper.path=/share/mosd-keeper -cp '/share/java:/share/java/*' "
          + CgroupScenarios.class.getName();

  @BeforeAll
  static void createMachine() throws IOException {
    VirtualMachine.create(
        CgroupScenarios.class,
        KeeperTestSupport.class,
        LinuxMachine.class,
        Keeper.class,
        KeeperSettings.class,
        Resources.class,
        MachineCompatibility.class,
        Logger.class);
  }

  @Test
  void kernelEnforcesLimitsForServiceAndForRootInLoginSession() throws IOException {
    try (VirtualMachine machine = VirtualMachine.inQemu(Kernel.LINUX_6_1, "Nehalem")) {
      machine.run(
          """
          cd /sys/fs/cgroup
          echo +cpu +memory >cgroup.subtree_control
          mkdir mosd.service user.slice
          echo 90000 100000 >mosd.service/cpu.max
          echo 400M >mosd.service/memory.max
          chown ann mosd.service mosd.service/cgroup.{procs,subtree_control}
          echo $$ >user.slice/cgroup.procs
          """);
      String service = "/sys/fs/cgroup/mosd.service";
      assertThat(
              machine.run(
                  "echo 0 >"
                      + service
                      + "/cgroup.procs; exec "
                      + AS_USER
                      + SCENARIOS
                      + " "
                      + service))
          .endsWith("0.9 cores, 400 MB");
      machine.run(SCENARIOS + " /sys/fs/cgroup/mosey-alpha");
      assertThat(machine.run("dmesg")).contains("global_oom");
    }
  }
}
