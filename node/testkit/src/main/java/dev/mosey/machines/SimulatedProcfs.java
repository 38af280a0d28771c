package dev.mosey.machines;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.UUID;
import java.util.stream.IntStream;

/**
 * The files from which a node reads its machine's identity, cores and run queue. They cannot be
 * mounted over the real ones, because Linux would then refuse to mount procfs for live jobs.
 */
final class SimulatedProcfs {
  /** The directory on each machine. */
  static final Path PATH = SeparateMachines.DISTRIBUTION.resolveSibling("proc");

  private final Path loadAverage;

  SimulatedProcfs(Path directory, int cores) throws IOException {
    Path random = Files.createDirectories(directory.resolve("sys/kernel/random"));
    Files.writeString(random.resolve("boot_id"), UUID.randomUUID() + "\n");
    Files.write(
        directory.resolve("stat"),
        IntStream.range(0, cores).mapToObj(core -> "cpu" + core + " 0").toList());
    for (String name : List.of("meminfo", "pressure", "self")) {
      Files.createSymbolicLink(directory.resolve(name), Path.of("/proc", name));
    }
    loadAverage = Files.createFile(directory.resolve("loadavg"));
  }

  /** Writes in place, because the node keeps the file open. The reader counts as runnable too. */
  void setRunnable(int threads) {
    try {
      Files.writeString(
          loadAverage,
          "0.00 0.00 0.00 %04d/9999 1%n".formatted(threads + 1),
          StandardOpenOption.WRITE);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
