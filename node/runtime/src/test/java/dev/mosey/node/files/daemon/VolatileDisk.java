package dev.mosey.node.files.daemon;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.mosey.testkit.Prerequisites;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;

/** An ext4 file system on a loop device, which loses its page cache in a power cut. Needs root. */
final class VolatileDisk implements AutoCloseable {
  private static final String MOUNT = "mount -o loop,commit=600 image home";

  private final Path root;

  /** Mounts the disk at {@code home} below the directory. */
  VolatileDisk(Path root) throws IOException {
    Prerequisites.assumeCanMount();
    Prerequisites.assumeInstalled("mkfs.ext4");
    assumeTrue(Files.isWritable(Path.of("/dev/loop-control")), "needs loop devices");
    this.root = root;
    // Remounts must not propagate into the namespaces of the hosts.
    run("mount --bind --make-private \"$PWD\" \"$PWD\"");
    run("mkdir home; mkfs.ext4 -q -b 4096 -I 256 -E lazy_itable_init=0 image 256M; " + MOUNT);
  }

  /** Continues with a copy of the blocks that have reached the device. */
  void cutPower() throws IOException {
    run("cp image copy; umount --lazy home; mv copy image; " + MOUNT);
  }

  /** Runs a script in the mounted directory, as a program on the home. */
  void runOnHome(String script) throws IOException {
    run("cd home; " + script);
  }

  private void run(String script) throws IOException {
    Process shell =
        new ProcessBuilder("sh", "-ec", script)
            .directory(root.toFile())
            .redirectErrorStream(true)
            .start();
    String output = new String(shell.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertThat(shell.onExit().join().exitValue()).as(output).isZero();
  }

  @Override
  public void close() throws IOException {
    run("umount --lazy \"$PWD\"");
  }
}
