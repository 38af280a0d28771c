package dev.mosey.tools.client;

import dev.mosey.protocol.key.Pass;
import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.Caller;
import dev.mosey.tools.json.JsonText;
import dev.mosey.tools.json.JsonValue;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import jdk.net.ExtendedSocketOptions;

/**
 * Obtains a token from the local multi-user node for a user who has no cluster key. The node
 * identifies the user by the peer credentials of its Unix socket.
 */
final class Login {
  /** Enough for most commands. Longer ones log in again. */
  private static final Duration USUAL = Duration.ofHours(1);

  private static final Duration LEFT_LEAST = Duration.ofMinutes(5);

  /** A restarting node is expected to listen again within this time. */
  private static final Duration PATIENCE = Duration.ofSeconds(5);

  private static final long PAUSE_MILLIS = 100;

  /** Credentials by socket path. An entry is stale once a new daemon has recreated the socket. */
  private static final Map<Path, Kept> KEPT = new ConcurrentHashMap<>();

  private record Kept(Object file, Pass pass) {}

  private Login() {}

  /** Returns a cached or new credential, or empty if there is no local multi-user node. */
  static Optional<Pass> of(Caller caller) {
    Path socket = socket(caller);
    Kept kept = KEPT.get(socket);
    if (kept != null
        && kept.file().equals(file(socket))
        && kept.pass().until() - LEFT_LEAST.toSeconds() > System.currentTimeMillis() / 1000) {
      return Optional.of(kept.pass());
    }
    return again(caller);
  }

  /** Logs in again and replaces the cached credential. */
  static Optional<Pass> again(Caller caller) {
    Path socket = socket(caller);
    Object file = file(socket);
    Optional<Pass> pass = ask(socket, USUAL);
    pass.ifPresentOrElse(
        given -> KEPT.put(socket, new Kept(file, given)), () -> KEPT.remove(socket));
    return pass;
  }

  /** Returns an uncached credential with the given lifetime, for use outside this process. */
  static Optional<Pass> lasting(Caller caller, Duration life) {
    return ask(socket(caller), life);
  }

  private static Path socket(Caller caller) {
    String set = caller.variable("MOSEY_LOGIN");
    return set == null ? Path.of(Pass.SOCKET) : caller.file(set);
  }

  /** Identifies the socket file, which a node recreates on every start. */
  private static Object file(Path socket) {
    try {
      return Files.getAttribute(socket, "unix:ino") + " " + Files.getLastModifiedTime(socket);
    } catch (IOException none) {
      return "";
    }
  }

  private static Optional<Pass> ask(Path socket, Duration life) {
    long deadline = System.nanoTime() + PATIENCE.toNanos();
    while (Files.exists(socket)) {
      try (SocketChannel channel = SocketChannel.open(UnixDomainSocketAddress.of(socket))) {
        checkRoot(socket, channel);
        channel.write(
            ByteBuffer.wrap((life.toSeconds() + "\n").getBytes(StandardCharsets.US_ASCII)));
        String answer =
            new String(Channels.newInputStream(channel).readAllBytes(), StandardCharsets.UTF_8);
        return Optional.of(pass(answer));
      } catch (IOException nobodyListens) {
        if (System.nanoTime() > deadline || !pause()) {
          return Optional.empty();
        }
      }
    }
    return Optional.empty();
  }

  /**
   * Requires root to own the socket. An impostor could otherwise direct the caller to another node.
   */
  private static void checkRoot(Path socket, SocketChannel channel) throws IOException {
    boolean isRoots = Integer.valueOf(0).equals(Files.getAttribute(socket, "unix:uid"));
    String listener = channel.getOption(ExtendedSocketOptions.SO_PEERCRED).user().getName();
    if (!isRoots || !listener.equals(Files.getOwner(socket).getName())) {
      throw Failure.refused(
          "refusing to log in through " + socket + ": it belongs to " + listener + ", not to root",
          "unset MOSEY_LOGIN, or contact this machine's administrator");
    }
  }

  private static Pass pass(String answer) throws IOException {
    try {
      JsonValue said = JsonText.parse(answer);
      if (said.text("token") == null) {
        throw Failure.refused(
            said.text("title", "the node did not issue a token"), said.text("hint"));
      }
      return new Pass(
          said.text("user", ""),
          said.isTrue("administrator"),
          said.text("token"),
          (long) said.number("until"),
          said.text("node", ""),
          said.text("url", ""));
    } catch (IllegalArgumentException cutOff) {
      throw new IOException("the response was truncated", cutOff);
    }
  }

  private static boolean pause() {
    try {
      // sleeps because there is no notification when the restarted node listens
      Thread.sleep(PAUSE_MILLIS);
      return true;
    } catch (InterruptedException interrupted) {
      Thread.currentThread().interrupt();
      return false;
    }
  }
}
