package dev.mosey.node.gateway.doctor;

import java.io.IOException;
import java.net.ServerSocket;
import java.net.SocketTimeoutException;
import java.time.Duration;

/** Listens on a random port during a diagnosis, as a rank of a multi-node job would. */
final class RandomPort {
  private static final Duration LIFETIME = Duration.ofSeconds(30);

  private ServerSocket listener;
  private long deadlineNanos;

  /** Returns the port, or 0 if none can be opened. Every connection is closed at once. */
  synchronized int open() {
    deadlineNanos = System.nanoTime() + LIFETIME.toNanos();
    try {
      if (listener == null) {
        ServerSocket socket = new ServerSocket(0);
        socket.setSoTimeout(1_000);
        listener = socket;
        Thread.ofVirtual().name("doctor-port").start(() -> serve(socket));
      }
      return listener.getLocalPort();
    } catch (IOException e) {
      return 0;
    }
  }

  private void serve(ServerSocket socket) {
    try (socket) {
      while (!expire()) {
        try {
          socket.accept().close();
        } catch (SocketTimeoutException e) {
          // The deadline is checked again.
        }
      }
    } catch (IOException e) {
      synchronized (this) {
        listener = null;
      }
    }
  }

  private synchronized boolean expire() {
    listener = System.nanoTime() < deadlineNanos ? listener : null;
    return listener == null;
  }
}
