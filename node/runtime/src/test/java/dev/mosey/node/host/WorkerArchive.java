package dev.mosey.node.host;

import dev.mosey.node.keeper.ClassLocation;
import dev.mosey.node.keeper.Keeper;
import dev.mosey.node.testcluster.Await;
import dev.mosey.program.worker.Worker;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;

/**
 * One archive of a worker's classes for all hosts of these tests, as an installation has one. Else
 * each would make its own, with a JVM more, while its first workers start without.
 */
final class WorkerArchive {
  private static Path made;

  private WorkerArchive() {}

  /** Puts it where a host looks for its own, whose guests have their directory in this one. */
  static void lendTo(Path directory) {
    if (Files.isDirectory(ClassLocation.of(Worker.class))) {
      return; // under mvn test: the JDK makes archives of jars only
    }
    try {
      Path archive = made();
      Path lent = Files.createDirectories(directory).resolve(archive.getFileName());
      if (!Files.exists(lent)) {
        Files.createSymbolicLink(lent, archive);
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static synchronized Path made() throws IOException {
    if (made == null) {
      File directory = Files.createTempDirectory("mosey-workers").toFile();
      directory.deleteOnExit();
      try (Keeper keeper = ProcessFixture.keeper()) {
        WorkerJvm jvm = new WorkerJvm(keeper, HostSettings.defaults(), directory.toPath());
        jvm.train();
        Await.until(Duration.ofMinutes(2), "an archive", () -> Files.exists(jvm.archive()));
        made = jvm.archive();
      }
      made.toFile().deleteOnExit();
    }
    return made;
  }
}
