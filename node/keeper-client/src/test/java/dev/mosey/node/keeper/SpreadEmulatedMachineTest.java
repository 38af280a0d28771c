package dev.mosey.node.keeper;

import static dev.mosey.node.keeper.VirtualMachine.AS_USER;
import static dev.mosey.node.keeper.VirtualMachine.INTACT_REGISTERS;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.machines.TestPorts;
import dev.mosey.node.keeper.VirtualMachine.Kernel;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.parallel.ResourceLock;

/** Spreads programs between emulated machines with different CPUs and kernels, under Yama. */
@Tag("long")
@ResourceLock(VirtualMachine.DISK_LOCK)
@Timeout(1800)
class SpreadEmulatedMachineTest {
  private static final int PORT = TestPorts.allocate(1).getFirst();

  @BeforeAll
  static void createMachine() throws IOException {
    VirtualMachine.create();
  }

  @Test
  void intelAndAmdGiveLocalResultsInBothDirections() throws IOException {
    try (VirtualMachine intel =
            VirtualMachine.onLink(PORT, 0, "qemu", Kernel.LINUX_6_1, "Skylake-Server");
        VirtualMachine amd = VirtualMachine.onLink(PORT, 1, "qemu", Kernel.LINUX_6_12, "EPYC")) {
      String programs = "random-program 1 8";
      assertSpreadsBothWays(
          List.of(intel, amd),
          "registers away; registers-host away; registers-static away; " + programs,
          (INTACT_REGISTERS + "\n").repeat(3) + intel.run("cd $(mktemp -d); " + programs));
    }
  }

  /** The program leaves the first machine only if glibc has kept out of AVX-512. */
  @Test
  void processesLoseAndGainAvx512() throws IOException {
    try (VirtualMachine wide =
            VirtualMachine.onLink(PORT, 0, "bochs", Kernel.LINUX_6_12, "tigerlake");
        VirtualMachine narrow =
            VirtualMachine.onLink(PORT, 1, "qemu", Kernel.LINUX_6_1, "Haswell")) {
      assertSpreadsBothWays(List.of(wide, narrow), "registers away", INTACT_REGISTERS);
    }
  }

  @Test
  void commandRunsLocallyWhereTracingIsForbidden() throws IOException {
    try (VirtualMachine machine = VirtualMachine.inQemu(Kernel.LINUX_6_12, "EPYC")) {
      machine.run("echo 2 >/proc/sys/kernel/yama/ptrace_scope");

      assertThat(machine.run(AS_USER + "spread run 1 echo result"))
          .contains("forbids tracing")
          .endsWith("result");
    }
  }

  private static void assertSpreadsBothWays(
      List<VirtualMachine> machines, String script, String expected) throws IOException {
    for (int end = 0; end < 2; end++) {
      machines
          .get(end)
          .run("echo 1 >/proc/sys/kernel/yama/ptrace_scope; spread serve " + (end + 1));
    }
    for (int end = 0; end < 2; end++) {
      VirtualMachine home = machines.get(end);
      String output =
          home.run(
              AS_USER
                  + "spread run %d timeout 240 sh -c '%s' 2>/tmp/errors || cat /tmp/errors"
                      .formatted(end + 1, script));
      String visits = home.run("cat /tmp/visits");
      assertThat(output).as("from machine %d: %s", end, visits).isEqualTo(expected);
      assertThat(visits).doesNotContain("replayed=1", "slot_failed");
    }
  }
}
