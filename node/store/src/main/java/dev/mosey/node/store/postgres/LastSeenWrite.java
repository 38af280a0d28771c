package dev.mosey.node.store.postgres;

import dev.mosey.node.store.disk.AtomicFile;
import dev.mosey.node.store.disk.StoreException;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects that the database has been restored from a backup or has lost recent writes. The node
 * records on its local disk the time of the last write to its job records. That time only increases
 * in the database, whichever node writes, so a lower value means that writes were lost.
 */
public final class LastSeenWrite {
  private static final Logger LOG = LoggerFactory.getLogger(LastSeenWrite.class);

  /**
   * A sentinel later than any write, so that a detected restore is still known after a crash before
   * the new epoch.
   */
  private static final long UNTIL_NEW_EPOCH = Long.MAX_VALUE;

  private final AtomicFile file;
  private final PostgresStore books;
  private final boolean fromBackup;
  private long lastSeenMicros;

  /**
   * Compares the recorded time with the newly opened job records, and starts tracking their writes.
   */
  public LastSeenWrite(AtomicFile file, PostgresStore books) {
    this.file = file;
    this.books = books;
    // Ignore a time recorded for another store ID; the database may have been recreated.
    String prefix = books.storeId() + " ";
    lastSeenMicros =
        file.readText()
            .filter(text -> text.startsWith(prefix))
            .map(text -> Long.parseLong(text.substring(prefix.length()).strip()))
            .orElse(0L);
    fromBackup = books.lastWriteMicros() < lastSeenMicros;
    if (fromBackup) {
      LOG.warn(
          "event=older-books store={} written={} seen={}: the database was restored from a"
              + " backup",
          books.storeId(),
          time(books.lastWriteMicros()),
          time(lastSeenMicros));
      // Mark the other homes too: a deputy, which has no recorded time, may open their job records
      // first.
      if (lastSeenMicros != UNTIL_NEW_EPOCH) {
        books.markOtherHomesRestored(lastSeenMicros);
      }
      save(UNTIL_NEW_EPOCH);
    }
    books.setWriteObserver(this::recordLastWrite);
  }

  private static Instant time(long micros) {
    return Instant.EPOCH.plus(micros, ChronoUnit.MICROS);
  }

  /**
   * True if the job records, when opened, were older than the last write that this node had seen.
   */
  public boolean isFromBackup() {
    return fromBackup;
  }

  /** Accepts the restored job records as current once their new epoch is durable. */
  public synchronized void onEpochRaised() {
    lastSeenMicros = 0;
    recordLastWrite();
  }

  private synchronized void recordLastWrite() {
    try {
      if (books.lastWriteMicros() > lastSeenMicros) {
        save(books.lastWriteMicros());
      }
    } catch (StoreException e) {
      LOG.warn("event=last-write-not-remembered why=\"{}\"", e.getMessage());
    }
  }

  private void save(long writeMicros) {
    file.writeText(books.storeId() + " " + writeMicros + "\n");
    lastSeenMicros = writeMicros;
  }
}
