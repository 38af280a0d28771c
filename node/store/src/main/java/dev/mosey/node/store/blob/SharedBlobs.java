package dev.mosey.node.store.blob;

import dev.mosey.node.store.disk.StoreException;
import dev.mosey.node.store.disk.StoreSettings;
import dev.mosey.node.store.table.BooksStore;
import dev.mosey.node.store.table.Commit;
import dev.mosey.node.store.table.Commit.Family;
import dev.mosey.node.store.table.RowKeys;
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
public final class SharedBlobs implements BlobStore {
  private static final int CHUNK_BYTES = 256 * 1024;

  /** The maximum number of bytes deleted per commit, because other commits wait meanwhile. */
  private static final long DELETE_BATCH_BYTES = 64 << 20;

  /** The maximum number of uncommitted chunks per upload. */
  private static final int CHUNKS_IN_FLIGHT_MAX = 16;

  private static final byte[] COMPLETE_PREFIX = RowKeys.prefix("blob");
  private static final byte[] INCOMPLETE_PREFIX = RowKeys.prefix("incoming-blob");

  private record IndexEntry(long size, long generation) {}

  private final FileBlobStore cache;
  private final BooksStore store;
  private final long bytesMax;
  private final CheckpointSpace checkpointSpace;
  private final Map<String, IndexEntry> index = new ConcurrentHashMap<>();
  private final AtomicLong totalBytes = new AtomicLong();

  /** Deletions in progress. An upload of the same blob waits for its deletion to finish. */
  private final Map<String, CompletableFuture<Void>> pendingDeletions = new ConcurrentHashMap<>();

  /**
   * Held while a marker is written or deleted, so that the store and the index see the same order.
   */
  private final Object markerLock = new Object();

  /** Loads the index and deletes incomplete blobs. */
  public SharedBlobs(FileBlobStore cache, BooksStore store, StoreSettings.Blobs settings) {
    this.cache = cache;
    this.store = store;
    this.bytesMax = settings.bytesMax(/* diskBytes= */ 0); // The database's disk is unknown.
    this.checkpointSpace = cache.checkpointSpace().forStore(totalBytes::get, bytesMax);
    store.scan(
        Family.META,
        COMPLETE_PREFIX,
        RowKeys.upperBound(COMPLETE_PREFIX),
        (key, value) -> {
          long size = ByteBuffer.wrap(value).getLong();
          index.put(nameIn(key, COMPLETE_PREFIX), new IndexEntry(size, 0));
          totalBytes.addAndGet(size);
          return true;
        });
    List<String> incompleteBlobs = new ArrayList<>();
    store.scan(
        Family.META,
        INCOMPLETE_PREFIX,
        RowKeys.upperBound(INCOMPLETE_PREFIX),
        (key, value) -> incompleteBlobs.add(nameIn(key, INCOMPLETE_PREFIX)));
    for (String name : incompleteBlobs) {
      if (!index.containsKey(name)) {
        deleteChunks(name);
      }
      join(store.commit(new Commit().delete(Family.META, keyOf(INCOMPLETE_PREFIX, name))));
    }
  }

  /** True if a key in the META family is a blob marker. */
  public static boolean isMarker(byte[] key) {
    return RowKeys.startsWith(key, COMPLETE_PREFIX) || RowKeys.startsWith(key, INCOMPLETE_PREFIX);
  }

  private static String nameIn(byte[] key, byte[] prefix) {
    return new String(key, prefix.length, key.length - prefix.length, StandardCharsets.US_ASCII);
  }

  private static byte[] keyOf(byte[] prefix, String name) {
    byte[] ascii = name.getBytes(StandardCharsets.US_ASCII);
    return ByteBuffer.allocate(prefix.length + ascii.length).put(prefix).put(ascii).array();
  }

  /** Deletes from the last chunk backwards, so that the remainder can be found after a crash. */
  private void deleteChunks(String name) {
    byte[] prefix = RowKeys.prefix(name);
    long[] lastOffset = new long[] {-1};
    store.scanReverse(
        Family.BLOBS,
        prefix,
        RowKeys.upperBound(prefix),
        (key, value) -> {
          lastOffset[0] = RowKeys.number(key);
          return false;
        });
    for (long end = lastOffset[0] + 1; end > 0; end -= DELETE_BATCH_BYTES) {
      byte[] from = RowKeys.numbered(prefix, Math.max(0, end - DELETE_BATCH_BYTES));
      join(
          store.commit(
              new Commit().deleteRange(Family.BLOBS, from, RowKeys.numbered(prefix, end))));
    }
  }

  private static void join(CompletableFuture<Void> future) {
    try {
      future.join();
    } catch (CompletionException e) {
      throw e.getCause() instanceof StoreException cause ? cause : e;
    }
  }

  @Override
  public Blob put(InputStream in) throws IOException {
    return ensureUploaded(cache.put(in));
  }

  @Override
  public Blob put(byte[] content) {
    return ensureUploaded(cache.put(content));
  }

  @Override
  public Blob put(Path file) throws IOException {
    return ensureUploaded(cache.put(file));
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

  private Blob ensureUploaded(Blob blob) {
    if (!touch(blob.sha256())) {
      if (totalBytes.get() + blob.bytes() > bytesMax) {
        throw StoreException.refused(
            "the blob store is full: " + totalBytes + " of " + bytesMax + " bytes are used",
            "remove finished jobs, or raise mosd.store.blobs.bytes-max");
      }
      upload(blob);
    }
    return blob;
  }

  /** Protects the blob from sweeps in progress. Returns true if the blob exists. */
  private boolean touch(String name) {
    return index.computeIfPresent(
            name, (key, entry) -> new IndexEntry(entry.size, cache.generation()))
        != null;
  }

  private void upload(Blob blob) {
    String name = blob.sha256();
    CompletableFuture<Void> startCommit = null;
    while (startCommit == null) {
      pendingDeletions.getOrDefault(name, CompletableFuture.completedFuture(null)).join();
      synchronized (markerLock) {
        if (!pendingDeletions.containsKey(name)) {
          startCommit =
              store.commit(
                  new Commit().put(Family.META, keyOf(INCOMPLETE_PREFIX, name), new byte[0]));
        }
      }
    }
    join(startCommit);
    byte[] prefix = RowKeys.prefix(name);
    Queue<CompletableFuture<Void>> chunkCommits = new ArrayDeque<>();
    try (InputStream in = cache.open(name)) {
      long position = 0;
      for (byte[] chunk = in.readNBytes(CHUNK_BYTES);
          chunk.length > 0;
          chunk = in.readNBytes(CHUNK_BYTES)) {
        if (chunkCommits.size() == CHUNKS_IN_FLIGHT_MAX) {
          join(chunkCommits.remove());
        }
        chunkCommits.add(
            store.commit(
                new Commit().put(Family.BLOBS, RowKeys.numbered(prefix, position), chunk)));
        position += chunk.length;
      }
    } catch (IOException e) {
      throw StoreException.io("read", cache.path(name), e);
    }
    while (!chunkCommits.isEmpty()) {
      join(chunkCommits.remove());
    }
    CompletableFuture<Void> markerCommit;
    synchronized (markerLock) {
      byte[] size = ByteBuffer.allocate(Long.BYTES).putLong(blob.bytes()).array();
      markerCommit =
          store.commit(
              new Commit()
                  .put(Family.META, keyOf(COMPLETE_PREFIX, name), size)
                  .delete(Family.META, keyOf(INCOMPLETE_PREFIX, name)));
      IndexEntry previous = index.put(name, new IndexEntry(blob.bytes(), cache.generation()));
      if (previous == null) {
        totalBytes.addAndGet(blob.bytes());
      }
    }
    join(markerCommit);
  }

  @Override
  public boolean has(String sha256) {
    return index.containsKey(sha256);
  }

  @Override
  public OptionalLong size(String sha256) {
    IndexEntry entry = index.get(sha256);
    return entry == null ? OptionalLong.empty() : OptionalLong.of(entry.size());
  }

  /** Downloads the blob from the shared store if it is not cached. */
  @Override
  public Path path(String sha256) {
    if (!cache.has(sha256) && has(sha256)) {
      try (ChunkInputStream in = new ChunkInputStream(sha256)) {
        Blob downloaded = cache.put(in);
        if (!downloaded.sha256().equals(sha256)) {
          throw new StoreException(
              StoreException.Kind.CORRUPT,
              "the blob " + sha256 + " in the shared store is corrupt: checksum mismatch",
              "nothing was changed; restore the database from a backup");
        }
      } catch (IOException e) {
        throw StoreException.io("write", cache.path(sha256), e);
      }
    }
    return cache.path(sha256);
  }

  @Override
  public Blob baseImage(String sha256) {
    if (cache.has(sha256) || !has(sha256)) {
      return cache.baseImage(sha256);
    }
    try (ChunkInputStream in = new ChunkInputStream(sha256)) {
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
  private long deleteUpTo(String name, long maxGeneration) {
    CompletableFuture<Void> markerCommit;
    CompletableFuture<Void> deletion = new CompletableFuture<>();
    long size;
    synchronized (markerLock) {
      IndexEntry entry = index.get(name);
      if (entry == null || entry.generation > maxGeneration || !index.remove(name, entry)) {
        return 0;
      }
      size = entry.size;
      totalBytes.addAndGet(-size);
      pendingDeletions.put(name, deletion);
      markerCommit =
          store.commit(
              new Commit()
                  .delete(Family.META, keyOf(COMPLETE_PREFIX, name))
                  .put(Family.META, keyOf(INCOMPLETE_PREFIX, name), new byte[0]));
    }
    try {
      join(markerCommit);
      deleteChunks(name);
      join(store.commit(new Commit().delete(Family.META, keyOf(INCOMPLETE_PREFIX, name))));
    } finally {
      synchronized (markerLock) {
        pendingDeletions.remove(name);
      }
      deletion.complete(null);
    }
    return Math.max(1, size);
  }

  @Override
  public long generation() {
    return cache.generation();
  }

  /** Also sweeps the cache, which is refilled on demand. */
  @Override
  public long sweep(Set<String> referenced, long maxGeneration) {
    long freedBytes = 0;
    Set<String> retained = withBaseImages(referenced);
    for (String name : List.copyOf(index.keySet())) {
      if (!retained.contains(name)) {
        freedBytes += deleteUpTo(name, maxGeneration);
      }
    }
    cache.sweep(referenced, maxGeneration);
    return freedBytes;
  }

  @Override
  public void deleteOlder(Set<String> hashes, long maxGeneration) {
    hashes.forEach(name -> deleteUpTo(name, maxGeneration));
    cache.deleteOlder(hashes, maxGeneration);
  }

  @Override
  public CheckpointSpace checkpointSpace() {
    return checkpointSpace;
  }

  @Override
  public List<Blob> list() {
    List<Blob> blobs = new ArrayList<>();
    index.forEach((name, entry) -> blobs.add(new Blob(name, entry.size)));
    blobs.sort(Comparator.comparing(Blob::sha256));
    return blobs;
  }

  @Override
  public long bytes() {
    return totalBytes.get();
  }

  @Override
  public long localBytes() {
    return cache.bytes();
  }

  @Override
  public double usedFraction() {
    return Math.max((double) totalBytes.get() / bytesMax, cache.usedFraction());
  }

  /** Does nothing, because this class keeps no resources open. */
  @Override
  public void close() {}

  /**
   * Returns the view for guests, which writes only locally and downloads the home's blobs on
   * demand.
   */
  public BlobStore guestView() {
    return new GuestView();
  }

  private final class GuestView implements BlobStore {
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
    public Blob put(InputStream in, Consumer<Blob> onHashed) throws IOException {
      return cache.put(in, onHashed);
    }

    @Override
    public Blob moveIn(Path file, Consumer<Blob> onHashed) throws IOException {
      return cache.moveIn(file, onHashed);
    }

    @Override
    public FileChannel read(String sha256) throws IOException {
      FileChannel cachedFile = cache.read(sha256);
      return cachedFile == null ? BlobStore.super.read(sha256) : cachedFile;
    }

    @Override
    public boolean has(String sha256) {
      return cache.has(sha256) || SharedBlobs.this.has(sha256);
    }

    @Override
    public OptionalLong size(String sha256) {
      OptionalLong cachedSize = cache.size(sha256);
      return cachedSize.isPresent() ? cachedSize : SharedBlobs.this.size(sha256);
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
    public long sweep(Set<String> referenced, long maxGeneration) {
      return cache.sweep(referenced, maxGeneration);
    }

    @Override
    public Blob baseImage(String sha256) {
      return SharedBlobs.this.baseImage(sha256);
    }

    @Override
    public void deleteOlder(Set<String> hashes, long maxGeneration) {
      cache.deleteOlder(hashes, maxGeneration);
    }

    @Override
    public CheckpointSpace checkpointSpace() {
      return cache.checkpointSpace();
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
    public boolean hasSpace() {
      return cache.hasSpace();
    }

    @Override
    public void close() {
      cache.close();
    }
  }

  /** Reads a blob from the shared store, one chunk at a time. */
  private final class ChunkInputStream extends InputStream {
    private final byte[] prefix;
    private ByteBuffer chunk = ByteBuffer.allocate(0);
    private long position;
    private boolean isAtEnd;

    ChunkInputStream(String name) {
      this.prefix = RowKeys.prefix(name);
    }

    private boolean hasMore() {
      if (chunk.hasRemaining() || isAtEnd) {
        return !isAtEnd;
      }
      Optional<byte[]> nextChunk = store.get(Family.BLOBS, RowKeys.numbered(prefix, position));
      isAtEnd = nextChunk.isEmpty();
      chunk = ByteBuffer.wrap(nextChunk.orElse(new byte[0]));
      position += chunk.remaining();
      return !isAtEnd;
    }

    @Override
    public int read() {
      return hasMore() ? Byte.toUnsignedInt(chunk.get()) : -1;
    }

    @Override
    public int read(byte[] target, int offset, int length) {
      if (length == 0) {
        return 0;
      }
      if (!hasMore()) {
        return -1;
      }
      int count = Math.min(length, chunk.remaining());
      chunk.get(target, offset, count);
      return count;
    }
  }
}
