package dev.mosey.node.store;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;

/** A TCP proxy for a local server that drops a connection once, at a chosen request. */
public final class DisconnectingProxy implements AutoCloseable {
  private static final InetAddress LOOPBACK = InetAddress.getLoopbackAddress();

  private final ServerSocket listener = new ServerSocket(0, 0, LOOPBACK);
  private final AtomicInteger remainingRequests;

  /**
   * Requests are numbered from 1 across all connections. Each read from a client counts as one
   * request.
   */
  public DisconnectingProxy(int serverPort, int disconnectAtRequest) throws IOException {
    remainingRequests = new AtomicInteger(disconnectAtRequest);
    Thread.startVirtualThread(() -> accept(serverPort));
  }

  public int port() {
    return listener.getLocalPort();
  }

  public boolean hasDisconnected() {
    return remainingRequests.get() <= 0;
  }

  private void accept(int serverPort) {
    try {
      while (true) {
        Socket client = listener.accept();
        Socket server = new Socket(LOOPBACK, serverPort);
        Thread.startVirtualThread(
            () -> forward(client, server, () -> remainingRequests.decrementAndGet() != 0));
        Thread.startVirtualThread(() -> forward(server, client, () -> true));
      }
    } catch (IOException e) {
      // The listener was closed at the end of the test.
    }
  }

  private static void forward(Socket from, Socket to, BooleanSupplier shouldForward) {
    byte[] buffer = new byte[65_536];
    try (from;
        to) {
      to.setTcpNoDelay(true);
      int length = from.getInputStream().read(buffer);
      while (length > 0 && shouldForward.getAsBoolean()) {
        to.getOutputStream().write(buffer, 0, length);
        length = from.getInputStream().read(buffer);
      }
    } catch (IOException e) {
      // The thread for the other direction closed the sockets.
    }
  }

  @Override
  public void close() throws IOException {
    listener.close();
  }
}
