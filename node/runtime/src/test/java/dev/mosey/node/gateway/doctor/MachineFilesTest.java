package dev.mosey.node.gateway.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.user.Account;
import dev.mosey.policy.doctor.NodeFacts.PathState;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class MachineFilesTest {
  @TempDir Path root;

  private MachineFiles with(String file, String... lines) throws IOException {
    Files.createDirectories(root.resolve(file).getParent());
    Files.write(root.resolve(file), List.of(lines));
    return new MachineFiles(root);
  }

  @Test
  void listsOnlyPeople() throws IOException {
    MachineFiles machine =
        with(
            "etc/passwd",
            "root:x:0:0::/root:/bin/bash",
            "ann:x:1001:100::/ann:/bin/bash",
            "web:x:1002:100::/:/usr/sbin/nologin",
            "nobody:x:65534:1::/:/bin/sh",
            "+::::::");
    assertThat(machine.localUsers()).containsExactly("ann");
  }

  @Test
  void classifiesNetworkPaths() throws IOException {
    with("my data/file");
    with("export/file");
    Files.createDirectory(root.resolve("empty"));
    MachineFiles machine =
        with(
            "proc/self/mountinfo",
            "2 1 0:1 / /my\\040data rw - nfs4 nas:/d rw",
            "4 1 0:1 / /export rw - nfs4 nas:/hidden rw",
            "5 4 0:1 / /export rw - ext4 disk rw",
            "6 1 0:1 / /mnt/c rw - 9p drvfs rw",
            "3 1 0:1 / /private rw - fuse.sshfs ann@pc: rw,user_id=1001");
    assertThat(machine.networkMounts()).containsExactly("/my data");
    assertThat(Stream.of("/my data", "/export", "/empty", "/none").map(machine::stateOf))
        .containsExactly(PathState.MOUNTED, PathState.LOCAL, PathState.ABSENT, PathState.ABSENT);
  }

  @Test
  void innermostAndLatestMountDecidesAboutNoexec() throws IOException {
    MachineFiles machine =
        with(
            "proc/self/mountinfo",
            "1 0 0:1 / / rw - ext4 a rw",
            "2 1 0:1 / /disk rw - ext4 b rw",
            "3 2 0:1 / /disk rw,noexec - ext4 c rw",
            "4 3 0:1 / /disk/ok rw - ext4 d rw");
    assertThat(machine.noexecMount(Path.of("/disk/guests"))).isEqualTo("/disk");
    assertThat(machine.noexecMount(Path.of("/disk/ok/guests"))).isNull();
    assertThat(machine.noexecMount(Path.of("/disk2"))).isNull();
  }

  @Test
  void findsUsersOutsideGroupOfGpuDevice() throws IOException {
    MachineFiles machine = with("dev/kfd");
    Path device =
        Files.setPosixFilePermissions(
            root.resolve("dev/kfd"), PosixFilePermissions.fromString("rw-rw----"));
    int group = (int) Files.getAttribute(device, "unix:gid");
    List<Account> accounts =
        List.of(
            new Account("ann", 70_001, group, List.of(group), root, ""),
            new Account("bob", 70_002, 70_002, List.of(70_002), root, ""));
    assertThat(machine.gpus(accounts).deniedUsers()).containsExactly("bob");
  }
}
