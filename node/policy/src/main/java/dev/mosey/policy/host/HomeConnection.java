package dev.mosey.policy.host;

import dev.mosey.protocol.id.BooksId;
import java.util.Map;
import java.util.TreeMap;

/**
 * A host's protocol state for one home: the ID of the home's job records, the sequence numbers and
 * the send times of recent reports.
 */
final class HomeConnection {
  private BooksId books;
  private long ordersSeq;
  private long reportSeq;
  private boolean reported;
  private long reportedAt;
  private long lastGuestAt;
  private final TreeMap<Long, Long> sends = new TreeMap<>();

  HomeConnection(BooksId books) {
    this.books = books;
  }

  HomeConnection copy() {
    HomeConnection copy = new HomeConnection(books);
    copy.ordersSeq = ordersSeq;
    copy.reportSeq = reportSeq;
    copy.reported = reported;
    copy.reportedAt = reportedAt;
    copy.lastGuestAt = lastGuestAt;
    copy.sends.putAll(sends);
    return copy;
  }

  BooksId books() {
    return books;
  }

  long ordersSeq() {
    return ordersSeq;
  }

  long reportSeq() {
    return reportSeq;
  }

  Map<Long, Long> sends() {
    return sends;
  }

  /** True if these orders are newer than all orders accepted so far. */
  boolean mayObey(BooksId from, long seq) {
    if (books == null) {
      return true;
    }
    if (!from.succeeds(books)) {
      return false;
    }
    boolean sameOpening = from.epoch() == books.epoch() && from.opening() == books.opening();
    return !sameOpening || seq > ordersSeq;
  }

  /** Records accepted orders. Returns true if their epoch or store is new to this host. */
  boolean obey(BooksId from, long seq) {
    boolean unknown =
        books == null || books.epoch() != from.epoch() || !books.storeId().equals(from.storeId());
    books = from;
    ordersSeq = seq;
    return unknown;
  }

  /**
   * Unbinds the host from the home's job records, so that it binds to whichever records send the
   * next orders. The report sequence is preserved, because the same home may return and would
   * ignore lower numbers as stale.
   */
  BooksId forget() {
    books = books.forgotten();
    return books;
  }

  /** Returns when a report was sent, in boot-time milliseconds, or -1 if unknown. */
  long sentAt(long seq) {
    return sends.getOrDefault(seq, -1L);
  }

  /** Records that a report is being sent, and returns its sequence number. */
  long send(long bootMillis, int remembered) {
    reportSeq++;
    sends.put(reportSeq, bootMillis);
    while (sends.size() > remembered) {
      sends.pollFirstEntry();
    }
    reported = true;
    reportedAt = bootMillis;
    return reportSeq;
  }

  void hasGuests(long bootMillis) {
    lastGuestAt = bootMillis;
  }

  /**
   * True if a periodic report is due. A new session always sends one report, even without guests.
   */
  boolean isDue(boolean guests, long bootMillis, GuestsSettings settings) {
    if (!reported) {
      return true;
    }
    boolean wanted = guests || bootMillis - lastGuestAt <= settings.lingerMillis();
    return wanted && bootMillis - reportedAt >= settings.reportMillis();
  }
}
