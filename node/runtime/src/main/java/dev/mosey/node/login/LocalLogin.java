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
  private static final Duration PATIENCE = Duration.ofSeconds(5);

  /** Keeps one user from locking others out. */
  private static final int EACH_MOST = 16;

  private static final int LINE_MOST = 64;
  private static final long RETRY_MILLIS = 200;
  private static final int BAD_REQUEST = 400;

  /** Creates signed tokens. */
  @FunctionalInterface
  public interface Signer {
    /** Returns a token for the user that expires at the given time. */
    String sign(String user, boolean administrator, Instant until);
  }

  /**
   * The inputs for issuing tokens.
   *
   * @param signer signs the tokens
   * @param administrators the Unix group of administrators
   * @param node this node's name
   * @param url the API URL for programs on this machine
   */
  public record Parts(
      Signer signer, String administrators, String node, String url, InstantSource clock) {}

  private final ServerSocketChannel server;
  private final Parts parts;
  private final Thread listener =
      Thread.ofPlatform().daemon().name("local-login").unstarted(this::serve);
  private final Map<String, Integer> open = new ConcurrentHashMap<>();

  private LocalLogin(ServerSocketChannel server, Parts parts) {
    this.server = server;
    this.parts = parts;
  }

  /**
   * Starts listening, replacing a stale socket file if there is one.
   *
   * @throws IOException with a user-facing message
   */
  public static LocalLogin open(Path socket, Parts parts) throws IOException {
    Path directory = socket.getParent();
    if (!Files.exists(directory)) {
      Files.createDirectories(
          directory,
          PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwxr-xr-x")));
    }
    Set<PosixFilePermission> others = Files.getPosixFilePermissions(directory);
    Object self = Files.getAttribute(Path.of("/proc/self"), "unix:uid");
    if (!self.equals(Files.getAttribute(directory, "unix:uid"))
        || others.contains(PosixFilePermission.GROUP_WRITE)
        || others.contains(PosixFilePermission.OTHERS_WRITE)) {
      throw new IOException(
          "the login socket's directory "
              + directory
              + " must be owned by the daemon's user and writable only by that user");
    }
    if (Files.exists(socket, LinkOption.NOFOLLOW_LINKS) && isAnswered(socket)) {
      throw new IOException("the login socket " + socket + " is in use by another node");
    }
    Files.deleteIfExists(socket);
    ServerSocketChannel server = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
    server.bind(UnixDomainSocketAddress.of(socket));
    Files.setPosixFilePermissions(socket, PosixFilePermissions.fromString("rw-rw-rw-"));
    LocalLogin login = new LocalLogin(server, parts);
    login.listener.start();
    return login;
  }

  private static boolean isAnswered(Path socket) {
    try (SocketChannel channel = SocketChannel.open(UnixDomainSocketAddress.of(socket))) {
      return channel.isConnected();
    } catch (IOException nobody) {
      return false;
    }
  }

  private void serve() {
    while (server.isOpen()) {
      try {
        SocketChannel channel = server.accept();
        Thread.ofVirtual().name("login").start(() -> talk(channel));
      } catch (ClosedChannelException ended) {
        return;
      } catch (IOException failed) {
        LOG.warn("event=login-fails reason=\"{}\"", failed.toString());
        pause();
      }
    }
  }

  private static void pause() {
    try {
      // sleeps because the connection is still pending: without a free descriptor, accept would
      // spin
      Thread.sleep(RETRY_MILLIS);
    } catch (InterruptedException ending) {
      Thread.currentThread().interrupt();
    }
  }

  private void talk(SocketChannel channel) {
    try (channel) {
      String user = channel.getOption(ExtendedSocketOptions.SO_PEERCRED).user().getName();
      try {
        if (open.merge(user, 1, Integer::sum) <= EACH_MOST) {
          CompletableFuture.delayedExecutor(PATIENCE.toMillis(), TimeUnit.MILLISECONDS)
              .execute(() -> close(channel));
          channel.write(ByteBuffer.wrap(Json.bytes(answer(user, line(channel)))));
        }
      } finally {
        open.computeIfPresent(user, (name, count) -> count == 1 ? null : count - 1);
      }
    } catch (IOException | RuntimeException gone) {
      LOG.debug("event=login-broken reason=\"{}\"", gone.toString());
    }
  }

  private static void close(SocketChannel channel) {
    try {
      channel.close();
    } catch (IOException closed) {
      // The connection is being discarded anyway.
    }
  }

  private static String line(SocketChannel channel) throws IOException {
    ByteBuffer line = ByteBuffer.allocate(LINE_MOST);
    while (line.hasRemaining() && channel.read(line) >= 0) {
      if (line.position() > 0 && line.get(line.position() - 1) == '\n') {
        break;
      }
    }
    return new String(line.array(), 0, line.position(), StandardCharsets.US_ASCII).strip();
  }

  private Object answer(String user, String line) {
    long seconds = line.matches("\\d{1,9}") ? Long.parseLong(line) : 0;
    if (seconds < 1 || seconds > Pass.LONGEST.toSeconds()) {
      return Problem.of(
          BAD_REQUEST,
          "bad_request",
          "invalid token lifetime: expected 1 s to " + Pass.LONGEST.toDays() + " days",
          "send the lifetime in seconds on a single line");
    }
    boolean administrator =
        user.equals("root")
            || !parts.administrators().isEmpty() && Groups.has(parts.administrators(), user);
    Instant until = parts.clock().instant().plusSeconds(seconds);
    String token = parts.signer().sign(user, administrator, until);
    LOG.info("event=login user={} administrator={} until={}", user, administrator, until);
    return new Pass(user, administrator, token, until.getEpochSecond(), parts.node(), parts.url());
  }

  @Override
  public void close() {
    try {
      server.close(); // The socket file stays, so that tools know that the node may return.
      listener.join(PATIENCE); // The kernel accepts connections until the listener leaves accept().
    } catch (IOException closed) {
      LOG.debug("event=login-ends reason=\"{}\"", closed.toString());
    } catch (InterruptedException ending) {
      Thread.currentThread().interrupt();
    }
  }
}
