package dev.mosey.node.login;

import dev.mosey.protocol.api.Problem;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.key.Pass;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import jdk.net.ExtendedSocketOptions;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Issues personal tokens over a Unix domain socket. A client can get a token only for the user that
 * the kernel reports as the socket's peer. The client sends the token lifetime in seconds on one
 * line, and receives a {@link Pass} or a {@link Problem}.
 */
public final class LocalLogin implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(LocalLogin.class);

  /** A client that sends no request within this time is disconnected. */
  private static final Duration TIMEOUT = Duration.ofSeconds(5);

  /** Keeps one user from locking others out. */
  private static final int CONNECTIONS_PER_USER_MAX = 16;

  private static final int LINE_BYTES_MAX = 64;
  private static final long RETRY_MILLIS = 200;
  private static final int BAD_REQUEST = 400;

  /** Creates signed tokens. */
  @FunctionalInterface
  public interface Signer {
    /** Returns a token for the user that expires at the given time. */
    String sign(String user, boolean isAdministrator, Instant expiresAt);
  }

  /**
   * The inputs for issuing tokens.
   *
   * @param signer signs the tokens
   * @param administrators the Unix group of administrators
   * @param node this node's name
   * @param url the API URL for programs on this machine
   */
  public record Dependencies(
      Signer signer, String administrators, String node, String url, InstantSource clock) {}

  private final ServerSocketChannel server;
  private final Dependencies dependencies;
  private final Thread listener =
      Thread.ofPlatform().daemon().name("local-login").unstarted(this::serve);
  private final Map<String, Integer> connectionsByUser = new ConcurrentHashMap<>();

  private LocalLogin(ServerSocketChannel server, Dependencies dependencies) {
    this.server = server;
    this.dependencies = dependencies;
  }

  /**
   * Starts listening, replacing a stale socket file if there is one.
   *
   * @throws IOException with a user-facing message
   */
  public static LocalLogin open(Path socket, Dependencies dependencies) throws IOException {
    Path directory = socket.getParent();
    if (!Files.exists(directory)) {
      Files.createDirectories(
          directory,
          PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwxr-xr-x")));
    }
    Set<PosixFilePermission> permissions = Files.getPosixFilePermissions(directory);
    Object daemonUid = Files.getAttribute(Path.of("/proc/self"), "unix:uid");
    if (!daemonUid.equals(Files.getAttribute(directory, "unix:uid"))
        || permissions.contains(PosixFilePermission.GROUP_WRITE)
        || permissions.contains(PosixFilePermission.OTHERS_WRITE)) {
      throw new IOException(
          "the login socket's directory "
              + directory
              + " must be owned by the daemon's user and writable only by that user");
    }
    if (Files.exists(socket, LinkOption.NOFOLLOW_LINKS) && hasListener(socket)) {
      throw new IOException("the login socket " + socket + " is in use by another node");
    }
    Files.deleteIfExists(socket);
    ServerSocketChannel server = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
    server.bind(UnixDomainSocketAddress.of(socket));
    Files.setPosixFilePermissions(socket, PosixFilePermissions.fromString("rw-rw-rw-"));
    LocalLogin login = new LocalLogin(server, dependencies);
    login.listener.start();
    return login;
  }

  private static boolean hasListener(Path socket) {
    try (SocketChannel channel = SocketChannel.open(UnixDomainSocketAddress.of(socket))) {
      return channel.isConnected();
    } catch (IOException e) {
      return false;
    }
  }

  private void serve() {
    while (server.isOpen()) {
      try {
        SocketChannel channel = server.accept();
        Thread.ofVirtual().name("login").start(() -> handleConnection(channel));
      } catch (ClosedChannelException e) {
        return;
      } catch (IOException e) {
        LOG.warn("event=login-fails reason=\"{}\"", e.toString());
        pause();
      }
    }
  }

  private static void pause() {
    try {
      // sleeps because the connection is still pending: without a free descriptor, accept would
      // spin
      Thread.sleep(RETRY_MILLIS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void handleConnection(SocketChannel channel) {
    try (channel) {
      String user = channel.getOption(ExtendedSocketOptions.SO_PEERCRED).user().getName();
      try {
        if (connectionsByUser.merge(user, 1, Integer::sum) <= CONNECTIONS_PER_USER_MAX) {
          CompletableFuture.delayedExecutor(TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
              .execute(() -> close(channel));
          channel.write(ByteBuffer.wrap(Json.bytes(issueToken(user, readLine(channel)))));
        }
      } finally {
        connectionsByUser.computeIfPresent(user, (name, count) -> count == 1 ? null : count - 1);
      }
    } catch (IOException | RuntimeException e) {
      LOG.debug("event=login-broken reason=\"{}\"", e.toString());
    }
  }

  private static void close(SocketChannel channel) {
    try {
      channel.close();
    } catch (IOException e) {
      // The connection is being discarded anyway.
    }
  }

  private static String readLine(SocketChannel channel) throws IOException {
    ByteBuffer line = ByteBuffer.allocate(LINE_BYTES_MAX);
    while (line.hasRemaining() && channel.read(line) >= 0) {
      if (line.position() > 0 && line.get(line.position() - 1) == '\n') {
        break;
      }
    }
    return new String(line.array(), 0, line.position(), StandardCharsets.US_ASCII).strip();
  }

  private Object issueToken(String user, String line) {
    long seconds = line.matches("\\d{1,9}") ? Long.parseLong(line) : 0;
    if (seconds < 1 || seconds > Pass.LONGEST.toSeconds()) {
      return Problem.of(
          BAD_REQUEST,
          "bad_request",
          "invalid token lifetime: expected 1 s to " + Pass.LONGEST.toDays() + " days",
          "send the lifetime in seconds on a single line");
    }
    boolean isAdministrator =
        user.equals("root")
            || !dependencies.administrators().isEmpty()
                && Groups.hasMember(dependencies.administrators(), user);
    Instant expiresAt = dependencies.clock().instant().plusSeconds(seconds);
    String token = dependencies.signer().sign(user, isAdministrator, expiresAt);
    LOG.info("event=login user={} administrator={} until={}", user, isAdministrator, expiresAt);
    return new Pass(
        user,
        isAdministrator,
        token,
        expiresAt.getEpochSecond(),
        dependencies.node(),
        dependencies.url());
  }

  @Override
  public void close() {
    try {
      server.close(); // The socket file stays, so that tools know that the node may return.
      listener.join(TIMEOUT); // The kernel accepts connections until the listener leaves accept().
    } catch (IOException e) {
      LOG.debug("event=login-ends reason=\"{}\"", e.toString());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
