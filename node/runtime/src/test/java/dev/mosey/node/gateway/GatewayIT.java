package dev.mosey.node.gateway;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.node.testcluster.ClusterExtension;
import dev.mosey.node.testcluster.TestCluster;
import dev.mosey.node.testcluster.TestHttp;
import dev.mosey.node.testcluster.TestHttp.Response;
import dev.mosey.node.testcluster.TestNode;
import dev.mosey.testkit.Await;
import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.ExtendWith;

/** Tests the HTTP API of running nodes: health, metrics, events, output and the web page. */
@ExtendWith(ClusterExtension.class)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
final class GatewayIT {
  private static final Duration TIMEOUT = Duration.ofSeconds(60);
  private static TestCluster cluster;

  @BeforeAll
  static void prepare() {
    // A node reports that it is still looking for a cluster only after several join attempts.
    cluster = TestCluster.of("alpha", "beta").slots(2).set("cluster.knock-interval", "200ms");
  }

  @AfterAll
  static void stop() {
    cluster.close();
  }

  private static TestHttp alpha() {
    return cluster.node("alpha").http();
  }

  private static TestHttp beta() {
    return cluster.node("beta").http();
  }

  @Test
  @Order(1)
  void nodeWithoutClusterIsAliveButNotReady() {
    cluster.node("beta").start().awaitLine("event=looking-for-cluster");
    assertThat(beta().get("//alive").status()).isEqualTo(200);
    Response ready = beta().get("//ready");
    assertThat(ready.status()).isEqualTo(503);
    assertThat(ready.headers()).containsEntry("Content-Type", "application/problem+json");
    Response health = beta().get("//health");
    assertThat(health.status()).isEqualTo(503);
    assertThat(health.json().get("problems").findValuesAsText("code"))
        .containsExactly("no_cluster");
    assertThat(beta().get("//metrics").text()).contains("\nmosey_ready 0\n");

    cluster.node("alpha").start();
    cluster.awaitUp(2);
    for (TestNode node : cluster.nodes()) {
      Await.until(
          TIMEOUT, node.name() + " is ready", () -> node.http().get("//ready").status() == 200);
      assertThat(node.http().get("//health").json().get("status").asText()).isEqualTo("ok");
    }
  }

  @Test
  @Order(2)
  void metricsPassPromtoolCheck() throws Exception {
    String id = submit("{\"command\":[\"true\"],\"cwd\":\"/tmp\",\"array\":\"1-3\"}");
    alpha().get("/jobs/" + id + "/wait?timeout=30");
    alpha().get("//nowhere");
    Response metrics = alpha().get("//metrics");

    assertThat(metrics.headers().get("Content-Type")).startsWith("text/plain; version=0.0.4");
    assertThat(metrics.text())
        .contains(
            "\nmosey_ready 1\n",
            "\nmosey_books_open 1\n",
            "\nmosey_tasks{state=\"waiting\"} 0\n",
            "\nmosey_requests_total{entry=\"GET jobs/*/wait\"} 1\n",
            "\nmosey_http_request_duration_seconds_count{entry=\"POST jobs\"} 1\n",
            "\nmosey_task_queue_wait_seconds_count ",
            "\nmosey_migration_downtime_seconds_count 0\n",
            "\njvm_memory_used_bytes{area=\"heap\"} ")
        .doesNotContain("Not described", "_count{entry=\"GET jobs/*/wait\"}");
    assertThat(metrics.text().lines().filter(line -> !line.startsWith("#")))
        .allMatch(line -> line.matches("(mosey|jvm|process)_.*"));

    boolean isInstalled = isOnPath("promtool");
    assumeTrue(isInstalled, "promtool is not installed");
    assertThat(isInstalled).as("promtool is installed").isTrue();
    Path metricsFile = Files.write(cluster.directory().resolve("metrics"), metrics.body());
    Path promtoolOutput = cluster.directory().resolve("promtool");
    Process promtool =
        new ProcessBuilder("promtool", "check", "metrics")
            .redirectInput(metricsFile.toFile())
            .redirectErrorStream(true)
            .redirectOutput(promtoolOutput.toFile())
            .start();
    assertThat(promtool.waitFor()).as(Files.readString(promtoolOutput)).isZero();
    assertThat(promtoolOutput).isEmptyFile();
  }

  private static boolean isOnPath(String program) {
    return Arrays.stream(System.getenv("PATH").split(File.pathSeparator))
        .anyMatch(directory -> Files.isExecutable(Path.of(directory, program)));
  }

  private static String submit(String json) {
    return submit(alpha(), json);
  }

  private static String submit(TestHttp node, String json) {
    Response response = node.post("/jobs", json);
    assertThat(response.status()).as(response.text()).isEqualTo(201);
    return response.json().get("id").asText();
  }

  @Test
  @Order(3)
  void everyNodeReportsStoreIdentityOfAllHomes() {
    for (TestHttp client : new TestHttp[] {alpha(), beta()}) {
      for (String name : new String[] {"alpha", "beta"}) {
        JsonNode books = client.get("/nodes/" + name).json().get("books");
        assertThat(books.get("store_id").asText()).isNotEmpty();
        assertThat(books.get("home").textValue()).isEqualTo(name);
        assertThat(books.get("epoch").textValue())
            .as("a string, as in released versions")
            .isEqualTo("1");
        assertThat(books.get("opening").textValue()).isEqualTo("1");
      }
    }
  }

  @Test
  @Order(4)
  void rewindsOutputFollowerAfterRetryTruncatesOutput() {
    String script = "mkdir ran && echo first && exit 1; echo 'the second, and longer'";
    String directory = cluster.directory().toAbsolutePath().toString();
    String id =
        submit("{\"command\":[\"sh\",\"-c\",\"" + script + "\"],\"cwd\":\"" + directory + "\"}");
    alpha().get("/jobs/" + id + "/wait?timeout=30");
    Response firstOutput = beta().get("/jobs/" + id + "/output?wait=30");
    assertThat(firstOutput.text()).isEqualTo("first\n");
    alpha().post("/jobs/" + id + "/retry", "");
    alpha().get("/jobs/" + id + "/wait?timeout=30");

    String resumePath = "/jobs/" + id + "/output?wait=30&offset=6";
    Response secondOutput =
        beta().get(resumePath + "&seen=" + firstOutput.headers().get("Mosey-Incarnation"));
    assertThat(secondOutput.headers()).containsEntry("Mosey-Offset", "0");
    assertThat(secondOutput.text()).isEqualTo("the second, and longer\n");
    assertThat(
            beta()
                .get(resumePath + "&seen=" + secondOutput.headers().get("Mosey-Incarnation"))
                .text())
        .isEqualTo("the second, and longer\n".substring(6));
  }

  @Test
  @Order(6)
  void explainsPendingJobsOfRemoteHomes() {
    assertThat(alpha().get("/why").json().get("summary").asText()).isEqualTo("no pending tasks");
    String task = "{\"command\":[\"true\"],\"cwd\":\"/tmp\",\"resources\":{\"memory_mb\":1e9}}";
    String id = submit(beta(), task);
    JsonNode explanation = alpha().get("/why").json();
    beta().post("/jobs/" + id + "/cancel", "");
    beta().get("/jobs/" + id + "/wait?timeout=30");
    assertThat(explanation.get("summary").asText())
        .startsWith(
            "1 task pending on beta: "
                + id
                + ": next in the queue; no node can run it (alpha: needs ")
        .endsWith(" MiB)");
    assertThat(explanation.get("nodes").findValuesAsText("cause")).containsOnly("node_unsuitable");
    assertThat(explanation.get("homes").findValuesAsText("id")).containsExactly(id);
    assertThat(explanation.get("nodes").findValuesAsText("node")).containsExactly("alpha", "beta");
  }

  /** Runs before beta has finished jobs, because the limit of a list applies to each home. */
  @Test
  @Order(5)
  void listsTasksOfFinishedArray() {
    String id = submit("{\"command\":[\"true\"],\"cwd\":\"/tmp\",\"array\":\"1-3\"}");
    alpha().get("/jobs/" + id + "/wait?timeout=30");
    Response byIds = beta().get("/jobs?ids=" + id + ".1," + id + ".2," + id + ".3");
    assertThat(byIds.json().get("items").findValuesAsText("id"))
        .containsExactly(id + ".1", id + ".2", id + ".3");
    Response byQuery = beta().get("/jobs?elements=true&ended=true&limit=3&order=newest");
    assertThat(byQuery.json().get("items").findValuesAsText("id"))
        .containsExactlyInAnyOrder(id + ".1", id + ".2", id + ".3");
  }

  @Test
  @Order(7)
  void streamsClusterEventsWithoutGapsAcrossReconnect() {
    String task = "{\"command\":[\"true\"],\"cwd\":\"/tmp\",\"name\":\"<b>\\n\"}";
    String validTask = task.replace("<b>\\n", "<b>");
    assertThat(alpha().post("/jobs", task).status()).isEqualTo(422);
    String lastEventId;
    String firstJobId;
    try (EventWatcher watcher = EventWatcher.of(alpha())) {
      firstJobId = submit(beta(), validTask);
      watcher.awaitJobExit(firstJobId);
      assertThat(watcher.eventTypesOf(firstJobId))
          .containsExactly("job-submitted", "job-started", "job-ended");
      assertThat(watcher.events())
          .allMatch(event ->
              EventWatcher.hasField(event, "name", "<b>")
                  && EventWatcher.hasField(event, "node", "beta"));
      lastEventId = watcher.lastId();
    }
    String localJobId = submit(alpha(), validTask);
    String remoteJobId =
        submit(beta(), "{\"command\":[\"false\"],\"cwd\":\"/tmp\",\"array\":\"2-4:2\"}");
    beta().get("/jobs/" + remoteJobId + "/wait?timeout=30");
    try (EventWatcher watcher = EventWatcher.of(alpha(), lastEventId)) {
      watcher.awaitJobExit(localJobId);
      Await.until(
          TIMEOUT,
          remoteJobId + " has ended",
          () -> watcher.eventTypesOf(remoteJobId).stream().filter("job-ended"::equals).count() == 2,
          watcher.events()::toString);
      assertThat(watcher.eventTypesOf(firstJobId)).isEmpty();
      assertThat(watcher.eventTypesOf(localJobId))
          .containsExactly("job-submitted", "job-started", "job-ended");
      assertThat(watcher.eventTypesOf(remoteJobId)).startsWith("job-submitted", "job-started");
      assertThat(watcher.events())
          .noneMatch(event -> EventWatcher.hasType(event, "reread"))
          .anyMatch(event ->
              EventWatcher.hasField(event, "tasks", "4")
                  && EventWatcher.hasField(event, "state", "failed")
                  && event.get("exit").get("code").asInt() == 1);
    }
  }

  @Test
  @Order(8)
  void eventStreamRequiresToken() {
    for (String authorization : new String[] {"Bearer wrong", "Basic x"}) {
      Response response =
          alpha().send("GET", "/events", null, Map.of("Authorization", authorization));
      assertThat(response.status()).isEqualTo(401);
      assertThat(response.headers()).containsEntry("Content-Type", "application/problem+json");
    }
  }

  @Test
  @Order(9)
  void streamsMembershipAndRereadEvents() {
    try (EventWatcher watcher = EventWatcher.of(alpha())) {
      cluster.node("beta").kill9();
      watcher.await(
          "beta is unreachable",
          event ->
              EventWatcher.hasType(event, "node-away")
                  && EventWatcher.hasField(event, "to", "beta"));
      cluster.node("beta").start();
      cluster.awaitUp(2);
      watcher.await(
          "beta is back",
          event ->
              EventWatcher.hasType(event, "node-up") && EventWatcher.hasField(event, "to", "beta"));
      watcher.await(
          "a reread event for beta",
          event ->
              EventWatcher.hasType(event, "reread")
                  && EventWatcher.hasField(event, "node", "beta"));
      watcher.awaitJobExit(submit(beta(), "{\"command\":[\"true\"],\"cwd\":\"/tmp\"}"));
    }
    try (EventWatcher foreignCursorWatcher = EventWatcher.of(beta(), "alpha-1-17")) {
      foreignCursorWatcher.await("a reread event", event -> EventWatcher.hasType(event, "reread"));
    }
  }

  @Test
  @Order(10)
  void waitReturnsAfterOutputIsCopiedOrReportsCopyFailure() throws Exception {
    Path stdoutFile = cluster.directory().resolve("wanted");
    for (int i = 0; i < 10; i++) {
      String id =
          submit(
              "{\"command\":[\"echo\",\"%d\"],\"cwd\":\"/tmp\",\"stdout_file\":\"%s\"}"
                  .formatted(i, stdoutFile));
      assertThat(beta().get("/jobs/" + id + "/wait?timeout=30").json().has("note")).isFalse();
      assertThat(stdoutFile).hasContent(Integer.toString(i));
    }
    String array =
        submit(
            "{\"command\":[\"true\"],\"cwd\":\"/tmp\",\"array\":\"1-2\",\"stdout_file\":\"%s\"}"
                .formatted(stdoutFile.resolve("out")));
    assertThat(alpha().get("/jobs/" + array + "/wait?timeout=30").json().path("note").asText())
        .contains(array + ".", "cannot copy the output to " + stdoutFile + "/out.");
  }

  @Test
  @Order(11)
  void webPageIsPublicAndUsesOnlyDocumentedRoutes() {
    Response page = alpha().send("GET", "//", null, Map.of("Authorization", "none"));
    assertThat(page.status()).isEqualTo(200);
    assertThat(page.headers().get("Content-Type")).startsWith("text/html");
    assertThat(page.headers().get("Content-Security-Policy")).contains("default-src 'none'");
    assertThat(page.text()).contains("<title>Mosey</title>").doesNotContain("alpha");

    String feed = alpha().send("GET", "//page/feed.js", null, Map.of("Authorization", "-")).text();
    Set<String> requestedPaths =
        Pattern.compile("reader\\(\"(/[a-z/]+)")
            .matcher(feed)
            .results()
            .map(match -> match.group(1))
            .collect(Collectors.toSet());
    assertThat(requestedPaths).contains("/nodes", "/processes", "/moves", "/curves");
    JsonNode documentedPaths = alpha().get("/openapi.json").json().get("paths");
    for (String path : requestedPaths) {
      assertThat(documentedPaths.path("/mosey/v1" + path).has("get")).as(path).isTrue();
      assertThat(alpha().get(path).status()).as(path).isEqualTo(200);
    }
    assertThat(documentedPaths.at("/~1mosey~1v1~1events/get/description").asText())
        .contains("reread");
  }

  @Test
  @Order(12)
  void openApiDescribesRequestAndResponseBodies() {
    JsonNode document = alpha().get("/openapi.json").json();
    assertThat(document.findValuesAsText("$ref"))
        .hasSizeGreaterThan(50)
        .allSatisfy(reference -> {
          assertThat(reference).startsWith("#/components/schemas/");
          assertThat(document.at(reference.substring(1)).isObject()).as(reference).isTrue();
        });
    Set<String> routesWithBody = new TreeSet<>();
    Set<String> nonJsonRoutes = new TreeSet<>();
    for (Map.Entry<String, JsonNode> path : document.get("paths").properties()) {
      for (Map.Entry<String, JsonNode> operation : path.getValue().properties()) {
        String route = operation.getKey() + path.getKey().replace("/mosey/v1/", " ");
        if (operation.getValue().has("requestBody")) {
          routesWithBody.add(route);
        }
        if (operation.getValue().at("/responses").findValue("application/json") == null) {
          nonJsonRoutes.add(route);
        }
      }
    }
    assertThat(routesWithBody)
        .containsExactly(
            "patch tunes",
            "post jobs",
            "post jobs/{id}/cancel",
            "post jobs/{id}/priority",
            "post jobs/{id}/retry",
            "post jobs/{id}/signal",
            "post jobs/{id}/slots",
            "post jobs/{id}/update",
            "post key/rotate",
            "post links",
            "post nodes/{name}/{verb}",
            "post processes/{id}/migrate",
            "put partners/{id}");
    assertThat(nonJsonRoutes)
        .as("streams, files and pages")
        .containsExactly(
            "get blobs/{sha256}",
            "get events",
            "get jobs/{id}/attached",
            "get jobs/{id}/file",
            "get jobs/{id}/output",
            "get jobs/{id}/ports/{port}/{connection}",
            "get openapi.json",
            "get/",
            "get/alive",
            "get/health",
            "get/metrics",
            "get/ready",
            "head blobs/{sha256}",
            "post jobs/{id}/input",
            "post jobs/{id}/ports/{port}/{connection}",
            "put blobs");
  }
}
