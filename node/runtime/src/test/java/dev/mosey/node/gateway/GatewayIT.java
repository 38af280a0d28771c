package dev.mosey.node.gateway;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.node.testcluster.Await;
import dev.mosey.node.testcluster.ClusterLogs;
import dev.mosey.node.testcluster.TestCluster;
import dev.mosey.node.testcluster.TestHttp;
import dev.mosey.node.testcluster.TestHttp.Answer;
import dev.mosey.node.testcluster.TestNode;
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
@ExtendWith(ClusterLogs.class)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
final class GatewayIT {
  private static final Duration PATIENCE = Duration.ofSeconds(60);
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
  void aNodeWithoutAClusterIsAliveButNotReady() {
    cluster.node("beta").start().awaitLine("event=looking-for-cluster");
    assertThat(beta().get("//alive").status()).isEqualTo(200);
    Answer ready = beta().get("//ready");
    assertThat(ready.status()).isEqualTo(503);
    assertThat(ready.headers()).containsEntry("Content-Type", "application/problem+json");
    Answer health = beta().get("//health");
    assertThat(health.status()).isEqualTo(503);
    assertThat(health.json().get("problems").findValuesAsText("code"))
        .containsExactly("no_cluster");
    assertThat(beta().get("//metrics").text()).contains("\nmosey_ready 0\n");

    cluster.node("alpha").start();
    cluster.awaitUp(2);
    for (TestNode node : cluster.nodes()) {
      Await.until(
          PATIENCE, node.name() + " is ready", () -> node.http().get("//ready").status() == 200);
      assertThat(node.http().get("//health").json().get("status").asText()).isEqualTo("ok");
    }
  }

  @Test
  @Order(2)
  void promtoolAcceptsTheMetricsOfARunningNode() throws Exception {
    String id = submit("{\"command\":[\"true\"],\"cwd\":\"/tmp\",\"array\":\"1-3\"}");
    alpha().get("/jobs/" + id + "/wait?timeout=30");
    alpha().get("//nowhere");
    Answer metrics = alpha().get("//metrics");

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

    boolean there = isOnPath("promtool");
    assumeTrue(there || System.getenv("MOSEY_NO_SKIP") != null, "promtool is not installed");
    assertThat(there).as("promtool is installed").isTrue();
    Path text = Files.write(cluster.directory().resolve("metrics"), metrics.body());
    Path said = cluster.directory().resolve("promtool");
    Process promtool =
        new ProcessBuilder("promtool", "check", "metrics")
            .redirectInput(text.toFile())
            .redirectErrorStream(true)
            .redirectOutput(said.toFile())
            .start();
    assertThat(promtool.waitFor()).as(Files.readString(said)).isZero();
    assertThat(said).isEmptyFile();
  }

  private static boolean isOnPath(String program) {
    return Arrays.stream(System.getenv("PATH").split(File.pathSeparator))
        .anyMatch(directory -> Files.isExecutable(Path.of(directory, program)));
  }

  private static String submit(String json) {
    return submit(alpha(), json);
  }

  private static String submit(TestHttp node, String json) {
    Answer answer = node.post("/jobs", json);
    assertThat(answer.status()).as(answer.text()).isEqualTo(201);
    return answer.json().get("id").asText();
  }

  @Test
  @Order(3)
  void everyNodeKnowsItsOwnBooksAndThoseOfOthers() {
    for (TestHttp asked : new TestHttp[] {alpha(), beta()}) {
      for (String name : new String[] {"alpha", "beta"}) {
        JsonNode books = asked.get("/nodes/" + name).json().get("books");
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
  @Order(3)
  void whoFollowsOutputIsSetBackWhereItWasCutEvenIfItHasGrownSince() {
    String script = "mkdir ran && echo first && exit 1; echo 'the second, and longer'";
    String directory = cluster.directory().toAbsolutePath().toString();
    String id =
        submit("{\"command\":[\"sh\",\"-c\",\"" + script + "\"],\"cwd\":\"" + directory + "\"}");
    alpha().get("/jobs/" + id + "/wait?timeout=30");
    Answer first = beta().get("/jobs/" + id + "/output?wait=30");
    assertThat(first.text()).isEqualTo("first\n");
    alpha().post("/jobs/" + id + "/retry", "");
    alpha().get("/jobs/" + id + "/wait?timeout=30");

    String rest = "/jobs/" + id + "/output?wait=30&offset=6";
    Answer again = beta().get(rest + "&seen=" + first.headers().get("Mosey-Incarnation"));
    assertThat(again.headers()).containsEntry("Mosey-Offset", "0");
    assertThat(again.text()).isEqualTo("the second, and longer\n");
    assertThat(beta().get(rest + "&seen=" + again.headers().get("Mosey-Incarnation")).text())
        .isEqualTo("the second, and longer\n".substring(6));
  }

  @Test
  @Order(4)
  void whyTheQueueStandsIsSaidOfOtherHomesToo() {
    assertThat(alpha().get("/why").json().get("summary").asText()).isEqualTo("no pending tasks");
    String task = "{\"command\":[\"true\"],\"cwd\":\"/tmp\",\"resources\":{\"memory_mb\":1e9}}";
    String id = submit(beta(), task);
    JsonNode why = alpha().get("/why").json();
    beta().post("/jobs/" + id + "/cancel", "");
    beta().get("/jobs/" + id + "/wait?timeout=30");
    assertThat(why.get("summary").asText())
        .startsWith(
            "1 task pending on beta: "
                + id
                + ": next in the queue; no node can run it (alpha: needs ")
        .endsWith(" MiB)");
    assertThat(why.get("nodes").findValuesAsText("cause")).containsOnly("node_unsuitable");
    assertThat(why.get("homes").findValuesAsText("id")).containsExactly(id);
    assertThat(why.get("nodes").findValuesAsText("node")).containsExactly("alpha", "beta");
  }

  @Test
  @Order(4)
  void theElementsOfAnEndedArrayAreListed() {
    String id = submit("{\"command\":[\"true\"],\"cwd\":\"/tmp\",\"array\":\"1-3\"}");
    alpha().get("/jobs/" + id + "/wait?timeout=30");
    Answer named = beta().get("/jobs?ids=" + id + ".1," + id + ".2," + id + ".3");
    assertThat(named.json().get("items").findValuesAsText("id"))
        .containsExactly(id + ".1", id + ".2", id + ".3");
    Answer queried = beta().get("/jobs?elements=true&ended=true&limit=3&order=newest");
    assertThat(queried.json().get("items").findValuesAsText("id"))
        .containsExactlyInAnyOrder(id + ".1", id + ".2", id + ".3");
  }

  @Test
  @Order(5)
  void aClientFollowsTheWholeClusterAndMissesNothingWhenItComesBack() {
    String task = "{\"command\":[\"true\"],\"cwd\":\"/tmp\",\"name\":\"<b>\\n\"}";
    String plain = task.replace("<b>\\n", "<b>");
    assertThat(alpha().post("/jobs", task).status()).isEqualTo(422);
    String seen;
    String first;
    try (Watcher watcher = Watcher.of(alpha())) {
      first = submit(beta(), plain);
      watcher.awaitEnd(first);
      assertThat(watcher.of(first)).containsExactly("job-submitted", "job-started", "job-ended");
      assertThat(watcher.events())
          .allMatch(event -> Watcher.is(event, "name", "<b>") && Watcher.is(event, "node", "beta"));
      seen = watcher.lastId();
    }
    String here = submit(alpha(), plain);
    String there = submit(beta(), "{\"command\":[\"false\"],\"cwd\":\"/tmp\",\"array\":\"2-4:2\"}");
    beta().get("/jobs/" + there + "/wait?timeout=30");
    try (Watcher watcher = Watcher.of(alpha(), seen)) {
      watcher.awaitEnd(here);
      Await.until(
          PATIENCE,
          there + " has ended",
          () -> watcher.of(there).stream().filter("job-ended"::equals).count() == 2,
          watcher.events()::toString);
      assertThat(watcher.of(first)).isEmpty();
      assertThat(watcher.of(here)).containsExactly("job-submitted", "job-started", "job-ended");
      assertThat(watcher.of(there)).startsWith("job-submitted", "job-started");
      assertThat(watcher.events())
          .noneMatch(event -> Watcher.is(event, "reread"))
          .anyMatch(
              event ->
                  Watcher.is(event, "tasks", "4")
                      && Watcher.is(event, "state", "failed")
                      && event.get("exit").get("code").asInt() == 1);
    }
  }

  @Test
  @Order(6)
  void nobodyFollowsWithoutTheToken() {
    for (String given : new String[] {"Bearer wrong", "Basic x"}) {
      Answer refused = alpha().send("GET", "/events", null, Map.of("Authorization", given));
      assertThat(refused.status()).isEqualTo(401);
      assertThat(refused.headers()).containsEntry("Content-Type", "application/problem+json");
    }
  }

  @Test
  @Order(7)
  void aWatcherSeesNodesComeAndGoAndIsToldToReadAgain() {
    try (Watcher watcher = Watcher.of(alpha())) {
      cluster.node("beta").kill9();
      watcher.await(
          "beta is unreachable",
          event -> Watcher.is(event, "node-away") && Watcher.is(event, "to", "beta"));
      cluster.node("beta").start();
      cluster.awaitUp(2);
      watcher.await(
          "beta is back", event -> Watcher.is(event, "node-up") && Watcher.is(event, "to", "beta"));
      watcher.await(
          "a reread event for beta",
          event -> Watcher.is(event, "reread") && Watcher.is(event, "node", "beta"));
      watcher.awaitEnd(submit(beta(), "{\"command\":[\"true\"],\"cwd\":\"/tmp\"}"));
    }
    try (Watcher stranger = Watcher.of(beta(), "alpha-1-17")) {
      stranger.await("a reread event", event -> Watcher.is(event, "reread"));
    }
  }

  @Test
  @Order(8)
  void whoWaitsFindsTheOutputWhereItWasWantedOrIsToldWhyNot() throws Exception {
    Path wanted = cluster.directory().resolve("wanted");
    for (int i = 0; i < 10; i++) {
      String id =
          submit(
              "{\"command\":[\"echo\",\"%d\"],\"cwd\":\"/tmp\",\"stdout_file\":\"%s\"}"
                  .formatted(i, wanted));
      assertThat(beta().get("/jobs/" + id + "/wait?timeout=30").json().has("note")).isFalse();
      assertThat(wanted).hasContent(Integer.toString(i));
    }
    String array =
        submit(
            "{\"command\":[\"true\"],\"cwd\":\"/tmp\",\"array\":\"1-2\",\"stdout_file\":\"%s\"}"
                .formatted(wanted.resolve("out")));
    assertThat(alpha().get("/jobs/" + array + "/wait?timeout=30").json().path("note").asText())
        .contains(array + ".", "cannot copy the output to " + wanted + "/out.");
  }

  @Test
  @Order(9)
  void thePageIsServedToAnybodyAndAsksOnlyWhatIsDocumented() {
    Answer page = alpha().send("GET", "//", null, Map.of("Authorization", "none"));
    assertThat(page.status()).isEqualTo(200);
    assertThat(page.headers().get("Content-Type")).startsWith("text/html");
    assertThat(page.headers().get("Content-Security-Policy")).contains("default-src 'none'");
    assertThat(page.text()).contains("<title>Mosey</title>").doesNotContain("alpha");

    String feed = alpha().send("GET", "//page/feed.js", null, Map.of("Authorization", "-")).text();
    Set<String> asked =
        Pattern.compile("reader\\(\"(/[a-z/]+)")
            .matcher(feed)
            .results()
            .map(found -> found.group(1))
            .collect(Collectors.toSet());
    assertThat(asked).contains("/nodes", "/processes", "/moves", "/curves");
    JsonNode documented = alpha().get("/openapi.json").json().get("paths");
    for (String path : asked) {
      assertThat(documented.path("/mosey/v1" + path).has("get")).as(path).isTrue();
      assertThat(alpha().get(path).status()).as(path).isEqualTo(200);
    }
    assertThat(documented.at("/~1mosey~1v1~1events/get/description").asText()).contains("reread");
  }

  @Test
  @Order(10)
  void theDescriptionSaysOfEachRequestWhatItTakesAndGives() {
    JsonNode document = alpha().get("/openapi.json").json();
    assertThat(document.findValuesAsText("$ref"))
        .hasSizeGreaterThan(50)
        .allSatisfy(
            reference -> {
              assertThat(reference).startsWith("#/components/schemas/");
              assertThat(document.at(reference.substring(1)).isObject()).as(reference).isTrue();
            });
    Set<String> taking = new TreeSet<>();
    Set<String> silent = new TreeSet<>();
    for (Map.Entry<String, JsonNode> path : document.get("paths").properties()) {
      for (Map.Entry<String, JsonNode> operation : path.getValue().properties()) {
        String entry = operation.getKey() + path.getKey().replace("/mosey/v1/", " ");
        if (operation.getValue().has("requestBody")) {
          taking.add(entry);
        }
        if (operation.getValue().at("/responses").findValue("application/json") == null) {
          silent.add(entry);
        }
      }
    }
    assertThat(taking)
        .containsExactly(
            "patch tunes",
            "post jobs",
            "post jobs/{id}/cancel",
            "post jobs/{id}/priority",
            "post jobs/{id}/retry",
            "post jobs/{id}/signal",
            "post key/rotate",
            "post links",
            "post nodes/{name}/{verb}",
            "post processes/{id}/migrate",
            "put partners/{id}");
    assertThat(silent)
        .as("streams, files and pages")
        .containsExactly(
            "get blobs/{sha256}",
            "get events",
            "get jobs/{id}/attached",
            "get jobs/{id}/file",
            "get jobs/{id}/output",
            "get openapi.json",
            "get/",
            "get/alive",
            "get/health",
            "get/metrics",
            "get/ready",
            "head blobs/{sha256}",
            "post jobs/{id}/input",
            "put blobs");
  }
}
