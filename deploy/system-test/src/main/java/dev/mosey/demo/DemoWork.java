package dev.mosey.demo;

import dev.mosey.machines.TestbedException;
import dev.mosey.protocol.id.Sha256;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.IntConsumer;
import java.util.stream.Stream;

/** The demo's workloads and their expected results: a pipeline, file compression and N-queens. */
final class DemoWork {
  /** Compresses one file at four levels and hashes the output. */
  static final String COMPRESS =
      "for level in 1 4 6 9; do gzip -n -$level -c \"$1\"; done | sha256sum";

  /** The board size, for which the number of solutions is known. */
  static final int QUEENS = 16;

  static final String QUEENS_SOLUTIONS = "16 queens: 14772512 ways";

  static final int LOOPS = 6;

  /** Counts the primes below 100,000 again and again until the file "spread" exists. */
  static final String LOOP =
      """
      BEGIN {
        do {
          rounds++
          for (n = 2; n < 100000; n++) {
            for (d = 2; d * d <= n && n % d; d++);
            primes += d * d > n
          }
        } while ((getline <"spread") < 0)
        print primes / rounds
      }
      """;

  static final String LOOP_RESULT = "9592";

  /** Three processes that each count the primes below 1,000,000. */
  static final String WORKERS =
      """
      for worker in 1 2 3; do
        awk 'BEGIN {
          for (n = 2; n < 1000000; n++) {
            for (d = 2; d * d <= n && n % d; d++);
            primes += d * d > n
          }
          print primes
        }' &
      done
      wait
      """;

  static final String WORKERS_RESULT = "78498\n".repeat(3).strip();

  private static final int PARTS = 12;
  private static final int NUMBERS_PER_PART = 100_000;

  private static final long FILE_BYTES_MAX = 4L << 20;

  /** An ordinary shell loop whose iterations each take about a second and spawn new processes. */
  static final String PIPELINE =
      ("for part in $(seq %d); do seq -f \"$part %%.0f\" %d | gzip | gunzip | sha256sum;"
              + " sleep 1; done")
          .formatted(PARTS, NUMBERS_PER_PART);

  private DemoWork() {}

  /** Returns the expected output of the pipeline. */
  static String expectedPipelineOutput() {
    List<String> lines = new ArrayList<>();
    for (int part = 1; part <= PARTS; part++) {
      StringBuilder numbers = new StringBuilder();
      for (int i = 1; i <= NUMBERS_PER_PART; i++) {
        numbers.append(part).append(' ').append(i).append('\n');
      }
      lines.add(sha256(numbers.toString()) + "  -");
    }
    return String.join("\n", lines);
  }

  private static String sha256(String text) {
    byte[] hash = Sha256.newDigest().digest(text.getBytes(StandardCharsets.UTF_8));
    return HexFormat.of().formatHex(hash);
  }

  /** Returns the medium-sized files in a JDK's lib directory, sorted. */
  static List<Path> inputFiles(Path jdk) throws IOException {
    try (Stream<Path> files = Files.walk(jdk.resolve("lib"))) {
      return files.filter(Files::isRegularFile).filter(DemoWork::isMediumSized).sorted().toList();
    }
  }

  private static boolean isMediumSized(Path file) {
    long bytes = file.toFile().length();
    return bytes > 20_000 && bytes < FILE_BYTES_MAX;
  }

  /**
   * Computes each file's expected hash sequentially, without Mosey.
   *
   * @param onProgress receives the number of completed files before each file is processed
   */
  static Map<Path, String> hashLocally(List<Path> files, IntConsumer onProgress)
      throws IOException, InterruptedException {
    Map<Path, String> hashes = new TreeMap<>();
    for (Path file : files) {
      onProgress.accept(hashes.size());
      Process process = new ProcessBuilder("sh", "-c", COMPRESS, "sh", file.toString()).start();
      hashes.put(
          file,
          new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8).strip());
      if (!process.waitFor(60, TimeUnit.SECONDS) || process.exitValue() != 0) {
        throw new TestbedException("compressing " + file + " locally failed");
      }
    }
    return hashes;
  }
}
