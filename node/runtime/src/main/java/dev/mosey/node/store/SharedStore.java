package dev.mosey.node.store;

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
  private final Optional<NodeName> deputyBy;
  private final String holder;

  private SharedStore(
      SharedDatabase database,
      StoreSettings settings,
      DataDirectory directory,
      FileBlobStore cache,
      Optional<NodeName> deputyBy,
      RandomGenerator random) {
    this.database = database;
    this.settings = settings;
    this.directory = directory;
    this.cache = cache;
    this.random = random;
    this.node = directory.identity().name();
    this.deputyBy = deputyBy;
    this.holder = holder(directory.path());
  }

  /**
   * Connects to the database.
   *
   * @param cache this node's local blobs
   * @param deputyBy the node that started this daemon as a deputy for an unreachable home
   * @throws StoreException if the database is unusable
   */
  static SharedStore open(
      SharedSettings shared,
      StoreSettings settings,
      DataDirectory directory,
      FileBlobStore cache,
      Optional<NodeName> deputyBy,
      RandomGenerator random) {
    return new SharedStore(
        SharedDatabase.open(shared), settings, directory, cache, deputyBy, random);
  }

  /**
   * Identifies a lease holder by host name, boot ID and directory path. If the previous holder has
   * the same ID, the directory lock proves that its process has exited. A copy of the directory has
   * a different ID.
   */
  private static String holder(Path directory) {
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
   * @param patience how long to wait for the writer lease
   * @throws StoreException IN_USE if another node keeps the lease
   */
  public HomeStore openHome(NodeName home, Duration patience) {
    PostgresStore books = openBooks(home, patience);
    try {
      StoreConversion.check(books, home, SharedSettings.EMBEDDED);
      LastSeenWrite seen = new LastSeenWrite(directory.file("seen"), books);
      SegmentOutputStore output =
          SegmentOutputStore.open(
              new StoreBackedDisk(books), OUTPUT, settings.output(), directory.space());
      SharedBlobs blobs = new SharedBlobs(cache, books, settings.blobs());
      return new HomeStore(
          home,
          books.storeId(),
          books.newEpoch() || seen.fromBackup(),
          seen.fromBackup(),
          () -> {
            books.epochRaised();
            seen.epochRaised();
          },
          books::wantedBy,
          books,
          output,
          blobs,
          blobs.ofGuests(),
          settings);
    } catch (RuntimeException e) {
      books.close();
      throw e;
    }
  }

  PostgresStore openBooks(NodeName home, Duration patience) {
    long session = directory.identity().session();
    WriterLease.Opener opener =
        new WriterLease.Opener(deputyBy.orElse(node), holder, deputyBy.isEmpty(), session);
    PostgresStore books =
        PostgresStore.open(database, home, opener, settings.books(), patience, random);
    directory.raiseSession(books.session());
    return books;
  }

  /**
   * Returns the other homes whose writer lease expired more than the given time ago.
   *
   * @throws StoreException if the database is unavailable
   */
  public List<NodeName> orphans(Duration longer) {
    try {
      return database.once(
          connection -> {
            try (PreparedStatement ask =
                connection.prepareStatement(
                    "select name from mosey_home where name <> ? and fence > 0 and right_until"
                        + " < clock_timestamp() - make_interval(secs => ?) order by name")) {
              ask.setString(1, node.value());
              ask.setDouble(2, longer.toMillis() / 1000.0);
              List<NodeName> names = new ArrayList<>();
              try (ResultSet row = ask.executeQuery()) {
                while (row.next()) {
                  names.add(NodeName.of(row.getString(1)));
                }
              }
              return names;
            }
          });
    } catch (SQLException away) {
      throw database.explain(away);
    }
  }

  /** Returns how long startup waits for the writer lease. A deputy does not wait. */
  Duration openPatience() {
    return deputyBy.isPresent() ? Duration.ZERO : database.settings().openPatience();
  }

  @Override
  public void close() {
    database.close();
  }
}
