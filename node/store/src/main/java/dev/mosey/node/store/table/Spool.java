package dev.mosey.node.store.table;

import dev.mosey.node.store.disk.StoreException;
import dev.mosey.node.store.disk.StoreSettings;
import dev.mosey.node.store.table.Commit.Family;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Blob;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;

/**
 * A durable, bounded queue in which a host keeps the exits, output and checkpoints of guests until
 * their homes acknowledge them. Entries are returned in insertion order. Delivery is at least once,
 * so homes must tolerate duplicates.
 */
public final class Spool {
  private static final byte[] PREFIX = RowKeys.prefix("spool");
  private static final int EXIT_HEADROOM_DIVISOR = 10;

  /** The type of an entry. */
  public enum Kind {
    /** The exit of a task. Exits may use extra space when the spool is full. */
    EXIT(1),
    /** A chunk of output. */
    OUTPUT(2),
    /** A checkpoint; its bytes are a blob. */
    CHECKPOINT(3);

    /** The on-disk code. Must never change. */
    private final byte code;

    Kind(int code) {
      this.code = (byte) code;
    }

    private static Kind of(byte code) {
      for (Kind kind : values()) {
        if (kind.code == code) {
          return kind;
        }
      }
      throw new IllegalStateException("unknown kind of spool entry: " + code);
    }
  }

  /**
   * A spooled entry.
   *
   * @param number the sequence number in this spool
   * @param content the payload, opaque to the spool
   * @param blob a blob that must be retained as long as the entry, or null
   */
  public record Entry(
      long number,
      NodeName home,
      ProcessId processId,
      int incarnation,
      Kind kind,
      byte[] content,
      Blob blob) {}

  /** The in-memory metadata of an entry, whose content stays on disk. */
  private record IndexEntry(
      NodeName home,
      ProcessId processId,
      int incarnation,
      Blob blob,
      long bytes,
      boolean durable) {}

  private final BooksStore store;
  private final long bytesMax;
  private final TreeMap<Long, IndexEntry> index = new TreeMap<>();
  private long lastNumber;
  private long bytes;

  /** Opens the spool and indexes the stored entries. */
  public Spool(BooksStore store, StoreSettings.SpoolLimits settings) {
    this.store = store;
    this.bytesMax = settings.bytesMax();
    store.scan(
        Family.SPOOL,
        PREFIX,
        RowKeys.upperBound(PREFIX),
        (key, value) -> {
          addToIndex(decode(RowKeys.number(key), value), /* durable= */ true);
          return true;
        });
  }

  private void addToIndex(Entry entry, boolean durable) {
    long size = entry.content().length;
    index.put(
        entry.number(),
        new IndexEntry(
            entry.home(), entry.processId(), entry.incarnation(), entry.blob(), size, durable));
    lastNumber = Math.max(lastNumber, entry.number());
    bytes += size;
  }

  /**
   * Adds an entry.
   *
   * @param blob an already stored blob that the entry refers to, or null
   * @return a future that completes with the entry's number once it is durable; fails with
   *     StoreException REFUSED if the spool is full, or as {@link BooksStore#commit} does
   */
  public synchronized CompletableFuture<Long> add(
      NodeName home, ProcessId processId, int incarnation, Kind kind, byte[] content, Blob blob) {
    long limitBytes = kind == Kind.EXIT ? bytesMax + bytesMax / EXIT_HEADROOM_DIVISOR : bytesMax;
    if (bytes + content.length > limitBytes) {
      return CompletableFuture.failedFuture(
          StoreException.refused(
              "the spool is full: "
                  + bytes
                  + " of "
                  + bytesMax
                  + " bytes are awaiting delivery to home nodes",
              "wait until the home nodes are reachable again, or raise"
                  + " mosd.store.spool.bytes-max"));
    }
    Entry entry = new Entry(lastNumber + 1, home, processId, incarnation, kind, content, blob);
    addToIndex(entry, /* durable= */ false);
    Commit commit = new Commit();
    commit.put(Family.SPOOL, RowKeys.numbered(PREFIX, entry.number()), encode(entry));
    return store
        .commit(commit)
        .handle((_, failure) -> {
          onCommitCompleted(entry.number(), failure);
          return entry.number();
        });
  }

  private synchronized void onCommitCompleted(long number, Throwable failure) {
    IndexEntry entry = index.get(number);
    if (entry == null) {
      return;
    }
    if (failure != null) {
      index.remove(number);
      bytes -= entry.bytes();
      throw failure instanceof RuntimeException e ? e : new IllegalStateException(failure);
    }
    index.put(
        number,
        new IndexEntry(
            entry.home(),
            entry.processId(),
            entry.incarnation(),
            entry.blob(),
            entry.bytes(),
            true));
  }

  /**
   * Returns the durable entries for a home, in order.
   *
   * @param afterNumber the exclusive lower bound of the entry numbers; 0 for all
   * @param max the maximum number of entries
   */
  public List<Entry> pending(NodeName home, long afterNumber, int max) {
    List<Long> numbers = new ArrayList<>();
    synchronized (this) {
      for (Map.Entry<Long, IndexEntry> candidate : index.tailMap(afterNumber, false).entrySet()) {
        if (numbers.size() >= max) {
          break;
        }
        if (candidate.getValue().durable() && candidate.getValue().home().equals(home)) {
          numbers.add(candidate.getKey());
        }
      }
    }
    List<Entry> entries = new ArrayList<>();
    for (long number : numbers) {
      store
          .get(Family.SPOOL, RowKeys.numbered(PREFIX, number))
          .ifPresent(value -> entries.add(decode(number, value)));
    }
    return entries;
  }

  /** Returns the distinct homes that have pending entries. */
  public synchronized List<NodeName> homes() {
    return index.values().stream().map(IndexEntry::home).distinct().sorted().toList();
  }

  /** Returns the blobs that entries refer to, which a sweep must retain. */
  public synchronized List<Blob> blobs() {
    return index.values().stream().map(IndexEntry::blob).filter(blob -> blob != null).toList();
  }

  /**
   * Removes entries that their home has received, ignoring unknown numbers. The future completes
   * once the removal is durable.
   */
  public CompletableFuture<Void> acknowledge(Collection<Long> numbers) {
    return removeIf(candidate -> numbers.contains(candidate), _ -> true);
  }

  /** Removes a task's entries up to and including the given attempt. */
  public CompletableFuture<Void> acknowledge(ProcessId processId, int incarnation) {
    return removeIf(
        _ -> true,
        candidate ->
            candidate.processId().equals(processId) && candidate.incarnation() <= incarnation);
  }

  private synchronized CompletableFuture<Void> removeIf(
      Predicate<Long> numberFilter, Predicate<IndexEntry> entryFilter) {
    Commit commit = new Commit();
    Iterator<Map.Entry<Long, IndexEntry>> entries = index.entrySet().iterator();
    while (entries.hasNext()) {
      Map.Entry<Long, IndexEntry> candidate = entries.next();
      if (!numberFilter.test(candidate.getKey()) || !entryFilter.test(candidate.getValue())) {
        continue;
      }
      commit.delete(Family.SPOOL, RowKeys.numbered(PREFIX, candidate.getKey()));
      bytes -= candidate.getValue().bytes();
      entries.remove();
    }
    return store.commit(commit);
  }

  /** Returns the total payload size of the pending entries. */
  public synchronized long bytes() {
    return bytes;
  }

  /** Returns the number of pending entries. */
  public synchronized int size() {
    return index.size();
  }

  private static byte[] encode(Entry entry) {
    byte[] home = entry.home().value().getBytes(StandardCharsets.US_ASCII);
    byte[] processId = entry.processId().toString().getBytes(StandardCharsets.US_ASCII);
    byte[] blob =
        entry.blob() == null
            ? new byte[0]
            : (entry.blob().sha256() + entry.blob().bytes()).getBytes(StandardCharsets.US_ASCII);
    return ByteBuffer.allocate(
            4 + home.length + processId.length + blob.length + 4 + entry.content().length)
        .put(entry.kind().code)
        .put((byte) home.length)
        .put((byte) processId.length)
        .put((byte) blob.length)
        .put(home)
        .put(processId)
        .put(blob)
        .putInt(entry.incarnation())
        .put(entry.content())
        .array();
  }

  private static Entry decode(long number, byte[] value) {
    ByteBuffer buffer = ByteBuffer.wrap(value);
    Kind kind = Kind.of(buffer.get());
    int homeBytes = buffer.get();
    int processBytes = buffer.get();
    int blobBytes = buffer.get();
    NodeName home = NodeName.of(readAscii(buffer, homeBytes));
    ProcessId processId = ProcessId.parse(readAscii(buffer, processBytes));
    String blob = readAscii(buffer, blobBytes);
    int incarnation = buffer.getInt();
    byte[] content = new byte[buffer.remaining()];
    buffer.get(content);
    return new Entry(
        number,
        home,
        processId,
        incarnation,
        kind,
        content,
        blob.isEmpty()
            ? null
            : new Blob(blob.substring(0, 64), Long.parseLong(blob.substring(64))));
  }

  private static String readAscii(ByteBuffer buffer, int length) {
    byte[] bytes = new byte[length];
    buffer.get(bytes);
    return new String(bytes, StandardCharsets.US_ASCII);
  }
}
