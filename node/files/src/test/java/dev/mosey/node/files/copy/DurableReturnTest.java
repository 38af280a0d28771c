package dev.mosey.node.files.copy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.mosey.testkit.Prerequisites;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Reads the disk below a FUSE mount as a power cut would leave it. */
@Tag("extended")
class DurableReturnTest {
  @TempDir Path directory;

  private String run(String script) throws IOException {
    Process process =
        new ProcessBuilder("sh", "-ec", script)
            .directory(directory.toFile())
            .redirectErrorStream(true)
            .start();
    String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertThat(process.onExit().join().exitValue()).as(output).isZero();
    return output;
  }

  @Test
  void acknowledgedResultsAreOnTheDisk() throws IOException {
    Prerequisites.assumeRoot();
    Prerequisites.assumeCanMount();
    List.of("bindfs", "mkfs.ext4", "debugfs", "e2fsck").forEach(Prerequisites::assumeInstalled);
    assumeTrue(Files.exists(Path.of("/dev/fuse")), "needs FUSE");
    assumeTrue(Files.exists(Path.of("/dev/loop-control")), "needs loop devices");
    run("truncate -s 32M image; mkfs.ext4 -q image; mkdir disk fuse");
    try {
      run("mount -o loop,commit=600 image disk; bindfs disk fuse >/dev/null 2>&1");
      TestCopy copy = new TestCopy(directory.resolve("fuse"));
      TestCopy.write(copy.user("input"), "input");
      copy.upload();
      TestCopy.write(copy.job("input"), "replaced,");
      TestCopy.write(copy.job("new/result"), "created");

      assertThat(copy.collect().isDone()).isTrue();

      assertThat(
              run(
                  """
                  cp image cut; e2fsck -fy cut >/dev/null 2>&1 || true
                  for name in input new/result; do
                    debugfs -R "cat /user/project/$name" cut 2>/dev/null
                  done
                  """))
          .isEqualTo("replaced,created");
    } finally {
      run("umount --lazy fuse disk || true");
    }
  }
}
