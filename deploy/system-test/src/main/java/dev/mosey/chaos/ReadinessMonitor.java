package dev.mosey.chaos;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** Polls the readiness of every node and records the outages. */
final class ReadinessMonitor implements AutoCloseable {
  private static final Duration REQUEST_TIMEOUT = Duration.ofMillis(500);
  private static final long POLL_INTERVAL_MILLIS = 200;

  private final AuthenticatedClient authenticatedClient;
  private final List<Outage> outages = new ArrayList<>();
  private final List<Thread> threads = new ArrayList<>();
  private volatile boolean isClosing;

  /**
   * A period in which a node was not ready.
   *
   * @param from the uptime in seconds at which the node was last ready
   * @param to the uptime at which it was ready again
   */
  record Outage(String node, double from, double to) {
    boolean overlaps(String nodeName, double start, double end) {
      return node.equals(nodeName) && from < end && to > start;
    }
  }

  /** Starts one polling thread per node. */
  ReadinessMonitor(List<ChaosNode> nodes, AuthenticatedClient authenticatedClient) {
    this.authenticatedClient = authenticatedClient;
    for (ChaosNode node : nodes) {
      threads.add(Thread.ofVirtual().name("pulse").start(() -> poll(node)));
    }
  }

  private void poll(ChaosNode node) {
    double lastReadyAt = LoadGenerator.uptimeSeconds();
    boolean isDown = false;
    while (!isClosing) {
      if (isReady(node)) {
        double now = LoadGenerator.uptimeSeconds();
        if (isDown) {
          add(new Outage(node.name(), lastReadyAt, now));
        }
        lastReadyAt = now;
        isDown = false;
      } else {
        isDown = true;
      }
      Chaos.pause(POLL_INTERVAL_MILLIS);
    }
    if (isDown) {
      add(new Outage(node.name(), lastReadyAt, Double.POSITIVE_INFINITY));
    }
  }

  private boolean isReady(ChaosNode node) {
    try {
      HttpRequest.Builder request =
          HttpRequest.newBuilder(URI.create(node.url() + "/ready")).timeout(REQUEST_TIMEOUT);
      HttpResponse<Void> response =
          authenticatedClient
              .client()
              .send(request.build(), HttpResponse.BodyHandlers.discarding());
      return response.statusCode() == 200;
    } catch (IOException e) {
      return false;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }

  private synchronized void add(Outage outage) {
    outages.add(outage);
  }

  /** Returns the outages recorded so far. */
  synchronized List<Outage> outages() {
    return List.copyOf(outages);
  }

  @Override
  public void close() {
    isClosing = true;
    try {
      for (Thread thread : threads) {
        thread.join();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
