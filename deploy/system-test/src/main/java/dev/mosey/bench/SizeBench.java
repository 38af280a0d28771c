package dev.mosey.bench;

import dev.mosey.node.home.Home;
import dev.mosey.node.store.NodeStore;
import dev.mosey.protocol.image.Trees;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.apache.pekko.Done;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.AskPattern;

/**
 * Measures a home's startup time and heap usage with pending jobs of 2 KB. Both should grow at most
 * linearly with the number of jobs.
 */
final class SizeBench {
  private static final int BASE_JOBS = 2_000;
  private static final int QUICK_BASE_JOBS = 200;
  private static final int SCALE_FACTOR = 10;
  private static final int ARGUMENT_LENGTH = 2_000;

  /** The time to open the job records, and the heap that they occupy. */
  private record Cost(double millis, double mebibytes) {}

  private SizeBench() {}

  static List<BenchResult> run(Path parentDirectory, boolean quick) throws Exception {
    int baseJobs = Integer.getInteger("mosey.bench.jobs", quick ? QUICK_BASE_JOBS : BASE_JOBS);
    measure(parentDirectory, baseJobs);
    Cost baseCost = measure(parentDirectory, baseJobs);
    Cost scaledCost = measure(parentDirectory, SCALE_FACTOR * baseJobs);
    String jobsLabel = "%,d jobs of 2 KB".formatted(SCALE_FACTOR * baseJobs);
    return List.of(
        new BenchResult("size", "opening " + jobsLabel, scaledCost.millis, "ms", 1),
        new BenchResult("size", "heap of " + jobsLabel, scaledCost.mebibytes, "MiB", 1),
        new BenchResult(
            "size",
            "time, relative to a tenth of the jobs",
            scaledCost.millis / baseCost.millis,
            "x",
            "< 12",
            1),
        new BenchResult(
            "size",
            "heap, relative to a tenth of the jobs",
            scaledCost.mebibytes / baseCost.mebibytes,
            "x",
            "< 12",
            1));
  }

  private static Cost measure(Path parentDirectory, int jobs) throws Exception {
    Path directory = Files.createTempDirectory(Files.createDirectories(parentDirectory), "size-");
    try {
      try (NodeStore store = HomeBench.openStore(directory)) {
        ActorSystem<Home.Command> home = HomeBench.startHome(store);
        new HomeBench(home).submit(jobs, ARGUMENT_LENGTH);
        stop(home);
      }
      double heapBefore = usedMebibytes();
      try (NodeStore store = HomeBench.openStore(directory)) {
        long startNanos = System.nanoTime();
        ActorSystem<Home.Command> home = HomeBench.startHome(store);
        double millis = (System.nanoTime() - startNanos) / 1e6;
        Cost cost = new Cost(millis, usedMebibytes() - heapBefore);
        stop(home);
        return cost;
      }
    } finally {
      Trees.delete(directory);
    }
  }

  private static void stop(ActorSystem<Home.Command> home) {
    AskPattern.<Home.Command, Done>ask(home, Home.Stop::new, HomeBench.TIMEOUT, home.scheduler())
        .toCompletableFuture()
        .join();
    home.terminate();
    home.getWhenTerminated().toCompletableFuture().join();
  }

  private static double usedMebibytes() {
    System.gc();
    return ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed() / (double) (1 << 20);
  }
}
