package dev.mosey.node.host.step;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.mosey.node.stream.LocalSockets;
import dev.mosey.protocol.attach.StepPlanner;
import dev.mosey.protocol.id.NodeName;
import java.io.Closeable;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.nio.channels.Channels;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.UserPrincipal;
import java.time.Duration;
import java.util.Map;
import java.util.ServiceLoader;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import jdk.net.ExtendedSocketOptions;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves the {@link StepPlanner} and the {@link StepRelay} on a Unix domain socket, once this host
 * runs a Slurm job. The planner only transforms its input, so any local user may use it. The relay
 * serves only the owner of an attempt's directory.
 */
public final class StepSocket implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(StepSocket.class);
  private static final String LAUNCH = "launch-1";
  private static final String AGENT = "agent-1";
  private static final int CONNECTIONS_PER_USER_MAX = 16;
  private static final Duration TIMEOUT = Duration.ofSeconds(5);
  private static final Duration RETRY_DELAY = Duration.ofMillis(200);

  private final Path path;
  private final Path guestsDirectory;
  private final StepRelay relay;
  private final Supplier<StepPlanner> plannerLoader;
  private final Map<String, Semaphore> connectionsByUser = new ConcurrentHashMap<>();

  /** Null until the socket is needed. */
  private ServerSocketChannel server;

  /** Uses the planner of the installed tools. */
  public StepSocket(Path path, Path guestsDirectory, StepRelay relay) {
    this(
        path,
        guestsDirectory,
        relay,
        () -> ServiceLoader.load(StepPlanner.class).findFirst().orElse(null));
  }

  StepSocket(
      Path path, Path guestsDirectory, StepRelay relay, Supplier<StepPlanner> plannerLoader) {
    this.guestsDirectory = guestsDirectory;
    this.relay = relay;
    this.path = path;
    this.plannerLoader = plannerLoader;
  }

  /** Starts listening if necessary. After a failure, srun runs the planner in a JVM of its own. */
  public synchronized void open() {
    StepPlanner planner = server == null ? plannerLoader.get() : null;
    if (planner == null) {
      return;
    }
    try {
      ServerSocketChannel channel = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
      server = channel;
      LocalSockets.bind(channel, path);
      Thread.ofVirtual().name("step-planner").start(() -> serve(channel, planner));
    } catch (IOException e) {
      LOG.warn("event=step-socket-failed path={} reason=\"{}\"", path, e.toString());
      close();
    }
  }

  private void serve(ServerSocketChannel listener, StepPlanner planner) {
    while (listener.isOpen()) {
      try {
        SocketChannel channel = listener.accept();
        Thread.ofVirtual().name("step-plan").start(() -> answer(channel, planner));
      } catch (IOException e) {
        // Without a free descriptor, accept would spin.
        LockSupport.parkNanos(RETRY_DELAY.toNanos());
      }
    }
  }

  /** A client that is disconnected without a reply tries again. */
  private void answer(SocketChannel channel, StepPlanner planner) {
    try (channel) {
      UserPrincipal user = channel.getOption(ExtendedSocketOptions.SO_PEERCRED).user();
      Semaphore connections =
          connectionsByUser.computeIfAbsent(
              user.getName(), _ -> new Semaphore(CONNECTIONS_PER_USER_MAX));
      if (!connections.tryAcquire()) {
        return;
      }
      String[] fields;
      try {
        CompletableFuture.delayedExecutor(TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
            .execute(() -> closeQuietly(channel));
        byte[] request = Channels.newInputStream(channel).readNBytes(StepRelay.REQUEST_BYTES_MAX);
        if (request.length == StepRelay.REQUEST_BYTES_MAX) {
          return;
        }
        fields = new String(request, ISO_8859_1).split("\0", 4);
        if (!fields[0].equals(LAUNCH) && !fields[0].equals(AGENT)) {
          Channels.newOutputStream(channel).write(planner.plan(request));
          return;
        }
      } finally {
        connections.release();
      }
      // Every agent keeps a connection open, so these do not count against the limit.
      Channels.newOutputStream(channel).write(relay(fields, user));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } catch (IOException | RuntimeException e) {
      LOG.debug("event=step-plan-failed reason=\"{}\"", e.toString());
    }
  }

  /**
   * The fields are the kind and the attempt; a launch adds the node and the request for its agent.
   */
  private byte[] relay(String[] fields, UserPrincipal user)
      throws IOException, InterruptedException {
    String attempt = fields[1];
    boolean isOwner =
        attempt.matches("[\\w.-]+-\\d+")
            && Files.exists(guestsDirectory.resolve(attempt))
            && Files.getOwner(guestsDirectory.resolve(attempt)).equals(user);
    if (!isOwner) {
      return "refused=1\0end=\0".getBytes(ISO_8859_1);
    }
    if (fields[0].equals(AGENT)) {
      return relay.take(attempt);
    }
    boolean isDelivered =
        relay.send(NodeName.of(fields[2]), attempt, fields[3].getBytes(ISO_8859_1));
    return (isDelivered ? "delivered=1\0end=\0" : "").getBytes(ISO_8859_1);
  }

  private static void closeQuietly(Closeable channel) {
    try {
      channel.close();
    } catch (IOException e) {
      // The channel is being discarded anyway.
    }
  }

  /** Leaves the socket's file, so that srun waits for a restarting daemon. */
  @Override
  public synchronized void close() {
    if (server != null) {
      closeQuietly(server);
      server = null;
    }
  }
}
