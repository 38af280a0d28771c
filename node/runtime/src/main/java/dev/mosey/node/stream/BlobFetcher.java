package dev.mosey.node.stream;

import dev.mosey.node.store.BlobStore;
import dev.mosey.node.store.StoreException;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Blob;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.function.Function;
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
  private final Semaphore places;
  private final Semaphore placesOfBases;
  private final Map<Blob, CompletableFuture<Blob>> underWay = new ConcurrentHashMap<>();

  /**
   * Creates a fetcher that connects on demand.
   *
   * @param addresses returns a node's stream endpoint, or empty if it is unknown
   * @param key supplies the TLS context with the cluster key for each new connection
   */
  public BlobFetcher(
      Function<NodeName, Optional<StreamEndpoint>> addresses,
      Supplier<SSLContext> key,
      BlobStore blobs,
      StreamSettings settings) {
    this.blobs = blobs;
    this.settings = settings;
    this.connections = new BlobConnectionPool(addresses, key, settings);
    this.places = new Semaphore(settings.fetchesMax());
    this.placesOfBases = new Semaphore(settings.fetchesMax());
  }

  /** {@link #fetch(List, Blob)} with one source. */
  public CompletionStage<Blob> fetch(NodeName from, Blob blob) {
    return fetch(List.of(from), blob);
  }

  /**
   * Streams a blob without storing it. Reads block, and the last bytes are returned only if the
   * checksum matches.
   */
  public InputStream stream(NodeName from, Blob blob) {
    return new Checked(new Resuming(from, blob), blob);
  }

  @Override
  public CompletionStage<Blob> fetch(List<NodeName> from, Blob blob) {
    return fetchOnce(blob, () -> fetchFromAny(from, blob))
        .thenCompose(here -> withOlder(from, here));
  }

  @Override
  public CompletionStage<Blob> fetch(List<NodeName> from, Blob blob, BaseCopy base) {
    CompletionStage<Blob> fetched =
        fetchOnce(
            blob,
            () -> {
              if (!fetchDifferences(blob, base)) {
                fetchFromAny(from, blob);
              }
            });
    return fetched
        .whenComplete((done, failure) -> base.close())
        .thenCompose(here -> withOlder(from, here));
  }

  /** Also fetches the base of an incremental image, which cannot be restored without it. */
  private CompletionStage<Blob> withOlder(List<NodeName> from, Blob image) {
    Blob older = blobs.older(image.sha256());
    return older == null || blobs.has(older.sha256())
        ? CompletableFuture.completedFuture(image)
        : fetch(from, older).thenApply(here -> image);
  }

  @Override
  public BaseCopy copy(NodeName from, Blob base, Path file) {
    // Skip the pre-copy instead of queueing it, since waiting would delay the actual transfer.
    if (!placesOfBases.tryAcquire()) {
      return null;
    }
    BaseCopy copy = new BaseCopy(from, base, file);
    Thread.ofVirtual()
        .name("blob-base")
        .start(
            () -> {
              try {
                copy.bring(() -> openAnywhere(from, base));
              } finally {
                placesOfBases.release();
              }
            });
    return copy;
  }

  private InputStream openAnywhere(NodeName from, Blob base) {
    return blobs.has(base.sha256()) ? blobs.open(base.sha256()) : new Resuming(from, base);
  }

  private interface Fetching {
    void run() throws IOException, InterruptedException;
  }

  private CompletionStage<Blob> fetchOnce(Blob blob, Fetching how) {
    if (blobs.has(blob.sha256())) {
      return CompletableFuture.completedFuture(blob);
    }
    CompletableFuture<Blob> mine = new CompletableFuture<>();
    CompletableFuture<Blob> other = underWay.putIfAbsent(blob, mine);
    if (other != null) {
      return other.copy();
    }
    Thread.ofVirtual().name("blob-fetch").start(() -> run(how, blob, mine));
    return mine.copy();
  }

  private void run(Fetching how, Blob blob, CompletableFuture<Blob> result) {
    try {
      places.acquire();
      try {
        how.run();
      } finally {
        places.release();
      }
      underWay.remove(blob, result);
      result.complete(blob);
    } catch (Throwable failure) {
      underWay.remove(blob, result);
      result.completeExceptionally(failure);
    }
  }

  private void fetchFromAny(List<NodeName> from, Blob blob)
      throws IOException, InterruptedException {
    if (from.isEmpty()) {
      throw new StreamException("no node is known to have the requested file", true, null);
    }
    StreamException last = null;
    StringBuilder said = new StringBuilder();
    for (NodeName node : from) {
      if (blobs.obtain(blob.sha256())) {
        return;
      }
      try {
        fetchFrom(node, blob);
        return;
      } catch (StreamException e) {
        said.append(said.isEmpty() ? "" : "; ").append(e.getMessage());
        last = e;
      }
    }
    throw new StreamException(said.toString(), last.lasting(), last);
  }

  /** Returns false on any failure, and the caller then fetches the whole blob. */
  private boolean fetchDifferences(Blob blob, BaseCopy base) {
    long known = base.stop();
    if (known == 0) {
      return false;
    }
    try {
      try (BlobConnectionPool.Transfer transfer =
              connections.differences(base.from(), blob, base.base(), known);
          FileChannel file = FileChannel.open(base.file(), StandardOpenOption.WRITE)) {
        BlockDelta.apply(transfer.in(), file, blob.bytes());
        transfer.done();
      }
      if (blobs.take(base.file(), named -> {}).equals(blob)) {
        return true;
      }
      LOG.warn("event=differences-wrong from={} blob={}", base.from(), blob.sha256());
    } catch (IOException | StoreException e) {
      LOG.debug("event=differences-not-had from={}", base.from(), e);
    }
    return false;
  }

  private void fetchFrom(NodeName node, Blob blob) throws IOException {
    try (Resuming source = new Resuming(node, blob)) {
      Blob stored = blobs.put(source);
      if (!stored.equals(blob)) {
        // Nothing refers to the wrong blob, so the store's next sweep deletes it.
        throw new StreamException(
            node + " sent data that does not match the checksum " + blob.sha256(), true, null);
      }
    }
  }

  /**
   * Opens a dedicated connection to a node's stream server; see {@link BlobConnectionPool#open}.
   */
  public BlobConnectionPool.Duplex open(NodeName node, String line) throws IOException {
    return connections.open(node, line);
  }

  @Override
  public void close() {
    connections.close();
  }

  /** Verifies the blob's checksum before returning its last bytes. */
  private static final class Checked extends FilterInputStream {
    private final Blob blob;
    private final MessageDigest digest = sha256();
    private long left;

    Checked(InputStream in, Blob blob) {
      super(in);
      this.blob = blob;
      this.left = blob.bytes();
    }

    private static MessageDigest sha256() {
      try {
        return MessageDigest.getInstance("SHA-256");
      } catch (NoSuchAlgorithmException missing) {
        throw new IllegalStateException("SHA-256 is not available in this JDK", missing);
      }
    }

    @Override
    public int read() throws IOException {
      byte[] one = new byte[1];
      return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
    }

    @Override
    public int read(byte[] into, int at, int length) throws IOException {
      int count = super.read(into, at, length);
      if (count <= 0) {
        return count;
      }
      digest.update(into, at, count);
      left -= count;
      if (left == 0 && !HexFormat.of().formatHex(digest.digest()).equals(blob.sha256())) {
        throw new StreamException(
            "the received data does not match the checksum " + blob.sha256(), true, null);
      }
      return count;
    }
  }

  /** Reads a blob, reconnecting at the current offset after a failure. */
  private final class Resuming extends InputStream {
    private final NodeName node;
    private final Blob blob;
    private long offset;
    private int failures;
    private BlobConnectionPool.Transfer transfer;

    Resuming(NodeName node, Blob blob) {
      this.node = node;
      this.blob = blob;
    }

    @Override
    public int read() throws IOException {
      byte[] one = new byte[1];
      return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
    }

    @Override
    public int read(byte[] into, int at, int length) throws IOException {
      while (true) {
        try {
          if (transfer == null) {
            transfer = connections.get(node, blob, offset);
          }
          if (offset == blob.bytes()) {
            transfer.done();
            return -1;
          }
          int count = transfer.read(into, at, (int) Math.min(length, blob.bytes() - offset));
          offset += count;
          failures = 0;
          return count;
        } catch (StreamException e) {
          if (e.lasting()) {
            throw e;
          }
          retry(e);
        } catch (IOException e) {
          retry(
              new StreamException("node " + node + " is unreachable: " + e.getMessage(), false, e));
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
