package dev.mosey.tools;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

/** An HTTP server that stands in for a node: returns stubbed responses and records all requests. */
public final class FakeNode implements AutoCloseable {
  private final HttpServer server;
  private final ExecutorService executor = Executors.newCachedThreadPool();
  private final Map<String, Deque<StubResponse>> responses = new HashMap<>();
  private final Map<String, Runnable> callbacks = new HashMap<>();
  private final List<RecordedRequest> requests = new CopyOnWriteArrayList<>();
  private final Set<InetSocketAddress> clients = ConcurrentHashMap.newKeySet();

  /** A request that the server received. */
  public record RecordedRequest(String line, Map<String, String> headers, String body) {}

  private record StubResponse(
      int status, Map<String, String> headers, byte[] body, boolean disconnects, boolean chunked) {}

  public FakeNode() {
    try {
      server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 50);
    } catch (IOException e) {
      throw new java.io.UncheckedIOException(e);
    }
    server.setExecutor(executor);
    server.createContext("/", this::handle);
    server.start();
  }

  public String url() {
    return "http://127.0.0.1:" + server.getAddress().getPort();
  }

  /**
   * Stubs a response. Several responses for one request are returned in order, and the last one
   * repeats. A request ending in {@code *} matches by prefix.
   */
  public FakeNode on(String request, String json) {
    return on(request, 200, Map.of("Content-Type", "application/json"), json);
  }

  public FakeNode on(String request, int status, String json) {
    return on(request, status, Map.of("Content-Type", "application/json"), json);
  }

  public FakeNode on(String request, int status, Map<String, String> headers, String body) {
    byte[] bytes = body.getBytes(StandardCharsets.UTF_8);
    return add(request, new StubResponse(status, headers, bytes, false, false));
  }

  /** Stubs a chunked response. */
  public FakeNode streamOn(String request, byte[] body) {
    return add(request, new StubResponse(200, Map.of(), body, false, true));
  }

  /** Registers a callback that runs before the response is sent. */
  public synchronized FakeNode beforeResponse(String request, Runnable callback) {
    callbacks.put(request, callback);
    return this;
  }

  /** Makes the server read the request and close the connection without responding. */
  public FakeNode disconnectOn(String request) {
    return add(request, new StubResponse(0, Map.of(), new byte[0], true, false));
  }

  private synchronized FakeNode add(String request, StubResponse response) {
    responses.computeIfAbsent(request, key -> new ArrayDeque<>()).add(response);
    return this;
  }

  public List<RecordedRequest> requests() {
    return Collections.unmodifiableList(requests);
  }

  /** Returns the number of connections on which requests arrived. */
  public int connectionCount() {
    return clients.size();
  }

  /** Returns the received request lines without the API path prefix. */
  public List<String> requestLines() {
    return requests.stream().map(RecordedRequest::line).toList();
  }

  private void handle(HttpExchange exchange) throws IOException {
    try (exchange) {
      clients.add(exchange.getRemoteAddress());
      String target = exchange.getRequestURI().toString().replaceFirst("^/mosey/v1", "");
      String line = exchange.getRequestMethod() + " " + target;
      if (line.startsWith("HEAD /nodes/") && !responses.containsKey(line)) {
        exchange.sendResponseHeaders(200, -1); // Every node in an ID exists, unless stubbed.
        return;
      }
      Map<String, String> headers = new HashMap<>();
      exchange.getRequestHeaders().forEach((name, values) -> headers.put(name, values.getFirst()));
      byte[] body = exchange.getRequestBody().readAllBytes();
      requests.add(new RecordedRequest(line, headers, new String(body, StandardCharsets.UTF_8)));
      callbackFor(line).run();
      StubResponse response = nextResponse(line);
      if (response.disconnects) {
        return;
      }
      response.headers.forEach((name, value) -> exchange.getResponseHeaders().set(name, value));
      boolean empty = response.body.length == 0 || exchange.getRequestMethod().equals("HEAD");
      int length = response.chunked ? 0 : response.body.length; // 0 selects chunked encoding.
      exchange.sendResponseHeaders(response.status, empty ? -1 : length);
      if (!empty) {
        exchange.getResponseBody().write(response.body);
      }
    }
  }

  private synchronized Runnable callbackFor(String line) {
    return callbacks.getOrDefault(line, () -> {});
  }

  private synchronized StubResponse nextResponse(String line) {
    Deque<StubResponse> queue =
        responses.getOrDefault(
            line,
            responses.entrySet().stream()
                .filter(entry -> entry.getKey().endsWith("*"))
                .filter(entry -> line.startsWith(entry.getKey().replace("*", "")))
                .map(Map.Entry::getValue)
                .findFirst()
                .orElse(null));
    if (queue == null) {
      String title = "nothing canned for " + line;
      String problem = "{\"title\":\"" + title + "\",\"status\":404,\"code\":\"not_found\"}";
      return new StubResponse(
          404, Map.of(), problem.getBytes(StandardCharsets.UTF_8), false, false);
    }
    return queue.size() > 1 ? queue.poll() : queue.peek();
  }

  /** Closes all connections and the listening port, so the node becomes unreachable. */
  public void stop() {
    server.stop(0);
  }

  @Override
  public void close() {
    stop();
    executor.shutdownNow();
  }
}
