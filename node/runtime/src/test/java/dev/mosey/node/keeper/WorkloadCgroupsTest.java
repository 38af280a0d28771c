package dev.mosey.node.keeper;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.job.Resources;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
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
  }

  private WorkloadCgroups open(boolean isRoot) {
    return WorkloadCgroups.open(cgroupRoot, membershipFile, Set.of(41L, 42L), isRoot, "alpha", 5);
  }

  private String read(String file) throws IOException {
    return Files.readString(cgroupRoot.resolve(file));
  }

  /** Deletes the group's files, so that the directory can be removed like an unused cgroup. */
  private static void deleteFiles(Path group) throws IOException {
    try (Stream<Path> files = Files.list(group)) {
      files.forEach(
          file -> {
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
    assertThat(read("system.slice/mosd.service/mosd/cpu.weight")).isEqualTo("400");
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
    assertThat(newCgroups.find("alpha.17-1")).isEqualTo(usedGroup);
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
    assertThat(read("mosey-alpha/cpu.weight.nice")).isEqualTo("5");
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
  void detectsOomKillFromMemoryEvents() throws IOException {
    assertThat(WorkloadCgroups.wasOomKilled(cgroupRoot)).isFalse();
    Files.writeString(
        cgroupRoot.resolve("memory.events"), "low 0\nmax 9\noom_kill 0\noom_group_kill 0\n");
    assertThat(WorkloadCgroups.wasOomKilled(cgroupRoot)).isFalse();
    Files.writeString(
        cgroupRoot.resolve("memory.events"), "low 0\nmax 9\noom_kill 2\noom_group_kill 1\n");
    assertThat(WorkloadCgroups.wasOomKilled(cgroupRoot)).isTrue();
  }
}
