package dev.mosey.node.stream;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.node.cluster.ClusterKey;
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
  private static final Attachments NOBODY = new Attachments(StreamSettings.defaults().attached());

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
  private FileBlobs theirs;
  private FileBlobs ours;
  private BlobServer server;
  private BlobFetcher fetcher;

  @BeforeAll
  static void makeKeys() throws IOException {
    key = ClusterKey.open(new KeyDirectory(keys.resolve("one")));
    otherKey = ClusterKey.open(new KeyDirectory(keys.resolve("other")));
  }

  @BeforeEach
  void start() {
    theirs = new FileBlobs(directory.resolve("theirs"));
    ours = new FileBlobs(directory.resolve("ours"));
    server = BlobServer.start(loopback(0), key::sslContext, theirs, SETTINGS, NOBODY);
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

  private BlobFetcher fetcherTo(InetSocketAddress address, ClusterKey with) {
    return fetcherTo(address, with::sslContext);
  }

  private BlobFetcher fetcherTo(InetSocketAddress address, Supplier<SSLContext> with) {
    return new BlobFetcher(
        node ->
            node.equals(ALPHA) ? Optional.of(new StreamEndpoint(address, false)) : Optional.empty(),
        with,
        ours,
        SETTINGS);
  }

  private static Blob get(CompletionStage<Blob> fetch) throws Exception {
    return fetch.toCompletableFuture().get(30, TimeUnit.SECONDS);
  }

  private static byte[] bytes(int length, long seed) {
    byte[] bytes = new byte[length];
    new Random(seed).nextBytes(bytes);
    return bytes;
  }

  @Test
  void fetchesBlobsOfEverySizeOverOneConnection() throws Exception {
    for (int length : new int[] {0, 1, 70_000, 3 << 20}) {
      byte[] content = bytes(length, length);
      Blob blob = theirs.put(content);
      assertThat(get(fetcher.fetch(ALPHA, blob))).isEqualTo(blob);
      assertThat(Files.readAllBytes(ours.path(blob.sha256()))).isEqualTo(content);
    }
  }

  @Test
  void aBlobWantedByManyAtOnceIsFetchedOnce() throws Exception {
    Blob blob = theirs.put(bytes(4 << 20, 1));
    List<CompletionStage<Blob>> all =
        IntStream.range(0, 20).mapToObj(each -> fetcher.fetch(ALPHA, blob)).toList();
    for (CompletionStage<Blob> each : all) {
      assertThat(get(each)).isEqualTo(blob);
    }
    assertThat(ours.puts()).isEqualTo(1);
    assertThat(get(fetcher.fetch(BETA, blob)))
        .as("the blob is already stored locally")
        .isEqualTo(blob);
  }

  @Test
  void saysWhatEachOfThemAnswered() {
    Blob missing = new Blob("ab".repeat(32), 10);
    assertThatThrownBy(() -> get(fetcher.fetch(List.of(ALPHA), missing)))
        .isInstanceOf(ExecutionException.class)
        .cause()
        .hasMessage("alpha cannot send the requested file: not found");
  }

  @Test
  void otherBytesThanNamedAreRefused() throws Exception {
    Blob blob = theirs.put(bytes(100_000, 5));
    Files.write(theirs.path(blob.sha256()), bytes(100_000, 6));
    assertThatThrownBy(() -> get(fetcher.fetch(ALPHA, blob)))
        .cause()
        .hasMessageContaining("alpha sent data that does not match the checksum");
    assertThat(ours.has(blob.sha256())).isFalse();
  }

  @Test
  void whatIsOnlyPassedOnIsNotKeptAndIsCheckedBeforeItsEnd() throws Exception {
    byte[] content = bytes(300_000, 6);
    Blob blob = theirs.put(content);
    try (InputStream passing = fetcher.stream(ALPHA, blob)) {
      assertThat(passing.readAllBytes()).isEqualTo(content);
    }
    assertThat(ours.has(blob.sha256())).isFalse();
    Files.write(theirs.path(blob.sha256()), bytes(300_000, 7));
    try (InputStream passing = fetcher.stream(ALPHA, blob)) {
      assertThatThrownBy(passing::readAllBytes)
          .hasMessageContaining("the received data does not match the checksum");
    }
  }

  @Test
  void anotherLengthThanNamedIsRefused() throws Exception {
    Blob blob = theirs.put(bytes(1000, 5));
    Blob longer = new Blob(blob.sha256(), 1001);
    assertThatThrownBy(() -> get(fetcher.fetch(ALPHA, longer)))
        .cause()
        .hasMessageContaining("unexpected size");
  }

  @Test
  void aTransferThatIsCutOffGoesOnWhereItWas() throws Exception {
    Blob blob = theirs.put(bytes(8 << 20, 2));
    try (CuttingProxy cutting = new CuttingProxy(server.address().getPort(), 1 << 20);
        BlobFetcher through = fetcherTo(loopback(cutting.port()), key)) {
      assertThat(get(through.fetch(ALPHA, blob))).isEqualTo(blob);
      assertThat(cutting.connections.get()).isBetween(7, 14);
    }
  }

  private Blob fetchOver(byte[] older, byte[] newer, boolean damaged) throws Exception {
    Blob base = theirs.put(older);
    Path file = directory.resolve("base-" + theirs.puts());
    BaseCopy copy = fetcher.copy(ALPHA, base, file);
    copy.done().toCompletableFuture().get(30, TimeUnit.SECONDS);
    assertThat(file).hasBinaryContent(older);
    if (damaged) {
      Files.write(file, new byte[older.length]);
    }
    Blob blob = theirs.put(newer);
    assertThat(get(fetcher.fetch(List.of(ALPHA), blob, copy))).isEqualTo(blob);
    assertThat(Files.readAllBytes(ours.path(blob.sha256()))).isEqualTo(newer);
    assertThat(file).doesNotExist();
    return blob;
  }

  @Test
  void whatAnOlderBlobWasBroughtForBecomesTheNewerOne() throws Exception {
    byte[] older = bytes(1 << 20, 7);
    byte[] newer = older.clone();
    newer[500_000]++;
    fetchOver(older, newer, false);
    assertThat(ours.puts()).as("built from the base copy").isEqualTo(1);
    fetchOver(newer, Arrays.copyOf(older, 300_001), false);
    fetchOver(new byte[70_000], bytes(200_000, 8), false);
  }

  @Test
  void anImageComesWithTheOlderOneThatItBuildsOn() throws Exception {
    Blob older = theirs.put(bytes(300_000, 1));
    Path image = Files.createDirectory(directory.resolve("image"));
    Files.write(image.resolve(DirectoryImage.OLDER), DirectoryImage.older(older));
    Files.write(image.resolve("changed"), bytes(100_000, 2));
    try (InputStream packed = DirectoryImage.pack(image, DirectoryImage.Bounds.ANY)) {
      Blob newer = theirs.put(packed);
      assertThat(get(fetcher.fetch(ALPHA, newer))).isEqualTo(newer);
    }
    assertThat(ours.has(older.sha256())).isTrue();
  }

  @Test
  void whatDoesNotBecomeTheRightBlobIsFetchedAsAWhole() throws Exception {
    byte[] older = bytes(1 << 20, 9);
    byte[] newer = older.clone();
    newer[500_000]++;
    fetchOver(older, newer, true);
    assertThat(ours.puts()).as("one failed delta and one full fetch").isEqualTo(2);
  }

  @Test
  void withAnotherKeyNothingIsServed() {
    Blob blob = theirs.put(bytes(1000, 3));
    try (BlobFetcher stranger = fetcherTo(server.address(), otherKey)) {
      assertThatThrownBy(() -> get(stranger.fetch(ALPHA, blob)))
          .cause()
          .hasMessageContaining("alpha has a different cluster key");
    }
    assertThat(ours.has(blob.sha256())).isFalse();
  }

  /**
   * The client with the stolen key trusts any server and tries to resume its earlier TLS session.
   */
  @Test
  void whoHasTheOldKeyIsServedUntilItIsChangedAndNeverAfterwards() throws Exception {
    KeyDirectory stolen = new KeyDirectory(keys.resolve("stolen"));
    ClusterKey member = ClusterKey.open(stolen);
    SSLContext thief = StolenKey.context(stolen.read().orElseThrow());
    try (BlobServer changed =
        BlobServer.start(loopback(0), member::sslContext, theirs, SETTINGS, NOBODY)) {
      KeyMaterial next = member.makeNext();
      for (KeyRing.Step step : KeyRing.Step.values()) {
        fetchAnew(changed, () -> thief);
        fetchAnew(changed, member::sslContext);
        member.take(step, next);
      }
      assertThatThrownBy(() -> fetchAnew(changed, () -> thief))
          .cause()
          .isInstanceOf(StreamException.class);
      fetchAnew(changed, member::sslContext);
    }
  }

  private void fetchAnew(BlobServer from, Supplier<SSLContext> with) throws Exception {
    Blob blob = theirs.put(bytes(1000, System.nanoTime()));
    try (BlobFetcher anew = fetcherTo(from.address(), with)) {
      assertThat(get(anew.fetch(ALPHA, blob))).isEqualTo(blob);
    }
  }

  @Test
  void aNodeThatIsAwayIsTriedSeveralTimesAndThenNamed() throws Exception {
    int port;
    try (ServerSocket free = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      port = free.getLocalPort();
    }
    Blob blob = theirs.put(bytes(1000, 3));
    try (BlobFetcher away = fetcherTo(loopback(port), key)) {
      assertThatThrownBy(() -> get(away.fetch(ALPHA, blob)))
          .cause()
          .hasMessageContaining("node alpha is unreachable");
    }
  }

  /**
   * A TCP proxy that closes each connection after forwarding a given number of bytes from the
   * server.
   */
  private static final class CuttingProxy implements AutoCloseable {
    final AtomicInteger connections = new AtomicInteger();
    private final ServerSocket listening;

    CuttingProxy(int to, int bytesEach) throws IOException {
      listening = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
      Thread.ofVirtual().start(() -> run(to, bytesEach));
    }

    int port() {
      return listening.getLocalPort();
    }

    private void run(int to, int bytesEach) {
      while (!listening.isClosed()) {
        try (Socket client = listening.accept();
            Socket server = new Socket(InetAddress.getLoopbackAddress(), to)) {
          connections.incrementAndGet();
          CompletableFuture<Void> up =
              CompletableFuture.runAsync(
                  () -> {
                    try {
                      client.getInputStream().transferTo(server.getOutputStream());
                    } catch (IOException cut) {
                      // The connection was closed while forwarding in the other direction.
                    }
                  });
          byte[] buffer = new byte[16_384];
          int left = bytesEach;
          for (int count = 0; left > 0 && count >= 0; left -= count) {
            count = server.getInputStream().read(buffer);
            if (count > 0) {
              client.getOutputStream().write(buffer, 0, count);
            }
          }
          client.shutdownOutput();
          client.shutdownInput();
          server.shutdownInput();
          up.join();
        } catch (IOException closed) {
          // A failed connection is harmless here, because the test checks the final result.
        }
      }
    }

    @Override
    public void close() throws IOException {
      listening.close();
    }
  }
}
