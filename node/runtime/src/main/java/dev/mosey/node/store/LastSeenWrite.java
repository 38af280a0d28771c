package dev.mosey.node.store;

import java.time.Instant;
import java.time.temporal.ChronoUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The last write to its books in the database that a node has seen, as its own disk remembers it.
 * What the database says of its last write only grows, whoever has the books. So when it says less,
 * the database was brought back from a backup, or has lost its newest writes.
 */
final class LastSeenWrite {
  private static final Logger LOG = LoggerFactory.getLogger(LastSeenWrite.class);

  /** After all writes: a crash before the new epoch forgets nothing. */
  private static final long UNTIL_NEW_EPOCH = Long.MAX_VALUE;

  private final AtomicFile file;
  private final PostgresStore books;
  private final boolean fromBackup;
  private long seen;

  /** Compares what is remembered with books that were just opened, and looks on from there. */
  LastSeenWrite(AtomicFile file, PostgresStore books) {
    this.file = file;
    this.books = books;
    // What was seen of other books says nothing: the database may have been begun anew.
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
      // Deputies open the books of others sooner than these do, and remember nothing of them.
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

  /** Whether the books were older, when they were opened, than what this node had seen. */
  boolean fromBackup() {
    return fromBackup;
  }

  /** They are the right ones from now on. */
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
