package dev.mosey.node.store;

import dev.mosey.node.store.Commit.Family;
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
  private static final byte BY_END = 2;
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
  public record Entry(ProcessId process, long endedAtMillis, byte[] content, boolean open) {
    /** Creates an entry with no outstanding work. */
    public Entry(ProcessId process, long endedAtMillis, byte[] content) {
      this(process, endedAtMillis, content, false);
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
            stored -> {
              position = stored.getLong();
              count = stored.getLong();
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
   * @param isAwaited true to sync immediately; otherwise the write may be delayed to share a sync
   * @return a future as for {@link BooksStore#commit}. After a failure, the cached position is
   *     invalid and the caller must create a new HistoryStore
   */
  public synchronized CompletableFuture<Void> put(List<Entry> batch, long upTo, boolean isAwaited) {
    if (upTo <= position) {
      return store.barrier();
    }
    Commit commit = new Commit();
    Set<ProcessId> added = new HashSet<>();
    for (Entry entry : batch) {
      checkHome(entry.process());
      byte[] key = key(entry.process());
      Optional<Entry> old =
          store.get(Family.HISTORY, key).map(value -> decode(entry.process(), value));
      old.ifPresent(o -> commit.delete(Family.HISTORY, endKey(o.endedAtMillis(), o.process())));
      if (old.isEmpty() && added.add(entry.process())) {
        count++;
      }
      commit.put(Family.HISTORY, key, encode(entry));
      mark(commit, entry, old.isPresent());
      commit.put(Family.HISTORY, endKey(entry.endedAtMillis(), entry.process()), new byte[0]);
    }
    position = upTo;
    if (count > entriesMax) {
      deleteOldest(commit, Long.MAX_VALUE, count - entriesMax);
    }
    savePosition(commit);
    return store.commit(isAwaited ? commit : commit.unhurried());
  }

  private void mark(Commit commit, Entry entry, boolean maybeOpen) {
    byte[] mark = key(OPEN, entry.process());
    if (entry.open()) {
      commit.put(Family.HISTORY, mark, new byte[0]);
    } else if (maybeOpen) {
      commit.delete(Family.HISTORY, mark);
    }
  }

  /** Returns all open entries, in job order. */
  public List<Entry> open() {
    List<Entry> entries = new ArrayList<>();
    for (ProcessId process : openOnes()) {
      get(process).ifPresent(entries::add);
    }
    return entries;
  }

  private Set<ProcessId> openOnes() {
    Set<ProcessId> processes = new LinkedHashSet<>();
    store.scan(
        Family.HISTORY,
        startOf(OPEN),
        startOf((byte) (OPEN + 1)),
        (key, value) -> processes.add(processOf(key)));
    return processes;
  }

  /**
   * Replaces an entry with one for the same task and finish time, unless the stored entry has
   * changed or been deleted.
   *
   * @return a future as for {@link BooksStore#commit}
   */
  public synchronized CompletableFuture<Void> replace(Entry old, Entry now) {
    Optional<Entry> there = get(old.process());
    if (there.isEmpty() || !Arrays.equals(there.get().content(), old.content())) {
      return store.barrier();
    }
    Commit commit = new Commit().put(Family.HISTORY, key(now.process()), encode(now));
    mark(commit, now, true);
    return store.commit(commit);
  }

  private void checkHome(ProcessId process) {
    if (!process.home().equals(home)) {
      throw new IllegalArgumentException(process + " does not belong to home node " + home);
    }
  }

  private void savePosition(Commit commit) {
    byte[] value = ByteBuffer.allocate(2 * Long.BYTES).putLong(position).putLong(count).array();
    commit.put(Family.META, positionKey, value);
  }

  public Optional<Entry> get(ProcessId process) {
    checkHome(process);
    return store.get(Family.HISTORY, key(process)).map(value -> decode(process, value));
  }

  /**
   * Returns a page of entries, most recently finished first.
   *
   * @param next the cursor from the previous page; empty for the first page
   * @param max the page size, from 1 to 10,000
   * @throws IllegalArgumentException if the cursor is invalid
   */
  public Page page(Optional<String> next, int max) {
    int limit = Math.clamp(max, 1, PAGE_MAX);
    byte[] from = startOf(BY_END);
    byte[] to = next.map(this::parseNext).orElseGet(() -> startOf((byte) (BY_END + 1)));
    List<byte[]> keys = new ArrayList<>();
    store.scanDown(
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
    byte[] last = keys.getLast();
    String place = HexFormat.of().formatHex(last, prefix.length + 1, last.length);
    return new Page(entries, Optional.of(place));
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
        startOf(BY_END),
        (key, value) -> visitor.test(decode(processOf(key), value)));
  }

  /** Visits finished tasks, oldest first, until the visitor returns false. */
  public void visitByEnd(Predicate<ProcessId> visitor) {
    store.scan(
        Family.HISTORY,
        startOf(BY_END),
        startOf((byte) (BY_END + 1)),
        (key, value) -> visitor.test(processOf(key)));
  }

  private byte[] parseNext(String text) {
    if (!text.matches("[0-9a-f]{40}")) {
      throw new IllegalArgumentException("invalid history cursor '" + text + "'");
    }
    return ByteBuffer.allocate(prefix.length + 1 + Long.BYTES + ID_BYTES)
        .put(prefix)
        .put(BY_END)
        .put(HexFormat.of().parseHex(text))
        .array();
  }

  /**
   * Deletes the entries that finished before the given time.
   *
   * @return a future that completes with the number of deleted entries once the deletion is durable
   */
  public synchronized CompletableFuture<Long> prune(long endedBeforeMillis) {
    CompletableFuture<Long> all = CompletableFuture.completedFuture(0L);
    long deleted = PRUNE_BATCH;
    while (deleted == PRUNE_BATCH) {
      Commit commit = new Commit();
      deleted = deleteOldest(commit, endedBeforeMillis, PRUNE_BATCH);
      if (deleted == 0) {
        break;
      }
      savePosition(commit);
      long these = deleted;
      CompletableFuture<Void> done = store.commit(commit);
      all = all.thenCombine(done, (sum, nothing) -> sum + these);
      done.join();
    }
    return all;
  }

  /**
   * Adds deletions to the commit for up to {@code max} entries that finished before the given time.
   */
  private long deleteOldest(Commit commit, long endedBeforeMillis, long max) {
    List<byte[]> keys = new ArrayList<>();
    store.scan(
        Family.HISTORY,
        startOf(BY_END),
        endKeyBefore(endedBeforeMillis),
        (key, value) -> {
          keys.add(key);
          return keys.size() < max;
        });
    Set<ProcessId> open = keys.isEmpty() ? Set.of() : openOnes();
    for (byte[] key : keys) {
      ProcessId process = processOf(key);
      commit.delete(Family.HISTORY, key);
      commit.delete(Family.HISTORY, key(process));
      if (open.contains(process)) {
        commit.delete(Family.HISTORY, key(OPEN, process));
      }
    }
    count -= keys.size();
    return keys.size();
  }

  private byte[] startOf(byte part) {
    return ByteBuffer.allocate(prefix.length + 1).put(prefix).put(part).array();
  }

  private byte[] key(ProcessId process) {
    return key(BY_ID, process);
  }

  private byte[] key(byte part, ProcessId process) {
    return ByteBuffer.allocate(prefix.length + 1 + ID_BYTES)
        .put(prefix)
        .put(part)
        .putLong(process.job())
        .putInt(process.task())
        .array();
  }

  private byte[] endKey(long endedAtMillis, ProcessId process) {
    return ByteBuffer.allocate(prefix.length + 1 + Long.BYTES + ID_BYTES)
        .put(prefix)
        .put(BY_END)
        .putLong(endedAtMillis)
        .putLong(process.job())
        .putInt(process.task())
        .array();
  }

  private byte[] endKeyBefore(long endedBeforeMillis) {
    return ByteBuffer.allocate(prefix.length + 1 + Long.BYTES)
        .put(prefix)
        .put(BY_END)
        .putLong(endedBeforeMillis)
        .array();
  }

  /** Extracts the task ID, which is the suffix of every kind of key. */
  private ProcessId processOf(byte[] key) {
    ByteBuffer numbers = ByteBuffer.wrap(key, key.length - ID_BYTES, ID_BYTES);
    return new ProcessId(home, numbers.getLong(), numbers.getInt());
  }

  private static byte[] encode(Entry entry) {
    return ByteBuffer.allocate(Long.BYTES + entry.content().length)
        .putLong(entry.endedAtMillis())
        .put(entry.content())
        .array();
  }

  private static Entry decode(ProcessId process, byte[] value) {
    ByteBuffer buffer = ByteBuffer.wrap(value);
    long endedAt = buffer.getLong();
    byte[] content = new byte[buffer.remaining()];
    buffer.get(content);
    return new Entry(process, endedAt, content);
  }
}
