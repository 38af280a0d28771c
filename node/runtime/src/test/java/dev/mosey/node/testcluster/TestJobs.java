package dev.mosey.node.testcluster;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.testkit.Await;
import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;
import java.util.stream.IntStream;

/** Submits jobs to one node, and queries and controls jobs of any home through that node. */
public final class TestJobs {
  private static final Duration TIMEOUT = Duration.ofSeconds(60);
  private static final Set<String> FINAL_STATES = Set.of("done", "failed", "cancelled", "lost");

  private final TestNode node;
  private final TestHttp http;

  TestJobs(TestNode node) {
    this.node = node;
    this.http = node.http();
  }

  /** Submits a job and returns its id. */
  public String submit(JobRequestBuilder request) {
    String id = expectStatus(201, http.post("/jobs", request.json())).path("id").asText();
    node.submittedIds().add(id);
    return id;
  }

  /** Returns a job or task as this node reports it. */
  public JsonNode show(String id) {
    return expectStatus(200, http.get("/jobs/" + id));
  }

  /** Returns the host of each array task from 1 to {@code tasks}. */
  public Map<Integer, String> hosts(String id, int tasks) {
    Map<Integer, String> hosts = new TreeMap<>();
    IntStream.rangeClosed(1, tasks)
        .forEach(task -> hosts.put(task, show(id + "." + task).path("host").asText()));
    return hosts;
  }

  /** Waits until the job satisfies the condition, and returns the job. */
  public JsonNode await(String id, String description, Predicate<JsonNode> condition) {
    AtomicReference<JsonNode> lastResponse = new AtomicReference<>();
    Await.until(
        TIMEOUT,
        id + " " + description + ", according to " + node.name(),
        () -> {
          TestHttp.Response response = http.get("/jobs/" + id);
          lastResponse.set(response.json());
          return response.status() == 200 && condition.test(response.json());
        },
        () -> String.valueOf(lastResponse.get()));
    return lastResponse.get();
  }

  /** Waits until the task is running, and returns its host. */
  public String awaitRunning(String id) {
    return await(id, "runs", job -> job.path("state").asText().equals("running"))
        .path("host")
        .asText();
  }

  /** Waits until exactly this many tasks of the array are running. */
  public void awaitRunning(String id, int tasks) {
    await(
        id,
        tasks + " tasks are running",
        job -> job.path("tasks").path("running").asInt() == tasks);
  }

  /** Waits until the job reaches a final state, and returns the job. */
  public JsonNode awaitFinished(String id) {
    return await(id, "finishes", job -> FINAL_STATES.contains(job.path("state").asText()));
  }

  /** Returns all of the task's stdout that the home has stored. */
  public String output(String id) {
    ByteArrayOutputStream output = new ByteArrayOutputStream();
    while (true) {
      TestHttp.Response chunk = http.get("/jobs/" + id + "/output?offset=" + output.size());
      expectStatus(200, chunk);
      if (chunk.body().length == 0) {
        return output.toString(StandardCharsets.UTF_8);
      }
      output.writeBytes(chunk.body());
    }
  }

  /** Requests a manual migration and returns the response without checking its status. */
  public TestHttp.Response migrate(String id, String target) {
    return http.post("/processes/" + id + "/migrate", "{\"target\":\"" + target + "\"}");
  }

  /** Cancels the job and waits until it has finished. */
  public void cancel(String id) {
    expectStatus(200, http.send("DELETE", "/jobs/" + id, null, Map.of()));
    awaitFinished(id);
  }

  /** Releases a held job. */
  public void release(String id) {
    expectStatus(200, http.send("POST", "/jobs/" + id + "/release", null, Map.of()));
  }

  /** Starts the job immediately, regardless of load. */
  public void startNow(String id) {
    expectStatus(200, http.send("POST", "/jobs/" + id + "/run", null, Map.of()));
  }

  /** Runs a node command such as {@code drain}, {@code expel} or {@code block}. */
  public JsonNode controlNode(String nodeName, String command) {
    return expectStatus(
        200, http.send("POST", "/nodes/" + nodeName + "/" + command, null, Map.of()));
  }

  /** Drains a node, waiting until the deadline for tasks that cannot migrate. */
  public JsonNode drain(String nodeName, int deadlineSeconds) {
    String json = "{\"deadline_seconds\":" + deadlineSeconds + "}";
    return expectStatus(200, http.post("/nodes/" + nodeName + "/drain", json));
  }

  /** Returns one page of a list such as {@code /jobs}. */
  public JsonNode list(String path) {
    return expectStatus(200, http.get(path));
  }

  /** Returns the ids of the items in a page. */
  public static List<String> ids(JsonNode page) {
    return page.path("items").valueStream().map(item -> item.path("id").asText()).toList();
  }

  /** Returns the value that a tune has on this node. */
  public String tuneValue(String name) {
    return list("/tunes")
        .path("items")
        .valueStream()
        .filter(tune -> tune.path("name").asText().equals(name))
        .findFirst()
        .orElseThrow()
        .path("value")
        .asText();
  }

  /** Sets a tune for the whole cluster. */
  public void tune(String name, String value) {
    String json = "{\"" + name + "\":\"" + value + "\"}";
    byte[] body = json.getBytes(StandardCharsets.UTF_8);
    expectStatus(200, http.send("PATCH", "/tunes", body, Map.of()));
  }

  private JsonNode expectStatus(int status, TestHttp.Response response) {
    if (response.status() != status) {
      throw new AssertionError(
          node.name() + " answered " + response.status() + ": " + response.text());
    }
    return response.json();
  }
}
