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
            "proc/self/mounts",
            "nas:/d /my\\040data nfs4 rw 0 0",
            "ann@pc: /private fuse.sshfs rw,user_id=1001 0 0");
    assertThat(machine.networkMounts()).containsExactly("/my data");
    assertThat(Stream.of("/my data", "/export", "/empty", "/none").map(machine::stateOf))
        .containsExactly(PathState.MOUNTED, PathState.LOCAL, PathState.ABSENT, PathState.ABSENT);
  }

  @Test
  void innermostAndLatestMountDecidesAboutNoexec() throws IOException {
    MachineFiles machine =
        with(
            "proc/self/mounts",
            "a / ext4 rw 0 0",
            "b /disk ext4 rw 0 0",
            "c /disk ext4 rw,noexec 0 0",
            "d /disk/ok ext4 rw 0 0");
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
