package dev.mosey.node.store.rocks;

import dev.mosey.node.store.disk.DataDirectory;
import dev.mosey.node.store.disk.Disk;
import dev.mosey.node.store.disk.DiskSpaceMonitor;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.node.store.disk.StoreSettings;
import dev.mosey.node.store.table.BooksStore;
import dev.mosey.node.store.table.Checksum;
import dev.mosey.node.store.table.Commit;
import dev.mosey.node.store.table.Commit.Family;
import dev.mosey.node.store.table.GroupCommitWriter;
import dev.mosey.node.store.table.RowKeys;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.function.BiPredicate;
import java.util.function.Supplier;
import org.rocksdb.Checkpoint;
import org.rocksdb.ColumnFamilyHandle;
import org.rocksdb.FlushOptions;
import org.rocksdb.ReadOptions;
import org.rocksdb.RocksDB;
import org.rocksdb.RocksDBException;
import org.rocksdb.RocksIterator;
import org.rocksdb.Slice;
import org.rocksdb.Status;
import org.rocksdb.TickerType;
import org.rocksdb.WriteBatch;
import org.rocksdb.WriteOptions;

/**
 * The embedded store: RocksDB with a single writer and group commit. A commit's future completes
 * after the sync. Each value has its own CRC32C in addition to RocksDB's checksums.
 *
 * <p>Futures complete on the writer thread, so callbacks must be short or asynchronous.
 */
public final class RocksStore implements BooksStore {
  private final Path directory;
  private final RocksDB database;
  private final RocksOptions options;
  private final Map<Family, ColumnFamilyHandle> handles = new EnumMap<>(Family.class);
  private final WriteOptions writeOptions;
  private final ReadOptions readOptions = new ReadOptions().setVerifyChecksums(true);
  private final DiskSpaceMonitor space;
  private final GroupCommitWriter writer;
  private final ExecutorService readers;

  /**
   * Reads hold the read lock and close holds the write lock, because reading a closed database
   * crashes the JVM.
   */
  private final ReentrantReadWriteLock closeLock = new ReentrantReadWriteLock();

  private boolean closed;

  private RocksStore(
      Path directory, RocksOptions options, StoreSettings.Books settings, DiskSpaceMonitor space)
      throws RocksDBException {
    this.directory = directory;
    this.options = options;
    this.space = space;
    this.writeOptions = new WriteOptions().setSync(settings.syncEnabled());
    List<ColumnFamilyHandle> openedHandles = new ArrayList<>();
    this.database =
        RocksDB.open(
            options.database(), directory.toString(), options.columnFamilies(), openedHandles);
    Iterator<ColumnFamilyHandle> iterator = openedHandles.iterator();
    for (Family family : Family.embedded()) {
      handles.put(family, iterator.next());
    }
    this.writer = new GroupCommitWriter(directory.toString(), new Sink(), settings);
    this.readers =
        Executors.newFixedThreadPool(
            settings.readers(),
            Thread.ofPlatform().name("mosey-store-read-", 0).daemon().factory());
  }

  /**
   * Opens or creates the store of a data directory. Call before creating the actor system, so that
   * a corrupt or locked store aborts startup with a one-line error.
   *
   * @throws StoreException CORRUPT with file and offset, FULL, IN_USE or FAILED
   */
  public static RocksStore open(DataDirectory directory, StoreSettings.Books settings) {
    return open(directory.books(), settings, directory.space(), false);
  }

  public static RocksStore open(
      Path directory,
      StoreSettings.Books settings,
      DiskSpaceMonitor space,
      boolean withStatistics) {
    NativeLibrary.load();
    try {
      Files.createDirectories(directory);
      Disk.real().syncDirectory(directory.toAbsolutePath().getParent());
      RocksLogCheck.checkDirectory(directory);
    } catch (IOException e) {
      throw StoreException.io("open", directory, e);
    }
    RocksOptions options = new RocksOptions(settings, withStatistics);
    try {
      return new RocksStore(directory, options, settings, space);
    } catch (RocksDBException e) {
      options.close();
      throw TableCheck.findCorruption(directory, e).orElseGet(() -> toStoreException(directory, e));
    }
  }

  @Override
  public CompletableFuture<Void> commit(Commit commit) {
    return writer.write(commit);
  }

  @Override
  public CompletableFuture<Void> barrier() {
    return writer.write(new Commit());
  }

  @Override
  public CompletableFuture<StoreException> fatalError() {
    return writer.fatalError().copy();
  }

  @Override
  public Optional<byte[]> get(Family family, byte[] key) {
    return whileOpen(() -> {
      try {
        byte[] storedValue = database.get(handles.get(family), readOptions, key);
        return storedValue == null
            ? Optional.empty()
            : Optional.of(verifyChecksum(family, key, storedValue));
      } catch (RocksDBException e) {
        throw toStoreException(directory, e);
      }
    });
  }

  @Override
  public void scan(Family family, byte[] from, byte[] to, BiPredicate<byte[], byte[]> visitor) {
    iterate(family, from, to, RocksIterator::seekToFirst, RocksIterator::next, visitor);
  }

  @Override
  public void scanReverse(
      Family family, byte[] from, byte[] to, BiPredicate<byte[], byte[]> visitor) {
    iterate(family, from, to, RocksIterator::seekToLast, RocksIterator::prev, visitor);
  }

  private interface IteratorStep {
    void apply(RocksIterator iterator);
  }

  /** The bounds keep the iterator from skipping over deleted keys outside the range. */
  private void iterate(
      Family family,
      byte[] from,
      byte[] to,
      IteratorStep seek,
      IteratorStep step,
      BiPredicate<byte[], byte[]> visitor) {
    if (Arrays.compareUnsigned(from, to) >= 0) {
      return;
    }
    whileOpen(() -> {
      try (Slice lowerBound = new Slice(from);
          Slice upperBound = new Slice(to);
          ReadOptions bounded =
              new ReadOptions(readOptions)
                  .setIterateLowerBound(lowerBound)
                  .setIterateUpperBound(upperBound);
          RocksIterator iterator = database.newIterator(handles.get(family), bounded)) {
        seek.apply(iterator);
        while (iterator.isValid()) {
          byte[] key = iterator.key();
          if (!visitor.test(key, verifyChecksum(family, key, iterator.value()))) {
            break;
          }
          step.apply(iterator);
        }
        // A corrupt block invalidates the iterator, which would otherwise look like the end of
        // the data.
        iterator.status();
        return null;
      } catch (RocksDBException e) {
        throw toStoreException(directory, e);
      }
    });
  }

  @Override
  public <T> CompletableFuture<T> readAfterWrites(Supplier<T> read) {
    return barrier().thenApplyAsync(_ -> read.get(), readers);
  }

  @Override
  public boolean isOutOfSpace() {
    return space.isExhausted();
  }

  /** Always true, because the directory lock excludes other writers. */
  @Override
  public boolean holdsWriterLease() {
    return true;
  }

  /** Flushes the memtables to table files. */
  public void flush() {
    whileOpen(() -> {
      try (FlushOptions flushOptions = new FlushOptions().setWaitForFlush(true)) {
        database.flush(flushOptions, List.copyOf(handles.values()));
        return null;
      } catch (RocksDBException e) {
        throw toStoreException(directory, e);
      }
    });
  }

  /** Writes a consistent copy into a directory that must not exist yet. */
  public void checkpoint(Path target) {
    whileOpen(() -> {
      try (Checkpoint checkpoint = Checkpoint.create(database)) {
        checkpoint.createCheckpoint(target.toString());
        return null;
      } catch (RocksDBException e) {
        throw toStoreException(target, e);
      }
    });
  }

  /** Returns the number of write-ahead log syncs, or 0 if statistics are disabled. */
  long syncCount() {
    return options.statistics() == null
        ? 0
        : options.statistics().getTickerCount(TickerType.WAL_FILE_SYNCED);
  }

  private <T> T whileOpen(Supplier<T> action) {
    closeLock.readLock().lock();
    try {
      if (closed) {
        throw StoreException.closed("the store in " + directory + " is closed");
      }
      return action.get();
    } finally {
      closeLock.readLock().unlock();
    }
  }

  /** Writes groups of commits on the writer thread. */
  private final class Sink implements GroupCommitWriter.Sink {
    @Override
    public void admit(long bytes) {
      if (!space.admitsRecords(bytes)) {
        throw new StoreException(
            StoreException.Kind.FULL,
            "disk full: suspended writes to " + directory,
            "free some space on this disk and the node will resume; no acknowledged data was lost");
      }
    }

    @Override
    public void write(List<Commit> group) {
      try (WriteBatch batch = new WriteBatch()) {
        for (Commit commit : group) {
          for (Commit.Operation operation : commit.operations()) {
            add(batch, operation);
          }
        }
        database.write(writeOptions, batch);
      } catch (RocksDBException e) {
        throw toStoreException(directory, e);
      }
    }
  }

  private void add(WriteBatch batch, Commit.Operation operation) throws RocksDBException {
    ColumnFamilyHandle handle = handles.get(operation.family());
    if (operation.value() != null) {
      batch.put(handle, operation.key(), operation.value());
    } else if (operation.end() != null) {
      batch.deleteRange(handle, operation.key(), operation.end());
    } else {
      batch.delete(handle, operation.key());
    }
  }

  private byte[] verifyChecksum(Family family, byte[] key, byte[] storedValue) {
    byte[] value = Checksum.verifyAndStrip(key, storedValue);
    if (value != null) {
      return value;
    }
    throw StoreException.corrupt(
        directory.toString(),
        "checksum mismatch for " + family.columnFamily() + " " + RowKeys.describe(key));
  }

  private static StoreException toStoreException(Path directory, RocksDBException e) {
    Status status = e.getStatus();
    String message = String.valueOf(e.getMessage()).replace('\n', ' ');
    if (status != null && status.getSubCode() == Status.SubCode.NoSpace
        || StoreException.isDiskFullMessage(message)) {
      return StoreException.full(directory.toString(), e);
    }
    if (message.contains("lock hold by current process") || message.contains("LOCK: ")) {
      return new StoreException(
          StoreException.Kind.IN_USE,
          "data directory " + directory.getParent() + " is in use by another process",
          "stop the other node first, or specify a different directory with --data DIR",
          e);
    }
    if (message.contains("orruption")
        || message.contains("checksum")
        || status != null && status.getCode() == Status.Code.Corruption) {
      return StoreException.corrupt(directory.toString(), message, e);
    }
    return new StoreException(
        StoreException.Kind.FAILED,
        "the store in " + directory + " failed: " + message,
        "check the disk; if files are corrupt, restore a backup with --restore-from DIR",
        e);
  }

  @Override
  public void close() {
    writer.close();
    readers.shutdown();
    closeLock.writeLock().lock();
    try {
      if (closed) {
        return;
      }
      closed = true;
      database.cancelAllBackgroundWork(true);
      handles.values().forEach(ColumnFamilyHandle::close);
      database.close();
      writeOptions.close();
      readOptions.close();
      options.close();
    } finally {
      closeLock.writeLock().unlock();
    }
  }
}
