package dev.mosey.chaos;

import dev.mosey.machines.Testbed;
import dev.mosey.machines.TestbedException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.NullMarked;

/** Runs one {@code mosrun --spread} after another. No fault may change their results. */
@NullMarked
final class SpreadDriver {
  /** Two workers each append a sequence for 20 s, and then compare it with their own count. */
  private static final String SCRIPT =
      """
      rm -f one two stop
      for name in one two; do
        awk -v name=$name 'BEGIN {
          while ((getline <"stop") < 0) {
            for (i = 0; i < 200000; i++);
            print ++count >>name
            close(name)
          }
          while ((getline line <name) > 0) wrong += line != ++lines
          print wrong || lines != count ? "wrong" : "right"
        }' &
      done
      sleep 20; touch stop; wait
      """;

  private final Testbed cluster;
  private final Path directory;
  private final Path keyDirectory;
  private volatile boolean isClosing;

  /** The directory must be writable on all machines. */
  SpreadDriver(Testbed cluster, Path directory, Path keyDirectory) {
    this.cluster = cluster;
    this.directory = directory;
    this.keyDirectory = keyDirectory;
  }

  /** Starts the commands on each node in turn until {@link #close}, and describes the failures. */
  List<String> run() {
    List<String> failures = new ArrayList<>();
    for (int round = 0; !isClosing; round++) {
      String node = cluster.names().get(round % cluster.names().size());
      try {
        String output =
            cluster
                .shell(node, directory)
                .run(
                    "env",
                    "MOSEY_SPREAD_FORCE=1",
                    "MOSEY_SPREAD_LOG=" + visits(),
                    "nice",
                    "mosrun",
                    "--spread",
                    "--node",
                    cluster.url(node),
                    "--key-dir",
                    keyDirectory.toString(),
                    "-c",
                    SCRIPT);
        if (!output.equals("right\nright\n")) {
          failures.add("on " + node + ", the workers printed " + output.lines().toList());
        }
      } catch (TestbedException e) {
        failures.add("on " + node + ": " + e.getMessage());
        Chaos.pause(1_000);
      }
    }
    return failures;
  }

  void close() {
    isClosing = true;
  }

  private Path visits() {
    return directory.resolve("visits");
  }

  /** Returns how often the workers have left, and how many of those visits were repeated. */
  String describeVisits() throws IOException {
    List<String> lines = Files.exists(visits()) ? Files.readAllLines(visits()) : List.of();
    return "spread processes: %d visits, %d repeated after a lost slot"
        .formatted(
            lines.stream().filter(line -> !line.startsWith("node=- ")).count(),
            lines.stream().filter(line -> line.contains("replayed=1")).count());
  }
}
