package dev.mosey.node.store;

import dev.mosey.node.config.SharedSettings;
import dev.mosey.node.store.blob.FileBlobStore;
import dev.mosey.node.store.blob.SharedBlobs;
import dev.mosey.node.store.disk.DataDirectory;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.node.store.disk.StoreSettings;
import dev.mosey.node.store.output.SegmentOutputStore;
import dev.mosey.node.store.postgres.LastSeenWrite;
import dev.mosey.node.store.postgres.PostgresStore;
import dev.mosey.node.store.postgres.SharedDatabase;
import dev.mosey.node.store.postgres.WriterLease;
import dev.mosey.node.store.table.StoreBackedDisk;
import dev.mosey.protocol.id.NodeName;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.random.RandomGenerator;

/**
 * Opens job records in the cluster's database, either for this node or as a deputy for another
 * home.
 */
public final class SharedStore implements AutoCloseable {
  /** The virtual directory of the output segments in the database. */
  static final Path OUTPUT = Path.of("output");

  private final SharedDatabase database;
  private final StoreSettings settings;
  private final DataDirectory directory;
  private final FileBlobStore cache;
  private final RandomGenerator random;
  private final NodeName node;
  private final Optional<NodeName> deputyParent;
  private final String holderId;

  private SharedStore(
      SharedDatabase database,
      StoreSettings settings,
      DataDirectory directory,
      FileBlobStore cache,
      Optional<NodeName> deputyParent,
      RandomGenerator random) {
    this.database = database;
    this.settings = settings;
    this.directory = directory;
    this.cache = cache;
    this.random = random;
    this.node = directory.identity().name();
    this.deputyParent = deputyParent;
    this.holderId = holderId(directory.path());
  }

  /**
   * Connects to the database.
   *
   * @param cache this node's local blobs
   * @param deputyParent the node that started this daemon as a deputy for an unreachable home
   * @throws StoreException if the database is unusable
   */
  static SharedStore open(
      SharedSettings sharedSettings,
      StoreSettings settings,
      DataDirectory directory,
      FileBlobStore cache,
      Optional<NodeName> deputyParent,
      RandomGenerator random) {
    return new SharedStore(
        SharedDatabase.open(sharedSettings), settings, directory, cache, deputyParent, random);
  }

  /**
   * Identifies a lease holder by host name, boot ID and directory path. If the previous holder has
   * the same ID, the directory lock proves that its process has exited. A copy of the directory has
   * a different ID.
   */
  private static String holderId(Path directory) {
    try {
      return InetAddress.getLocalHost().getHostName()
          + " "
          + Files.readString(Path.of("/proc/sys/kernel/random/boot_id")).strip()
          + " "
          + directory.toRealPath();
    } catch (IOException e) {
      throw StoreException.io("determine the host name, boot ID or real path for", directory, e);
    }
  }

  /**
   * Opens the storage of a home.
   *
   * @param timeout how long to wait for the writer lease
   * @throws StoreException IN_USE if another node keeps the lease
   */
  public HomeStore openHome(NodeName home, Duration timeout) {
    PostgresStore books = openBooks(home, timeout);
    try {
      StoreConversion.checkUsable(books, home, SharedSettings.EMBEDDED);
      LastSeenWrite lastSeenWrite = new LastSeenWrite(directory.file("seen"), books);
      SegmentOutputStore output =
          SegmentOutputStore.open(
              new StoreBackedDisk(books), OUTPUT, settings.output(), directory.space());
      SharedBlobs blobs = new SharedBlobs(cache, books, settings.blobs());
      return new HomeStore(
          home,
          books.storeId(),
          books.needsNewEpoch() || lastSeenWrite.isFromBackup(),
          lastSeenWrite.isFromBackup(),
          () -> {
            books.onEpochRaised();
            lastSeenWrite.onEpochRaised();
          },
          books::requestedBy,
          books,
          output,
          blobs,
          blobs.guestView(),
          settings);
    } catch (RuntimeException e) {
      books.close();
      throw e;
    }
  }

  PostgresStore openBooks(NodeName home, Duration timeout) {
    long session = directory.identity().session();
    WriterLease.Candidate candidate =
        new WriterLease.Candidate(
            deputyParent.orElse(node), holderId, deputyParent.isEmpty(), session);
    PostgresStore books =
        PostgresStore.open(database, home, candidate, settings.books(), timeout, random);
    directory.raiseSession(books.session());
    return books;
  }

  /**
   * Returns the other homes whose writer lease expired more than the given time ago.
   *
   * @throws StoreException if the database is unavailable
   */
  public List<NodeName> orphanedHomes(Duration gracePeriod) {
    try {
      return database.execute(connection -> {
        try (PreparedStatement statement =
            connection.prepareStatement(
                "select name from mosey_home where name <> ? and fence > 0 and right_until"
                    + " < clock_timestamp() - make_interval(secs => ?) order by name")) {
          statement.setString(1, node.value());
          statement.setDouble(2, gracePeriod.toMillis() / 1000.0);
          List<NodeName> names = new ArrayList<>();
          try (ResultSet row = statement.executeQuery()) {
            while (row.next()) {
              names.add(NodeName.of(row.getString(1)));
            }
          }
          return names;
        }
      });
    } catch (SQLException e) {
      throw database.toStoreException(e);
    }
  }

  /** Returns how long startup waits for the writer lease. A deputy does not wait. */
  Duration openTimeout() {
    return deputyParent.isPresent() ? Duration.ZERO : database.settings().openTimeout();
  }

  @Override
  public void close() {
    database.close();
  }
}
