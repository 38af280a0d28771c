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
  private static final Duration ANSWER = Duration.ofMillis(500);
  private static final long EVERY_MILLIS = 200;

  private final AuthenticatedClient access;
  private final List<Gap> gaps = new ArrayList<>();
  private final List<Thread> threads = new ArrayList<>();
  private volatile boolean closing;

  /**
   * A period in which a node was not ready.
   *
   * @param from the uptime in seconds at which the node was last ready
   * @param to the uptime at which it was ready again
   */
  record Gap(String node, double from, double to) {
    boolean meets(String other, double begin, double end) {
      return node.equals(other) && from < end && to > begin;
    }
  }

  /** Starts one polling thread per node. */
  ReadinessMonitor(List<ChaosNode> nodes, AuthenticatedClient access) {
    this.access = access;
    for (ChaosNode node : nodes) {
      threads.add(Thread.ofVirtual().name("pulse").start(() -> watch(node)));
    }
  }

  private void watch(ChaosNode node) {
    double ready = LoadGenerator.clock();
    boolean gap = false;
    while (!closing) {
      if (isReady(node)) {
        double now = LoadGenerator.clock();
        if (gap) {
          add(new Gap(node.name(), ready, now));
        }
        ready = now;
        gap = false;
      } else {
        gap = true;
      }
      Chaos.pause(EVERY_MILLIS);
    }
    if (gap) {
      add(new Gap(node.name(), ready, Double.POSITIVE_INFINITY));
    }
  }

  private boolean isReady(ChaosNode node) {
    try {
      HttpRequest.Builder request =
          HttpRequest.newBuilder(URI.create(node.url() + "/ready")).timeout(ANSWER);
      HttpResponse<Void> answer =
          access.client().send(request.build(), HttpResponse.BodyHandlers.discarding());
      return answer.statusCode() == 200;
    } catch (IOException away) {
      return false;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }

  private synchronized void add(Gap gap) {
    gaps.add(gap);
  }

  /** Returns the outages recorded so far. */
  synchronized List<Gap> gaps() {
    return List.copyOf(gaps);
  }

  @Override
  public void close() {
    closing = true;
    try {
      for (Thread thread : threads) {
        thread.join();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
