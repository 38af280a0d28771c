package dev.mosey.tools.run;

import static dev.mosey.tools.run.RunOptions.ATTACH;
import static dev.mosey.tools.run.RunOptions.FORWARD;
import static dev.mosey.tools.run.RunOptions.MOVE;

import dev.mosey.protocol.attach.TcpSocket;
import dev.mosey.protocol.attach.Tunnel;
import dev.mosey.protocol.attach.WindowedTunnel;
import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.client.ChunkedOutput;
import dev.mosey.tools.client.Client;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.Table;
import java.io.IOException;
import java.io.InputStream;
import java.net.BindException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Makes one port of an attached program available on the caller's loopback address. It binds the
 * local port only once the program listens, because the program may run on this machine.
 */
final class PortForward implements AutoCloseable {
  private static final InetAddress LOOPBACK = InetAddress.ofLiteral("127.0.0.1");
  private static final Pattern PORTS = Pattern.compile("(?:([1-9]\\d{0,4}):)?([1-9]\\d{0,4}|auto)");
  private static final int PORT_MAX = 65535;
  private static final int ANY_PORT = 0;
  private static final int BACKLOG = 128;
  private static final long POLL_MILLIS_MIN = 200;
  private static final long POLL_MILLIS_MAX = 2_000;
  private static final Duration IDLE_TIMEOUT = Duration.ofSeconds(30);

  private final CommandContext context;
  private final int localPort;
  private final int jobPort;
  private final Set<String> printedNotes = ConcurrentHashMap.newKeySet();

  /** Interrupting a virtual thread also closes the socket on which it waits. */
  private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();

  private PortForward(CommandContext context, String value) {
    Matcher ports = PORTS.matcher(value);
    boolean isWellFormed = ports.matches();
    this.context = context;
    this.jobPort =
        !isWellFormed || ports.group(2).equals("auto")
            ? ANY_PORT
            : Integer.parseInt(ports.group(2));
    this.localPort =
        !isWellFormed || ports.group(1) == null ? jobPort : Integer.parseInt(ports.group(1));
    if (!isWellFormed || Math.max(jobPort, localPort) > PORT_MAX) {
      throw Failure.usage(
          "invalid value '" + value + "' for --forward: expected PORT, LOCAL:PORT or auto",
          "for example: mosrun --forward auto jupyter lab --no-browser");
    }
  }

  /** Checks the option's values before anything is submitted. */
  static List<PortForward> requested(CommandContext context) {
    List<PortForward> forwards =
        context.arguments().all(FORWARD).stream()
            .distinct()
            .map(value -> new PortForward(context, value))
            .toList();
    if (forwards.isEmpty()) {
      return forwards;
    }
    RunOptions.requireSingleAttachedProgram(context, FORWARD);
    if (RunRequest.isLive(context.arguments().text(MOVE))) {
      throw Failure.usage(
          "--forward cannot be combined with --move " + context.arguments().text(MOVE),
          "open connections cannot migrate");
    }
    // After --attach, the program itself may be using the port.
    if (!context.arguments().has(ATTACH)) {
      forwards.forEach(PortForward::requireFreePort);
    }
    return forwards;
  }

  private void requireFreePort() {
    try {
      new ServerSocket(localPort, BACKLOG, LOOPBACK).close();
    } catch (IOException e) {
      throw Failure.refused(
          "cannot listen on local port " + localPort + ": " + e.getMessage(),
          "choose another with --forward LOCAL:PORT, or use --forward auto");
    }
  }

  void start(String id) {
    threads.execute(() -> {
      try {
        serve(id, awaitListener(id));
      } catch (IOException | Failure e) {
        note("cannot forward a port of " + id + ": " + e.getMessage());
      } catch (InterruptedException closed) {
        Thread.currentThread().interrupt();
      }
    });
  }

  private JsonValue awaitListener(String id) throws InterruptedException {
    for (long delay = POLL_MILLIS_MIN; ; delay = Math.min(delay + delay / 50, POLL_MILLIS_MAX)) {
      List<JsonValue> listeners = listeners(id);
      for (JsonValue listener : listeners) {
        if (jobPort == ANY_PORT || listener.number("port") == jobPort) {
          return listener;
        }
      }
      if (!listeners.isEmpty()) {
        note(
            id
                + " listens on port "
                + listeners.getFirst().text("port")
                + "; still waiting for port "
                + jobPort);
      }
      // sleeps because Linux has no notification of a new listening socket
      Thread.sleep(delay);
    }
  }

  private List<JsonValue> listeners(String id) {
    try (Client client = context.client().copy()) {
      return client.execute(Request.get("/jobs/" + id + "/ports")).json().get("items").items();
    } catch (Failure failure) {
      if (AttachedSession.isTransient(failure)) {
        return List.of();
      }
      throw failure;
    }
  }

  private void serve(String id, JsonValue listener) throws IOException {
    int port = (int) listener.number("port");
    String prefix = "port " + port + " of " + id + " is at 127.0.0.1:";
    if ((localPort == ANY_PORT || localPort == port) && isOnThisMachine(listener)) {
      note(prefix + port);
      return;
    }
    try (ServerSocket server = bind(port)) {
      note(prefix + server.getLocalPort());
      while (true) {
        Socket socket = server.accept();
        threads.execute(
            () -> relay(socket, "/jobs/" + id + "/ports/" + port + "/" + UUID.randomUUID()));
      }
    }
  }

  private static boolean isOnThisMachine(JsonValue listener) throws IOException {
    return TcpSocket.read(TcpSocket.TABLES).stream()
        .filter(socket -> socket.inode() == (long) listener.number("inode"))
        .map(TcpSocket::local)
        .anyMatch(local ->
            local.getPort() == listener.number("port")
                && (local.getAddress().isAnyLocalAddress() || local.getAddress().equals(LOOPBACK)));
  }

  private ServerSocket bind(int port) throws IOException {
    try {
      return new ServerSocket(localPort == ANY_PORT ? port : localPort, BACKLOG, LOOPBACK);
    } catch (BindException e) {
      note(
          "local port "
              + (localPort == ANY_PORT ? port : localPort)
              + " is in use, so links to it lead to another program");
      return new ServerSocket(ANY_PORT, BACKLOG, LOOPBACK);
    }
  }

  private void relay(Socket socket, String path) {
    try (Tunnel tunnel = new WindowedTunnel(socket);
        Client client = context.client().copy()) {
      if (!isFromCaller(socket)) {
        return;
      }
      try (InputStream in = client.openResponseStream(Request.get(path), IDLE_TIMEOUT);
          ChunkedOutput out = client.openRequestStream(Request.post(path).streamed())) {
        try {
          tunnel.relay(in, out);
        } catch (IOException e) {
          out.abort();
        }
      }
    } catch (Failure failure) {
      note(failure.getMessage());
    } catch (IOException e) {
      // The local program sees a reset connection.
    }
  }

  /** Root may connect too, as WSL2's relay does. A closed socket has no reliable owner. */
  private boolean isFromCaller(Socket socket) throws IOException {
    long uid = Integer.toUnsignedLong((int) Files.getAttribute(Path.of("/proc/self"), "unix:uid"));
    // The kernel can skip a row while other connections come and go.
    for (int attempt = 0; attempt < 3; attempt++) {
      for (TcpSocket peer : TcpSocket.read(TcpSocket.TABLES)) {
        if (peer.local().equals(socket.getRemoteSocketAddress())
            && peer.remote().equals(socket.getLocalSocketAddress())) {
          boolean isAllowed = peer.inode() != 0 && (peer.uid() == uid || peer.uid() == 0);
          if (!isAllowed) {
            note(
                peer.inode() == 0
                    ? "dropped a connection that closed before its user was known"
                    : "refused a connection from user ID " + peer.uid());
          }
          return isAllowed;
        }
      }
    }
    return false;
  }

  /** The terminal may be in raw mode. */
  private void note(String text) {
    if (!threads.isShutdown() && printedNotes.add(text)) {
      context
          .caller()
          .err()
          .print(
              Table.printable("mosrun: " + text)
                  + (context.caller().terminal().err() ? "\r\n" : "\n"));
      context.caller().err().flush();
    }
  }

  @Override
  public void close() {
    threads.shutdownNow();
  }
}
