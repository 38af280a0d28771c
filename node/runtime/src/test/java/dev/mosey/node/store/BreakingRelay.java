package dev.mosey.node.store;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;

/** A TCP proxy for a local server that drops a connection once, at a chosen request. */
final class BreakingRelay implements AutoCloseable {
  private static final InetAddress HERE = InetAddress.getLoopbackAddress();

  private final ServerSocket listener = new ServerSocket(0, 0, HERE);
  private final AtomicInteger requestsLeft;

  /**
   * Requests are numbered from 1 across all connections. Each read from a client counts as one
   * request.
   */
  BreakingRelay(int serverPort, int breakAt) throws IOException {
    requestsLeft = new AtomicInteger(breakAt);
    Thread.startVirtualThread(() -> accept(serverPort));
  }

  int port() {
    return listener.getLocalPort();
  }

  boolean hasBroken() {
    return requestsLeft.get() <= 0;
  }

  private void accept(int serverPort) {
    try {
      while (true) {
        Socket client = listener.accept();
        Socket server = new Socket(HERE, serverPort);
        Thread.startVirtualThread(
            () -> pass(client, server, () -> requestsLeft.decrementAndGet() != 0));
        Thread.startVirtualThread(() -> pass(server, client, () -> true));
      }
    } catch (IOException closed) {
      // The listener was closed at the end of the test.
    }
  }

  private static void pass(Socket from, Socket to, BooleanSupplier goesOn) {
    byte[] piece = new byte[65_536];
    try (from;
        to) {
      to.setTcpNoDelay(true);
      int length = from.getInputStream().read(piece);
      while (length > 0 && goesOn.getAsBoolean()) {
        to.getOutputStream().write(piece, 0, length);
        length = from.getInputStream().read(piece);
      }
    } catch (IOException closed) {
      // The thread for the other direction closed the sockets.
    }
  }

  @Override
  public void close() throws IOException {
    listener.close();
  }
}
