package dev.mosey.bench;

import dev.mosey.node.home.Home;
import dev.mosey.node.store.NodeStore;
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
  private static final int FEW = 2_000;
  private static final int QUICK_FEW = 200;
  private static final int TIMES = 10;
  private static final int LENGTH = 2_000;

  /** The time to open the job records, and the heap that they occupy. */
  private record Cost(double millis, double mebibytes) {}

  private SizeBench() {}

  static List<BenchResult> run(Path place, boolean quick) throws Exception {
    int few = Integer.getInteger("mosey.bench.jobs", quick ? QUICK_FEW : FEW);
    measure(place, few);
    Cost small = measure(place, few);
    Cost large = measure(place, TIMES * few);
    String jobs = "%,d jobs of 2 KB".formatted(TIMES * few);
    return List.of(
        new BenchResult("size", "opening " + jobs, large.millis, "ms", null, 1),
        new BenchResult("size", "heap of " + jobs, large.mebibytes, "MiB", null, 1),
        new BenchResult(
            "size",
            "time, relative to a tenth of the jobs",
            large.millis / small.millis,
            "x",
            "< 12",
            1),
        new BenchResult(
            "size",
            "heap, relative to a tenth of the jobs",
            large.mebibytes / small.mebibytes,
            "x",
            "< 12",
            1));
  }

  private static Cost measure(Path place, int jobs) throws Exception {
    Path directory = Files.createTempDirectory(Files.createDirectories(place), "size-");
    try {
      try (NodeStore store = HomeBench.store(directory)) {
        ActorSystem<Home.Command> home = HomeBench.start(store);
        new HomeBench(home).submit(jobs, LENGTH);
        stop(home);
      }
      double before = usedMebibytes();
      try (NodeStore store = HomeBench.store(directory)) {
        long begun = System.nanoTime();
        ActorSystem<Home.Command> home = HomeBench.start(store);
        double millis = (System.nanoTime() - begun) / 1e6;
        Cost cost = new Cost(millis, usedMebibytes() - before);
        stop(home);
        return cost;
      }
    } finally {
      HomeBench.delete(directory);
    }
  }

  private static void stop(ActorSystem<Home.Command> home) {
    AskPattern.<Home.Command, Done>ask(home, Home.Stop::new, HomeBench.PATIENCE, home.scheduler())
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
