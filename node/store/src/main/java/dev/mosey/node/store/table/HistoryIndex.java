package dev.mosey.node.store.table;

import dev.mosey.node.store.table.Commit.Family;
import dev.mosey.protocol.id.JobNumber;
import dev.mosey.protocol.id.ProcessId;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.function.IntConsumer;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * The secondary indexes of a {@link HistoryStore}, written in the same commits as its entries.
 *
 * <p>After the home's prefix, the keys are:
 *
 * <ul>
 *   <li>{@code 4 filter key}: whole jobs. The filter is a hash of the state, optionally with the
 *       user and the name, so readers must check the entry itself.
 *   <li>{@code 5 filter key}: arrays, once for each state that any of their tasks has.
 *   <li>{@code 6 job state key}: array tasks.
 *   <li>{@code 7 job}: the {@link ArrayTotals}.
 *   <li>{@code 8 number}: the job with this assigned number.
 * </ul>
 */
public final class HistoryIndex {
  private static final byte JOBS = 4;
  private static final byte ARRAYS = 5;
  private static final byte TASKS = 6;
  private static final byte TOTALS = 7;
  private static final byte NUMBERS = 8;
  private static final byte[] EMPTY = {};
  private static final HistoryKey END = HistoryKey.at(Long.MAX_VALUE);

  private final BooksStore store;
  private final byte[] prefix;

  /** Selects the entries in one state. A null user or name matches all. */
  public record Filter(String state, String user, String name) {
    private long digest() {
      String text = state + (user == null ? "" : "\0u" + user) + (name == null ? "" : "\0n" + name);
      return UUID.nameUUIDFromBytes(text.getBytes(StandardCharsets.UTF_8))
          .getLeastSignificantBits();
    }
  }

  HistoryIndex(BooksStore store, byte[] prefix) {
    this.store = store;
    this.prefix = prefix;
  }

  /** Offers the matching jobs, including whole arrays, to the window. */
  public void collectJobs(Filter filter, HistoryWindow window) {
    window.collect(store, key(JOBS, filter.digest()));
  }

  /** Offers the tasks of one array that are in the given state to the window. */
  public void collectTasks(long job, String state, HistoryWindow window) {
    window.collect(store, tasksPrefix(job, state));
  }

  /** Offers the matching tasks of all finished arrays to the window. */
  public void collectTasks(Filter filter, HistoryWindow window) {
    HistoryKey before = END;
    while (true) {
      HistoryWindow nextArray = new HistoryWindow(window.floor(), before, 1);
      nextArray.collect(store, key(ARRAYS, filter.digest()));
      if (!nextArray.isFull()) {
        return;
      }
      before = nextArray.floor();
      collectTasks(before.job(), filter.state(), window);
    }
  }

  /** Visits the array indices of a job's tasks that are in the given state. */
  public void visitTasks(long job, String state, IntConsumer visitor) {
    byte[] start = tasksPrefix(job, state);
    store.scan(
        Family.HISTORY,
        start,
        END.appendTo(start),
        (key, value) -> {
          visitor.accept(HistoryKey.suffixOf(key).task());
          return true;
        });
  }

  public ArrayTotals totals(long job) {
    return store
        .get(Family.HISTORY, key(TOTALS, job))
        .map(ArrayTotals::decode)
        .orElse(ArrayTotals.NONE);
  }

  /** Returns the job with the highest assigned number that does not exceed {@code number}. */
  public Optional<Long> jobAtOrBelow(long number) {
    List<Long> jobs = new ArrayList<>();
    store.scanReverse(
        Family.HISTORY,
        key(NUMBERS, 0),
        key(NUMBERS, number + 1),
        (key, value) -> {
          jobs.add(RowKeys.number(value));
          return false;
        });
    return jobs.stream().findFirst();
  }

  /** Deletes all indexes but that of the numbers, which must resolve during a rebuild. */
  Commit clear() {
    return new Commit().deleteRange(Family.HISTORY, key(JOBS, 0), key(NUMBERS, 0));
  }

  /** Starts the index changes of a commit, for the entries that {@code isCovered} accepts. */
  Update update(Commit commit, Predicate<ProcessId> isCovered) {
    return new Update(commit, isCovered);
  }

  private byte[] key(byte type, long number) {
    return ByteBuffer.allocate(prefix.length + 1 + Long.BYTES)
        .put(prefix)
        .put(type)
        .putLong(number)
        .array();
  }

  private byte[] tasksPrefix(long job, String state) {
    byte[] start = key(TASKS, job);
    byte[] stateName = RowKeys.prefix(state);
    return ByteBuffer.allocate(start.length + stateName.length).put(start).put(stateName).array();
  }

  /** The index changes of one commit. All earlier commits must have completed. */
  final class Update {
    private final Commit commit;
    private final Predicate<ProcessId> isCovered;
    private final Map<Long, ArrayTotals> changedTotals = new HashMap<>();

    private Update(Commit commit, Predicate<ProcessId> isCovered) {
      this.commit = commit;
      this.isCovered = isCovered;
    }

    void add(HistoryStore.Entry entry) {
      IndexedFields.of(entry).ifPresent(fields -> add(entry, fields));
    }

    private void add(HistoryStore.Entry entry, IndexedFields fields) {
      long job = entry.processId().job();
      numberKey(entry, fields)
          .ifPresent(key -> commit.put(Family.HISTORY, key, RowKeys.numbered(EMPTY, job)));
      if (!isCovered.test(entry.processId())) {
        return;
      }
      if (entry.processId().isElement()) {
        changedTotals.put(job, totalsOf(job).plus(fields, entry.endedAtMillis()));
      } else if (fields.tasks() != null) {
        changedTotals.put(job, totalsOf(job).finishedAt(entry.endedAtMillis()));
      }
      keysOf(entry, fields).forEach(key -> commit.put(Family.HISTORY, key, EMPTY));
    }

    /** Removes an entry that a newer one for the same ID is about to replace. */
    void supersede(HistoryStore.Entry entry) {
      ProcessId id = entry.processId();
      IndexedFields.of(entry)
          .filter(fields -> isCovered.test(id))
          .ifPresent(fields -> {
            keysOf(entry, fields).forEach(key -> commit.delete(Family.HISTORY, key));
            if (id.isElement()) {
              changedTotals.put(id.job(), totalsOf(id.job()).minus(fields));
            }
          });
    }

    /** Removes an entry that leaves the history. */
    void prune(HistoryStore.Entry entry) {
      IndexedFields.of(entry)
          .ifPresent(fields -> {
            keysOf(entry, fields).forEach(key -> commit.delete(Family.HISTORY, key));
            numberKey(entry, fields).ifPresent(key -> commit.delete(Family.HISTORY, key));
            if (fields.tasks() != null) {
              commit.delete(Family.HISTORY, key(TOTALS, entry.processId().job()));
            }
          });
    }

    /** Adds the changed totals to the commit. Must be called last. */
    void finish() {
      changedTotals.forEach(
          (job, totals) -> commit.put(Family.HISTORY, key(TOTALS, job), totals.encode()));
    }

    private ArrayTotals totalsOf(long job) {
      return changedTotals.containsKey(job) ? changedTotals.get(job) : totals(job);
    }

    private Optional<byte[]> numberKey(HistoryStore.Entry entry, IndexedFields fields) {
      return Optional.ofNullable(fields.number())
          .filter(number -> !entry.processId().isElement() && JobNumber.isAssigned(number))
          .map(number -> key(NUMBERS, number));
    }

    private List<byte[]> keysOf(HistoryStore.Entry entry, IndexedFields fields) {
      ProcessId id = entry.processId();
      if (id.isElement()) {
        return List.of(entry.key().appendTo(tasksPrefix(id.job(), fields.state())));
      }
      List<byte[]> keys = new ArrayList<>(filterKeys(JOBS, fields.state(), fields, entry.key()));
      if (fields.tasks() != null) {
        HistoryKey position = HistoryKey.of(totalsOf(id.job()).indexedAtMillis(), id);
        fields
            .tasks()
            .keySet()
            .forEach(state -> keys.addAll(filterKeys(ARRAYS, state, fields, position)));
      }
      return keys;
    }

    private List<byte[]> filterKeys(
        byte type, String state, IndexedFields fields, HistoryKey position) {
      return Stream.of(
              new Filter(state, /* user= */ null, /* name= */ null),
              new Filter(state, fields.user(), /* name= */ null),
              new Filter(state, /* user= */ null, fields.name()),
              new Filter(state, fields.user(), fields.name()))
          .distinct()
          .map(filter -> position.appendTo(key(type, filter.digest())))
          .toList();
    }
  }
}
