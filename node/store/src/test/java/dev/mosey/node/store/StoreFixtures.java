package dev.mosey.node.store;

import com.typesafe.config.ConfigFactory;
import dev.mosey.node.config.SharedSettings;
import dev.mosey.node.store.blob.FileBlobStore;
import dev.mosey.node.store.disk.DataDirectory;
import dev.mosey.node.store.disk.StoreSettings;
import dev.mosey.node.store.postgres.PostgresStore;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.Random;
import java.util.stream.Stream;

/** Helpers shared by the store tests. */
public final class StoreFixtures {
  public static final NodeName ALPHA = NodeName.of("alpha");
  public static final Instant NOW = Instant.ofEpochSecond(2_000_000_000L);

  private StoreFixtures() {}

  /**
   * Returns the default settings without ballast or reserve, overridden by the given lines under
   * {@code mosd.store}.
   */
  public static StoreSettings settings(String... configLines) {
    String text =
        "mosd.store { space { ballast = 0, reserve = 0, critical = 0, floor = 0 }\n"
            + String.join("\n", configLines)
            + "\n}";
    return StoreSettings.from(ConfigFactory.parseString(text));
  }

  /**
   * Returns settings with small limits. Avoids parsing a configuration, which takes longer than
   * opening the stores.
   */
  public static StoreSettings smallSettings() {
    return new StoreSettings(
        new StoreSettings.Space(0, 0, 0, 0),
        new StoreSettings.Books(
            1000,
            1 << 24,
            1000,
            1 << 20,
            Duration.ZERO,
            1 << 20,
            1 << 20,
            1 << 24,
            64,
            2,
            1000,
            true),
        new StoreSettings.Blobs(1 << 24),
        new StoreSettings.Output(100_000, 1 << 24, 1 << 20, 1 << 26, 0.25),
        new StoreSettings.SpoolLimits(1 << 24));
  }

  public static NodeStore open(Path path, String... configLines) {
    return NodeStore.open(
        path, ALPHA, settings(configLines), Optional.empty(), Instant.EPOCH, new Random(1));
  }

  /** Opens a store that uses a shared database, with {@code path} as the local data directory. */
  public static NodeStore openShared(
      Path path, SharedSettings sharedSettings, String... configLines) {
    return openShared(path, ALPHA, sharedSettings, configLines);
  }

  public static NodeStore openShared(
      Path path, NodeName name, SharedSettings sharedSettings, String... configLines) {
    return NodeStore.open(
        path,
        name,
        settings(configLines),
        sharedSettings,
        Optional.empty(),
        Optional.empty(),
        Instant.EPOCH,
        new Random(1));
  }

  /**
   * Marks the job records in the database as if a conversion had been interrupted before its last
   * step.
   */
  public static void markConversionIncomplete(Path path, SharedSettings sharedSettings) {
    StoreSettings settings = settings();
    Random random = new Random(1);
    try (DataDirectory directory = DataDirectory.open(path, ALPHA, settings.space(), random);
        FileBlobStore blobStore = FileBlobStore.open(directory, settings.blobs());
        SharedStore store =
            SharedStore.open(
                sharedSettings, settings, directory, blobStore, Optional.empty(), random);
        PostgresStore books = store.openBooks(ALPHA, store.openTimeout())) {
      StoreConversion.writeMarker(books, StoreConversion.UNFINISHED);
    }
  }

  static NodeStore restore(Path path, Path backup, Instant now) {
    return NodeStore.open(path, ALPHA, settings(), Optional.of(backup), now, new Random(2));
  }

  public static ProcessId processId(long job) {
    return new ProcessId(ALPHA, job, ProcessId.SINGLE);
  }

  public static void flipBit(Path file, long offset) throws IOException {
    byte[] content = Files.readAllBytes(file);
    content[(int) offset] ^= 0x10;
    Files.write(file, content);
  }

  /** Copies a directory tree, for example to capture the state that a crash would leave. */
  public static void copyTree(Path from, Path to) throws IOException {
    try (Stream<Path> paths = Files.walk(from)) {
      for (Path path : (Iterable<Path>) paths::iterator) {
        Path target = to.resolve(from.relativize(path).toString());
        if (Files.isDirectory(path)) {
          Files.createDirectories(target);
        } else {
          Files.copy(path, target);
        }
      }
    }
  }

  public static void deleteTree(Path root) throws IOException {
    if (!Files.exists(root)) {
      return;
    }
    try (Stream<Path> paths = Files.walk(root)) {
      for (Path path : paths.toList().reversed()) {
        Files.delete(path);
      }
    }
  }
}
