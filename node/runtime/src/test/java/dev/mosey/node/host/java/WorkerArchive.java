package dev.mosey.node.host.java;

import dev.mosey.node.host.ProcessFixture;
import dev.mosey.node.host.workload.HostSettings;
import dev.mosey.node.keeper.Keeper;
import dev.mosey.node.user.ClassLocation;
import dev.mosey.program.worker.Worker;
import dev.mosey.testkit.Await;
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
public final class WorkerArchive {
  private static Path cachedArchive;

  private WorkerArchive() {}

  /** Links the archive into the parent of a host's guest directory, where the host looks for it. */
  public static void linkInto(Path directory) {
    if (Files.isDirectory(ClassLocation.of(Worker.class))) {
      return; // mvn test uses class directories, but the JDK archives only jars
    }
    try {
      Path archive = buildOnce();
      Path link = Files.createDirectories(directory).resolve(archive.getFileName());
      if (!Files.exists(link)) {
        Files.createSymbolicLink(link, archive);
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static synchronized Path buildOnce() throws IOException {
    if (cachedArchive == null) {
      File directory = Files.createTempDirectory("mosey-workers").toFile();
      directory.deleteOnExit();
      try (Keeper keeper = ProcessFixture.startKeeper()) {
        WorkerJvm jvm = new WorkerJvm(keeper, HostSettings.defaults(), directory.toPath());
        jvm.ensureArchive();
        Await.until(Duration.ofMinutes(2), "an archive", () -> Files.exists(jvm.archive()));
        cachedArchive = jvm.archive();
      }
      cachedArchive.toFile().deleteOnExit();
    }
    return cachedArchive;
  }
}
