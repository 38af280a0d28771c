package dev.mosey.demo;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.IntConsumer;
import java.util.stream.Stream;

/** The demo's input and what must come of it: a pipeline, files of the JDK, a board of queens. */
final class DemoWork {
  /** Compresses one file at four levels and hashes what comes out. */
  static final String COMPRESS =
      "for level in 1 4 6 9; do gzip -n -$level -c \"$1\"; done | sha256sum";

  /** Size of the board, and the number of solutions, which is known. */
  static final int QUEENS = 16;

  static final String QUEENS_SOLUTIONS = "16 queens: 14772512 ways";

  private static final int PARTS = 12;
  private static final int NUMBERS = 100_000;

  private static final long LARGE_BYTES = 4L << 20;

  /** Each part takes a second or so; its processes come and go, and none knows that it moves. */
  static final String PIPELINE =
      ("for part in $(seq %d); do seq -f \"$part %%.0f\" %d | xz -1 | xz -d | sha256sum;"
              + " sleep 1; done")
          .formatted(PARTS, NUMBERS);

  private DemoWork() {}

  /** What the pipeline prints. */
  static String hashed() {
    List<String> lines = new ArrayList<>();
    for (int part = 1; part <= PARTS; part++) {
      StringBuilder numbers = new StringBuilder();
      for (int i = 1; i <= NUMBERS; i++) {
        numbers.append(part).append(' ').append(i).append('\n');
      }
      lines.add(sha256(numbers.toString()) + "  -");
    }
    return String.join("\n", lines);
  }

  private static String sha256(String text) {
    try {
      byte[] hash =
          MessageDigest.getInstance("SHA-256").digest(text.getBytes(StandardCharsets.UTF_8));
      return HexFormat.of().formatHex(hash);
    } catch (NoSuchAlgorithmException missing) {
      throw new IllegalStateException("every JDK has SHA-256", missing);
    }
  }

  /** Files of a JDK's lib folder that are of a middling size; sorted. */
  static List<Path> files(Path jdk) throws IOException {
    try (Stream<Path> files = Files.walk(jdk.resolve("lib"))) {
      return files.filter(Files::isRegularFile).filter(DemoWork::worthwhile).sorted().toList();
    }
  }

  private static boolean worthwhile(Path file) {
    long bytes = file.toFile().length();
    return bytes > 20_000 && bytes < LARGE_BYTES;
  }

  /**
   * The same work done here, one file after the other: what each must print.
   *
   * @param far told before each file how many are done
   */
  static Map<Path, String> locally(List<Path> files, IntConsumer far)
      throws IOException, InterruptedException {
    Map<Path, String> hashes = new TreeMap<>();
    for (Path file : files) {
      far.accept(hashes.size());
      Process process = new ProcessBuilder("sh", "-c", COMPRESS, "sh", file.toString()).start();
      hashes.put(
          file,
          new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8).strip());
      if (!process.waitFor(60, TimeUnit.SECONDS) || process.exitValue() != 0) {
        throw new DemoFailure("compressing " + file + " locally failed");
      }
    }
    return hashes;
  }
}
