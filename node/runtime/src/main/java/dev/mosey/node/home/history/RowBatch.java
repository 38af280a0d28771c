package dev.mosey.node.home.history;

import dev.mosey.protocol.id.ProcessId;
import java.util.AbstractList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.RandomAccess;

/**
 * The history rows of one journal record, indexed because a cancelled array can have a million and
 * queries read them until they are stored. The static methods also accept the plain lists of a
 * snapshot.
 */
public final class RowBatch extends AbstractList<HistoryRow> implements RandomAccess {
  private final List<HistoryRow> rows;
  private final List<HistoryRow> jobRows;
  private Map<ProcessId, HistoryRow> tasksById;

  RowBatch(List<HistoryRow> rows) {
    this.rows = List.copyOf(rows);
    this.jobRows = jobRowsOf(rows);
  }

  /** Returns the rows of whole jobs and arrays. */
  public static List<HistoryRow> jobRowsOf(List<HistoryRow> rows) {
    return rows instanceof RowBatch batch
        ? batch.jobRows
        : rows.stream().filter(row -> !row.id().isElement()).toList();
  }

  /** Returns the last row with the ID. A retried task can have several. */
  public static Optional<HistoryRow> find(List<HistoryRow> rows, ProcessId id) {
    if (id.isElement() && rows instanceof RowBatch batch) {
      return Optional.ofNullable(batch.tasksById().get(id));
    }
    return (id.isElement() ? rows : jobRowsOf(rows))
        .reversed().stream().filter(row -> row.id().equals(id)).findFirst();
  }

  private synchronized Map<ProcessId, HistoryRow> tasksById() {
    if (tasksById == null) {
      tasksById = HashMap.newHashMap(rows.size());
      rows.forEach(row -> tasksById.put(row.id(), row));
    }
    return tasksById;
  }

  @Override
  public HistoryRow get(int index) {
    return rows.get(index);
  }

  @Override
  public int size() {
    return rows.size();
  }
}
