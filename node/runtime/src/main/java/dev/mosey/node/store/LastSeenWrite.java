package dev.mosey.node.store;

import java.time.Instant;
import java.time.temporal.ChronoUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects that the database has been restored from a backup or has lost recent writes. The node
 * records on its local disk the time of the last write to its job records. That time only increases
 * in the database, whichever node writes, so a lower value means that writes were lost.
 */
final class LastSeenWrite {
  private static final Logger LOG = LoggerFactory.getLogger(LastSeenWrite.class);

  /**
   * A sentinel later than any write, so that a detected restore is still known after a crash before
   * the new epoch.
   */
  private static final long UNTIL_NEW_EPOCH = Long.MAX_VALUE;

  private final AtomicFile file;
  private final PostgresStore books;
  private final boolean fromBackup;
  private long seen;

  /**
   * Compares the recorded time with the newly opened job records, and starts tracking their writes.
   */
  LastSeenWrite(AtomicFile file, PostgresStore books) {
    this.file = file;
    this.books = books;
    // Ignore a time recorded for another store ID; the database may have been recreated.
    String mark = books.storeId() + " ";
    seen =
        file.readText()
            .filter(text -> text.startsWith(mark))
            .map(text -> Long.parseLong(text.substring(mark.length()).strip()))
            .orElse(0L);
    fromBackup = books.written() < seen;
    if (fromBackup) {
      LOG.warn(
          "event=older-books store={} written={} seen={}: the database was restored from a"
              + " backup",
          books.storeId(),
          time(books.written()),
          time(seen));
      // Mark the other homes too: a deputy, which has no recorded time, may open their job records
      // first.
      if (seen != UNTIL_NEW_EPOCH) {
        books.othersAreFromBackup(seen);
      }
      remember(UNTIL_NEW_EPOCH);
    }
    books.witness(this::look);
  }

  private static Instant time(long micros) {
    return Instant.EPOCH.plus(micros, ChronoUnit.MICROS);
  }

  /**
   * True if the job records, when opened, were older than the last write that this node had seen.
   */
  boolean fromBackup() {
    return fromBackup;
  }

  /** Accepts the restored job records as current once their new epoch is durable. */
  synchronized void epochRaised() {
    seen = 0;
    look();
  }

  private synchronized void look() {
    try {
      if (books.written() > seen) {
        remember(books.written());
      }
    } catch (StoreException full) {
      LOG.warn("event=last-write-not-remembered why=\"{}\"", full.getMessage());
    }
  }

  private void remember(long written) {
    file.writeText(books.storeId() + " " + written + "\n");
    seen = written;
  }
}
