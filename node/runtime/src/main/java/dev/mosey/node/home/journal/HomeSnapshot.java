package dev.mosey.node.home.journal;

import dev.mosey.node.home.history.HistoryRow;
import dev.mosey.policy.home.books.BooksSnapshot;
import java.util.List;

/**
 * A snapshot of the job records and of the rows not yet written to the history. The rows must be
 * included because journal records older than the snapshot are deleted.
 *
 * @param books all live jobs
 * @param unprojected the unwritten history rows by journal record, oldest first
 * @param used the fair-share usage per user; absent in snapshots from older versions
 */
public record HomeSnapshot(
    BooksSnapshot books, List<UnprojectedRows> unprojected, List<BooksSnapshot.UsagePart> used) {
  /** Replaces null lists with empty ones. */
  public HomeSnapshot {
    unprojected = unprojected == null ? List.of() : List.copyOf(unprojected);
    used = used == null ? List.of() : List.copyOf(used);
  }

  /** Creates a snapshot without fair-share usage. */
  public HomeSnapshot(BooksSnapshot books, List<UnprojectedRows> unprojected) {
    this(books, unprojected, List.of());
  }

  /**
   * The history rows of one journal record.
   *
   * @param sequenceNumber the sequence number of the record
   * @param rows the rows in order of completion
   */
  public record UnprojectedRows(long sequenceNumber, List<HistoryRow> rows) {
    public UnprojectedRows {
      rows = List.copyOf(rows);
    }
  }
}
