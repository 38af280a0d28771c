package dev.mosey.node.login;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.net.ConnectException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LocalLoginTest {
  private static final Instant NOW = Instant.ofEpochSecond(1_000);

  @TempDir private Path directory;

  private LocalLogin open(Path socket) throws IOException {
    return LocalLogin.open(
        socket,
        new LocalLogin.Dependencies(
            (user, administrator, expiry) -> user + " until " + expiry.getEpochSecond(),
            "nobody-is-in-this-group",
            "alpha",
            "http://127.0.0.1:1",
            InstantSource.fixed(NOW)));
  }

  private static JsonNode request(Path socket, String line) throws IOException {
    try (SocketChannel channel = SocketChannel.open(UnixDomainSocketAddress.of(socket))) {
      channel.write(ByteBuffer.wrap(line.getBytes(StandardCharsets.US_ASCII)));
      return Json.MAPPER.readTree(Channels.newInputStream(channel));
    } catch (IOException e) {
      return MissingNode.getInstance();
    }
  }

  @Test
  void issuesTokenForPeerUser() throws IOException {
    Path socket = directory.resolve("run/login");
    try (LocalLogin login = open(socket)) {
      assertThat(login).isNotNull();
      assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(socket)))
          .isEqualTo("rw-rw-rw-");
      JsonNode response = request(socket, "60\n");
      String currentUser = System.getProperty("user.name");
      assertThat(response.path("user").asText()).isEqualTo(currentUser);
      assertThat(response.path("token").asText()).isEqualTo(currentUser + " until 1060");
      assertThat(response.path("url").asText()).isEqualTo("http://127.0.0.1:1");
      assertThat(response.path("administrator").asBoolean()).isEqualTo(currentUser.equals("root"));
    }
  }

  @Test
  void rejectsInvalidTokenLifetime() throws IOException {
    Path socket = directory.resolve("login");
    try (LocalLogin login = open(socket)) {
      assertThat(login).isNotNull();
      for (String line :
          List.of("0\n", "-1\n", "99999999\n", "for ever\n", "99999999999999999\n")) {
        assertThat(request(socket, line).path("status").asInt()).as(line).isEqualTo(400);
      }
    }
  }

  @Test
  void limitsOpenConnectionsPerUser() throws IOException {
    Path socket = directory.resolve("login");
    try (LocalLogin login = open(socket)) {
      assertThat(login).isNotNull();
      List<SocketChannel> connections = new ArrayList<>();
      try (Selector selector = Selector.open()) {
        // Connections are counted in any order. Once the excess one is rejected, all have been
        // counted.
        for (int i = 0; i < 17; i++) {
          connections.add(SocketChannel.open(UnixDomainSocketAddress.of(socket)));
          connections.getLast().configureBlocking(false).register(selector, SelectionKey.OP_READ);
        }
        assertThat(selector.select()).isOne();
      }
      assertThat(request(socket, "60\n").has("token")).isFalse();
      for (SocketChannel connection : connections) {
        connection.close();
      }
      assertThat(canEventuallyLogIn(socket)).isTrue();
    }
  }

  private static boolean canEventuallyLogIn(Path socket) throws IOException {
    long deadline = System.nanoTime() + Duration.ofSeconds(30).toNanos();
    while (System.nanoTime() < deadline) {
      if (request(socket, "60\n").has("token")) {
        return true;
      }
    }
    return false;
  }

  @Test
  void replacesStaleSocketButNotLiveSocket() throws IOException {
    Path socket = directory.resolve("login");
    open(socket).close();
    awaitNoListener(socket);
    assertThat(socket).exists();
    try (LocalLogin login = open(socket)) {
      assertThat(login).isNotNull();
      assertThatThrownBy(() -> open(socket))
          .hasMessage("the login socket " + socket + " is in use by another node");
    }
  }

  /** A process that another test is starting holds this JVM's descriptors until it closes them. */
  private static void awaitNoListener(Path socket) {
    long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(30);
    while (System.nanoTime() < deadline) {
      try (SocketChannel probe = SocketChannel.open(StandardProtocolFamily.UNIX)) {
        probe.configureBlocking(false);
        probe.connect(UnixDomainSocketAddress.of(socket));
      } catch (ConnectException e) {
        return;
      } catch (IOException backlogIsFull) {
        // The listener still exists.
      }
      LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(10));
    }
    throw new AssertionError(socket + " still has a listener after it was closed");
  }

  @Test
  void rejectsDirectoryWritableByOthers() throws IOException {
    Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwxrwxrwx"));
    assertThatThrownBy(() -> open(directory.resolve("login")))
        .hasMessageContaining("writable only by that user");
  }

  @Test
  void resolvesSystemGroupMembership() {
    assertThat(Groups.hasMember("root", "root")).isTrue();
    assertThat(Groups.hasMember("no-such-group", "root")).isFalse();
    assertThat(Groups.hasMember("root", "no-such-user")).isFalse();
  }
}
