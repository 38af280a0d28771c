package dev.mosey.node.store;

import dev.mosey.node.store.Commit.Family;
import dev.mosey.protocol.image.DirectoryImage;
import dev.mosey.protocol.job.Blob;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;

/**
 * Stores a home's blobs in the shared store, using the node's local blobs as a cache. A blob is
 * written in chunks, followed by a completion marker. {@link #has} reports only blobs in the shared
 * store.
 */
final class SharedBlobs implements BlobStore {
  private static final int PIECE_BYTES = 256 * 1024;

  /** The maximum number of bytes deleted per commit, because other commits wait meanwhile. */
  private static final long DELETED_BYTES = 64 << 20;

  /** The maximum number of uncommitted chunks per upload. */
  private static final int PIECES_WAITING_MAX = 16;

  private static final byte[] MARKS = RowKeys.prefix("blob");
  private static final byte[] INCOMING = RowKeys.prefix("incoming-blob");

  private record Kept(long size, long generation) {}

  private final FileBlobStore cache;
  private final BooksStore store;
  private final long bytesMax;
  private final Map<String, Kept> kept = new ConcurrentHashMap<>();
  private final AtomicLong bytes = new AtomicLong();

  /** Deletions in progress. An upload of the same blob waits for its deletion to finish. */
  private final Map<String, CompletableFuture<Void>> leaving = new ConcurrentHashMap<>();

  /**
   * Held while a marker is written or deleted, so that the store and the index see the same order.
   */
  private final Object marking = new Object();

  /** Loads the index and deletes incomplete blobs. */
  SharedBlobs(FileBlobStore cache, BooksStore store, StoreSettings.Blobs settings) {
    this.cache = cache;
    this.store = store;
    this.bytesMax = settings.bytesMax();
    store.scan(
        Family.META,
        MARKS,
        RowKeys.after(MARKS),
        (key, value) -> {
          long size = ByteBuffer.wrap(value).getLong();
          kept.put(nameIn(key, MARKS), new Kept(size, 0));
          bytes.addAndGet(size);
          return true;
        });
    List<String> unfinished = new ArrayList<>();
    store.scan(
        Family.META,
        INCOMING,
        RowKeys.after(INCOMING),
        (key, value) -> unfinished.add(nameIn(key, INCOMING)));
    for (String name : unfinished) {
      if (!kept.containsKey(name)) {
        deletePieces(name);
      }
      join(store.commit(new Commit().delete(Family.META, keyOf(INCOMING, name))));
    }
  }

  /** True if a key in the META family is a blob marker. */
  static boolean isMark(byte[] key) {
    return StoreConversion.startsWith(key, MARKS) || StoreConversion.startsWith(key, INCOMING);
  }

  private static String nameIn(byte[] key, byte[] prefix) {
    return new String(key, prefix.length, key.length - prefix.length, StandardCharsets.US_ASCII);
  }

  private static byte[] keyOf(byte[] prefix, String name) {
    byte[] ascii = name.getBytes(StandardCharsets.US_ASCII);
    return ByteBuffer.allocate(prefix.length + ascii.length).put(prefix).put(ascii).array();
  }

  /** Deletes from the last chunk backwards, so that the remainder can be found after a crash. */
  private void deletePieces(String name) {
    byte[] prefix = RowKeys.prefix(name);
    long[] last = new long[] {-1};
    store.scanDown(
        Family.BLOBS,
        prefix,
        RowKeys.after(prefix),
        (key, value) -> {
          last[0] = RowKeys.number(key);
          return false;
        });
    for (long end = last[0] + 1; end > 0; end -= DELETED_BYTES) {
      byte[] from = RowKeys.numbered(prefix, Math.max(0, end - DELETED_BYTES));
      join(
          store.commit(
              new Commit().deleteRange(Family.BLOBS, from, RowKeys.numbered(prefix, end))));
    }
  }

  private static void join(CompletableFuture<Void> done) {
    try {
      done.join();
    } catch (CompletionException e) {
      throw e.getCause() instanceof StoreException cause ? cause : e;
    }
  }

  @Override
  public Blob put(InputStream in) throws IOException {
    return keep(cache.put(in));
  }

  @Override
  public Blob put(byte[] content) {
    return keep(cache.put(content));
  }

  @Override
  public Blob put(Path file) throws IOException {
    return keep(cache.put(file));
  }

  @Override
  public boolean obtain(String sha256) {
    try {
      if (!has(sha256) && cache.has(sha256)) {
        put(cache.path(sha256));
      }
    } catch (IOException e) {
      throw StoreException.io("read", cache.path(sha256), e);
    }
    return has(sha256);
  }

  private Blob keep(Blob blob) {
    if (!touch(blob.sha256())) {
      if (bytes.get() + blob.bytes() > bytesMax) {
        throw StoreException.refused(
            "the blob store is full: " + bytes + " of " + bytesMax + " bytes are used",
            "remove finished jobs, or raise mosd.store.blobs.bytes-max");
      }
      upload(blob);
    }
    return blob;
  }

  /** Protects the blob from sweeps in progress. Returns true if the blob exists. */
  private boolean touch(String name) {
    return kept.computeIfPresent(name, (any, found) -> new Kept(found.size, cache.generation()))
        != null;
  }

  private void upload(Blob blob) {
    String name = blob.sha256();
    CompletableFuture<Void> begun = null;
    while (begun == null) {
      leaving.getOrDefault(name, CompletableFuture.completedFuture(null)).join();
      synchronized (marking) {
        if (!leaving.containsKey(name)) {
          begun = store.commit(new Commit().put(Family.META, keyOf(INCOMING, name), new byte[0]));
        }
      }
    }
    join(begun);
    byte[] prefix = RowKeys.prefix(name);
    Queue<CompletableFuture<Void>> waiting = new ArrayDeque<>();
    try (InputStream in = cache.open(name)) {
      long at = 0;
      for (byte[] piece = in.readNBytes(PIECE_BYTES);
          piece.length > 0;
          piece = in.readNBytes(PIECE_BYTES)) {
        if (waiting.size() == PIECES_WAITING_MAX) {
          join(waiting.remove());
        }
        waiting.add(
            store.commit(new Commit().put(Family.BLOBS, RowKeys.numbered(prefix, at), piece)));
        at += piece.length;
      }
    } catch (IOException e) {
      throw StoreException.io("read", cache.path(name), e);
    }
    while (!waiting.isEmpty()) {
      join(waiting.remove());
    }
    CompletableFuture<Void> marked;
    synchronized (marking) {
      byte[] size = ByteBuffer.allocate(Long.BYTES).putLong(blob.bytes()).array();
      marked =
          store.commit(
              new Commit()
                  .put(Family.META, keyOf(MARKS, name), size)
                  .delete(Family.META, keyOf(INCOMING, name)));
      Kept before = kept.put(name, new Kept(blob.bytes(), cache.generation()));
      if (before == null) {
        bytes.addAndGet(blob.bytes());
      }
    }
    join(marked);
  }

  @Override
  public boolean has(String sha256) {
    return kept.containsKey(sha256);
  }

  @Override
  public OptionalLong size(String sha256) {
    Kept found = kept.get(sha256);
    return found == null ? OptionalLong.empty() : OptionalLong.of(found.size());
  }

  /** Downloads the blob from the shared store if it is not cached. */
  @Override
  public Path path(String sha256) {
    if (!cache.has(sha256) && has(sha256)) {
      try (Pieces in = new Pieces(sha256)) {
        Blob brought = cache.put(in);
        if (!brought.sha256().equals(sha256)) {
          throw new StoreException(
              StoreException.Kind.CORRUPT,
              "the blob " + sha256 + " in the shared store is corrupt: checksum mismatch",
              "nothing was changed; restore the database from a backup",
              null);
        }
      } catch (IOException e) {
        throw StoreException.io("write", cache.path(sha256), e);
      }
    }
    return cache.path(sha256);
  }

  @Override
  public Blob older(String sha256) {
    if (cache.has(sha256) || !has(sha256)) {
      return cache.older(sha256);
    }
    try (Pieces in = new Pieces(sha256)) {
      return DirectoryImage.older(in);
    } catch (IOException e) {
      throw StoreException.io("read", cache.path(sha256), e);
    }
  }

  @Override
  public InputStream open(String sha256) {
    if (has(sha256)) {
      path(sha256);
    }
    return cache.open(sha256);
  }

  /** Downloads the blob again if the cached copy is corrupt. */
  @Override
  public void verify(String sha256) {
    path(sha256);
    try {
      cache.verify(sha256);
    } catch (StoreException e) {
      if (e.kind() != StoreException.Kind.CORRUPT || !has(sha256)) {
        throw e;
      }
      cache.delete(sha256);
      path(sha256);
    }
  }

  @Override
  public boolean delete(String sha256) {
    return deleteUpTo(sha256, Long.MAX_VALUE) > 0;
  }

  /**
   * Marks the blob as incomplete before deleting its chunks, so that startup finishes the deletion
   * after a crash.
   */
  private long deleteUpTo(String name, long upTo) {
    CompletableFuture<Void> unmarked;
    CompletableFuture<Void> gone = new CompletableFuture<>();
    long size;
    synchronized (marking) {
      Kept found = kept.get(name);
      if (found == null || found.generation > upTo || !kept.remove(name, found)) {
        return 0;
      }
      size = found.size;
      bytes.addAndGet(-size);
      leaving.put(name, gone);
      unmarked =
          store.commit(
              new Commit()
                  .delete(Family.META, keyOf(MARKS, name))
                  .put(Family.META, keyOf(INCOMING, name), new byte[0]));
    }
    try {
      join(unmarked);
      deletePieces(name);
      join(store.commit(new Commit().delete(Family.META, keyOf(INCOMING, name))));
    } finally {
      synchronized (marking) {
        leaving.remove(name);
      }
      gone.complete(null);
    }
    return Math.max(1, size);
  }

  @Override
  public long generation() {
    return cache.generation();
  }

  /** Also sweeps the cache, which is refilled on demand. */
  @Override
  public long sweep(Set<String> keep, long upTo) {
    long freed = 0;
    Set<String> all = withOlder(keep);
    for (String name : List.copyOf(kept.keySet())) {
      if (!all.contains(name)) {
        freed += deleteUpTo(name, upTo);
      }
    }
    cache.sweep(keep, upTo);
    return freed;
  }

  @Override
  public List<Blob> list() {
    List<Blob> blobs = new ArrayList<>();
    kept.forEach((name, found) -> blobs.add(new Blob(name, found.size)));
    blobs.sort(Comparator.comparing(Blob::sha256));
    return blobs;
  }

  @Override
  public long bytes() {
    return bytes.get();
  }

  @Override
  public double usedFraction() {
    return Math.max((double) bytes.get() / bytesMax, cache.usedFraction());
  }

  /** Does nothing, because this class keeps no resources open. */
  @Override
  public void close() {}

  /**
   * Returns the view for guests, which writes only locally and downloads the home's blobs on
   * demand.
   */
  BlobStore ofGuests() {
    return new OfGuests();
  }

  private final class OfGuests implements BlobStore {
    @Override
    public Blob put(InputStream in) throws IOException {
      return cache.put(in);
    }

    @Override
    public Blob put(byte[] content) {
      return cache.put(content);
    }

    @Override
    public Blob put(Path file) throws IOException {
      return cache.put(file);
    }

    @Override
    public Blob put(InputStream in, Consumer<Blob> named) throws IOException {
      return cache.put(in, named);
    }

    @Override
    public Blob take(Path file, Consumer<Blob> named) throws IOException {
      return cache.take(file, named);
    }

    @Override
    public FileChannel read(String sha256) throws IOException {
      FileChannel here = cache.read(sha256);
      return here == null ? BlobStore.super.read(sha256) : here;
    }

    @Override
    public boolean has(String sha256) {
      return cache.has(sha256) || SharedBlobs.this.has(sha256);
    }

    @Override
    public OptionalLong size(String sha256) {
      OptionalLong here = cache.size(sha256);
      return here.isPresent() ? here : SharedBlobs.this.size(sha256);
    }

    @Override
    public InputStream open(String sha256) {
      return SharedBlobs.this.open(sha256);
    }

    @Override
    public Path path(String sha256) {
      return SharedBlobs.this.path(sha256);
    }

    @Override
    public void verify(String sha256) {
      SharedBlobs.this.verify(sha256);
    }

    @Override
    public boolean delete(String sha256) {
      return cache.delete(sha256);
    }

    @Override
    public long generation() {
      return cache.generation();
    }

    @Override
    public long sweep(Set<String> keep, long upTo) {
      return cache.sweep(keep, upTo);
    }

    @Override
    public List<Blob> list() {
      return cache.list();
    }

    @Override
    public long bytes() {
      return cache.bytes();
    }

    @Override
    public double usedFraction() {
      return cache.usedFraction();
    }

    @Override
    public boolean hasRoom() {
      return cache.hasRoom();
    }

    @Override
    public void close() {
      cache.close();
    }
  }

  /** Reads a blob from the shared store, one chunk at a time. */
  private final class Pieces extends InputStream {
    private final byte[] prefix;
    private ByteBuffer piece = ByteBuffer.allocate(0);
    private long at;
    private boolean ended;

    Pieces(String name) {
      this.prefix = RowKeys.prefix(name);
    }

    private boolean hasMore() {
      if (piece.hasRemaining() || ended) {
        return !ended;
      }
      Optional<byte[]> found = store.get(Family.BLOBS, RowKeys.numbered(prefix, at));
      ended = found.isEmpty();
      piece = ByteBuffer.wrap(found.orElse(new byte[0]));
      at += piece.remaining();
      return !ended;
    }

    @Override
    public int read() {
      return hasMore() ? Byte.toUnsignedInt(piece.get()) : -1;
    }

    @Override
    public int read(byte[] target, int offset, int length) {
      if (length == 0) {
        return 0;
      }
      if (!hasMore()) {
        return -1;
      }
      int count = Math.min(length, piece.remaining());
      piece.get(target, offset, count);
      return count;
    }
  }
}
