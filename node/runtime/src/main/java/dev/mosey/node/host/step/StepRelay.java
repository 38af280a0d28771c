package dev.mosey.node.host.step;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.mosey.node.stream.BlobConnectionPool.Duplex;
import dev.mosey.node.stream.BlobServer;
import dev.mosey.node.stream.StreamConnector;
import dev.mosey.protocol.id.NodeName;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/**
 * Carries srun's requests from the first node of a multi-node task to the agents on its other
 * nodes. Nothing is stored: srun repeats a request until an agent has taken it. All methods block.
 */
public final class StepRelay {
  static final int REQUEST_BYTES_MAX = 4 << 20;

  /** How long a request and an agent wait for each other. */
  private static final long WAIT_MILLIS = 3_000;

  private record Request(String attempt, String text) {}

  private final StreamConnector connector;
  private final List<Request> waiting = new ArrayList<>();

  public StepRelay(StreamConnector connector) {
    this.connector = connector;
  }

  /** Returns true if the attempt's agent on that node has taken the request. */
  boolean send(NodeName node, String attempt, byte[] request) throws IOException {
    try (Duplex connection =
        connector.open(node, BlobServer.STEP + attempt + " " + request.length)) {
      if (connection == null) {
        return false;
      }
      connection.out().write(request);
      connection.out().flush();
      return connection.in().read() == 1;
    }
  }

  /** Serves the connection that {@link #send} has opened on another node. */
  public void serve(String line, InputStream in, OutputStream out)
      throws IOException, InterruptedException {
    String[] fields = line.split(" ", -1);
    out.write("OK\n".getBytes(ISO_8859_1));
    out.flush();
    byte[] bytes = in.readNBytes(Math.min(Integer.parseInt(fields[2]), REQUEST_BYTES_MAX));
    out.write(offer(new Request(fields[1], new String(bytes, ISO_8859_1))) ? 1 : 0);
    out.flush();
  }

  private synchronized boolean offer(Request request) throws InterruptedException {
    waiting.add(request);
    notifyAll();
    await(() -> !waiting.contains(request));
    return !waiting.remove(request);
  }

  /** Returns the next request for the attempt's agent, or no bytes if none arrives in time. */
  synchronized byte[] take(String attempt) throws InterruptedException {
    await(() -> findRequest(attempt).isPresent());
    Optional<Request> request = findRequest(attempt);
    request.ifPresent(waiting::remove);
    notifyAll();
    return request.map(found -> found.text().getBytes(ISO_8859_1)).orElse(new byte[0]);
  }

  private Optional<Request> findRequest(String attempt) {
    return waiting.stream().filter(request -> request.attempt().equals(attempt)).findFirst();
  }

  private synchronized void await(BooleanSupplier condition) throws InterruptedException {
    long deadline = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(WAIT_MILLIS);
    while (!condition.getAsBoolean() && System.nanoTime() < deadline) {
      TimeUnit.NANOSECONDS.timedWait(this, deadline - System.nanoTime());
    }
  }
}
