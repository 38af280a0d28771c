package dev.mosey.bench;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.machines.Machine;
import dev.mosey.machines.Shell;
import dev.mosey.machines.Testbed;
import dev.mosey.machines.TestbedException;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;

/** Calls the HTTP API of a running {@link Testbed} on one machine, and measures its startup. */
final class BenchCluster implements AutoCloseable {
  private static final long TIMEOUT_NANOS = 300_000_000_000L;

  private final Testbed testbed;
  private final List<String> nodeNames;
  private final HttpClient client =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
  private final boolean isLiveByDefault;
  final Shell shell;

  /** The duration of the start command, which returns when all nodes are ready. */
  final double startupMillis;

  /** The CPU time that each daemon used during startup. */
  final List<Double> startupCpuMillis;

  /** Starts 1 to 4 nodes with the recommended tunes, and waits until they are ready. */
  BenchCluster(Path distribution, int nodeCount) throws IOException {
    this(distribution, nodeCount, Map.of());
  }

  /** Starts nodes that each report this many cores, whatever the machine has. */
  static BenchCluster withCores(Path distribution, int nodes, int cores) throws IOException {
    String count = Integer.toString(cores);
    return new BenchCluster(
        distribution, nodes, Map.of("MOSD_LOAD_CORES", count, "MOSD_SLOTS", count));
  }

  private BenchCluster(Path distribution, int nodeCount, Map<String, String> settings)
      throws IOException {
    nodeNames = List.of("alpha", "beta", "gamma", "delta").subList(0, nodeCount);
    testbed = new Testbed(distribution, Machine.named(nodeNames), Testbed.Option.ONE_MACHINE);
    testbed.environment().putAll(settings);
    testbed.useSmallSnapshots();
    shell = testbed.shell("alpha");
    long startNanos = System.nanoTime();
    testbed.start();
    startupMillis = (System.nanoTime() - startNanos) / 1e6;
    startupCpuMillis =
        daemons().stream().map(daemon -> ProcessUsage.cpuMillis(List.of(daemon))).toList();
    isLiveByDefault = testbed.setRecommendedTunes().contains("move=live");
    testbed.awaitSnapshots();
  }

  /** Returns the value of {@code --move} that makes a job live, or null if the tune does. */
  String liveMode() {
    return isLiveByDefault ? null : "transparent";
  }

  /** Returns a temporary directory that is deleted with the cluster. */
  Path directory() {
    return testbed.directory();
  }

  List<String> nodeNames() {
    return nodeNames;
  }

  /** Returns the daemon processes, without their descendants. */
  List<ProcessHandle> daemons() {
    return nodeNames.stream().map(testbed::daemon).toList();
  }

  /** Sends a GET request to a node's API and returns the response body. */
  JsonNode get(String node, String path) {
    return send(HttpRequest.newBuilder(uri(node, path)).GET(), node);
  }

  /** Posts JSON to a node's API and returns the response body. */
  JsonNode post(String node, String path, Object body) {
    return send(
        HttpRequest.newBuilder(uri(node, path))
            .POST(HttpRequest.BodyPublishers.ofByteArray(Json.bytes(body)))
            .header("Content-Type", "application/json"),
        node);
  }

  /** Submits an array of no-op commands on the first node, and waits until all have succeeded. */
  void runNoOpArray(int count) {
    Map<String, Object> job = Map.of("command", List.of("true"), "cwd", "/", "array", "1-" + count);
    String id = post("alpha", "jobs", job).path("id").asText();
    await(id, () -> get("alpha", "jobs/" + id).hasNonNull("ended"));
    long doneCount = get("alpha", "jobs/" + id).path("tasks").path("done").asLong();
    if (doneCount != count) {
      throw new TestbedException(doneCount + " of " + count + " tasks were done");
    }
  }

  /** Kills the first node's daemon, and returns the seconds that it then takes to start. */
  double measureRestart() {
    ProcessHandle daemon = daemons().getFirst();
    daemon.destroyForcibly();
    await("the daemon to exit", () -> !daemon.isAlive());
    long startNanos = System.nanoTime();
    shell.run("mosixd", "start");
    return (System.nanoTime() - startNanos) / 1e9;
  }

  /** Polls until the condition holds, or fails on timeout. */
  void await(String description, BooleanSupplier condition) {
    long deadline = System.nanoTime() + TIMEOUT_NANOS;
    while (!condition.getAsBoolean()) {
      if (System.nanoTime() > deadline) {
        throw new TestbedException("timed out waiting for " + description);
      }
      pause(20);
    }
  }

  static void pause(long millis) {
    try {
      // sleeps because callers either wait for time to pass or poll another process
      Thread.sleep(millis);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new TestbedException("interrupted");
    }
  }

  private URI uri(String node, String path) {
    return URI.create(testbed.runFile(node).path("url").asText() + "/mosey/v1/" + path);
  }

  private JsonNode send(HttpRequest.Builder request, String node) {
    try {
      String token = Files.readString(testbed.keyDirectory(node).resolve("token")).strip();
      HttpResponse<String> response =
          client.send(
              request.header("Authorization", "Bearer " + token).build(),
              HttpResponse.BodyHandlers.ofString());
      if (response.statusCode() >= 300) {
        throw new TestbedException(
            node + " answers " + response.statusCode() + ": " + response.body());
      }
      return Json.MAPPER.readTree(response.body());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new TestbedException("interrupted");
    }
  }

  @Override
  public void close() {
    client.close();
    testbed.close();
  }
}
