package dev.mosey.deploy;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import dev.mosey.node.gateway.http.WebPage;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.apache.pekko.http.javadsl.model.HttpEntity;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/**
 * Serves the web page with API responses that have the fields and size of a large cluster's,
 * because a test cannot start 500 machines.
 */
final class FakeCluster implements AutoCloseable {
  private static final String API = "/mosey/v1/";

  private final HttpServer server;
  private final WebPage page = new WebPage();
  private final ExecutorService executor = Executors.newVirtualThreadPerTaskExecutor();
  private final List<OutputStream> listeners = new CopyOnWriteArrayList<>();
  private final Map<String, byte[]> responses;
  private final List<String> requests = new CopyOnWriteArrayList<>();
  private final Deque<Object> moves = new ConcurrentLinkedDeque<>();

  FakeCluster(int machines, int taskCount) {
    String now = Instant.now().toString();
    IntStream.range(0, 1000).forEach(i -> moves.add(migrationRecord(i, machines, now)));
    long seconds = Instant.now().getEpochSecond();
    // A home lists running jobs first, and the page requests 1,000.
    List<Object> jobs =
        IntStream.range(0, Math.min(1000, taskCount + 200))
            .mapToObj(i -> i < taskCount ? runningTask(i, machines, now) : pendingJob(i, now))
            .toList();
    responses =
        new ConcurrentHashMap<>(
            Map.of(
                "nodes", itemsJson(machines, FakeCluster::nodeView),
                "processes", itemsJson(taskCount, i -> runningTask(i, machines, now)),
                "jobs",
                    Json.bytes(
                        jobs.size() < taskCount + 200
                            ? Map.of("items", jobs, "next", "more")
                            : Map.of("items", jobs)),
                "history", itemsJson(100, i -> finishedJob(i, now)),
                "whoami", Json.bytes(Map.of("user", "ann")),
                "curves", Json.bytes(loadHistory(seconds, machines, taskCount))));
    try {
      server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    server.createContext("/", this::serveAsset);
    server.createContext(API, this::serveApi);
    server.setExecutor(executor);
    server.start();
  }

  /** Returns the URL to open in a browser. */
  String pageUrl() {
    return "http://127.0.0.1:" + server.getAddress().getPort() + "/#token=t";
  }

  /** Replaces the response for a path below the API's root. */
  void respond(String resource, Object body) {
    responses.put(resource, Json.bytes(body));
  }

  /** Returns how many API requests, as path and query, have matched the regular expression. */
  long countRequests(String regex) {
    return requests.stream().filter(request -> request.matches(regex)).count();
  }

  private static byte[] itemsJson(int count, IntFunction<Object> itemFactory) {
    return Json.bytes(Map.of("items", IntStream.range(0, count).mapToObj(itemFactory).toList()));
  }

  private static Object nodeView(int i) {
    return Json.parse(
        """
        {"address":"10.0.0.1:17355","age_seconds":1.3,"books":{"epoch":"1","home":"n%1$d",
        "opening":"1","store_id":"0b068575f1d362f6"},"cores":16,"http":"http://10.0.0.1:7626",
        "labels":["live"],"load":0.%2$d,"memory_free_mb":21795,"memory_total_mb":24105,
        "mode":"open","name":"n%1$d","pressure":{"cpu":97.72,"memory":1.66,"io":0.66},"running":20,
        "slots":32,"speed":1.0,"state":"up","swap_free_mb":0,"swap_total_mb":0,"waiting":0}
        """
            .formatted(i, i % 10)
            .getBytes(StandardCharsets.UTF_8),
        Map.class);
  }

  static Map<String, Object> job(int i, String state, String now) {
    Map<String, Object> job = new java.util.TreeMap<>();
    job.put("id", "n0." + i);
    job.put("job", "n0." + i);
    job.put("name", "simulation " + i);
    job.put("command", List.of("./simulate", "--steps", "100000", "--seed", Integer.toString(i)));
    job.put("cwd", "/home/ann/work/simulations");
    job.put("home", "n0");
    job.put("kind", "command");
    job.put("move", "live");
    job.put("priority", 50);
    job.put("resources", Map.of("cores", 1.0));
    job.put("restarts", 0);
    job.put("state", state);
    job.put("submitted", now);
    job.put("user", "ann");
    return job;
  }

  private static Object runningTask(int i, int machines, String now) {
    Map<String, Object> job = job(i, "running", now);
    job.put("host", "n" + i % machines);
    job.put("incarnation", 1);
    job.put("lease_seconds", 10.0);
    job.put("started", now);
    job.put("cpu_seconds", 123.45);
    job.put("rss_bytes", 123_456_789);
    return Json.parse(Json.bytes(job), JobView.class).brief();
  }

  private static Object pendingJob(int i, String now) {
    Map<String, Object> job = job(1_000_000 + i, "waiting", now);
    job.put("reason", "no node has free capacity");
    return job;
  }

  private static Object finishedJob(int i, String now) {
    Map<String, Object> job = job(2_000_000 + i, "done", now);
    job.put("ended", now);
    return job;
  }

  private static Object migrationRecord(int i, int machines, String now) {
    return Map.of(
        "at",
        now,
        "id",
        "n0." + i,
        "from",
        "n" + i % machines,
        "to",
        "n" + (i + 1) % machines,
        "outcome",
        "moved",
        "reason",
        "balance",
        "pause_seconds",
        0.2);
  }

  private static Object loadHistory(long now, int machines, int taskCount) {
    List<Long> timestamps = new ArrayList<>();
    List<Double> load = new ArrayList<>();
    List<Integer> running = new ArrayList<>();
    List<Integer> waiting = new ArrayList<>();
    List<Integer> nodes = new ArrayList<>();
    for (int i = 0; i < 1440; i++) {
      timestamps.add(now - 15L * (1440 - i));
      load.add(0.5 + Math.sin(i / 100.0) / 3);
      running.add(taskCount - i % 100);
      waiting.add(i % 300);
      nodes.add(machines);
    }
    return Map.of(
        "at", timestamps, "load", load, "running", running, "waiting", waiting, "nodes", nodes);
  }

  /** Sends an event to all connected pages. */
  void publish(Map<String, Object> event) {
    if (event.get("event").equals("move")) {
      Map<String, Object> migration = new HashMap<>(event);
      migration.put("id", event.get("job"));
      migration.put("outcome", event.get("state"));
      moves.addFirst(migration);
      moves.removeLast();
    }
    String json = new String(Json.bytes(event), StandardCharsets.UTF_8);
    byte[] text = ("data: " + json + "\n\n").getBytes(StandardCharsets.UTF_8);
    listeners.removeIf(listener -> !trySend(listener, text));
  }

  private static boolean trySend(OutputStream listener, byte[] text) {
    try {
      listener.write(text);
      listener.flush();
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  private void serveApi(HttpExchange exchange) throws IOException {
    String resource = exchange.getRequestURI().getPath().substring(API.length());
    requests.add(exchange.getRequestURI().toString().substring(API.length()));
    if (resource.equals("events")) {
      exchange.getResponseHeaders().set("Content-Type", "text/event-stream");
      exchange.sendResponseHeaders(200, 0);
      exchange.getResponseBody().write(": here\n\n".getBytes(StandardCharsets.UTF_8));
      exchange.getResponseBody().flush();
      listeners.add(exchange.getResponseBody());
      return;
    }
    boolean isMovesRequest = resource.equals("moves");
    send(
        exchange,
        "application/json",
        isMovesRequest ? Json.bytes(Map.of("items", moves)) : responses.get(resource));
  }

  /** Serves a static file of the page as a real node does. */
  private void serveAsset(HttpExchange exchange) throws IOException {
    HttpResponse response = page.response(exchange.getRequestURI().getPath(), null);
    response
        .getHeaders()
        .forEach(header -> exchange.getResponseHeaders().set(header.name(), header.value()));
    send(
        exchange,
        response.entity().getContentType().toString(),
        ((HttpEntity.Strict) response.entity()).getData().toArray());
  }

  private static void send(HttpExchange exchange, String type, byte[] body) throws IOException {
    try (exchange) {
      exchange.getResponseHeaders().set("Content-Type", type);
      exchange.sendResponseHeaders(body == null ? 404 : 200, body == null ? -1 : body.length);
      if (body != null) {
        exchange.getResponseBody().write(body);
      }
    }
  }

  @Override
  public void close() {
    server.stop(0);
    executor.close();
  }
}
