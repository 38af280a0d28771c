package dev.mosey.bench;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.Arrays;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.FutureTask;
import java.util.concurrent.locks.LockSupport;

/** Forwards TCP connections and delays each direction, because not every kernel has netem. */
final class DelayProxy implements AutoCloseable {
  private static final int BUFFER_BYTES = 256 << 10;
  private static final int QUEUED_BUFFERS_MAX = 64;

  /** An empty packet is the end of the stream. */
  private record Packet(byte[] bytes, long dueNanos) {}

  private final ServerSocket serverSocket = new ServerSocket();
  private final InetSocketAddress target;
  private final long oneWayNanos;

  DelayProxy(InetSocketAddress address, InetSocketAddress target, Duration roundTrip)
      throws IOException {
    this.target = target;
    this.oneWayNanos = roundTrip.toNanos() / 2;
    serverSocket.bind(address);
    runInBackground(this::accept);
  }

  private static void runInBackground(Callable<Void> work) {
    Thread.ofPlatform().daemon().start(new FutureTask<>(work));
  }

  private Void accept() throws IOException {
    while (true) {
      Socket client = serverSocket.accept();
      try {
        Socket server = new Socket(target.getAddress(), target.getPort());
        forward(client, server);
        forward(server, client);
      } catch (IOException targetIsDown) {
        client.close();
      }
    }
  }

  private void forward(Socket from, Socket to) throws IOException {
    to.setTcpNoDelay(true);
    BlockingQueue<Packet> queue = new ArrayBlockingQueue<>(QUEUED_BUFFERS_MAX);
    runInBackground(() -> receive(from, queue));
    runInBackground(() -> deliver(queue, to));
  }

  private Void receive(Socket from, BlockingQueue<Packet> queue)
      throws IOException, InterruptedException {
    byte[] buffer = new byte[BUFFER_BYTES];
    try {
      for (int count; (count = from.getInputStream().read(buffer)) > 0; ) {
        queue.put(new Packet(Arrays.copyOf(buffer, count), System.nanoTime() + oneWayNanos));
      }
    } finally {
      queue.put(new Packet(new byte[0], 0));
    }
    return null;
  }

  private static Void deliver(BlockingQueue<Packet> queue, Socket to)
      throws IOException, InterruptedException {
    try (to) {
      for (Packet packet = queue.take(); packet.bytes().length > 0; packet = queue.take()) {
        while (System.nanoTime() < packet.dueNanos()) {
          LockSupport.parkNanos(packet.dueNanos() - System.nanoTime());
        }
        to.getOutputStream().write(packet.bytes());
      }
    }
    return null;
  }

  @Override
  public void close() throws IOException {
    serverSocket.close();
  }
}
