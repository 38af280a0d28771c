package dev.mosey.node.store.disk;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Replaces the stores of a data directory with restored ones, in a way that survives a crash.
 * {@code Backup} starts a restore and lists the steps; {@link DataDirectory#open} completes an
 * interrupted one. Callers must hold the {@link DirectoryLock}.
 */
public final class PendingRestore {
  private static final List<String> STORES = List.of("books", "blobs", "output");
  private static final String PENDING_RESTORE_FILE = "restore";
  private static final String INCOMING_DIRECTORY = "incoming";

  private PendingRestore() {}

  /** Deletes the files of an uncommitted restore, and returns the path to copy a backup to. */
  public static Path prepare(Path dataDirectory) throws IOException {
    Path incomingDirectory = dataDirectory.resolve(INCOMING_DIRECTORY);
    deleteTree(incomingDirectory);
    return incomingDirectory;
  }

  /** Commits the restore. The copy of the backup must be complete and synced. */
  public static void commit(Path dataDirectory, DataDirectoryIdentity identity, Instant now) {
    Instant restoreTime = now;
    while (Files.exists(replacedDirectory(dataDirectory, restoreTime))) {
      restoreTime = restoreTime.plusSeconds(1);
    }
    new AtomicFile(dataDirectory.resolve(PENDING_RESTORE_FILE))
        .writeText(identity.withRestoredAt(restoreTime).toText());
  }

  /** Completes a committed restore, if there is one. */
  public static void finish(Path dataDirectory) {
    AtomicFile pendingFile = new AtomicFile(dataDirectory.resolve(PENDING_RESTORE_FILE));
    Optional<String> identity = pendingFile.readText();
    if (identity.isEmpty()) {
      return;
    }
    Optional<Instant> restoredAt =
        DataDirectoryIdentity.parse(identity.get(), pendingFile.path().toString()).restoredAt();
    Path incomingDirectory = dataDirectory.resolve(INCOMING_DIRECTORY);
    Path replacedDirectory = replacedDirectory(dataDirectory, restoredAt.orElseThrow());
    try {
      Files.createDirectories(replacedDirectory);
      for (String store : STORES) {
        Path storePath = dataDirectory.resolve(store);
        // A store that is no longer in incoming/ has already been moved into place.
        if (!Files.exists(incomingDirectory.resolve(store))) {
          continue;
        }
        if (Files.exists(storePath)) {
          Disk.real().rename(storePath, replacedDirectory.resolve(store));
        }
        Disk.real().rename(incomingDirectory.resolve(store), storePath);
      }
      Disk.real().syncDirectory(dataDirectory);
      new AtomicFile(dataDirectory.resolve("identity")).writeText(identity.get());
      Files.deleteIfExists(pendingFile.path());
      Disk.real().syncDirectory(dataDirectory);
      deleteTree(incomingDirectory);
    } catch (IOException e) {
      throw StoreException.io("finish the restore in", dataDirectory, e);
    }
  }

  private static Path replacedDirectory(Path dataDirectory, Instant restoredAt) {
    return dataDirectory.resolve("replaced-" + restoredAt.getEpochSecond());
  }

  private static void deleteTree(Path root) throws IOException {
    if (!Files.exists(root)) {
      return;
    }
    List<Path> paths = new ArrayList<>();
    try (Stream<Path> walk = Files.walk(root)) {
      walk.forEach(paths::add);
    }
    for (Path path : paths.reversed()) {
      Files.delete(path);
    }
  }
}
