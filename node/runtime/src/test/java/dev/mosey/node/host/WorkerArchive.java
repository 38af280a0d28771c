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
 * Shares one worker class archive among all test hosts, as an installation does. Otherwise each
 * host would start an extra JVM to build an archive, and its first workers would run without one.
 */
final class WorkerArchive {
  private static Path made;

  private WorkerArchive() {}

  /** Links the archive into the parent of a host's guest directory, where the host looks for it. */
  static void lendTo(Path directory) {
    if (Files.isDirectory(ClassLocation.of(Worker.class))) {
      return; // mvn test uses class directories, but the JDK archives only jars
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
