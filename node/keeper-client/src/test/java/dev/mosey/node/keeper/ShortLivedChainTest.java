package dev.mosey.node.keeper;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.linux.SystemCalls;
import dev.mosey.node.keeper.KeeperTestSupport.Recorder;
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
  private static final int LINK_COUNT = 6000;
  private static final String LINK_SCRIPT =
      "printf x >>\"$TRACE\"; I=$((I+1)); [ $I -lt $LINKS ] && setsid sh -c \"$NEXT\" & exit";

  @TempDir Path directory;
  private final String fence = KeeperTestSupport.newMarker();

  private static Map<String, String> chainEnvironment(Path trace, int links) {
    HashMap<String, String> environment =
        new HashMap<>(KeeperTestSupport.environment(KeeperTestSupport.newMarker()));
    environment.put("NEXT", LINK_SCRIPT);
    environment.put("I", "0");
    environment.put("LINKS", Integer.toString(links));
    environment.put("TRACE", trace.toString());
    return environment;
  }

  private static long countLinks(Path trace) {
    try {
      return Files.exists(trace) ? Files.size(trace) : 0;
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }

  /** Asserts that the chain does not grow while a second chain runs to completion. */
  private void assertChainStopped(Path trace) throws IOException {
    long linksBefore = countLinks(trace);
    assertThat(linksBefore).as("the chain was killed before it completed").isLessThan(LINK_COUNT);
    Path referenceTrace = directory.resolve("clock");
    start(chainEnvironment(referenceTrace, 60));
    KeeperTestSupport.await(
        "the reference chain completes", () -> countLinks(referenceTrace) == 60);
    assertThat(countLinks(trace)).isEqualTo(linksBefore);
  }

  private static void start(Map<String, String> environment) throws IOException {
    ProcessBuilder builder = new ProcessBuilder("setsid", "sh", "-c", LINK_SCRIPT);
    builder.environment().putAll(environment);
    builder.start();
  }

  @Test
  void sweepKillsChain() throws IOException {
    Path trace = directory.resolve("trace");
    Map<String, String> environment = chainEnvironment(trace, LINK_COUNT);
    environment.put(OrphanSweep.FENCE_VARIABLE, fence);
    start(environment);
    KeeperTestSupport.await("the chain runs", () -> countLinks(trace) > 20);
    OrphanSweep.Result result = OrphanSweep.sweep(fence);
    assertThat(result.unkillable()).isEmpty();
    assertChainStopped(trace);
  }

  @Test
  void wardenKillsChain() throws IOException {
    Path trace = directory.resolve("trace");
    try (NativeKeeper keeper =
        KeeperTestSupport.startNativeKeeper(
            KeeperTestSupport.settings(Duration.ofMinutes(2)), fence)) {
      Recorder recorder = new Recorder();
      KeeperWorkload workload = keeper.spawn(spec(trace), recorder);
      KeeperTestSupport.await("the chain runs", () -> countLinks(trace) > 20);
      workload.kill();
      recorder.awaitExit();
      assertChainStopped(trace);
    }
  }

  @Test
  void keeperKillsChainBeforeReportingWorkloadLost() throws IOException {
    Path trace = directory.resolve("trace");
    try (NativeKeeper keeper =
        KeeperTestSupport.startNativeKeeper(
            KeeperTestSupport.settings(Duration.ofMinutes(2)), fence)) {
      Recorder recorder = new Recorder();
      keeper.spawn(spec(trace), recorder);
      KeeperTestSupport.await("the chain runs", () -> countLinks(trace) > 20);
      KeeperTestSupport.children(keeper.pid()).stream()
          .filter(ShortLivedChainTest::isWarden)
          .forEach(warden -> SystemCalls.kill(warden, SystemCalls.SIGKILL));
      KeeperTestSupport.awaitResult(recorder.lost);
      assertChainStopped(trace);
    }
  }

  private static WorkloadSpec spec(Path trace) {
    // Keep the main process alive, or the warden would kill the chain immediately.
    return WorkloadSpec.of("sh", "-c", "sh -c \"$NEXT\"; exec sleep 30")
        .environment(chainEnvironment(trace, LINK_COUNT))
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
