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
        new LocalLogin.Parts(
            (user, administrator, until) -> user + " until " + until.getEpochSecond(),
            "nobody-is-in-this-group",
            "alpha",
            "http://127.0.0.1:1",
            InstantSource.fixed(NOW)));
  }

  private static JsonNode ask(Path socket, String line) throws IOException {
    try (SocketChannel channel = SocketChannel.open(UnixDomainSocketAddress.of(socket))) {
      channel.write(ByteBuffer.wrap(line.getBytes(StandardCharsets.US_ASCII)));
      return Json.MAPPER.readTree(Channels.newInputStream(channel));
    } catch (IOException sentAway) {
      return MissingNode.getInstance();
    }
  }

  @Test
  void whoConnectsGetsATokenForTheUserThatTheKernelNames() throws IOException {
    Path socket = directory.resolve("run/login");
    try (LocalLogin login = open(socket)) {
      assertThat(login).isNotNull();
      assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(socket)))
          .isEqualTo("rw-rw-rw-");
      JsonNode pass = ask(socket, "60\n");
      String self = System.getProperty("user.name");
      assertThat(pass.path("user").asText()).isEqualTo(self);
      assertThat(pass.path("token").asText()).isEqualTo(self + " until 1060");
      assertThat(pass.path("url").asText()).isEqualTo("http://127.0.0.1:1");
      assertThat(pass.path("administrator").asBoolean()).isEqualTo(self.equals("root"));
    }
  }

  @Test
  void aLifeThatIsTooLongOrNoneIsRefused() throws IOException {
    Path socket = directory.resolve("login");
    try (LocalLogin login = open(socket)) {
      assertThat(login).isNotNull();
      for (String line :
          List.of("0\n", "-1\n", "99999999\n", "for ever\n", "99999999999999999\n")) {
        assertThat(ask(socket, line).path("status").asInt()).as(line).isEqualTo(400);
      }
    }
  }

  @Test
  void whoHoldsManyConnectionsGetsNoMoreUntilTheyAreGone() throws IOException {
    Path socket = directory.resolve("login");
    try (LocalLogin login = open(socket)) {
      assertThat(login).isNotNull();
      List<SocketChannel> held = new ArrayList<>();
      try (Selector sentAway = Selector.open()) {
        // Connections are counted in any order. Once the excess one is rejected, all have been
        // counted.
        for (int i = 0; i < 17; i++) {
          held.add(SocketChannel.open(UnixDomainSocketAddress.of(socket)));
          held.getLast().configureBlocking(false).register(sentAway, SelectionKey.OP_READ);
        }
        assertThat(sentAway.select()).isOne();
      }
      assertThat(ask(socket, "60\n").has("token")).isFalse();
      for (SocketChannel each : held) {
        each.close();
      }
      assertThat(isGivenSoon(socket)).isTrue();
    }
  }

  private static boolean isGivenSoon(Path socket) throws IOException {
    long deadline = System.nanoTime() + Duration.ofSeconds(30).toNanos();
    while (System.nanoTime() < deadline) {
      if (ask(socket, "60\n").has("token")) {
        return true;
      }
    }
    return false;
  }

  @Test
  void theSocketOfADaemonThatEndedIsReplacedAndOfOneThatLivesIsNot() throws IOException {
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
      } catch (ConnectException refused) {
        return;
      } catch (IOException backlogIsFull) {
        // The listener still exists.
      }
      LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(10));
    }
    throw new AssertionError(socket + " still has a listener after it was closed");
  }

  @Test
  void aDirectoryInWhichOthersCanWriteIsRefused() throws IOException {
    Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwxrwxrwx"));
    assertThatThrownBy(() -> open(directory.resolve("login")))
        .hasMessageContaining("writable only by that user");
  }

  @Test
  void groupsAreThoseOfTheMachine() {
    assertThat(Groups.has("root", "root")).isTrue();
    assertThat(Groups.has("no-such-group", "root")).isFalse();
    assertThat(Groups.has("root", "no-such-user")).isFalse();
  }
}
