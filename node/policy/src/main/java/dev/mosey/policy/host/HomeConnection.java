package dev.mosey.policy.host;

import dev.mosey.protocol.id.BooksId;
import java.util.Map;
import java.util.TreeMap;

/**
 * A host's protocol state for one home: the ID of the home's job records, the sequence numbers and
 * the send times of recent reports.
 */
final class HomeConnection {
  private BooksId booksId;
  private long ordersSeq;
  private long reportSeq;
  private boolean hasReported;
  private boolean hasOmittedGuests;
  private long lastReportMillis;
  private long lastGuestMillis;
  private final TreeMap<Long, Long> reportSendTimes = new TreeMap<>();

  HomeConnection(BooksId booksId) {
    this.booksId = booksId;
  }

  HomeConnection copy() {
    HomeConnection copy = new HomeConnection(booksId);
    copy.ordersSeq = ordersSeq;
    copy.reportSeq = reportSeq;
    copy.hasReported = hasReported;
    copy.hasOmittedGuests = hasOmittedGuests;
    copy.lastReportMillis = lastReportMillis;
    copy.lastGuestMillis = lastGuestMillis;
    copy.reportSendTimes.putAll(reportSendTimes);
    return copy;
  }

  BooksId booksId() {
    return booksId;
  }

  long ordersSeq() {
    return ordersSeq;
  }

  Map<Long, Long> reportSendTimes() {
    return reportSendTimes;
  }

  /** True if these orders are newer than all orders accepted so far. */
  boolean canAcceptOrders(BooksId sender, long seq) {
    if (booksId == null) {
      return true;
    }
    if (!sender.succeeds(booksId)) {
      return false;
    }
    boolean isSameGeneration =
        sender.epoch() == booksId.epoch() && sender.opening() == booksId.opening();
    return !isSameGeneration || seq > ordersSeq;
  }

  /** Records accepted orders. Returns true if their epoch or store is new to this host. */
  boolean acceptOrders(BooksId sender, long seq) {
    boolean isNewSender =
        booksId == null
            || booksId.epoch() != sender.epoch()
            || !booksId.storeId().equals(sender.storeId());
    booksId = sender;
    ordersSeq = seq;
    return isNewSender;
  }

  /**
   * Unbinds the host from the home's job records, so that it binds to whichever records send the
   * next orders. The report sequence is preserved, because the same home may return and would
   * ignore lower numbers as stale.
   */
  BooksId forget() {
    booksId = booksId.forgotten();
    return booksId;
  }

  /** Returns when a report was sent, in boot-time milliseconds, or -1 if unknown. */
  long sentAt(long seq) {
    return reportSendTimes.getOrDefault(seq, -1L);
  }

  /** Records that a report is being sent, and returns its sequence number. */
  long recordReportSent(long bootMillis, int sendTimesMax) {
    reportSeq++;
    reportSendTimes.put(reportSeq, bootMillis);
    while (reportSendTimes.size() > sendTimesMax) {
      reportSendTimes.pollFirstEntry();
    }
    hasReported = true;
    lastReportMillis = bootMillis;
    return reportSeq;
  }

  /** True if the last report had no space for some finished guests. */
  boolean hasOmittedGuests() {
    return hasOmittedGuests;
  }

  void setHasOmittedGuests(boolean hasOmitted) {
    hasOmittedGuests = hasOmitted;
  }

  void recordGuestActivity(long bootMillis) {
    lastGuestMillis = bootMillis;
  }

  /**
   * True if a periodic report is due. A new session always sends one report, even without guests.
   */
  boolean isReportDue(boolean hasGuests, long bootMillis, HostPolicySettings settings) {
    if (!hasReported) {
      return true;
    }
    boolean shouldReport = hasGuests || bootMillis - lastGuestMillis <= settings.lingerMillis();
    return shouldReport && bootMillis - lastReportMillis >= settings.reportIntervalMillis();
  }
}
