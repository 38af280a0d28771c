package dev.mosey.node.store;

import dev.mosey.node.store.Commit.Family;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Blob;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Arrays;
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
  private static final byte[] MARK = RowKeys.prefix("conversion");
  static final byte UNFINISHED = 1;
  private static final byte GONE = 2;
  private static final List<Family> BOOKS =
      List.of(Family.META, Family.EVENTS, Family.SNAPSHOTS, Family.HISTORY);
  private static final int COMMIT_BYTES = 1 << 20;
  private static final int PIECE_BYTES = 1 << 20;
  private static final byte[] FIRST = {};
  private static final byte[] LAST = {-1, -1, -1, -1, -1, -1, -1, -1, -1};

  private StoreConversion() {}

  /** The number and total size of the copied items. */
  public record Counted(long number, long bytes) {}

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
  public static Map<String, Counted> run(
      Path path,
      NodeName name,
      StoreSettings settings,
      SharedSettings sharing,
      boolean toDatabase,
      RandomGenerator random) {
    try (DataDirectory directory = DataDirectory.open(path, name, settings.space(), random);
        RocksStore local = RocksStore.open(directory, settings.books());
        FileBlobStore files = FileBlobStore.open(directory, settings.blobs());
        SharedStore shared =
            SharedStore.open(sharing, settings, directory, files, Optional.empty(), random);
        PostgresStore books = shared.openBooks(name, shared.openPatience())) {
      Side embedded = new Side("the data directory", local, files, Disk.real(), directory.output());
      Side inDatabase =
          new Side(
              "the database",
              books,
              new SharedBlobs(files, books, settings.blobs()),
              new StoreBackedDisk(books),
              SharedStore.OUTPUT);
      return toDatabase ? carry(embedded, inDatabase, name) : carry(inDatabase, embedded, name);
    } catch (IOException e) {
      throw StoreException.io("convert the store of", path, e);
    } catch (CompletionException e) {
      throw e.getCause() instanceof StoreException cause ? cause : e;
    }
  }

  static Map<String, Counted> carry(Side from, Side to, NodeName name) throws IOException {
    boolean unfinished = mark(to.books) == UNFINISHED;
    if (mark(from.books) == UNFINISHED || mark(from.books) == GONE && !unfinished) {
      throw StoreException.refused(
          "the job records of " + name + " are no longer in " + from.name,
          "set mosd.store.kind to use " + to.name + ", which holds them");
    }
    if (!unfinished && mark(to.books) != GONE && holdsBooks(to.books)) {
      throw StoreException.refused(
          to.name + " already holds job records of " + name,
          "nothing was changed; check which node wrote those records before you delete them");
    }
    clear(to);
    TreeMap<String, Counted> counted = new TreeMap<>();
    for (Family family : BOOKS) {
      copy(from.books, to.books, family);
    }
    for (Family family : BOOKS) {
      if (family != Family.META) {
        counted.put(
            family.name().toLowerCase(Locale.ROOT),
            same(family + " of " + name, count(from.books, family), count(to.books, family)));
      }
    }
    copyOutput(from, to);
    counted.put("output", same("output of " + name, countOutput(from), countOutput(to)));
    for (Blob blob : from.blobs.list()) {
      carry(blob.sha256(), from, to);
    }
    counted.put("blobs", same("blobs of " + name, count(from.blobs), count(to.blobs, from.blobs)));
    setMark(from.books, GONE);
    to.books.commit(new Commit().delete(Family.META, MARK)).join();
    return counted;
  }

  /** True if the store contains journal records or snapshots. */
  private static boolean holdsBooks(BooksStore books) {
    return count(books, Family.EVENTS).number > 0 || count(books, Family.SNAPSHOTS).number > 0;
  }

  private static byte mark(BooksStore books) {
    return books.get(Family.META, MARK).map(value -> value[0]).orElse((byte) 0);
  }

  static void setMark(BooksStore books, byte mark) {
    books.commit(new Commit().put(Family.META, MARK, new byte[] {mark})).join();
  }

  /**
   * Throws if the job records were moved to the other store or their conversion is unfinished.
   *
   * @param elsewhere the value of {@code mosd.store.kind} for the other store
   */
  static void check(BooksStore books, NodeName name, String elsewhere) {
    byte mark = mark(books);
    if (mark == GONE) {
      throw StoreException.refused(
          "the job records of " + name + " were moved to the '" + elsewhere + "' store",
          "set mosd.store.kind = " + elsewhere + ", or move them back with 'mosd --convert-store'");
    }
    if (mark == UNFINISHED) {
      throw StoreException.refused(
          "conversion of the job records of " + name + " is incomplete",
          "run 'mosd --convert-store' again to restart the conversion");
    }
  }

  /**
   * Throws if job records are still on the local disk, so that the node does not start with empty
   * ones in the database.
   */
  static void checkNoneLeft(BooksStore local, NodeName name) {
    if (mark(local) == UNFINISHED) {
      check(local, name, SharedSettings.POSTGRESQL);
    }
    if (mark(local) != GONE && holdsBooks(local)) {
      throw StoreException.refused(
          "the data directory of " + name + " has job records that are not in the database",
          "move them with 'mosd --convert-store postgresql', or set mosd.store.kind ="
              + " embedded");
    }
  }

  private static void clear(Side to) throws IOException {
    setMark(to.books, UNFINISHED);
    Commit commit = new Commit();
    for (Family family : BOOKS) {
      if (family != Family.META) {
        commit.deleteRange(family, FIRST, LAST);
      }
    }
    to.books.scan(
        Family.META,
        FIRST,
        LAST,
        (key, value) -> {
          if (carried(Family.META, key)) {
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
  private static boolean carried(Family family, byte[] key) {
    return family != Family.META || !startsWith(key, MARK) && !SharedBlobs.isMark(key);
  }

  static boolean startsWith(byte[] key, byte[] prefix) {
    return key.length >= prefix.length
        && Arrays.equals(key, 0, prefix.length, prefix, 0, prefix.length);
  }

  private static void copy(BooksStore from, BooksStore to, Family family) {
    Commit[] commit = new Commit[] {new Commit()};
    from.scan(
        family,
        FIRST,
        LAST,
        (key, value) -> {
          if (carried(family, key)) {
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

  private static Counted count(BooksStore books, Family family) {
    long[] counted = new long[2];
    books.scan(
        family,
        FIRST,
        LAST,
        (key, value) -> {
          if (!carried(family, key)) {
            return true;
          }
          counted[0]++;
          counted[1] += value.length;
          return true;
        });
    return new Counted(counted[0], counted[1]);
  }

  private static Counted same(String what, Counted from, Counted to) {
    if (from.equals(to)) {
      return to;
    }
    throw new StoreException(
        StoreException.Kind.FAILED,
        "incomplete copy of %s: the source has %d (%d bytes), the target has %d (%d bytes)"
            .formatted(what, from.number, from.bytes, to.number, to.bytes),
        "the source is unchanged; run the conversion again, and report a bug if it fails again",
        null);
  }

  private static void copyOutput(Side from, Side to) throws IOException {
    from.disk.createDirectories(from.outputDirectory);
    for (String file : from.disk.list(from.outputDirectory)) {
      try (Disk.DiskFile source = from.disk.open(from.outputDirectory.resolve(file));
          Disk.DiskFile target = to.disk.create(to.outputDirectory.resolve(file))) {
        long size = source.size();
        for (long at = 0; at < size; at += PIECE_BYTES) {
          ByteBuffer piece = ByteBuffer.allocate((int) Math.min(PIECE_BYTES, size - at));
          source.read(piece, at);
          target.write(piece.flip(), at);
          target.sync();
        }
      }
    }
    to.disk.syncDirectory(to.outputDirectory);
  }

  private static Counted countOutput(Side side) throws IOException {
    long number = 0;
    long bytes = 0;
    for (String file : side.disk.list(side.outputDirectory)) {
      try (Disk.DiskFile open = side.disk.open(side.outputDirectory.resolve(file))) {
        number++;
        bytes += open.size();
      }
    }
    return new Counted(number, bytes);
  }

  /** Copies a blob through the local cache that both sides share, and verifies its hash. */
  private static void carry(String blob, Side from, Side to) {
    from.blobs.path(blob);
    to.blobs.obtain(blob);
    to.blobs.verify(blob);
  }

  private static Counted count(BlobStore blobs) {
    return new Counted(blobs.list().size(), blobs.bytes());
  }

  /**
   * Counts only the blobs that the source also has, because the target may hold blobs of guests.
   */
  private static Counted count(BlobStore blobs, BlobStore wanted) {
    List<Blob> here = wanted.list().stream().filter(blob -> blobs.has(blob.sha256())).toList();
    return new Counted(here.size(), here.stream().mapToLong(blob -> blob.bytes()).sum());
  }
}
