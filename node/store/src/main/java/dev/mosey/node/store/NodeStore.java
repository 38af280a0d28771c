package dev.mosey.node.store;

import dev.mosey.node.config.SharedSettings;
import dev.mosey.node.store.blob.BlobStore;
import dev.mosey.node.store.blob.FileBlobStore;
import dev.mosey.node.store.disk.DataDirectory;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.node.store.disk.StoreSettings;
import dev.mosey.node.store.output.OutputStore;
import dev.mosey.node.store.output.SegmentOutputStore;
import dev.mosey.node.store.rocks.RocksStore;
import dev.mosey.node.store.table.BooksStore;
import dev.mosey.node.store.table.HistoryStore;
import dev.mosey.node.store.table.Spool;
import dev.mosey.protocol.id.NodeName;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Optional;
import java.util.random.RandomGenerator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Opens all stores of a node in dependency order and closes them in reverse. The daemon opens them
 * before it creates the actor system, so that a failure aborts startup with a one-line error
 * instead of leaving actors that never recover.
 *
 * <p>Guest data is always on the local disk. The home's job records, output and blobs are either
 * local or in a shared store.
 */
public final class NodeStore implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(NodeStore.class);

  private final DataDirectory directory;
  private final RocksStore localStore;
  private final FileBlobStore localBlobs;
  private final Optional<SharedStore> sharedStore;
  private final HomeStore home;
  private final HistoryStore history;
  private final Spool spool;

  private NodeStore(
      DataDirectory directory,
      RocksStore localStore,
      FileBlobStore localBlobs,
      Optional<SharedStore> sharedStore,
      HomeStore home,
      Spool spool) {
    this.directory = directory;
    this.localStore = localStore;
    this.localBlobs = localBlobs;
    this.sharedStore = sharedStore;
    this.home = home;
    this.history = home.openHistory();
    this.spool = spool;
  }

  /** Opens or creates the stores of a node that keeps everything on its own disk. */
  public static NodeStore open(
      Path path,
      NodeName name,
      StoreSettings settings,
      Optional<Path> restoreFrom,
      Instant now,
      RandomGenerator random) {
    return open(
        path, name, settings, SharedSettings.NONE, Optional.empty(), restoreFrom, now, random);
  }

  /**
   * Opens or creates the stores of a node.
   *
   * @param path the data directory
   * @param sharedSettings selects the embedded store or a database for the job records
   * @param deputyParent the node that started this daemon as a deputy for an unreachable home
   * @param restoreFrom a backup to restore before anything is opened
   * @param now the current time. The session number is raised to at least this value in Unix
   *     seconds, so that it exceeds the sessions of any lost data directory of this node
   * @param random generates the store ID of a new directory
   * @throws StoreException if a store cannot be opened; nothing is left open
   */
  public static NodeStore open(
      Path path,
      NodeName name,
      StoreSettings settings,
      SharedSettings sharedSettings,
      Optional<NodeName> deputyParent,
      Optional<Path> restoreFrom,
      Instant now,
      RandomGenerator random) {
    if (restoreFrom.isPresent() && sharedSettings.shared()) {
      throw StoreException.refused(
          "--restore-from works only with the embedded store, but this node keeps its job records"
              + " in a database",
          "restore the database with PostgreSQL's tools, or set mosd.store.kind = embedded");
    }
    restoreFrom.ifPresent(backup -> Backup.restore(path, backup, now));
    OpenResources resources = new OpenResources();
    try {
      DataDirectory directory =
          resources.add(DataDirectory.open(path, name, settings.space(), random));
      directory.raiseSession(now.getEpochSecond());
      RocksStore localStore = resources.add(RocksStore.open(directory, settings.books()));
      if (sharedSettings.shared()) {
        StoreConversion.checkNoLocalRecords(localStore, name);
      } else {
        StoreConversion.checkUsable(localStore, name, SharedSettings.POSTGRESQL);
      }
      FileBlobStore localBlobs = FileBlobStore.open(directory, settings.blobs());
      Optional<SharedStore> sharedStore =
          sharedSettings.shared()
              ? Optional.of(
                  resources.add(
                      SharedStore.open(
                          sharedSettings, settings, directory, localBlobs, deputyParent, random)))
              : Optional.empty();
      HomeStore home =
          resources.add(
              sharedStore.isPresent()
                  ? sharedStore.get().openHome(name, sharedStore.get().openTimeout())
                  : openEmbedded(directory, localStore, localBlobs, settings));
      return new NodeStore(
          directory,
          localStore,
          localBlobs,
          sharedStore,
          home,
          new Spool(localStore, settings.spool()));
    } catch (RuntimeException e) {
      resources.close();
      throw e;
    }
  }

  private static HomeStore openEmbedded(
      DataDirectory directory,
      RocksStore localStore,
      FileBlobStore localBlobs,
      StoreSettings settings) {
    return new HomeStore(
        directory.identity().name(),
        directory.identity().storeId(),
        /* needsNewEpoch= */ directory.identity().isRestored(),
        /* fromBackup= */ directory.identity().isRestored(),
        directory::clearRestored,
        /* requestedBy= */ () -> "",
        localStore,
        SegmentOutputStore.open(directory, settings.output()),
        localBlobs,
        /* guestBlobs= */ localBlobs,
        settings);
  }

  /** Tracks the resources to close if a later one fails to open. */
  private static final class OpenResources {
    private final ArrayDeque<AutoCloseable> resources = new ArrayDeque<>();

    <T extends AutoCloseable> T add(T resource) {
      resources.push(resource);
      return resource;
    }

    void close() {
      for (AutoCloseable resource : resources) {
        try {
          resource.close();
        } catch (Exception e) {
          LOG.debug("event=not-closed what={}", resource.getClass(), e);
        }
      }
    }
  }

  public DataDirectory directory() {
    return directory;
  }

  /** Returns the storage of this node's home. */
  public HomeStore home() {
    return home;
  }

  /** Returns the shared store, if this node is configured to use a database. */
  public Optional<SharedStore> shared() {
    return sharedStore;
  }

  /**
   * Returns the store for the journal and snapshots. Pass it to the actor system with {@code
   * StoreSetup}.
   */
  public BooksStore books() {
    return home.books();
  }

  /** Returns the store for images, jars, scripts and input files. */
  public BlobStore blobs() {
    return home.blobs();
  }

  /** Returns the store for task output. */
  public OutputStore output() {
    return home.output();
  }

  /** Returns the store for finished tasks. */
  public HistoryStore history() {
    return history;
  }

  /**
   * Opens a fresh history store, which is needed after a failed put invalidates the cached
   * position.
   */
  public HistoryStore reopenHistory() {
    return home.openHistory();
  }

  /** Returns the buffer for data that is waiting to be sent to other homes. */
  public Spool spool() {
    return spool;
  }

  /** Frees the memtables by flushing them, unless the disk is nearly full. Blocks until done. */
  public void releaseMemory() {
    if (directory.space().admitsNewWork()) {
      localStore.flush();
    }
  }

  /** Returns the local RocksDB store, for backups. */
  RocksStore localBooks() {
    return localStore;
  }

  FileBlobStore blobFiles() {
    return localBlobs;
  }

  SegmentOutputStore outputFiles() {
    if (home.output() instanceof SegmentOutputStore output && sharedStore.isEmpty()) {
      return output;
    }
    throw StoreException.refused(
        "cannot back up the job records of " + home.name() + ": they are in a database",
        "back up the database with PostgreSQL's tools, such as pg_dump");
  }

  /** Syncs and closes all stores. */
  @Override
  public void close() {
    try (directory;
        localStore;
        localBlobs) {
      home.close();
      sharedStore.ifPresent(SharedStore::close);
    }
  }
}
