package dev.mosey.testkit;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.stream.Stream;

/** Skips a test that needs more than the README's packages and an ordinary account. */
public final class Prerequisites {
  private Prerequisites() {}

  public static void assumeRoot() {
    assumeTrue(System.getProperty("user.name").equals("root"), "needs root");
  }

  /** Also skips the test for root in a container that forbids mounts. */
  public static void assumeCanMount() {
    assumeRoot();
    assumeTrue(succeeds("unshare", "--mount", "true"), "needs permission to mount");
  }

  /** For root's tests that load classes as another user. A daemon's jars are open by then. */
  public static void assumePublicBuildDirectory() {
    String classes = Path.of("target", "classes").toAbsolutePath().toString();
    assumeTrue(
        succeeds("setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", "ls", classes),
        "needs a clone that other users can read");
  }

  public static void assumeInstalled(String program) {
    assumeTrue(succeeds("sh", "-c", "command -v \"$0\"", program), "needs " + program);
  }

  private static boolean succeeds(String... command) {
    try {
      return new ProcessBuilder(command)
              .redirectErrorStream(true)
              .redirectOutput(ProcessBuilder.Redirect.DISCARD)
              .start()
              .onExit()
              .join()
              .exitValue()
          == 0;
    } catch (IOException notInstalled) {
      return false;
    }
  }

  /** Skips the test on an older version of Linux. */
  public static void assumeKernel(int major, int minor) {
    int[] version =
        Stream.of(System.getProperty("os.version").split("\\D+"))
            .limit(2)
            .mapToInt(Integer::parseInt)
            .toArray();
    assumeTrue(
        Arrays.compare(version, new int[] {major, minor}) >= 0,
        "needs Linux " + major + "." + minor);
  }
}
