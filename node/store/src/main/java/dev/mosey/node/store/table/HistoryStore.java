package dev.mosey.node.store.table;

import dev.mosey.node.store.disk.StoreSettings;
import dev.mosey.node.store.table.Commit.Family;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Predicate;

/**
 * Stores the finished tasks of one home separately from its job records, so that startup does not
 * read them. A projection of the journal writes the entries atomically with its own position.
 *
 * <p>All keys are prefixed with the home's name. {@code 1 job task} holds the entry, {@code 2
 * endedAt job task} indexes it by finish time, and {@code 3 job task} exists while the entry is
 * open. {@link HistoryIndex} describes the other keys.
 *
 * <p>The position record also says up to which ID the entries are indexed. A release without the
 * indexes drops that part when it writes, which causes a rebuild.
 */
public final class HistoryStore {
  private static final byte BY_ID = 1;
  private static final byte BY_END_TIME = 2;
  private static final byte OPEN = 3;
  private static final int ID_BYTES = Long.BYTES + Integer.BYTES;

  private static final int PRUNE_BATCH = 1000;

  /** These limits keep a commit far below the size at which the store would always refuse it. */
  private static final int COMMIT_ENTRIES_MAX = 2000;

  private static final int COMMIT_BYTES_MAX = 1 << 20;

  private static final HistoryKey NONE_INDEXED = HistoryKey.at(0);
  private static final HistoryKey ALL_INDEXED = new HistoryKey(0, Long.MAX_VALUE, 0);

  private final BooksStore store;
  private final NodeName home;
  private final byte[] prefix;
  private final byte[] positionKey;
  private final long entriesMax;
  private long position;
  private long count;
  private final HistoryIndex index;

  /** The first ID that is not indexed, with a time of 0. */
  private HistoryKey indexedBelow = ALL_INDEXED;

  private volatile boolean isKnownToBeIndexed;

  /**
   * A finished task.
   *
   * @param endedAtMillis the finish time in epoch milliseconds; not negative
   * @param content the serialized row
   * @param open true if work such as a notification is outstanding, so that the entry is indexed as
   *     open; always false in entries read from the store
   */
  public record Entry(ProcessId processId, long endedAtMillis, byte[] content, boolean open) {
    /** Creates an entry with no outstanding work. */
    public Entry(ProcessId processId, long endedAtMillis, byte[] content) {
      this(processId, endedAtMillis, content, false);
    }

    public HistoryKey key() {
      return HistoryKey.of(endedAtMillis, processId);
    }
  }

  /** Opens the history of a home. Reads only the position and the entry count. */
  public HistoryStore(BooksStore store, NodeName home, StoreSettings.Books settings) {
    this.store = store;
    this.home = home;
    this.entriesMax = settings.historyMax();
    this.prefix = RowKeys.prefix(home.value());
    this.positionKey = RowKeys.prefix("history-position-" + home.value());
    this.index = new HistoryIndex(store, prefix);
    store
        .get(Family.META, positionKey)
        .ifPresent(value -> {
          ByteBuffer buffer = ByteBuffer.wrap(value);
          position = buffer.getLong();
          count = buffer.getLong();
          indexedBelow = indexProgress(value);
        });
  }

  private static HistoryKey indexProgress(byte[] positionRecord) {
    return positionRecord.length > 2 * Long.BYTES
        ? HistoryKey.suffixOf(positionRecord)
        : NONE_INDEXED;
  }

  /** Returns the indexes. Until {@link #isIndexed}, only that of the job numbers is complete. */
  public HistoryIndex index() {
    return index;
  }

  /** True if the indexes cover all entries. Another instance may be building them. */
  public boolean isIndexed() {
    if (!isKnownToBeIndexed
        && store
            .get(Family.META, positionKey)
            .map(value -> indexProgress(value).equals(ALL_INDEXED))
            .orElse(true)) {
      isKnownToBeIndexed = true;
    }
    return isKnownToBeIndexed;
  }

  /**
   * Indexes the next entries that an older release wrote. Puts may alternate with these steps.
   *
   * @return a future as for {@link #put}
   */
  public synchronized CompletableFuture<Void> extendIndex() {
    if (indexedBelow.equals(NONE_INDEXED)) {
      indexedBelow = new HistoryKey(0, 1, 0);
      Commit commit = index.clear();
      savePosition(commit);
      return store.commit(commit);
    }
    List<Entry> entries = new ArrayList<>();
    store.scan(
        Family.HISTORY,
        key(new ProcessId(home, indexedBelow.job(), indexedBelow.task())),
        startOf(BY_END_TIME),
        (key, value) -> {
          entries.add(decode(processOf(key), value));
          return entries.size() <= COMMIT_ENTRIES_MAX;
        });
    indexedBelow =
        entries.size() > COMMIT_ENTRIES_MAX
            ? HistoryKey.of(0, entries.removeLast().processId())
            : ALL_INDEXED;
    Commit commit = new Commit();
    HistoryIndex.Update update = index.update(commit, this::isCovered);
    entries.forEach(update::add);
    update.finish();
    savePosition(commit);
    return store.commit(commit);
  }

  private boolean isCovered(ProcessId id) {
    return HistoryKey.of(0, id).compareTo(indexedBelow) < 0;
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
   * same task replaces the old one. A large batch takes several commits, of which only the last
   * advances the position. The previous put must have completed.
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
    Map<ProcessId, Entry> part = new LinkedHashMap<>();
    long partBytes = 0;
    for (Entry entry : batch) {
      checkHome(entry.processId());
      if (part.size() == COMMIT_ENTRIES_MAX || partBytes >= COMMIT_BYTES_MAX) {
        try {
          store.commit(commitOf(part)).join();
        } catch (CompletionException e) {
          return CompletableFuture.failedFuture(e.getCause());
        }
        part.clear();
        partBytes = 0;
      }
      // Removing first keeps a retried array after its tasks.
      part.remove(entry.processId());
      part.put(entry.processId(), entry);
      partBytes += entry.content().length;
    }
    position = newPosition;
    Commit commit = commitOf(part);
    return store.commit(hasWaiters ? commit : commit.deferrable());
  }

  private Commit commitOf(Map<ProcessId, Entry> entries) {
    Commit commit = new Commit();
    HistoryIndex.Update update = index.update(commit, this::isCovered);
    for (Entry entry : entries.values()) {
      Optional<Entry> existing = get(entry.processId());
      if (existing.isPresent()) {
        commit.delete(Family.HISTORY, endTimeKey(existing.get().key()));
        update.supersede(existing.get());
      } else {
        count++;
      }
      commit.put(Family.HISTORY, key(entry.processId()), encode(entry));
      updateOpenIndex(commit, entry, existing.isPresent());
      commit.put(Family.HISTORY, endTimeKey(entry.key()), new byte[0]);
      update.add(entry);
    }
    if (count > entriesMax) {
      deleteOldest(
          commit,
          Long.MAX_VALUE,
          Math.min(count - entriesMax, entries.size() + PRUNE_BATCH),
          entries.keySet());
    }
    update.finish();
    savePosition(commit);
    return commit;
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
    commit.put(Family.META, positionKey, indexedBelow.appendTo(value));
  }

  public Optional<Entry> get(ProcessId processId) {
    checkHome(processId);
    return store.get(Family.HISTORY, key(processId)).map(value -> decode(processId, value));
  }

  /** Offers all entries to the window. */
  public void collect(HistoryWindow window) {
    window.collect(store, startOf(BY_END_TIME));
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
      deleted = deleteOldest(commit, endedBeforeMillis, PRUNE_BATCH, Set.of());
      if (deleted == 0) {
        break;
      }
      savePosition(commit);
      long batchCount = deleted;
      CompletableFuture<Void> future = store.commit(commit);
      total = total.thenCombine(future, (sum, _) -> sum + batchCount);
      future.join();
    }
    return total;
  }

  /**
   * Adds deletions to the commit for up to {@code max} entries that finished before the given time.
   */
  private long deleteOldest(
      Commit commit, long endedBeforeMillis, long max, Set<ProcessId> rewrittenIds) {
    List<byte[]> keys = new ArrayList<>();
    store.scan(
        Family.HISTORY,
        startOf(BY_END_TIME),
        endTimeKey(HistoryKey.at(endedBeforeMillis)),
        (key, value) -> {
          if (!rewrittenIds.contains(processOf(key))) {
            keys.add(key);
          }
          return keys.size() < max;
        });
    Set<ProcessId> openIds = keys.isEmpty() ? Set.of() : openTaskIds();
    HistoryIndex.Update update = index.update(commit, this::isCovered);
    for (byte[] key : keys) {
      ProcessId processId = processOf(key);
      commit.delete(Family.HISTORY, key);
      Optional<Entry> entry =
          get(processId).filter(stored -> stored.key().equals(HistoryKey.suffixOf(key)));
      if (entry.isEmpty()) {
        continue; // Older releases could leave the key of a replaced entry behind.
      }
      update.prune(entry.get());
      count--;
      commit.delete(Family.HISTORY, key(processId));
      if (openIds.contains(processId)) {
        commit.delete(Family.HISTORY, key(OPEN, processId));
      }
    }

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

  private byte[] endTimeKey(HistoryKey key) {
    return key.appendTo(startOf(BY_END_TIME));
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
