package dev.mosey.node.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.policy.key.KeyRing;
import dev.mosey.protocol.key.KeyDirectory;
import dev.mosey.protocol.key.KeyMaterial;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.cert.X509Certificate;
import java.security.spec.ECGenParameterSpec;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLServerSocket;
import javax.net.ssl.SSLSocket;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class ClusterKeyTest {
  @TempDir static Path directory;
  private static ClusterKey ours;
  private static ClusterKey theirs;
  private SSLServerSocket server;

  @BeforeEach
  void listen() throws IOException {
    if (ours == null) {
      ours = ClusterKey.open(new KeyDirectory(directory.resolve("ours")));
      theirs = ClusterKey.open(new KeyDirectory(directory.resolve("theirs")));
    }
    server =
        (SSLServerSocket)
            ours.sslContext()
                .getServerSocketFactory()
                .createServerSocket(0, 1, InetAddress.getLoopbackAddress());
    server.setNeedClientAuth(true);
    server.setSoTimeout(30_000);
  }

  @AfterEach
  void close() throws IOException {
    server.close();
  }

  @Test
  void theKeyIsMadeOnceAndRead() throws IOException {
    ClusterKey again = ClusterKey.open(new KeyDirectory(directory.resolve("ours")));
    assertThat(again.fingerprint()).isEqualTo(ours.fingerprint());
    assertThat(again.token()).isEqualTo(ours.token()).hasSizeGreaterThan(20);
    assertThat(theirs.fingerprint()).isNotEqualTo(ours.fingerprint());
    assertThat(theirs.token()).isNotEqualTo(ours.token());
  }

  @Test
  void aChangedKeyIsTheLaterOneIsKeptAndItsTokenTakesTheOldOnesPlace() throws IOException {
    KeyDirectory keys = new KeyDirectory(directory.resolve("changed"));
    ClusterKey key = ClusterKey.open(keys);
    String old = key.token();
    KeyMaterial first = key.makeNext();
    key.take(KeyRing.Step.ACCEPT, first);
    assertThat(key.token()).isEqualTo(old);
    assertThat(key.isToken(old)).isTrue();
    assertThat(key.isToken(first.token())).isTrue();
    assertThat(key.isToken("")).isFalse();
    assertThat(ClusterKey.open(keys).accepted()).hasSize(2).isEqualTo(key.accepted());
    assertThat(ClusterKey.open(keys).token()).as("after a restart").isEqualTo(old);

    key.take(KeyRing.Step.SHOW, first);
    assertThat(keys.read()).contains(first);
    assertThat(ClusterKey.open(keys).isToken(old)).isTrue();

    key.take(KeyRing.Step.KEEP, first);
    assertThat(key.isToken(old)).isFalse();
    assertThat(key.token()).isEqualTo(first.token());
    assertThat(ClusterKey.open(keys).accepted()).containsExactly(first.id());

    // The order holds even for keys that are created within the same second.
    KeyMaterial second = key.makeNext();
    assertThat(second).isGreaterThan(first);
    assertThat(second.token()).isNotEqualTo(first.token());
  }

  /** Covers two-digit and four-digit years, and each form of DER length. */
  @Test
  void theCertificateIsWhatOtherProgramsUnderstand() throws Exception {
    KeyPairGenerator generator = KeyPairGenerator.getInstance("EC");
    generator.initialize(new ECGenParameterSpec("secp256r1"));
    KeyPair pair = generator.generateKeyPair();
    Instant from = Instant.parse("2026-12-21T20:55:00Z");
    Instant until = Instant.parse("2126-11-27T20:55:00Z");
    for (String name : List.of("mosey", "m".repeat(200), "m".repeat(300))) {
      X509Certificate read =
          new KeyMaterial(
                  pair.getPrivate().getEncoded(),
                  SelfSignedCertificate.certificate(pair, name, from, until),
                  "token")
              .x509();
      read.verify(pair.getPublic());
      assertThat(read.getPublicKey()).isEqualTo(pair.getPublic());
      assertThat(read.getVersion()).isEqualTo(3);
      assertThat(read.getIssuerX500Principal()).isEqualTo(read.getSubjectX500Principal());
      assertThat(read.getSubjectX500Principal().getName()).isEqualTo("CN=" + name);
      assertThat(read.getNotBefore().toInstant()).isEqualTo(from);
      assertThat(read.getNotAfter().toInstant()).isEqualTo(until);
    }
  }

  @Test
  void nodesWithTheSameKeyTalk() throws IOException {
    CompletableFuture<Integer> heard = serve();
    assertThat(say(ours.sslContext())).isEqualTo(43);
    assertThat(heard.join()).isEqualTo(42);
  }

  @Test
  void aNodeWithAnotherKeyRefusesTheServer() {
    serve();
    assertThatThrownBy(() -> say(theirs.sslContext()))
        .hasMessageContaining("has another cluster's key");
  }

  @Test
  void aClientThatShowsNoKeyIsRefused() {
    CompletableFuture<Integer> heard = serve();
    assertThatThrownBy(
            () -> {
              try (Socket plain = new Socket(InetAddress.getLoopbackAddress(), port())) {
                plain
                    .getOutputStream()
                    .write("GET / HTTP/1.0\r\n\r\n".getBytes(StandardCharsets.US_ASCII));
                // At most a TLS alert comes back. The server must not read any byte as application
                // data.
                plain.getInputStream().readAllBytes();
              }
              heard.join();
            })
        .isNotNull();
    assertThat(heard).isCompletedExceptionally();
  }

  private int port() {
    return server.getLocalPort();
  }

  /** Accepts one connection, reads one byte and replies with that value plus one. */
  private CompletableFuture<Integer> serve() {
    return CompletableFuture.supplyAsync(
        () -> {
          try (Socket socket = server.accept()) {
            int heard = socket.getInputStream().read();
            socket.getOutputStream().write(heard + 1);
            return heard;
          } catch (IOException refused) {
            throw new java.io.UncheckedIOException(refused);
          }
        },
        command -> Thread.ofVirtual().start(command));
  }

  private int say(SSLContext context) throws IOException {
    try (SSLSocket socket =
        (SSLSocket)
            context.getSocketFactory().createSocket(InetAddress.getLoopbackAddress(), port())) {
      socket.setSoTimeout(30_000);
      socket.getOutputStream().write(42);
      return socket.getInputStream().read();
    }
  }
}
