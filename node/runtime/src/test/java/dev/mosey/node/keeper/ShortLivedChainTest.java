package dev.mosey.node.keeper;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.keeper.Keeping.Recorder;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests killing a fork chain, in which each process forks the next and exits faster than /proc can
 * be scanned. Each link appends one byte to a trace file. The chain is bounded, so it stops after a
 * few seconds even if a test fails.
 */
@Timeout(value = 60, unit = TimeUnit.SECONDS)
class ShortLivedChainTest {
  private static final int LINKS = 6000;
  private static final String LINK =
      "printf x >>\"$TRACE\"; I=$((I+1)); [ $I -lt $LINKS ] && setsid sh -c \"$NEXT\" & exit";

  @TempDir Path directory;
  private final String fence = Keeping.newMark();

  private static Map<String, String> chain(Path trace, int links) {
    HashMap<String, String> environment = new HashMap<>(Keeping.environment(Keeping.newMark()));
    environment.put("NEXT", LINK);
    environment.put("I", "0");
    environment.put("LINKS", Integer.toString(links));
    environment.put("TRACE", trace.toString());
    return environment;
  }

  private static long links(Path trace) {
    try {
      return Files.exists(trace) ? Files.size(trace) : 0;
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }

  /** Asserts that the chain does not grow while a second chain runs to completion. */
  private void assertItHasStopped(Path trace) throws IOException {
    long then = links(trace);
    assertThat(then).as("the chain was killed before it completed").isLessThan(LINKS);
    Path clock = directory.resolve("clock");
    start(chain(clock, 60));
    Keeping.await("the reference chain completes", () -> links(clock) == 60);
    assertThat(links(trace)).isEqualTo(then);
  }

  private static void start(Map<String, String> environment) throws IOException {
    ProcessBuilder builder = new ProcessBuilder("setsid", "sh", "-c", LINK);
    builder.environment().putAll(environment);
    builder.start();
  }

  @Test
  void isCaughtByASweep() throws IOException {
    Path trace = directory.resolve("trace");
    Map<String, String> environment = chain(trace, LINKS);
    environment.put(OrphanSweep.VARIABLE, fence);
    start(environment);
    Keeping.await("the chain runs", () -> links(trace) > 20);
    OrphanSweep.Result swept = OrphanSweep.sweep(fence);
    assertThat(swept.left()).isEmpty();
    assertItHasStopped(trace);
  }

  @Test
  void isKilledByItsWarden() throws IOException {
    Path trace = directory.resolve("trace");
    try (NativeKeeper keeper =
        Keeping.nativeKeeper(Keeping.settings(Duration.ofMinutes(2)), fence)) {
      Recorder recorder = new Recorder();
      KeeperWorkload body = keeper.spawn(spec(trace), recorder);
      Keeping.await("the chain runs", () -> links(trace) > 20);
      body.kill();
      recorder.exit();
      assertItHasStopped(trace);
    }
  }

  @Test
  void isKilledByTheKeeperBeforeItsBodyIsToldLost() throws IOException {
    Path trace = directory.resolve("trace");
    try (NativeKeeper keeper =
        Keeping.nativeKeeper(Keeping.settings(Duration.ofMinutes(2)), fence)) {
      Recorder recorder = new Recorder();
      keeper.spawn(spec(trace), recorder);
      Keeping.await("the chain runs", () -> links(trace) > 20);
      Keeping.children(keeper.pid()).stream()
          .filter(ShortLivedChainTest::isWarden)
          .forEach(warden -> SystemCalls.kill(warden, SystemCalls.SIGKILL));
      Keeping.get(recorder.lost);
      assertItHasStopped(trace);
    }
  }

  private static WorkloadSpec spec(Path trace) {
    // Keep the main process alive, or the warden would kill the chain immediately.
    return WorkloadSpec.of("sh", "-c", "sh -c \"$NEXT\"; exec sleep 30")
        .environment(chain(trace, LINKS))
        .build();
  }

  private static boolean isWarden(long pid) {
    try {
      return Files.readString(Path.of("/proc/" + pid + "/comm")).strip().equals("mosd-warden");
    } catch (IOException e) {
      return false; // the process has exited
    }
  }
}
