package dev.mosey.bench;

import dev.mosey.tools.mon.SampleScreens;
import java.util.Map;
import java.util.function.Supplier;
import org.jspecify.annotations.NullMarked;

/** Times the screens of {@code mon} for 500 nodes and 5,000 tasks, and for a tenth of that. */
@NullMarked
final class MonBench {
  private static final int NODES = 500;

  private MonBench() {}

  static void run(boolean quick, BenchReport report) {
    int rounds = quick ? 3 : 40;
    Map<String, Supplier<String>> small = SampleScreens.forCluster(NODES / 10);
    Map<String, Supplier<String>> large = SampleScreens.forCluster(NODES);
    large.values().forEach(screen -> medianMillis(screen, rounds)); // Warms up the JVM.
    small.forEach((name, screen) ->
        report.add(
            new BenchResult(
                "mon", name + ", 50 nodes", medianMillis(screen, rounds), "ms", rounds)));
    large.forEach((name, screen) ->
        report.add(
            new BenchResult(
                "mon", name + ", 500 nodes", medianMillis(screen, rounds), "ms", "< 100", rounds)));
  }

  private static double medianMillis(Supplier<String> screen, int rounds) {
    Measurements millis = new Measurements();
    for (int round = 0; round < rounds; round++) {
      long startNanos = System.nanoTime();
      if (screen.get().isBlank()) {
        throw new IllegalStateException("the screen is empty");
      }
      millis.add((System.nanoTime() - startNanos) / 1e6);
    }
    return millis.median();
  }
}
