package dev.mosey.node.keeper;

import static dev.mosey.node.keeper.VirtualMachine.AS_USER;
import static dev.mosey.node.keeper.VirtualMachine.INTACT_REGISTERS;
import static dev.mosey.node.keeper.VirtualMachine.SUCCESS;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.keeper.VirtualMachine.Kernel;
import dev.mosey.policy.eligibility.MachineCompatibility;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.parallel.ResourceLock;

/** Tests migration between CPU models with Debian's kernels under QEMU and Bochs. */
@Tag("long")
@ResourceLock(VirtualMachine.DISK_LOCK)
@Timeout(1800)
class EmulatedMachineTest {
  private static final String JOIN_NEW_CGROUP =
      """
      echo +memory >/sys/fs/cgroup/cgroup.subtree_control
      cd $(mktemp -d -p /sys/fs/cgroup)
      echo 100M >memory.max
      echo 0 >cgroup.procs
      """;
  private static final String CORRECT_RESULT = INTACT_REGISTERS + "\n" + SUCCESS;

  /** The requirements of the image that was saved on each CPU model. */
  private final Map<String, MachineCompatibility> images = new HashMap<>();

  @BeforeAll
  static void createMachine() throws IOException {
    VirtualMachine.create();
  }

  @Test
  void migrationBetweenCpuModelsIsCorrectOrRefused() throws IOException {
    try (Host host = new Host("Nehalem", 512)) {
      host.restores("Nehalem");
    }
    try (Host host = new Host("SandyBridge", 832)) {
      host.restores("Nehalem");
    }
    try (Host host = new Host("Haswell,+pku", 2696)) {
      host.restores("Nehalem");
      host.restores("SandyBridge");
    }
    try (Host host = new Host("EPYC", 832)) {
      host.restores("SandyBridge");
      host.refuses("Haswell,+pku", "pku");
      assertThat(host.live("restore Haswell,+pku"))
          .as("a smaller XSAVE area suffices without protection keys")
          .isEqualTo(CORRECT_RESULT);
    }
    try (Host host = new Host("IvyBridge", 832)) {
      host.restores("SandyBridge");
      host.refuses("EPYC", "CPU lacks");
      host.refuses("Haswell,+pku", "CPU lacks");
      assertThat(host.live("restore Haswell,+pku"))
          .as("SIGILL without the check")
          .contains("status 132");
    }
  }

  @Test
  void jobsGainAndLoseAvx512AndProtectionKeys() throws IOException {
    try (VirtualMachine zen = VirtualMachine.inBochs("ryzen")) {
      assertThat(zen.save("zen", "registers plain", "registers-host handler")).isEqualTo("saved");
    }
    try (VirtualMachine tigerLake = VirtualMachine.inBochs("tigerlake")) {
      assertThat(tigerLake.live("restore zen").lines())
          .containsExactly(INTACT_REGISTERS, INTACT_REGISTERS, SUCCESS);
      assertThat(tigerLake.live("pass zen returning")).isEqualTo("saved");
      assertThat(tigerLake.save("wide", "registers wide")).isEqualTo("saved");
    }
    try (VirtualMachine skylake = VirtualMachine.inBochs("corei7_skylake_x")) {
      assertThat(skylake.live("restore wide")).isEqualTo(CORRECT_RESULT);
    }
    try (VirtualMachine zen = VirtualMachine.inBochs("ryzen")) {
      assertThat(zen.live("restore returning").lines())
          .containsExactly(INTACT_REGISTERS, INTACT_REGISTERS, SUCCESS);
    }
  }

  @Test
  void labelledJobResumesWithoutAppArmor() throws IOException {
    try (VirtualMachine machine = VirtualMachine.inQemu(Kernel.LINUX_6_12, "EPYC")) {
      machine.run("apparmor_parser --add /share/profile");
      assertThat(machine.save("labelled", "registers plain")).isEqualTo("saved");
    }
    try (VirtualMachine machine = VirtualMachine.inQemu(Kernel.LINUX_6_12, "EPYC", "apparmor=0")) {
      assertThat(machine.live("restore labelled")).isEqualTo(CORRECT_RESULT);
    }
  }

  @Test
  void plainJobResumesOnItsOwnNodeOrAnotherThatAllowsItsPids() throws IOException {
    try (VirtualMachine machine = VirtualMachine.inQemu(Kernel.LINUX_6_1, "Nehalem")) {
      machine.run("cd /proc/sys/kernel; echo 4194304 >pid_max; echo 3000000 >ns_last_pid");
      assertThat(machine.run(AS_USER + "live save-plain")).endsWith("saved");

      assertThat(machine.run(AS_USER + "live resume alpha")).isEqualTo("own\ninput\nup");
      assertThat(machine.run(AS_USER + "live resume beta"))
          .startsWith("own\ninput\nup\n")
          .contains("/tmp/mosey-migrated-");
      machine.run("echo 32768 >/proc/sys/kernel/pid_max");
      assertThat(machine.run(AS_USER + "live resume beta")).contains("kernel.pid_max is 32768");
    }
  }

  @Test
  void linux61ShowsWhetherAJobHasUsedADirectory() throws IOException {
    try (VirtualMachine machine = VirtualMachine.inQemu(Kernel.LINUX_6_1, "Nehalem")) {
      machine.run("mkdir -m 777 /used /other; while sleep 0.5; do : >/other/f; done >&- 2>&- &");
      assertThat(machine.save("watched", "( (cd /used; : >f); registers plain)"))
          .isEqualTo("saved");
      assertThat(machine.run("grep '^scratch ' /tmp/image-watched/live | cut -d ' ' -f 3"))
          .isEqualTo("/used");
    }
  }

  /** Boots with a CPU model and saves an image there, without privileges. */
  private final class Host implements AutoCloseable {
    private final VirtualMachine machine;
    private final String cpu;

    Host(String cpu, int xsaveBytes) throws IOException {
      this.cpu = cpu;
      machine = VirtualMachine.inQemu(Kernel.LINUX_6_1, cpu);
      try {
        assertThat(live("save " + cpu + " 1 'exec registers handler'")).endsWith("saved");
        assertThat(live("probe")).containsPattern("^able\t[^\t]+\t" + xsaveBytes + "\t");
        Set<String> flags =
            Set.copyOf(List.of(machine.run("grep ^flags /proc/cpuinfo").split(" ")));
        images.put(
            cpu,
            MachineCompatibility.of(flags, "glibc", "build")
                .withXsaveBytes(xsaveBytes)
                .withImageVersion(MachineCompatibility.IMAGE_VERSION));
      } catch (IOException | AssertionError e) {
        machine.close();
        throw e;
      }
    }

    /** Uses a new cgroup each time, as for the attempts of a job with a memory limit. */
    String live(String arguments) throws IOException {
      return machine.run(JOIN_NEW_CGROUP + AS_USER + "live " + arguments);
    }

    void restores(String source) throws IOException {
      assertThat(images.get(source).findIncompatibility(cpu, images.get(cpu))).isNull();
      assertThat(live("restore " + source)).as("%s to %s", source, cpu).isEqualTo(CORRECT_RESULT);
    }

    void refuses(String source, String reason) {
      assertThat(images.get(source).findIncompatibility(cpu, images.get(cpu))).contains(reason);
    }

    @Override
    public void close() throws IOException {
      machine.close();
    }
  }
}
