package dev.mosey.node.store.table;

import dev.mosey.node.store.disk.StoreSettings;
import dev.mosey.node.store.table.Commit.Family;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;

/**
 * Stores the finished tasks of one home separately from its job records, so that startup does not
 * read them. A projection of the journal writes the entries atomically with its own position.
 *
 * <p>All keys are prefixed with the home's name. {@code 1 job task} holds the entry, {@code 2
 * endedAt job task} indexes it by finish time, and {@code 3 job task} exists while the entry is
 * open.
 */
public final class HistoryStore {
  private static final byte BY_ID = 1;
  private static final byte BY_END_TIME = 2;
  private static final byte OPEN = 3;
  private static final int ID_BYTES = Long.BYTES + Integer.BYTES;
  private static final int PAGE_MAX = 10_000;
  private static final int PRUNE_BATCH = 1000;

  private final BooksStore store;
  private final NodeName home;
  private final byte[] prefix;
  private final byte[] positionKey;
  private final long entriesMax;
  private long position;
  private long count;

  /**
   * A finished task.
   *
   * @param endedAtMillis the finish time in epoch milliseconds; not negative
   * @param content the serialized row, opaque to this class
   * @param open true if work such as a notification is outstanding, so that the entry is indexed as
   *     open; always false in entries read from the store
   */
  public record Entry(ProcessId processId, long endedAtMillis, byte[] content, boolean open) {
    /** Creates an entry with no outstanding work. */
    public Entry(ProcessId processId, long endedAtMillis, byte[] content) {
      this(processId, endedAtMillis, content, false);
    }
  }

  /**
   * A page of entries, most recently finished first.
   *
   * @param next the cursor for the next page; empty at the end
   */
  public record Page(List<Entry> entries, Optional<String> next) {}

  /** Opens the history of a home. Reads only the position and the entry count. */
  public HistoryStore(BooksStore store, NodeName home, StoreSettings.Books settings) {
    this.store = store;
    this.home = home;
    this.entriesMax = settings.historyMax();
    this.prefix = RowKeys.prefix(home.value());
    this.positionKey = RowKeys.prefix("history-position-" + home.value());
    store
        .get(Family.META, positionKey)
        .map(ByteBuffer::wrap)
        .ifPresent(
            buffer -> {
              position = buffer.getLong();
              count = buffer.getLong();
            });
  }

  /** Returns the journal position of the last put, which may still be in progress. */
  public synchronized long position() {
    return position;
  }

  /** Returns the number of stored entries. */
  public synchronized long count() {
    return count;
  }

  /**
   * Stores a batch together with the projection's position, and deletes the oldest entries if the
   * limit is exceeded. A batch at or below the current position is ignored. A new entry for the
   * same task replaces the old one.
   *
   * @param hasWaiters true to sync immediately; otherwise the write may be delayed to share a sync
   * @return a future as for {@link BooksStore#commit}. After a failure, the cached position is
   *     invalid and the caller must create a new HistoryStore
   */
  public synchronized CompletableFuture<Void> put(
      List<Entry> batch, long newPosition, boolean hasWaiters) {
    if (newPosition <= position) {
      return store.barrier();
    }
    Commit commit = new Commit();
    Set<ProcessId> addedIds = new HashSet<>();
    for (Entry entry : batch) {
      checkHome(entry.processId());
      byte[] key = key(entry.processId());
      Optional<Entry> existing =
          store.get(Family.HISTORY, key).map(value -> decode(entry.processId(), value));
      existing.ifPresent(
          previous ->
              commit.delete(
                  Family.HISTORY, endTimeKey(previous.endedAtMillis(), previous.processId())));
      if (existing.isEmpty() && addedIds.add(entry.processId())) {
        count++;
      }
      commit.put(Family.HISTORY, key, encode(entry));
      updateOpenIndex(commit, entry, existing.isPresent());
      commit.put(Family.HISTORY, endTimeKey(entry.endedAtMillis(), entry.processId()), new byte[0]);
    }
    position = newPosition;
    if (count > entriesMax) {
      deleteOldest(commit, Long.MAX_VALUE, count - entriesMax);
    }
    savePosition(commit);
    return store.commit(hasWaiters ? commit : commit.deferrable());
  }

  private void updateOpenIndex(Commit commit, Entry entry, boolean maybeOpen) {
    byte[] openKey = key(OPEN, entry.processId());
    if (entry.open()) {
      commit.put(Family.HISTORY, openKey, new byte[0]);
    } else if (maybeOpen) {
      commit.delete(Family.HISTORY, openKey);
    }
  }

  /** Returns all open entries, in job order. */
  public List<Entry> openEntries() {
    List<Entry> entries = new ArrayList<>();
    for (ProcessId processId : openTaskIds()) {
      get(processId).ifPresent(entries::add);
    }
    return entries;
  }

  private Set<ProcessId> openTaskIds() {
    Set<ProcessId> processIds = new LinkedHashSet<>();
    store.scan(
        Family.HISTORY,
        startOf(OPEN),
        startOf((byte) (OPEN + 1)),
        (key, value) -> processIds.add(processOf(key)));
    return processIds;
  }

  /**
   * Replaces an entry with one for the same task and finish time, unless the stored entry has
   * changed or been deleted.
   *
   * @return a future as for {@link BooksStore#commit}
   */
  public synchronized CompletableFuture<Void> replace(Entry expected, Entry replacement) {
    Optional<Entry> current = get(expected.processId());
    if (current.isEmpty() || !Arrays.equals(current.get().content(), expected.content())) {
      return store.barrier();
    }
    Commit commit =
        new Commit().put(Family.HISTORY, key(replacement.processId()), encode(replacement));
    updateOpenIndex(commit, replacement, /* maybeOpen= */ true);
    return store.commit(commit);
  }

  private void checkHome(ProcessId processId) {
    if (!processId.home().equals(home)) {
      throw new IllegalArgumentException(processId + " does not belong to home node " + home);
    }
  }

  private void savePosition(Commit commit) {
    byte[] value = ByteBuffer.allocate(2 * Long.BYTES).putLong(position).putLong(count).array();
    commit.put(Family.META, positionKey, value);
  }

  public Optional<Entry> get(ProcessId processId) {
    checkHome(processId);
    return store.get(Family.HISTORY, key(processId)).map(value -> decode(processId, value));
  }

  /**
   * Returns a page of entries, most recently finished first.
   *
   * @param cursor the cursor from the previous page; empty for the first page
   * @param max the page size, from 1 to 10,000
   * @throws IllegalArgumentException if the cursor is invalid
   */
  public Page page(Optional<String> cursor, int max) {
    int limit = Math.clamp(max, 1, PAGE_MAX);
    byte[] from = startOf(BY_END_TIME);
    byte[] to = cursor.map(this::parseCursor).orElseGet(() -> startOf((byte) (BY_END_TIME + 1)));
    List<byte[]> keys = new ArrayList<>();
    store.scanReverse(
        Family.HISTORY,
        from,
        to,
        (key, value) -> {
          keys.add(key);
          return keys.size() < limit;
        });
    List<Entry> entries = new ArrayList<>();
    for (byte[] key : keys) {
      get(processOf(key)).ifPresent(entries::add);
    }
    if (keys.size() < limit) {
      return new Page(entries, Optional.empty());
    }
    byte[] lastKey = keys.getLast();
    String nextCursor = HexFormat.of().formatHex(lastKey, prefix.length + 1, lastKey.length);
    return new Page(entries, Optional.of(nextCursor));
  }

  /**
   * Visits the entries of all later jobs, in job order, until the visitor returns false. An array's
   * entry follows those of its tasks. This is much faster than paging.
   */
  public void visit(long afterJob, Predicate<Entry> visitor) {
    ByteBuffer from = ByteBuffer.allocate(prefix.length + 1 + Long.BYTES);
    store.scan(
        Family.HISTORY,
        from.put(prefix).put(BY_ID).putLong(afterJob + 1).array(),
        startOf(BY_END_TIME),
        (key, value) -> visitor.test(decode(processOf(key), value)));
  }

  /** Visits finished tasks, oldest first, until the visitor returns false. */
  public void visitByEndTime(Predicate<ProcessId> visitor) {
    store.scan(
        Family.HISTORY,
        startOf(BY_END_TIME),
        startOf((byte) (BY_END_TIME + 1)),
        (key, value) -> visitor.test(processOf(key)));
  }

  private byte[] parseCursor(String text) {
    if (!text.matches("[0-9a-f]{40}")) {
      throw new IllegalArgumentException("invalid history cursor '" + text + "'");
    }
    return ByteBuffer.allocate(prefix.length + 1 + Long.BYTES + ID_BYTES)
        .put(prefix)
        .put(BY_END_TIME)
        .put(HexFormat.of().parseHex(text))
        .array();
  }

  /**
   * Deletes the entries that finished before the given time.
   *
   * @return a future that completes with the number of deleted entries once the deletion is durable
   */
  public synchronized CompletableFuture<Long> prune(long endedBeforeMillis) {
    CompletableFuture<Long> total = CompletableFuture.completedFuture(0L);
    long deleted = PRUNE_BATCH;
    while (deleted == PRUNE_BATCH) {
      Commit commit = new Commit();
      deleted = deleteOldest(commit, endedBeforeMillis, PRUNE_BATCH);
      if (deleted == 0) {
        break;
      }
      savePosition(commit);
      long batchCount = deleted;
      CompletableFuture<Void> future = store.commit(commit);
      total = total.thenCombine(future, (sum, unused) -> sum + batchCount);
      future.join();
    }
    return total;
  }

  /**
   * Adds deletions to the commit for up to {@code max} entries that finished before the given time.
   */
  private long deleteOldest(Commit commit, long endedBeforeMillis, long max) {
    List<byte[]> keys = new ArrayList<>();
    store.scan(
        Family.HISTORY,
        startOf(BY_END_TIME),
        endTimeUpperBound(endedBeforeMillis),
        (key, value) -> {
          keys.add(key);
          return keys.size() < max;
        });
    Set<ProcessId> openIds = keys.isEmpty() ? Set.of() : openTaskIds();
    for (byte[] key : keys) {
      ProcessId processId = processOf(key);
      commit.delete(Family.HISTORY, key);
      commit.delete(Family.HISTORY, key(processId));
      if (openIds.contains(processId)) {
        commit.delete(Family.HISTORY, key(OPEN, processId));
      }
    }
    count -= keys.size();
    return keys.size();
  }

  private byte[] startOf(byte keyType) {
    return ByteBuffer.allocate(prefix.length + 1).put(prefix).put(keyType).array();
  }

  private byte[] key(ProcessId processId) {
    return key(BY_ID, processId);
  }

  private byte[] key(byte keyType, ProcessId processId) {
    return ByteBuffer.allocate(prefix.length + 1 + ID_BYTES)
        .put(prefix)
        .put(keyType)
        .putLong(processId.job())
        .putInt(processId.task())
        .array();
  }

  private byte[] endTimeKey(long endedAtMillis, ProcessId processId) {
    return ByteBuffer.allocate(prefix.length + 1 + Long.BYTES + ID_BYTES)
        .put(prefix)
        .put(BY_END_TIME)
        .putLong(endedAtMillis)
        .putLong(processId.job())
        .putInt(processId.task())
        .array();
  }

  private byte[] endTimeUpperBound(long endedBeforeMillis) {
    return ByteBuffer.allocate(prefix.length + 1 + Long.BYTES)
        .put(prefix)
        .put(BY_END_TIME)
        .putLong(endedBeforeMillis)
        .array();
  }

  /** Extracts the task ID, which is the suffix of every kind of key. */
  private ProcessId processOf(byte[] key) {
    ByteBuffer buffer = ByteBuffer.wrap(key, key.length - ID_BYTES, ID_BYTES);
    return new ProcessId(home, buffer.getLong(), buffer.getInt());
  }

  private static byte[] encode(Entry entry) {
    return ByteBuffer.allocate(Long.BYTES + entry.content().length)
        .putLong(entry.endedAtMillis())
        .put(entry.content())
        .array();
  }

  private static Entry decode(ProcessId processId, byte[] value) {
    ByteBuffer buffer = ByteBuffer.wrap(value);
    long endedAt = buffer.getLong();
    byte[] content = new byte[buffer.remaining()];
    buffer.get(content);
    return new Entry(processId, endedAt, content);
  }
}
