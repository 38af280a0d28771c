package dev.mosey.node.store;

import dev.mosey.node.config.SharedSettings;
import dev.mosey.node.store.blob.BlobStore;
import dev.mosey.node.store.blob.FileBlobStore;
import dev.mosey.node.store.blob.SharedBlobs;
import dev.mosey.node.store.disk.DataDirectory;
import dev.mosey.node.store.disk.Disk;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.node.store.disk.StoreSettings;
import dev.mosey.node.store.postgres.PostgresStore;
import dev.mosey.node.store.rocks.RocksStore;
import dev.mosey.node.store.table.BooksStore;
import dev.mosey.node.store.table.Commit;
import dev.mosey.node.store.table.Commit.Family;
import dev.mosey.node.store.table.RowKeys;
import dev.mosey.node.store.table.StoreBackedDisk;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Blob;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletionException;
import java.util.random.RandomGenerator;

/**
 * Moves a home's job records, history, output and blobs between the embedded store and a database.
 * The node must be stopped.
 *
 * <ol>
 *   <li>Check that the target has no job records, and mark it as unfinished so that it cannot be
 *       opened.
 *   <li>Copy everything and compare the totals on both sides.
 *   <li>Mark the source as moved, so that it cannot be opened by mistake.
 *   <li>Remove the target's marker.
 * </ol>
 *
 * An interrupted conversion can safely be run again.
 */
public final class StoreConversion {
  private static final byte[] MARKER_KEY = RowKeys.prefix("conversion");
  static final byte UNFINISHED = 1;
  private static final byte MOVED = 2;
  private static final List<Family> COPIED_FAMILIES =
      List.of(Family.META, Family.EVENTS, Family.SNAPSHOTS, Family.HISTORY);
  private static final int COMMIT_BYTES = 1 << 20;
  private static final int CHUNK_BYTES = 1 << 20;
  private static final byte[] MIN_KEY = {};
  private static final byte[] MAX_KEY = {-1, -1, -1, -1, -1, -1, -1, -1, -1};

  private StoreConversion() {}

  /** The number and total size of the copied items. */
  public record Totals(long count, long bytes) {}

  /**
   * The source or target of a conversion.
   *
   * @param name the name to use in messages
   * @param outputDirectory the directory of the output segments on {@code disk}
   */
  record Side(String name, BooksStore books, BlobStore blobs, Disk disk, Path outputDirectory) {}

  /**
   * Converts the store of a stopped node.
   *
   * @param toDatabase true to move from the data directory to the database, false for the reverse
   * @return the verified totals, by kind of data
   * @throws StoreException if the conversion fails; the source data is unchanged
   */
  public static Map<String, Totals> run(
      Path path,
      NodeName name,
      StoreSettings settings,
      SharedSettings sharedSettings,
      boolean toDatabase,
      RandomGenerator random) {
    try (DataDirectory directory = DataDirectory.open(path, name, settings.space(), random);
        RocksStore localStore = RocksStore.open(directory, settings.books());
        FileBlobStore localBlobs = FileBlobStore.open(directory, settings.blobs());
        SharedStore sharedStore =
            SharedStore.open(
                sharedSettings, settings, directory, localBlobs, Optional.empty(), random);
        PostgresStore books = sharedStore.openBooks(name, sharedStore.openTimeout())) {
      Side embedded =
          new Side("the data directory", localStore, localBlobs, Disk.real(), directory.output());
      Side database =
          new Side(
              "the database",
              books,
              new SharedBlobs(localBlobs, books, settings.blobs()),
              new StoreBackedDisk(books),
              SharedStore.OUTPUT);
      return toDatabase ? transfer(embedded, database, name) : transfer(database, embedded, name);
    } catch (IOException e) {
      throw StoreException.io("convert the store of", path, e);
    } catch (CompletionException e) {
      throw e.getCause() instanceof StoreException cause ? cause : e;
    }
  }

  static Map<String, Totals> transfer(Side from, Side to, NodeName name) throws IOException {
    boolean isTargetUnfinished = readMarker(to.books) == UNFINISHED;
    if (readMarker(from.books) == UNFINISHED
        || readMarker(from.books) == MOVED && !isTargetUnfinished) {
      throw StoreException.refused(
          "the job records of " + name + " are no longer in " + from.name,
          "set mosd.store.kind to use " + to.name + ", which holds them");
    }
    if (!isTargetUnfinished && readMarker(to.books) != MOVED && hasJobRecords(to.books)) {
      throw StoreException.refused(
          to.name + " already holds job records of " + name,
          "nothing was changed; check which node wrote those records before you delete them");
    }
    clear(to);
    TreeMap<String, Totals> totals = new TreeMap<>();
    for (Family family : COPIED_FAMILIES) {
      copy(from.books, to.books, family);
    }
    for (Family family : COPIED_FAMILIES) {
      if (family != Family.META) {
        totals.put(
            family.name().toLowerCase(Locale.ROOT),
            requireEqual(
                family + " of " + name, count(from.books, family), count(to.books, family)));
      }
    }
    copyOutput(from, to);
    totals.put("output", requireEqual("output of " + name, countOutput(from), countOutput(to)));
    for (Blob blob : from.blobs.list()) {
      transfer(blob.sha256(), from, to);
    }
    totals.put(
        "blobs", requireEqual("blobs of " + name, count(from.blobs), count(to.blobs, from.blobs)));
    writeMarker(from.books, MOVED);
    to.books.commit(new Commit().delete(Family.META, MARKER_KEY)).join();
    return totals;
  }

  /** True if the store contains journal records or snapshots. */
  private static boolean hasJobRecords(BooksStore books) {
    return count(books, Family.EVENTS).count > 0 || count(books, Family.SNAPSHOTS).count > 0;
  }

  private static byte readMarker(BooksStore books) {
    return books.get(Family.META, MARKER_KEY).map(value -> value[0]).orElse((byte) 0);
  }

  static void writeMarker(BooksStore books, byte marker) {
    books.commit(new Commit().put(Family.META, MARKER_KEY, new byte[] {marker})).join();
  }

  /**
   * Throws if the job records were moved to the other store or their conversion is unfinished.
   *
   * @param otherKind the value of {@code mosd.store.kind} for the other store
   */
  static void checkUsable(BooksStore books, NodeName name, String otherKind) {
    byte marker = readMarker(books);
    if (marker == MOVED) {
      throw StoreException.refused(
          "the job records of " + name + " were moved to the '" + otherKind + "' store",
          "set mosd.store.kind = " + otherKind + ", or move them back with 'mosd --convert-store'");
    }
    if (marker == UNFINISHED) {
      throw StoreException.refused(
          "conversion of the job records of " + name + " is incomplete",
          "run 'mosd --convert-store' again to restart the conversion");
    }
  }

  /**
   * Throws if job records are still on the local disk, so that the node does not start with empty
   * ones in the database.
   */
  static void checkNoLocalRecords(BooksStore localStore, NodeName name) {
    if (readMarker(localStore) == UNFINISHED) {
      checkUsable(localStore, name, SharedSettings.POSTGRESQL);
    }
    if (readMarker(localStore) != MOVED && hasJobRecords(localStore)) {
      throw StoreException.refused(
          "the data directory of " + name + " has job records that are not in the database",
          "move them with 'mosd --convert-store postgresql', or set mosd.store.kind ="
              + " embedded");
    }
  }

  private static void clear(Side to) throws IOException {
    writeMarker(to.books, UNFINISHED);
    Commit commit = new Commit();
    for (Family family : COPIED_FAMILIES) {
      if (family != Family.META) {
        commit.deleteRange(family, MIN_KEY, MAX_KEY);
      }
    }
    to.books.scan(
        Family.META,
        MIN_KEY,
        MAX_KEY,
        (key, value) -> {
          if (shouldCopy(Family.META, key)) {
            commit.delete(Family.META, key);
          }
          return true;
        });
    to.books.commit(commit).join();
    to.disk.createDirectories(to.outputDirectory);
    for (String file : to.disk.list(to.outputDirectory)) {
      to.disk.delete(to.outputDirectory.resolve(file));
    }
    to.disk.syncDirectory(to.outputDirectory);
  }

  /** False for conversion and blob markers, which are specific to their store. */
  private static boolean shouldCopy(Family family, byte[] key) {
    return family != Family.META
        || !RowKeys.startsWith(key, MARKER_KEY) && !SharedBlobs.isMarker(key);
  }

  private static void copy(BooksStore from, BooksStore to, Family family) {
    Commit[] commit = new Commit[] {new Commit()};
    from.scan(
        family,
        MIN_KEY,
        MAX_KEY,
        (key, value) -> {
          if (shouldCopy(family, key)) {
            commit[0].put(family, key, value);
          }
          if (commit[0].bytes() >= COMMIT_BYTES) {
            to.commit(commit[0]).join();
            commit[0] = new Commit();
          }
          return true;
        });
    to.commit(commit[0]).join();
  }

  private static Totals count(BooksStore books, Family family) {
    long[] totals = new long[2];
    books.scan(
        family,
        MIN_KEY,
        MAX_KEY,
        (key, value) -> {
          if (!shouldCopy(family, key)) {
            return true;
          }
          totals[0]++;
          totals[1] += value.length;
          return true;
        });
    return new Totals(totals[0], totals[1]);
  }

  private static Totals requireEqual(String description, Totals from, Totals to) {
    if (from.equals(to)) {
      return to;
    }
    throw new StoreException(
        StoreException.Kind.FAILED,
        "incomplete copy of %s: the source has %d (%d bytes), the target has %d (%d bytes)"
            .formatted(description, from.count, from.bytes, to.count, to.bytes),
        "the source is unchanged; run the conversion again, and report a bug if it fails again");
  }

  private static void copyOutput(Side from, Side to) throws IOException {
    from.disk.createDirectories(from.outputDirectory);
    for (String file : from.disk.list(from.outputDirectory)) {
      try (Disk.DiskFile source = from.disk.open(from.outputDirectory.resolve(file));
          Disk.DiskFile target = to.disk.create(to.outputDirectory.resolve(file))) {
        long size = source.size();
        for (long position = 0; position < size; position += CHUNK_BYTES) {
          ByteBuffer chunk = ByteBuffer.allocate((int) Math.min(CHUNK_BYTES, size - position));
          source.read(chunk, position);
          target.write(chunk.flip(), position);
          target.sync();
        }
      }
    }
    to.disk.syncDirectory(to.outputDirectory);
  }

  private static Totals countOutput(Side side) throws IOException {
    long count = 0;
    long bytes = 0;
    for (String file : side.disk.list(side.outputDirectory)) {
      try (Disk.DiskFile diskFile = side.disk.open(side.outputDirectory.resolve(file))) {
        count++;
        bytes += diskFile.size();
      }
    }
    return new Totals(count, bytes);
  }

  /** Copies a blob through the local cache that both sides share, and verifies its hash. */
  private static void transfer(String blob, Side from, Side to) {
    from.blobs.path(blob);
    to.blobs.obtain(blob);
    to.blobs.verify(blob);
  }

  private static Totals count(BlobStore blobs) {
    return new Totals(blobs.list().size(), blobs.bytes());
  }

  /**
   * Counts only the blobs that the source also has, because the target may hold blobs of guests.
   */
  private static Totals count(BlobStore blobs, BlobStore source) {
    List<Blob> copiedBlobs =
        source.list().stream().filter(blob -> blobs.has(blob.sha256())).toList();
    return new Totals(
        copiedBlobs.size(), copiedBlobs.stream().mapToLong(blob -> blob.bytes()).sum());
  }
}
