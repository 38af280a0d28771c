package dev.mosey.node.stream;

import static dev.mosey.node.store.blob.TestImages.putIncrement;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.node.cluster.ClusterKey;
import dev.mosey.node.cluster.StreamEndpoint;
import dev.mosey.node.testcluster.StolenKey;
import dev.mosey.policy.key.KeyRing;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.image.DirectoryImage;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.key.KeyDirectory;
import dev.mosey.protocol.key.KeyMaterial;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import javax.net.ssl.SSLContext;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that blob transfers are atomic, survive broken connections and require the cluster key. */
class BlobFetcherTest {
  private static final Attachments NO_ATTACHMENTS =
      new Attachments(StreamSettings.defaults().attached());

  private static final NodeName ALPHA = NodeName.of("alpha");
  private static final NodeName BETA = NodeName.of("beta");
  private static final StreamSettings SETTINGS =
      new StreamSettings(
          8,
          Duration.ofSeconds(5),
          Duration.ofSeconds(5),
          4,
          6,
          StreamSettings.defaults().attached());

  @TempDir static Path keys;
  private static ClusterKey key;
  private static ClusterKey otherKey;

  @TempDir Path directory;
  private FakeBlobStore remoteBlobs;
  private FakeBlobStore localBlobs;
  private BlobServer server;
  private BlobFetcher fetcher;

  @BeforeAll
  static void makeKeys() throws IOException {
    key = ClusterKey.open(new KeyDirectory(keys.resolve("one")));
    otherKey = ClusterKey.open(new KeyDirectory(keys.resolve("other")));
  }

  @BeforeEach
  void start() {
    remoteBlobs = new FakeBlobStore(directory.resolve("theirs"));
    localBlobs = new FakeBlobStore(directory.resolve("ours"));
    server = BlobServer.start(loopback(0), key::sslContext, remoteBlobs, SETTINGS, NO_ATTACHMENTS);
    fetcher = fetcherTo(server.address(), key);
  }

  @AfterEach
  void stop() {
    fetcher.close();
    server.close();
  }

  private static InetSocketAddress loopback(int port) {
    return new InetSocketAddress(InetAddress.getLoopbackAddress(), port);
  }

  private BlobFetcher fetcherTo(InetSocketAddress address, ClusterKey clusterKey) {
    return fetcherTo(address, clusterKey::sslContext);
  }

  private BlobFetcher fetcherTo(InetSocketAddress address, Supplier<SSLContext> tlsSource) {
    return new BlobFetcher(
        node ->
            node.equals(ALPHA) ? Optional.of(new StreamEndpoint(address, false)) : Optional.empty(),
        tlsSource,
        localBlobs,
        SETTINGS);
  }

  private static Blob await(CompletionStage<Blob> fetch) throws Exception {
    return fetch.toCompletableFuture().get(30, TimeUnit.SECONDS);
  }

  @Test
  void disconnectBreaksOpenStreamsOfMatchingNodes() throws IOException {
    server.serveFiles((line, in, out, connection) -> {
      out.write(new byte[] {'O', 'K', '\n'});
      out.flush();
      in.readAllBytes();
    });
    try (BlobConnectionPool.Duplex stream = fetcher.open(ALPHA, BlobServer.FILES + "job")) {
      fetcher.disconnect(BETA::equals);
      stream.out().write(1);
      fetcher.disconnect(ALPHA::equals);
      assertThatThrownBy(() -> stream.out().write(1)).isInstanceOf(IOException.class);
    }
  }

  private static byte[] randomBytes(int length, long seed) {
    byte[] bytes = new byte[length];
    new Random(seed).nextBytes(bytes);
    return bytes;
  }

  @Test
  void fetchesBlobsOfVariousSizes() throws Exception {
    for (int length : new int[] {0, 1, 70_000, 3 << 20}) {
      byte[] content = randomBytes(length, length);
      Blob blob = remoteBlobs.put(content);
      assertThat(await(fetcher.fetch(ALPHA, blob))).isEqualTo(blob);
      assertThat(Files.readAllBytes(localBlobs.path(blob.sha256()))).isEqualTo(content);
    }
  }

  @Test
  void coalescesConcurrentFetchesOfSameBlob() throws Exception {
    Blob blob = remoteBlobs.put(randomBytes(4 << 20, 1));
    List<CompletionStage<Blob>> fetches =
        IntStream.range(0, 20).mapToObj(i -> fetcher.fetch(ALPHA, blob)).toList();
    for (CompletionStage<Blob> fetch : fetches) {
      assertThat(await(fetch)).isEqualTo(blob);
    }
    assertThat(localBlobs.putCount()).isEqualTo(1);
    assertThat(await(fetcher.fetch(BETA, blob)))
        .as("the blob is already stored locally")
        .isEqualTo(blob);
  }

  @Test
  void errorNamesSourceAndReason() {
    Blob missingBlob = new Blob("ab".repeat(32), 10);
    assertThatThrownBy(() -> await(fetcher.fetch(List.of(ALPHA), missingBlob)))
        .isInstanceOf(ExecutionException.class)
        .cause()
        .hasMessage("alpha cannot send the requested file: not found");
  }

  @Test
  void rejectsChecksumMismatch() throws Exception {
    Blob blob = remoteBlobs.put(randomBytes(100_000, 5));
    Files.write(remoteBlobs.path(blob.sha256()), randomBytes(100_000, 6));
    assertThatThrownBy(() -> await(fetcher.fetch(ALPHA, blob)))
        .cause()
        .hasMessageContaining("alpha sent data that does not match the checksum");
    assertThat(localBlobs.has(blob.sha256())).isFalse();
  }

  @Test
  void streamsBlobWithoutStoringAndVerifiesChecksum() throws Exception {
    byte[] content = randomBytes(300_000, 6);
    Blob blob = remoteBlobs.put(content);
    try (InputStream in = fetcher.stream(ALPHA, blob)) {
      assertThat(in.readAllBytes()).isEqualTo(content);
    }
    assertThat(localBlobs.has(blob.sha256())).isFalse();
    Files.write(remoteBlobs.path(blob.sha256()), randomBytes(300_000, 7));
    try (InputStream in = fetcher.stream(ALPHA, blob)) {
      assertThatThrownBy(in::readAllBytes)
          .hasMessageContaining("the received data does not match the checksum");
    }
  }

  @Test
  void rejectsSizeMismatch() throws Exception {
    Blob blob = remoteBlobs.put(randomBytes(1000, 5));
    Blob wrongSizeBlob = new Blob(blob.sha256(), 1001);
    assertThatThrownBy(() -> await(fetcher.fetch(ALPHA, wrongSizeBlob)))
        .cause()
        .hasMessageContaining("unexpected size");
  }

  @Test
  void resumesInterruptedTransfer() throws Exception {
    Blob blob = remoteBlobs.put(randomBytes(8 << 20, 2));
    try (DisconnectingProxy proxy = new DisconnectingProxy(server.address().getPort(), 1 << 20);
        BlobFetcher proxiedFetcher = fetcherTo(loopback(proxy.port()), key)) {
      assertThat(await(proxiedFetcher.fetch(ALPHA, blob))).isEqualTo(blob);
      assertThat(proxy.connections.get()).isBetween(7, 14);
    }
  }

  private Blob fetchWithBase(byte[] oldBytes, byte[] newBytes, boolean corruptBase)
      throws Exception {
    Blob base = remoteBlobs.put(oldBytes);
    Path file = directory.resolve("base-" + remoteBlobs.putCount());
    BaseCopy copy = fetcher.preCopy(ALPHA, base, file);
    copy.completion().toCompletableFuture().get(30, TimeUnit.SECONDS);
    assertThat(file).hasBinaryContent(oldBytes);
    if (corruptBase) {
      Files.write(file, new byte[oldBytes.length]);
    }
    Blob blob = remoteBlobs.put(newBytes);
    assertThat(await(fetcher.fetch(List.of(ALPHA), blob, copy))).isEqualTo(blob);
    assertThat(Files.readAllBytes(localBlobs.path(blob.sha256()))).isEqualTo(newBytes);
    assertThat(file).doesNotExist();
    return blob;
  }

  @Test
  void buildsBlobFromPreCopiedBase() throws Exception {
    byte[] oldBytes = randomBytes(1 << 20, 7);
    byte[] newBytes = oldBytes.clone();
    newBytes[500_000]++;
    fetchWithBase(oldBytes, newBytes, false);
    assertThat(localBlobs.putCount()).as("built from the base copy").isEqualTo(1);
    fetchWithBase(newBytes, Arrays.copyOf(oldBytes, 300_001), false);
    fetchWithBase(new byte[70_000], randomBytes(200_000, 8), false);
  }

  @Test
  void fetchesBaseOfIncrementalImage() throws Exception {
    Blob baseBlob = remoteBlobs.put(randomBytes(300_000, 1));
    Path image = Files.createDirectory(directory.resolve("image"));
    Files.write(image.resolve(DirectoryImage.OLDER), DirectoryImage.older(baseBlob));
    Files.write(image.resolve("changed"), randomBytes(100_000, 2));
    try (InputStream in = DirectoryImage.pack(image, DirectoryImage.Bounds.ANY)) {
      Blob imageBlob = remoteBlobs.put(in);
      assertThat(await(fetcher.fetch(ALPHA, imageBlob))).isEqualTo(imageBlob);
    }
    assertThat(localBlobs.has(baseBlob.sha256())).isTrue();
  }

  @Test
  void completesChainWhoseMiddleIsAlreadyHere() throws Exception {
    Blob full = remoteBlobs.put(randomBytes(300_000, 1));
    Blob middle = putIncrement(remoteBlobs, directory, full);
    putIncrement(localBlobs, directory, full);
    Blob image = putIncrement(remoteBlobs, directory, middle);
    assertThat(localBlobs.has(middle.sha256())).isTrue();
    assertThat(await(fetcher.fetch(ALPHA, image))).isEqualTo(image);
    assertThat(localBlobs.has(full.sha256())).isTrue();
  }

  @Test
  void fallsBackToFullFetchWhenBaseIsCorrupt() throws Exception {
    byte[] oldBytes = randomBytes(1 << 20, 9);
    byte[] newBytes = oldBytes.clone();
    newBytes[500_000]++;
    fetchWithBase(oldBytes, newBytes, true);
    assertThat(localBlobs.putCount()).as("one failed delta and one full fetch").isEqualTo(2);
  }

  @Test
  void rejectsClientWithDifferentKey() {
    Blob blob = remoteBlobs.put(randomBytes(1000, 3));
    try (BlobFetcher wrongKeyFetcher = fetcherTo(server.address(), otherKey)) {
      assertThatThrownBy(() -> await(wrongKeyFetcher.fetch(ALPHA, blob)))
          .cause()
          .hasMessageContaining("alpha has a different cluster key");
    }
    assertThat(localBlobs.has(blob.sha256())).isFalse();
  }

  /**
   * The client with the stolen key trusts any server and tries to resume its earlier TLS session.
   */
  @Test
  void acceptsOldKeyOnlyUntilRotationCompletes() throws Exception {
    KeyDirectory keyDirectory = new KeyDirectory(keys.resolve("stolen"));
    ClusterKey memberKey = ClusterKey.open(keyDirectory);
    SSLContext stolenContext = StolenKey.context(keyDirectory.read().orElseThrow());
    try (BlobServer rotatingServer =
        BlobServer.start(
            loopback(0), memberKey::sslContext, remoteBlobs, SETTINGS, NO_ATTACHMENTS)) {
      KeyMaterial nextKey = memberKey.generateNext();
      for (KeyRing.Step step : KeyRing.Step.values()) {
        fetchOnNewConnection(rotatingServer, () -> stolenContext);
        fetchOnNewConnection(rotatingServer, memberKey::sslContext);
        memberKey.applyRotationStep(step, nextKey);
      }
      assertThatThrownBy(() -> fetchOnNewConnection(rotatingServer, () -> stolenContext))
          .cause()
          .isInstanceOf(StreamException.class);
      fetchOnNewConnection(rotatingServer, memberKey::sslContext);
    }
  }

  private void fetchOnNewConnection(BlobServer source, Supplier<SSLContext> tlsSource)
      throws Exception {
    Blob blob = remoteBlobs.put(randomBytes(1000, System.nanoTime()));
    try (BlobFetcher newFetcher = fetcherTo(source.address(), tlsSource)) {
      assertThat(await(newFetcher.fetch(ALPHA, blob))).isEqualTo(blob);
    }
  }

  @Test
  void errorNamesUnreachableNode() throws Exception {
    int port;
    try (ServerSocket probe = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      port = probe.getLocalPort();
    }
    Blob blob = remoteBlobs.put(randomBytes(1000, 3));
    try (BlobFetcher unreachableFetcher = fetcherTo(loopback(port), key)) {
      assertThatThrownBy(() -> await(unreachableFetcher.fetch(ALPHA, blob)))
          .cause()
          .hasMessageContaining("node alpha is unreachable");
    }
  }

  /**
   * A TCP proxy that closes each connection after forwarding a given number of bytes from the
   * server.
   */
  private static final class DisconnectingProxy implements AutoCloseable {
    final AtomicInteger connections = new AtomicInteger();
    private final ServerSocket listener;

    DisconnectingProxy(int targetPort, int bytesPerConnection) throws IOException {
      listener = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
      Thread.ofVirtual().start(() -> run(targetPort, bytesPerConnection));
    }

    int port() {
      return listener.getLocalPort();
    }

    private void run(int targetPort, int bytesPerConnection) {
      while (!listener.isClosed()) {
        try (Socket client = listener.accept();
            Socket server = new Socket(InetAddress.getLoopbackAddress(), targetPort)) {
          connections.incrementAndGet();
          CompletableFuture<Void> upstream =
              CompletableFuture.runAsync(() -> {
                try {
                  client.getInputStream().transferTo(server.getOutputStream());
                } catch (IOException ignored) {
                  // The connection was closed while forwarding in the other direction.
                }
              });
          byte[] buffer = new byte[16_384];
          int remaining = bytesPerConnection;
          for (int count = 0; remaining > 0 && count >= 0; remaining -= count) {
            count = server.getInputStream().read(buffer);
            if (count > 0) {
              client.getOutputStream().write(buffer, 0, count);
            }
          }
          client.shutdownOutput();
          client.shutdownInput();
          server.shutdownInput();
          upstream.join();
        } catch (IOException ignored) {
          // A failed connection is harmless here, because the test checks the final result.
        }
      }
    }

    @Override
    public void close() throws IOException {
      listener.close();
    }
  }

  @Test
  void writesOfAnySizeArriveWithoutFlushOrFurtherData() throws IOException {
    int[] sizes = {1, 16_384, 16_385, 5, 131_072, 1_000_003, 7};
    server.serveFiles((line, in, out, connection) -> {
      BlobServer.send(out, "OK");
      byte[] buffer = new byte[2 << 20];
      for (int count = in.read(buffer); count >= 0; count = in.read(buffer)) {
        out.write(buffer, 0, count);
      }
    });
    try (BlobConnectionPool.Duplex stream = fetcher.open(ALPHA, BlobServer.FILES + "job")) {
      for (int size : sizes) {
        byte[] bytes = randomBytes(size, size);
        FutureTask<byte[]> echo = new FutureTask<>(() -> stream.in().readNBytes(size));
        Thread.startVirtualThread(echo);
        stream.out().write(bytes);
        assertThat(echo).succeedsWithin(Duration.ofSeconds(20)).isEqualTo(bytes);
      }
    }
  }
}
