package dev.mosey.tools.client;

import dev.mosey.protocol.key.Pass;
import dev.mosey.protocol.key.RunNote;
import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.caller.Caller;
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
  private static final Duration DEFAULT_LIFETIME = Duration.ofHours(1);

  private static final Duration REMAINING_LIFETIME_MIN = Duration.ofMinutes(5);

  /** How long to wait for a node that has not announced a restart. */
  private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(5);

  private static final long RETRY_DELAY_MILLIS = 100;

  /** Credentials by socket path. An entry is stale once a new daemon has recreated the socket. */
  private static final Map<Path, CacheEntry> CACHE = new ConcurrentHashMap<>();

  private record CacheEntry(Object socketIdentity, Pass credential) {}

  private Login() {}

  /** Returns a cached or new credential, or empty if there is no local multi-user node. */
  static Optional<Pass> of(Caller caller) {
    Path socket = socketPath(caller);
    CacheEntry entry = CACHE.get(socket);
    if (entry != null
        && entry.socketIdentity().equals(socketIdentity(socket))
        && entry.credential().until() - REMAINING_LIFETIME_MIN.toSeconds()
            > System.currentTimeMillis() / 1000) {
      return Optional.of(entry.credential());
    }
    return renew(caller);
  }

  /** Logs in again and replaces the cached credential. */
  static Optional<Pass> renew(Caller caller) {
    Path socket = socketPath(caller);
    Object socketIdentity = socketIdentity(socket);
    Optional<Pass> credential = requestCredential(caller, DEFAULT_LIFETIME);
    credential.ifPresentOrElse(
        newCredential -> CACHE.put(socket, new CacheEntry(socketIdentity, newCredential)),
        () -> CACHE.remove(socket));
    return credential;
  }

  /** Returns an uncached credential with the given lifetime, for use outside this process. */
  static Optional<Pass> withLifetime(Caller caller, Duration lifetime) {
    return requestCredential(caller, lifetime);
  }

  static boolean isRestarting(Caller caller) {
    return PlannedRestart.isAwaited(
        caller, Path.of(socketPath(caller) + RunNote.RESTARTING_SUFFIX));
  }

  private static Path socketPath(Caller caller) {
    String configuredPath = caller.variable("MOSEY_LOGIN");
    return configuredPath == null ? Path.of(Pass.SOCKET) : caller.resolveFile(configuredPath);
  }

  /** Identifies the socket file, which a node recreates on every start. */
  private static Object socketIdentity(Path socket) {
    try {
      return Files.getAttribute(socket, "unix:ino") + " " + Files.getLastModifiedTime(socket);
    } catch (IOException e) {
      return "";
    }
  }

  private static Optional<Pass> requestCredential(Caller caller, Duration lifetime) {
    Path socket = socketPath(caller);
    long deadline = System.nanoTime() + CONNECT_TIMEOUT.toNanos();
    while (Files.exists(socket) || isRestarting(caller)) {
      try (SocketChannel channel = SocketChannel.open(UnixDomainSocketAddress.of(socket))) {
        checkRoot(socket, channel);
        channel.write(
            ByteBuffer.wrap((lifetime.toSeconds() + "\n").getBytes(StandardCharsets.US_ASCII)));
        String response =
            new String(Channels.newInputStream(channel).readAllBytes(), StandardCharsets.UTF_8);
        return Optional.of(parseCredential(response));
      } catch (IOException e) {
        if ((System.nanoTime() > deadline && !isRestarting(caller)) || !pause()) {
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
    Object owner = Files.getAttribute(socket, "unix:uid");
    // A job's user namespace shows root and all other users under one ID. That ID is trusted only
    // at the default path, which only root can create.
    boolean isOwnedByRoot =
        owner.equals(0)
            || (socket.equals(Path.of(Pass.SOCKET))
                && owner.equals(Files.getAttribute(Path.of("/run"), "unix:uid")));
    String peerUser = channel.getOption(ExtendedSocketOptions.SO_PEERCRED).user().getName();
    if (!isOwnedByRoot || !peerUser.equals(Files.getOwner(socket).getName())) {
      throw Failure.refused(
          "refusing to log in through " + socket + ": it belongs to " + peerUser + ", not to root",
          "unset MOSEY_LOGIN, or contact this machine's administrator");
    }
  }

  private static Pass parseCredential(String response) throws IOException {
    try {
      JsonValue json = JsonText.parse(response);
      if (json.text("token") == null) {
        throw Failure.refused(
            json.text("title", "the node did not issue a token"), json.text("hint"));
      }
      return new Pass(
          json.text("user", ""),
          json.isTrue("administrator"),
          json.text("token"),
          (long) json.number("until"),
          json.text("node", ""),
          json.text("url", ""));
    } catch (IllegalArgumentException e) {
      throw new IOException("the response was truncated", e);
    }
  }

  private static boolean pause() {
    try {
      // sleeps because there is no notification when the restarted node listens
      Thread.sleep(RETRY_DELAY_MILLIS);
      return true;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }
}
