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

  @TempDir Path top;
  private Path membership;

  @BeforeEach
  void makeTop() throws IOException {
    Files.writeString(top.resolve("cgroup.controllers"), "cpu memory");
    Files.writeString(top.resolve("cgroup.procs"), "1\n7\n");
    membership = top.resolve("membership");
  }

  private void isIn(String group, String... processes) throws IOException {
    Files.writeString(membership, "1:name=systemd:/other\n0::/" + group + "\n");
    Files.createDirectories(top.resolve(group));
    Files.write(top.resolve(group).resolve("cgroup.procs"), List.of(processes));
  }

  private WorkloadCgroups open(boolean root) {
    return WorkloadCgroups.open(top, membership, Set.of(41L, 42L), root, "alpha", 5);
  }

  private String said(String file) throws IOException {
    return Files.readString(top.resolve(file));
  }

  /** Deletes the group's files, so that the directory can be removed like an unused cgroup. */
  private static void empty(Path group) throws IOException {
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
  void aServiceDividesItsOwnGroup() throws IOException {
    isIn("system.slice/mosd.service", "41", "42");
    WorkloadCgroups groups = open(false);
    assertThat(groups.why()).isNull();
    assertThat(said("system.slice/mosd.service/mosd/cgroup.procs")).isIn("41", "42");
    Path group = groups.make("alpha.17-1", FOUR_GB);
    assertThat(group).isEqualTo(top.resolve("system.slice/mosd.service/alpha.17-1"));
    assertThat(group.resolve("memory.max")).hasContent("4294967296");
    assertThat(group.resolve("memory.swap.max")).hasContent("0");
    assertThat(group.resolve("cpu.weight")).hasContent("200");
    groups.share(3);
    assertThat(said("system.slice/mosd.service/mosd/cpu.weight")).isEqualTo("400");
  }

  @Test
  void whoAsksForNothingStaysWhereTheDaemonIs() throws IOException {
    isIn("system.slice/mosd.service", "41");
    assertThat(open(false).make("alpha.17-1", Resources.of(1, 0))).isNull();
  }

  @Test
  void theNextDaemonFindsTheGroupsThatAreInUseAndRemovesTheOthers() throws IOException {
    isIn("service", "41");
    WorkloadCgroups before = open(false);
    Path used = before.make("alpha.17-1", FOUR_GB);
    Path unused = before.make("alpha.18-1", FOUR_GB);
    empty(unused);
    isIn("service/mosd", "41", "42");
    WorkloadCgroups after = open(false);
    assertThat(unused).doesNotExist();
    assertThat(after.find("alpha.17-1")).isEqualTo(used);
    after.remove(used);
    assertThat(used).as("the cgroup is still in use").exists();
    empty(used);
    after.make("alpha.19-1", FOUR_GB);
    assertThat(used).doesNotExist();
  }

  @Test
  void whereOthersRunInItsGroupOnlyRootCanMakeAnother() throws IOException {
    isIn("user.slice/session-3.scope", "41", "99");
    assertThat(open(false).why()).contains("no cgroup of its own");
    assertThat(open(false).make("alpha.17-1", FOUR_GB)).isNull();
    WorkloadCgroups groups = open(true);
    assertThat(groups.make("alpha.17-1", FOUR_GB)).isEqualTo(top.resolve("mosey-alpha/alpha.17-1"));
    assertThat(said("mosey-alpha/cpu.weight.nice")).isEqualTo("5");
    assertThat(said("user.slice/session-3.scope/cgroup.procs")).isEqualTo("41\n99\n");
  }

  @Test
  void atTheRealTopNobodyIsMoved() throws IOException {
    Files.writeString(membership, "0::/\n");
    assertThat(open(false).why()).isNotNull();
    assertThat(open(true).make("alpha.17-1", FOUR_GB)).startsWith(top.resolve("mosey-alpha"));
    assertThat(top.resolve("mosd")).doesNotExist();
  }

  @Test
  void thereAreNoneWithoutVersionTwo() throws IOException {
    Files.delete(top.resolve("cgroup.controllers"));
    assertThat(open(true).why()).contains("cgroup v2 is not available");
  }

  @Test
  void theKernelSaysWhoNeededMore() throws IOException {
    assertThat(WorkloadCgroups.hasRunOut(top)).isFalse();
    Files.writeString(top.resolve("memory.events"), "low 0\nmax 9\noom_kill 0\noom_group_kill 0\n");
    assertThat(WorkloadCgroups.hasRunOut(top)).isFalse();
    Files.writeString(top.resolve("memory.events"), "low 0\nmax 9\noom_kill 2\noom_group_kill 1\n");
    assertThat(WorkloadCgroups.hasRunOut(top)).isTrue();
  }
}
