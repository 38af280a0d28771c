package dev.mosey.node.stream;

import dev.mosey.node.cluster.StreamEndpoint;
import dev.mosey.node.store.blob.BlobStore;
import dev.mosey.node.store.blob.CheckpointSpace;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.Sha256;
import dev.mosey.protocol.job.Blob;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.security.MessageDigest;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Fetches blobs from other nodes into this node's store. Concurrent requests for a blob share one
 * transfer, and an interrupted transfer resumes at its offset. Thread-safe; fetches do not block
 * the caller.
 */
public final class BlobFetcher implements BlobSource, AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(BlobFetcher.class);

  private static final long FIRST_BACKOFF_MILLIS = 50;

  private final BlobStore blobs;
  private final StreamSettings settings;
  private final BlobConnectionPool connections;
  private final Semaphore fetchPermits;
  private final Semaphore preCopyPermits;
  private final Map<Blob, CompletableFuture<Blob>> activeFetches = new ConcurrentHashMap<>();

  /**
   * Creates a fetcher that connects on demand.
   *
   * @param addresses returns a node's stream endpoint, or empty if it is unknown
   * @param sslContext supplies the TLS context with the cluster key for each new connection
   */
  public BlobFetcher(
      Function<NodeName, Optional<StreamEndpoint>> addresses,
      Supplier<SSLContext> sslContext,
      BlobStore blobs,
      StreamSettings settings) {
    this.blobs = blobs;
    this.settings = settings;
    this.connections = new BlobConnectionPool(addresses, sslContext, settings);
    this.fetchPermits = new Semaphore(settings.fetchesMax());
    this.preCopyPermits = new Semaphore(settings.fetchesMax());
  }

  /** {@link #fetch(List, Blob)} with one source. */
  public CompletionStage<Blob> fetch(NodeName source, Blob blob) {
    return fetch(List.of(source), blob);
  }

  /**
   * Streams a blob without storing it. Reads block, and the last bytes are returned only if the
   * checksum matches.
   */
  public InputStream stream(NodeName source, Blob blob) {
    return new VerifyingStream(new ResumingStream(source, blob), blob);
  }

  @Override
  public CompletionStage<Blob> fetch(List<NodeName> sources, Blob blob) {
    return fetchOnce(blob, () -> fetchFromAny(sources, blob))
        .thenComposeAsync(
            storedBlob -> fetchBases(sources, storedBlob), Thread::startVirtualThread);
  }

  @Override
  public CompletionStage<Blob> fetch(List<NodeName> sources, Blob blob, BaseCopy base) {
    CompletionStage<Blob> fetched =
        fetchOnce(
            blob,
            () -> {
              if (!tryFetchDelta(blob, base)) {
                fetchFromAny(sources, blob);
              }
            });
    return fetched
        .whenComplete((ignored, failure) -> base.close())
        .thenComposeAsync(
            storedBlob -> fetchBases(sources, storedBlob), Thread::startVirtualThread);
  }

  /**
   * Also fetches the bases of an incremental image, which cannot be restored without them. Each
   * step checks the whole chain, because a sweep can delete the unreferenced part during a long
   * transfer.
   */
  private CompletionStage<Blob> fetchBases(List<NodeName> sources, Blob image) {
    Blob oldest = blobs.chainOf(image).getLast();
    if (blobs.has(oldest.sha256())) {
      return CompletableFuture.completedFuture(image);
    }
    return fetchOnce(
            oldest,
            () -> {
              try (CheckpointSpace.Reservation _ = blobs.checkpointSpace().admit(oldest.bytes())) {
                fetchFromAny(sources, oldest);
              }
            })
        .thenComposeAsync(_ -> fetchBases(sources, image), Thread::startVirtualThread);
  }

  @Override
  public BaseCopy preCopy(NodeName source, Blob base, Path file) {
    // Skip the pre-copy instead of queueing it, since waiting would delay the actual transfer.
    if (!preCopyPermits.tryAcquire()) {
      return null;
    }
    BaseCopy copy = new BaseCopy(source, base, file);
    Thread.ofVirtual()
        .name("blob-base")
        .start(() -> {
          try {
            copy.transfer(() -> openLocalOrRemote(source, base));
          } finally {
            preCopyPermits.release();
          }
        });
    return copy;
  }

  private InputStream openLocalOrRemote(NodeName source, Blob base) {
    return blobs.has(base.sha256()) ? blobs.open(base.sha256()) : new ResumingStream(source, base);
  }

  private interface FetchAction {
    void run() throws IOException, InterruptedException;
  }

  private CompletionStage<Blob> fetchOnce(Blob blob, FetchAction action) {
    if (blobs.has(blob.sha256())) {
      return CompletableFuture.completedFuture(blob);
    }
    CompletableFuture<Blob> result = new CompletableFuture<>();
    CompletableFuture<Blob> existing = activeFetches.putIfAbsent(blob, result);
    if (existing != null) {
      return existing.copy();
    }
    Thread.ofVirtual().name("blob-fetch").start(() -> run(action, blob, result));
    return result.copy();
  }

  private void run(FetchAction action, Blob blob, CompletableFuture<Blob> result) {
    try {
      fetchPermits.acquire();
      try {
        action.run();
      } finally {
        fetchPermits.release();
      }
      activeFetches.remove(blob, result);
      result.complete(blob);
    } catch (Throwable failure) {
      activeFetches.remove(blob, result);
      result.completeExceptionally(failure);
    }
  }

  private void fetchFromAny(List<NodeName> sources, Blob blob)
      throws IOException, InterruptedException {
    if (sources.isEmpty()) {
      throw StreamException.permanent("no node is known to have the requested file");
    }
    StreamException lastFailure = null;
    StringBuilder messages = new StringBuilder();
    for (NodeName node : sources) {
      if (blobs.obtain(blob.sha256())) {
        return;
      }
      try {
        fetchFrom(node, blob);
        return;
      } catch (StreamException e) {
        messages.append(messages.isEmpty() ? "" : "; ").append(e.getMessage());
        lastFailure = e;
      }
    }
    throw new StreamException(messages.toString(), lastFailure.isPermanent(), lastFailure);
  }

  /** Returns false on any failure, and the caller then fetches the whole blob. */
  private boolean tryFetchDelta(Blob blob, BaseCopy base) {
    long baseBytes = base.stop();
    if (baseBytes == 0) {
      return false;
    }
    try {
      try (BlobConnectionPool.Transfer transfer =
              connections.getDelta(base.sourceNode(), blob, base.base(), baseBytes);
          FileChannel file = FileChannel.open(base.file(), StandardOpenOption.WRITE)) {
        BlockDelta.apply(transfer.in(), file, blob.bytes());
        transfer.finish();
      }
      if (blobs.moveIn(base.file(), readableBlob -> {}).equals(blob)) {
        return true;
      }
      LOG.warn("event=differences-wrong from={} blob={}", base.sourceNode(), blob.sha256());
    } catch (IOException | StoreException e) {
      LOG.debug("event=differences-not-had from={}", base.sourceNode(), e);
    }
    return false;
  }

  private void fetchFrom(NodeName node, Blob blob) throws IOException {
    try (ResumingStream source = new ResumingStream(node, blob)) {
      Blob stored = blobs.put(source);
      if (!stored.equals(blob)) {
        // Nothing refers to the wrong blob, so the store's next sweep deletes it.
        throw StreamException.permanent(
            node + " sent data that does not match the checksum " + blob.sha256());
      }
    }
  }

  /**
   * Opens a dedicated connection to a node's stream server; see {@link BlobConnectionPool#open}.
   */
  public BlobConnectionPool.Duplex open(NodeName node, String line) throws IOException {
    return connections.open(node, line);
  }

  /** Breaks all connections to these nodes, so that their users reconnect. */
  public void disconnect(Predicate<NodeName> nodes) {
    connections.disconnect(nodes);
  }

  @Override
  public void close() {
    connections.close();
  }

  /** Verifies the blob's checksum before returning its last bytes. */
  private static final class VerifyingStream extends FilterInputStream {
    private final Blob blob;
    private final MessageDigest digest = Sha256.newDigest();
    private long remainingBytes;

    VerifyingStream(InputStream in, Blob blob) {
      super(in);
      this.blob = blob;
      this.remainingBytes = blob.bytes();
    }

    @Override
    public int read() throws IOException {
      byte[] buffer = new byte[1];
      return read(buffer, 0, 1) < 0 ? -1 : buffer[0] & 0xff;
    }

    @Override
    public int read(byte[] buffer, int start, int length) throws IOException {
      int count = super.read(buffer, start, length);
      if (count <= 0) {
        return count;
      }
      digest.update(buffer, start, count);
      remainingBytes -= count;
      if (remainingBytes == 0 && !HexFormat.of().formatHex(digest.digest()).equals(blob.sha256())) {
        throw StreamException.permanent(
            "the received data does not match the checksum " + blob.sha256());
      }
      return count;
    }
  }

  /** Reads a blob, reconnecting at the current offset after a failure. */
  private final class ResumingStream extends InputStream {
    private final NodeName node;
    private final Blob blob;
    private long offset;
    private int failures;
    private BlobConnectionPool.Transfer transfer;

    ResumingStream(NodeName node, Blob blob) {
      this.node = node;
      this.blob = blob;
    }

    @Override
    public int read() throws IOException {
      byte[] buffer = new byte[1];
      return read(buffer, 0, 1) < 0 ? -1 : buffer[0] & 0xff;
    }

    @Override
    public int read(byte[] buffer, int start, int length) throws IOException {
      while (true) {
        try {
          if (transfer == null) {
            transfer = connections.get(node, blob, offset);
          }
          if (offset == blob.bytes()) {
            transfer.finish();
            return -1;
          }
          int count = transfer.read(buffer, start, (int) Math.min(length, blob.bytes() - offset));
          offset += count;
          failures = 0;
          return count;
        } catch (StreamException e) {
          if (e.isPermanent()) {
            throw e;
          }
          retry(e);
        } catch (IOException e) {
          retry(
              StreamException.retriable("node " + node + " is unreachable: " + e.getMessage(), e));
        }
      }
    }

    private void retry(StreamException failure) throws StreamException {
      if (transfer != null) {
        transfer.close();
      }
      transfer = null;
      if (++failures >= settings.attempts()) {
        throw failure;
      }
      try {
        // sleeps because there is no local condition that signals the peer's recovery
        Thread.sleep(FIRST_BACKOFF_MILLIS << Math.min(failures - 1, 6));
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        throw failure;
      }
    }

    @Override
    public void close() {
      if (transfer != null) {
        transfer.close();
      }
    }
  }
}
