package dev.mosey.node.load;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LinuxMachineTest {
  @TempDir private Path root;
  private Path proc;
  private Path cgroup;

  @BeforeEach
  void createFourCoreMachine() throws IOException {
    proc = root.resolve("proc");
    cgroup = root.resolve("cgroup");
    write(proc, "loadavg", "0.20 0.18 0.12 7/80 11206\n");
    write(
        proc,
        "meminfo",
        """
        MemTotal:  8388608 kB
        MemFree: 10 kB
        MemAvailable: 4194304 kB
        SwapCached: 9 kB
        SwapTotal: 2097152 kB
        SwapFree: 1048576 kB
        """);
    for (String resource : new String[] {"cpu", "memory", "io"}) {
      write(
          proc,
          "pressure/" + resource,
          "some avg10=12.50 avg60=1.00 avg300=0.00 total=1\nfull avg10=9.00 avg60=0 total=2\n");
    }
    write(proc, "stat", "cpu  1 2 3\ncpu0 1 2\ncpu1 1 2\ncpu2 1 2\ncpu3 1 2\nintr 5\n");
    write(proc, "sys/kernel/random/boot_id", "b7f0\n");
    write(proc, "self/cgroup", "0::/\n");
    Files.createDirectories(cgroup);
  }

  private static void write(Path base, String name, String text) throws IOException {
    Path file = base.resolve(name);
    Files.createDirectories(file.getParent());
    Files.writeString(file, text);
  }

  private MachineProbe.Sample sample() {
    try (LinuxMachine machine = new LinuxMachine(proc, cgroup)) {
      return machine.sample();
    }
  }

  @Test
  void parsesProcFiles() {
    MachineProbe.Sample sample = sample();
    assertThat(sample.runnable()).as("without the sampling thread").isEqualTo(6);
    assertThat(sample.cores()).isEqualTo(4);
    assertThat(sample.limitCores()).isZero();
    assertThat(sample.memoryTotalMb()).isEqualTo(8_192);
    assertThat(sample.memoryFreeMb()).isEqualTo(4_096);
    assertThat(sample.swapTotalMb()).isEqualTo(2_048);
    assertThat(sample.swapFreeMb()).isEqualTo(1_024);
    assertThat(sample.pressureCpu()).isEqualTo(12.5);
    assertThat(sample.machineId()).hasSize(12);
    assertThat(sample.readErrors()).isEmpty();
  }

  @Test
  void rereadsFilesOnEachSample() throws IOException {
    try (LinuxMachine machine = new LinuxMachine(proc, cgroup)) {
      machine.sample();
      write(proc, "loadavg", "0.20 0.18 0.12 3/80 11206\n");
      assertThat(machine.sample().runnable()).isEqualTo(2);
    }
  }

  @Test
  void reportsUnreadableFilesAndContinues() throws IOException {
    Files.delete(proc.resolve("pressure/io"));
    Files.delete(proc.resolve("loadavg"));
    MachineProbe.Sample sample = sample();
    assertThat(sample.readErrors())
        .containsExactly(
            proc.resolve("loadavg") + ": does not exist",
            proc.resolve("pressure/io") + ": does not exist");
    assertThat(sample.runnable()).isZero();
    assertThat(sample.pressureIo()).isEqualTo(-1);
    assertThat(sample.memoryTotalMb()).isEqualTo(8_192);
  }

  @Test
  void appliesCgroupV2LimitsOfAncestors() throws IOException {
    write(proc, "self/cgroup", "0::/a/b\n");
    write(cgroup, "a/cpu.max", "150000 100000\n");
    write(cgroup, "a/b/cpu.max", "max 100000\n");
    write(cgroup, "a/b/memory.max", "1073741824\n");
    write(cgroup, "a/b/memory.current", "943718400\n");
    write(cgroup, "a/b/memory.stat", "anon 5\ninactive_file 104857600\nactive_file 9\n");
    MachineProbe.Sample sample = sample();
    assertThat(sample.limitCores()).isEqualTo(1.5);
    assertThat(sample.memoryTotalMb()).isEqualTo(1_024);
    assertThat(sample.memoryFreeMb()).as("1,024 - 900 + 100 of cache").isEqualTo(224);
  }

  @Test
  void appliesCpusetLimit() throws IOException {
    write(proc, "self/cgroup", "0::/\n");
    write(cgroup, "cpuset.cpus.effective", "0-1,3\n");
    assertThat(sample().limitCores()).isEqualTo(3);
    write(cgroup, "cpuset.cpus.effective", "0-3\n");
    assertThat(sample().limitCores()).as("a cpuset of all cores is not a limit").isZero();
  }

  /** The tightest of CPU affinity, cpuset and CPU quota applies. */
  @Test
  void appliesCpuAffinityLimit() throws IOException {
    write(
        proc, "self/status", "Name:\tjava\nCpus_allowed:\t5\nCpus_allowed_list:\t0,2\nMems:\t1\n");
    assertThat(sample().limitCores()).isEqualTo(2);
    write(cgroup, "cpuset.cpus.effective", "0-2\n");
    assertThat(sample().limitCores()).isEqualTo(2);
    write(cgroup, "cpu.max", "150000 100000\n");
    assertThat(sample().limitCores()).isEqualTo(1.5);
  }

  @Test
  void appliesCgroupV1Limits() throws IOException {
    write(proc, "self/cgroup", "4:memory:/jobs\n2:cpu,cpuacct:/jobs\n1:cpuset:/jobs\n0::/\n");
    write(cgroup, "cpu,cpuacct/jobs/cpu.cfs_quota_us", "200000\n");
    write(cgroup, "cpu,cpuacct/jobs/cpu.cfs_period_us", "100000\n");
    write(cgroup, "cpuset/jobs/cpuset.effective_cpus", "0-2\n");
    write(cgroup, "memory/jobs/memory.limit_in_bytes", "2147483648\n");
    write(cgroup, "memory/jobs/memory.usage_in_bytes", "1073741824\n");
    write(cgroup, "memory/jobs/memory.stat", "total_inactive_file 0\n");
    write(cgroup, "memory/memory.limit_in_bytes", "9223372036854771712\n");
    MachineProbe.Sample sample = sample();
    assertThat(sample.limitCores()).isEqualTo(2);
    assertThat(sample.memoryTotalMb()).isEqualTo(2_048);
    assertThat(sample.memoryFreeMb()).isEqualTo(1_024);
  }

  @Test
  void findsCgroupWhenContainerHidesPath() throws IOException {
    write(proc, "self/cgroup", "4:memory:/docker/4711\n0::/docker/4711\n");
    write(cgroup, "memory/memory.limit_in_bytes", "1073741824\n");
    assertThat(sample().memoryTotalMb()).isEqualTo(1_024);
  }

  @Test
  void reportsUnreadableCgroupLimit() throws IOException {
    write(proc, "self/cgroup", "0::/a\n");
    Files.createDirectories(cgroup.resolve("a/memory.max")); // A directory makes the read fail.
    MachineProbe.Sample sample = sample();
    assertThat(sample.readErrors())
        .containsExactly(cgroup.resolve("a/memory.max") + ": Is a directory");
    assertThat(sample.memoryTotalMb()).as("falls back to the machine's memory").isEqualTo(8_192);
  }

  @Test
  void freeMemoryIsMinimumAcrossCgroupHierarchy() throws IOException {
    write(proc, "self/cgroup", "0::/a/b\n");
    write(cgroup, "a/memory.max", "4294967296\n");
    write(cgroup, "a/memory.current", "4273995776\n"); // Sibling cgroups use most of this.
    write(cgroup, "a/memory.stat", "inactive_file 0\n");
    write(cgroup, "a/b/memory.max", "1073741824\n");
    write(cgroup, "a/b/memory.current", "104857600\n");
    write(cgroup, "a/b/memory.stat", "inactive_file 0\n");
    MachineProbe.Sample sample = sample();
    assertThat(sample.memoryTotalMb()).isEqualTo(1_024);
    assertThat(sample.memoryFreeMb()).isEqualTo(20);
  }

  @Test
  void readsSwapAndPressureFromLimitedCgroup() throws IOException {
    write(proc, "self/cgroup", "0::/a\n");
    write(cgroup, "a/memory.max", "1073741824\n");
    write(cgroup, "a/memory.current", "0\n");
    write(cgroup, "a/memory.stat", "inactive_file 0\n");
    write(cgroup, "a/memory.swap.max", "536870912\n");
    write(cgroup, "a/memory.swap.current", "134217728\n");
    write(cgroup, "a/memory.pressure", "some avg10=40.00 avg60=1.00 avg300=0.00 total=1\n");
    MachineProbe.Sample sample = sample();
    assertThat(sample.swapTotalMb()).isEqualTo(512);
    assertThat(sample.swapFreeMb()).isEqualTo(384);
    assertThat(sample.pressureMemory()).isEqualTo(40);
    assertThat(sample.pressureCpu()).as("falls back to the machine's CPU pressure").isEqualTo(12.5);
    assertThat(sample.readErrors()).isEmpty();
  }

  @Test
  void derivesCgroupV1SwapFromMemsw() throws IOException {
    write(proc, "self/cgroup", "4:memory:/jobs\n");
    write(cgroup, "memory/jobs/memory.limit_in_bytes", "1073741824\n");
    write(cgroup, "memory/jobs/memory.usage_in_bytes", "536870912\n");
    write(cgroup, "memory/jobs/memory.stat", "total_inactive_file 0\n");
    write(cgroup, "memory/jobs/memory.memsw.limit_in_bytes", "1610612736\n");
    write(cgroup, "memory/jobs/memory.memsw.usage_in_bytes", "671088640\n");
    MachineProbe.Sample sample = sample();
    assertThat(sample.swapTotalMb()).isEqualTo(512);
    assertThat(sample.swapFreeMb())
        .as("memsw usage is 640 MiB, of which 512 MiB is memory")
        .isEqualTo(384);
  }

  /** At one sample per second, a budget of 0.5% of a core allows 5 ms per sample. */
  @Test
  @Tag("extended")
  void samplingRealMachineStaysWithinCpuBudget() {
    try (LinuxMachine machine = new LinuxMachine()) {
      for (int i = 0; i < 200; i++) {
        machine.sample();
      }
      ThreadMXBean threads = ManagementFactory.getThreadMXBean();
      long startCpuNanos = threads.getCurrentThreadCpuTime();
      for (int i = 0; i < 300; i++) {
        machine.sample();
      }
      double millisPerSample = (threads.getCurrentThreadCpuTime() - startCpuNanos) / 300.0 / 1e6;
      assertThat(millisPerSample).isLessThan(5);
      assertThat(machine.sample().memoryTotalMb()).isPositive();
    }
  }
}
