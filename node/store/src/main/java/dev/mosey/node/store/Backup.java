package dev.mosey.node.store;

import dev.mosey.node.store.disk.AtomicFile;
import dev.mosey.node.store.disk.DataDirectory;
import dev.mosey.node.store.disk.DataDirectoryIdentity;
import dev.mosey.node.store.disk.DirectoryLock;
import dev.mosey.node.store.disk.Disk;
import dev.mosey.node.store.disk.PendingRestore;
import dev.mosey.node.store.disk.StoreException;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.util.TreeMap;
import java.util.stream.Stream;
import java.util.zip.CRC32C;

/**
 * Creates and restores consistent backups of a node's stores.
 *
 * <p>A backup is taken while the node runs. The job records are copied first. Blobs and output are
 * synced before a record refers to them, so the later copies contain everything referenced.
 * Deletion of blobs and segments is suspended during the backup.
 *
 * <p>A restore has these steps. After a crash, the next open completes a committed restore.
 *
 * <ol>
 *   <li>Verify the backup and copy it to {@code incoming/}. Nothing else changes.
 *   <li>Write the file {@code restore}, which commits the restore.
 *   <li>Move the old stores to {@code replaced-TIME/}, which the operator may delete.
 *   <li>Move the stores from {@code incoming/} into place.
 *   <li>Mark the identity as restored and delete {@code restore}.
 * </ol>
 */
public final class Backup {
  private static final String MANIFEST_FILE = "backup";

  private Backup() {}

  /**
   * Copies the stores into a directory that must not exist yet; complete and synced on return.
   *
   * @throws StoreException REFUSED if the target exists, FULL or FAILED
   */
  public static void create(NodeStore store, Path target) {
    Path temporary = target.resolveSibling(target.getFileName() + ".incomplete");
    if (Files.exists(target) || Files.exists(temporary)) {
      throw StoreException.refused(
          "cannot write the backup " + target + ": that path or " + temporary + " already exists",
          "specify a directory that does not exist yet");
    }
    try {
      // Fails before anything is written if the job records are not on the local disk.
      store.outputFiles();
      Files.createDirectories(temporary);
      // Job output and environments may contain secrets.
      Files.setPosixFilePermissions(temporary, PosixFilePermissions.fromString("rwx------"));
      store.blobFiles().withoutDeletion(() -> copyStores(store, temporary));
      new AtomicFile(temporary.resolve("identity"))
          .writeText(store.directory().identity().toText());
      syncTree(temporary);
      new AtomicFile(temporary.resolve(MANIFEST_FILE)).writeText(manifest(temporary));
      Disk.real().rename(temporary, target);
      Disk.real().syncDirectory(target.toAbsolutePath().getParent());
    } catch (IOException e) {
      throw StoreException.io("write the backup", target, e);
    }
  }

  private static void copyStores(NodeStore store, Path target) throws IOException {
    store
        .outputFiles()
        .withoutDeletion(() -> {
          store.localBooks().checkpoint(target.resolve("books"));
          store.blobFiles().copyTo(target.resolve("blobs"));
          store.outputFiles().copyTo(target.resolve("output"));
        });
  }

  /** Lists the name, size and CRC32C of every file, one per line. */
  private static String manifest(Path root) throws IOException {
    TreeMap<String, String> lines = new TreeMap<>();
    try (Stream<Path> files = Files.walk(root)) {
      for (Path file : (Iterable<Path>) files.filter(Files::isRegularFile)::iterator) {
        String name = root.relativize(file).toString();
        lines.put(name, "%s\t%d\t%08x\n".formatted(name, Files.size(file), crcOf(file)));
      }
    }
    return String.join("", lines.values());
  }

  private static int crcOf(Path file) throws IOException {
    CRC32C crc = new CRC32C();
    byte[] buffer = new byte[1 << 16];
    try (InputStream in = Files.newInputStream(file)) {
      for (int count = in.read(buffer); count >= 0; count = in.read(buffer)) {
        crc.update(buffer, 0, count);
      }
    }
    return (int) crc.getValue();
  }

  private static void syncTree(Path root) throws IOException {
    Files.walkFileTree(
        root,
        new SimpleFileVisitor<>() {
          @Override
          public FileVisitResult visitFile(Path file, BasicFileAttributes attributes)
              throws IOException {
            try (Disk.DiskFile diskFile = Disk.real().open(file)) {
              diskFile.sync();
            }
            return FileVisitResult.CONTINUE;
          }

          @Override
          public FileVisitResult postVisitDirectory(Path directory, IOException failure)
              throws IOException {
            Disk.real().syncDirectory(directory);
            return FileVisitResult.CONTINUE;
          }
        });
  }

  /**
   * Restores a backup into a data directory. Call before {@link DataDirectory#open}. The previous
   * stores are kept in {@code replaced-TIME}, and the identity is marked as {@link
   * DataDirectoryIdentity#isRestored}.
   *
   * @param now becomes part of the new epoch and session
   * @throws StoreException CORRUPT if the backup is damaged (nothing has changed), IN_USE,
   *     UNSUITABLE, FULL or FAILED
   */
  public static void restore(Path dataDirectory, Path backup, Instant now) {
    DataDirectory.prepare(dataDirectory, DataDirectory.FileSystemType.real());
    try (DirectoryLock _ = DirectoryLock.acquire(dataDirectory)) {
      PendingRestore.finish(dataDirectory);
      DataDirectoryIdentity identity = verify(backup);
      Path incomingDirectory = PendingRestore.prepare(dataDirectory);
      copyTree(backup, incomingDirectory);
      syncTree(incomingDirectory);
      PendingRestore.commit(dataDirectory, identity, now);
      PendingRestore.finish(dataDirectory);
    } catch (IOException e) {
      throw StoreException.io("restore from " + backup + " into", dataDirectory, e);
    }
  }

  /** Verifies every file against the manifest and returns the backup's identity. */
  private static DataDirectoryIdentity verify(Path backup) throws IOException {
    String manifest =
        new AtomicFile(backup.resolve(MANIFEST_FILE))
            .readText()
            .orElseThrow(() ->
                StoreException.refused(
                    "no backup in " + backup + ": the file " + MANIFEST_FILE + " is missing",
                    "specify the directory that the backup was written to"));
    for (String line : manifest.lines().toList()) {
      String[] parts = line.split("\t", -1);
      Path file = backup.resolve(parts[0]);
      if (!Files.isRegularFile(file)
          || Files.size(file) != Long.parseLong(parts[1])
          || crcOf(file) != Integer.parseUnsignedInt(parts[2], 16)) {
        throw new StoreException(
            StoreException.Kind.CORRUPT,
            "the backup " + backup + " is corrupt: missing or modified file " + file,
            "nothing was changed; use another backup");
      }
    }
    AtomicFile identity = new AtomicFile(backup.resolve("identity"));
    return DataDirectoryIdentity.parse(identity.readText().orElse(""), identity.path().toString());
  }

  private static void copyTree(Path from, Path to) throws IOException {
    try (Stream<Path> paths = Files.walk(from)) {
      for (Path path : (Iterable<Path>) paths::iterator) {
        Path target = to.resolve(from.relativize(path).toString());
        if (Files.isDirectory(path)) {
          Files.createDirectories(target);
        } else {
          Files.copy(path, target, StandardCopyOption.REPLACE_EXISTING);
        }
      }
    } catch (UncheckedIOException e) {
      throw e.getCause();
    }
  }
}
