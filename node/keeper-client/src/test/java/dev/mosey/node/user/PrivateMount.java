package dev.mosey.node.user;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.mosey.testkit.Prerequisites;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** A bindfs mount without {@code allow_other}, as its user would create it with fusermount. */
public record PrivateMount(Path path, Path backing) implements AutoCloseable {
  /** The capabilities replace fusermount, which needs a /dev/fuse that all users can open. */
  private static final String CAPABILITIES = "+sys_admin,+dac_override";

  public static PrivateMount create(String user, Path parent) throws IOException {
    Prerequisites.assumeCanMount();
    Prerequisites.assumeInstalled("bindfs");
    assumeTrue(Files.exists(Path.of("/dev/fuse")), "needs FUSE");
    run(
        parent,
        "setpriv",
        "--reuid",
        user,
        "--regid",
        user,
        "--init-groups",
        "--inh-caps",
        CAPABILITIES,
        "--ambient-caps",
        CAPABILITIES,
        "sh",
        "-c",
        "mkdir back mnt && bindfs --no-allow-other back mnt");
    return new PrivateMount(parent.resolve("mnt"), parent.resolve("back"));
  }

  private static void run(Path directory, String... command) throws IOException {
    Process process =
        new ProcessBuilder(command)
            .directory(directory.toFile())
            .redirectError(ProcessBuilder.Redirect.INHERIT)
            .start();
    assertThat(process.onExit().join().exitValue()).isZero();
  }

  @Override
  public void close() throws IOException {
    run(backing, "umount", "--lazy", path.toString());
  }
}
