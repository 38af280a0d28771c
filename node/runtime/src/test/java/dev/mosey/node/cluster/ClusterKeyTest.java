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
  private static ClusterKey localKey;
  private static ClusterKey foreignKey;
  private SSLServerSocket server;

  @BeforeEach
  void listen() throws IOException {
    if (localKey == null) {
      localKey = ClusterKey.open(new KeyDirectory(directory.resolve("ours")));
      foreignKey = ClusterKey.open(new KeyDirectory(directory.resolve("theirs")));
    }
    server =
        (SSLServerSocket)
            localKey
                .sslContext()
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
  void createsKeyOnceAndReloadsSameKey() throws IOException {
    ClusterKey reopened = ClusterKey.open(new KeyDirectory(directory.resolve("ours")));
    assertThat(reopened.fingerprint()).isEqualTo(localKey.fingerprint());
    assertThat(reopened.token()).isEqualTo(localKey.token()).hasSizeGreaterThan(20);
    assertThat(foreignKey.fingerprint()).isNotEqualTo(localKey.fingerprint());
    assertThat(foreignKey.token()).isNotEqualTo(localKey.token());
  }

  @Test
  void rotationPersistsEachStepAndReplacesToken() throws IOException {
    KeyDirectory keys = new KeyDirectory(directory.resolve("changed"));
    ClusterKey key = ClusterKey.open(keys);
    String oldToken = key.token();
    KeyMaterial firstKey = key.generateNext();
    key.applyRotationStep(KeyRing.Step.ACCEPT, firstKey);
    assertThat(key.token()).isEqualTo(oldToken);
    assertThat(key.isToken(oldToken)).isTrue();
    assertThat(key.isToken(firstKey.token())).isTrue();
    assertThat(key.isToken("")).isFalse();
    assertThat(ClusterKey.open(keys).acceptedKeyIds()).hasSize(2).isEqualTo(key.acceptedKeyIds());
    assertThat(ClusterKey.open(keys).token()).as("after a restart").isEqualTo(oldToken);

    key.applyRotationStep(KeyRing.Step.SHOW, firstKey);
    assertThat(keys.read()).contains(firstKey);
    assertThat(ClusterKey.open(keys).isToken(oldToken)).isTrue();

    key.applyRotationStep(KeyRing.Step.KEEP, firstKey);
    assertThat(key.isToken(oldToken)).isFalse();
    assertThat(key.token()).isEqualTo(firstKey.token());
    assertThat(ClusterKey.open(keys).acceptedKeyIds()).containsExactly(firstKey.id());

    // The order holds even for keys that are created within the same second.
    KeyMaterial secondKey = key.generateNext();
    assertThat(secondKey).isGreaterThan(firstKey);
    assertThat(secondKey.token()).isNotEqualTo(firstKey.token());
  }

  /** Covers two-digit and four-digit years, and each form of DER length. */
  @Test
  void certificateIsValidX509() throws Exception {
    KeyPairGenerator generator = KeyPairGenerator.getInstance("EC");
    generator.initialize(new ECGenParameterSpec("secp256r1"));
    KeyPair pair = generator.generateKeyPair();
    Instant notBefore = Instant.parse("2026-12-21T20:55:00Z");
    Instant notAfter = Instant.parse("2126-11-27T20:55:00Z");
    for (String name : List.of("mosey", "m".repeat(200), "m".repeat(300))) {
      X509Certificate certificate =
          new KeyMaterial(
                  pair.getPrivate().getEncoded(),
                  SelfSignedCertificate.create(pair, name, notBefore, notAfter),
                  "token")
              .x509();
      certificate.verify(pair.getPublic());
      assertThat(certificate.getPublicKey()).isEqualTo(pair.getPublic());
      assertThat(certificate.getVersion()).isEqualTo(3);
      assertThat(certificate.getIssuerX500Principal())
          .isEqualTo(certificate.getSubjectX500Principal());
      assertThat(certificate.getSubjectX500Principal().getName()).isEqualTo("CN=" + name);
      assertThat(certificate.getNotBefore().toInstant()).isEqualTo(notBefore);
      assertThat(certificate.getNotAfter().toInstant()).isEqualTo(notAfter);
    }
  }

  @Test
  void nodesWithSameKeyConnect() throws IOException {
    CompletableFuture<Integer> receivedByte = serve();
    assertThat(exchangeByte(localKey.sslContext())).isEqualTo(43);
    assertThat(receivedByte.join()).isEqualTo(42);
  }

  @Test
  void clientWithDifferentKeyRejectsServer() {
    serve();
    assertThatThrownBy(() -> exchangeByte(foreignKey.sslContext()))
        .hasMessageContaining("has another cluster's key");
  }

  @Test
  void rejectsPlaintextClient() {
    CompletableFuture<Integer> receivedByte = serve();
    assertThatThrownBy(
            () -> {
              try (Socket plainSocket = new Socket(InetAddress.getLoopbackAddress(), port())) {
                plainSocket
                    .getOutputStream()
                    .write("GET / HTTP/1.0\r\n\r\n".getBytes(StandardCharsets.US_ASCII));
                // At most a TLS alert comes back. The server must not read any byte as application
                // data.
                plainSocket.getInputStream().readAllBytes();
              }
              receivedByte.join();
            })
        .isNotNull();
    assertThat(receivedByte).isCompletedExceptionally();
  }

  private int port() {
    return server.getLocalPort();
  }

  /** Accepts one connection, reads one byte and replies with that value plus one. */
  private CompletableFuture<Integer> serve() {
    return CompletableFuture.supplyAsync(
        () -> {
          try (Socket socket = server.accept()) {
            int receivedByte = socket.getInputStream().read();
            socket.getOutputStream().write(receivedByte + 1);
            return receivedByte;
          } catch (IOException e) {
            throw new java.io.UncheckedIOException(e);
          }
        },
        command -> Thread.ofVirtual().start(command));
  }

  private int exchangeByte(SSLContext context) throws IOException {
    try (SSLSocket socket =
        (SSLSocket)
            context.getSocketFactory().createSocket(InetAddress.getLoopbackAddress(), port())) {
      socket.setSoTimeout(30_000);
      socket.getOutputStream().write(42);
      return socket.getInputStream().read();
    }
  }
}
