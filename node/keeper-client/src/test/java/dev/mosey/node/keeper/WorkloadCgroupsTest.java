package dev.mosey.node.keeper;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.job.Resources;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Uses ordinary directories in place of cgroupfs. Unlike cgroups, they cannot be removed while they
 * contain files.
 */
class WorkloadCgroupsTest {
  private static final Resources FOUR_GB = Resources.of(2, 4096);
  private static final long PARENT_PID = 40;

  @TempDir Path cgroupRoot;
  private Path membershipFile;

  @BeforeEach
  void createCgroupRoot() throws IOException {
    Files.writeString(cgroupRoot.resolve("cgroup.controllers"), "cpu memory");
    Files.writeString(cgroupRoot.resolve("cgroup.procs"), "1\n7\n");
    membershipFile = cgroupRoot.resolve("membership");
  }

  private void placeDaemonIn(String group, String... pids) throws IOException {
    Files.writeString(membershipFile, "1:name=systemd:/other\n0::/" + group + "\n");
    Files.createDirectories(cgroupRoot.resolve(group));
    Files.write(cgroupRoot.resolve(group).resolve("cgroup.procs"), List.of(pids));
    Files.writeString(cgroupRoot.resolve(group).resolve("cgroup.controllers"), "cpu memory");
  }

  private WorkloadCgroups open(boolean isRoot) {
    return new CgroupSetup(
            cgroupRoot, membershipFile, pid -> pid != 41 && pid != 42, PARENT_PID, isRoot)
        .open("alpha", 5);
  }

  private String read(String file) throws IOException {
    return Files.readString(cgroupRoot.resolve(file));
  }

  /** Deletes the group's files, so that the directory can be removed like an unused cgroup. */
  private static void deleteFiles(Path group) throws IOException {
    try (Stream<Path> files = Files.list(group)) {
      files.forEach(file -> {
        try {
          Files.delete(file);
        } catch (IOException e) {
          throw new UncheckedIOException(e);
        }
      });
    }
  }

  @Test
  void createsChildCgroupsUnderServiceCgroup() throws IOException {
    placeDaemonIn("system.slice/mosd.service", "41", "42");
    WorkloadCgroups cgroups = open(false);
    assertThat(cgroups.unavailableReason()).isNull();
    assertThat(read("system.slice/mosd.service/mosd/cgroup.procs")).isIn("41", "42");
    Path group = cgroups.create("alpha.17-1", FOUR_GB);
    assertThat(group).isEqualTo(cgroupRoot.resolve("system.slice/mosd.service/alpha.17-1"));
    assertThat(group.resolve("memory.max")).hasContent("4294967296");
    assertThat(group.resolve("memory.swap.max")).hasContent("0");
    assertThat(group.resolve("cpu.weight")).hasContent("200");
    cgroups.updateSharedWeight(3);
    assertThat(read("system.slice/mosd.service/mosd/cpu.weight"))
        .as("the daemon and the two workloads without a cgroup")
        .isEqualTo("300");
  }

  @Test
  void createsNoCgroupWithoutMemoryRequest() throws IOException {
    placeDaemonIn("system.slice/mosd.service", "41");
    assertThat(open(false).create("alpha.17-1", Resources.of(1, 0))).isNull();
  }

  @Test
  void successorKeepsUsedCgroupsAndRemovesUnused() throws IOException {
    placeDaemonIn("service", "41");
    WorkloadCgroups oldCgroups = open(false);
    Path usedGroup = oldCgroups.create("alpha.17-1", FOUR_GB);
    Path unusedGroup = oldCgroups.create("alpha.18-1", FOUR_GB);
    deleteFiles(unusedGroup);
    placeDaemonIn("service/mosd", "41", "42");
    WorkloadCgroups newCgroups = open(false);
    assertThat(unusedGroup).doesNotExist();
    assertThat(newCgroups.adopt("alpha.17-1", FOUR_GB)).isEqualTo(usedGroup);
    newCgroups.remove(usedGroup);
    assertThat(usedGroup).as("the cgroup is still in use").exists();
    deleteFiles(usedGroup);
    newCgroups.create("alpha.19-1", FOUR_GB);
    assertThat(usedGroup).doesNotExist();
  }

  @Test
  void requiresRootWhenDaemonCgroupIsShared() throws IOException {
    placeDaemonIn("user.slice/session-3.scope", "41", "99");
    assertThat(open(false).unavailableReason()).contains("no cgroup of its own");
    assertThat(open(false).create("alpha.17-1", FOUR_GB)).isNull();
    WorkloadCgroups cgroups = open(true);
    assertThat(cgroups.create("alpha.17-1", FOUR_GB))
        .isEqualTo(cgroupRoot.resolve("mosey-alpha/alpha.17-1"));
    assertThat(read("mosey-alpha/cpu.weight")).isEqualTo("200");
    assertThat(read("user.slice/session-3.scope/cgroup.procs")).isEqualTo("41\n99\n");
  }

  @Test
  void movesNoProcessesOutOfRootCgroup() throws IOException {
    Files.writeString(membershipFile, "0::/\n");
    assertThat(open(false).unavailableReason()).isNotNull();
    assertThat(open(true).create("alpha.17-1", FOUR_GB))
        .startsWith(cgroupRoot.resolve("mosey-alpha"));
    assertThat(cgroupRoot.resolve("mosd")).doesNotExist();
  }

  @Test
  void isUnavailableWithoutCgroupV2() throws IOException {
    Files.delete(cgroupRoot.resolve("cgroup.controllers"));
    assertThat(open(true).unavailableReason()).contains("cgroup v2 is not available");
  }

  @Test
  void blamesOnlyOwnLimitForOomKill() throws IOException {
    Path events = cgroupRoot.resolve("memory.events");
    assertThat(WorkloadCgroups.wasKilledAtLimit(cgroupRoot)).isFalse();
    Files.writeString(events, "max 9\noom 1\noom_kill 0\noom_group_kill 0\n");
    assertThat(WorkloadCgroups.wasKilledAtLimit(cgroupRoot)).isFalse();
    Files.writeString(events, "max 9\noom 0\noom_kill 2\noom_group_kill 1\n");
    assertThat(WorkloadCgroups.wasKilledAtLimit(cgroupRoot)).isFalse();
    Files.writeString(events, "max 9\noom 1\noom_kill 2\noom_group_kill 1\n");
    assertThat(WorkloadCgroups.wasKilledAtLimit(cgroupRoot)).isTrue();
  }

  @Test
  void topLevelWeightFollowsRequestedCores() throws IOException {
    placeDaemonIn("user.slice", "41", "99");
    open(true).create("alpha.1-1", FOUR_GB);
    WorkloadCgroups cgroups = open(true);
    Path adopted = cgroups.adopt("alpha.1-1", FOUR_GB);
    cgroups.create("alpha.2-1", Resources.of(6, 0));
    assertThat(read("mosey-alpha/cpu.weight")).isEqualTo("800");
    cgroups.remove(adopted);
    cgroups.updateSharedWeight(4);
    assertThat(read("mosey-alpha/cpu.weight")).as("6 cores against 3").isEqualTo("200");
    assertThat(CpuWeights.topLevel(19, true).formula().weight(1, 0)).isEqualTo(4);
  }

  @Test
  void reloadKeepsServiceCgroupDespiteUnknownProcess() throws IOException {
    placeDaemonIn("service/mosd", "41", "99");
    assertThat(open(false).unavailableReason()).isNull();
    assertThat(open(true).create("alpha.1-1", FOUR_GB)).hasParent(cgroupRoot.resolve("service"));
  }

  @Test
  void reloadKeepsTopLevelCgroupAfterLogout() throws IOException {
    placeDaemonIn("session", "41", "99");
    Path group = open(true).create("alpha.1-1", FOUR_GB);
    Files.writeString(group.resolveSibling("cgroup.events"), "populated 1\nfrozen 0\n");
    placeDaemonIn("session", "41");
    assertThat(open(true).adopt("alpha.1-1", FOUR_GB)).isEqualTo(group);
  }

  @Test
  void daemonInsideJobLeavesOuterCgroupsAlone() throws IOException {
    placeDaemonIn("service/mosd", Long.toString(PARENT_PID), "41");
    assertThat(open(false).unavailableReason()).isNotNull();
  }

  @Test
  void suggestsFixForMissingMemoryController() throws IOException {
    placeDaemonIn("service", "41");
    Files.writeString(cgroupRoot.resolve("service/cgroup.controllers"), "pids");
    assertThat(open(false).fix()).contains("user@.service");
    Files.writeString(cgroupRoot.resolve("cgroup.controllers"), "pids");
    assertThat(open(false).fix()).contains("cgroup_enable=memory");
  }

  @Test
  void newAndExitedChildrenAreNotForeign() throws IOException {
    CgroupSetup setup = CgroupSetup.ofThisProcess();
    Process child = new ProcessBuilder("cat").start();
    try {
      assertThat(setup.isForeign().test(child.pid())).isFalse();
    } finally {
      child.destroyForcibly().onExit().join();
    }
    assertThat(setup.isForeign().test(child.pid())).isFalse();
    assertThat(setup.isForeign().test(setup.parentPid())).isTrue();
  }
}
