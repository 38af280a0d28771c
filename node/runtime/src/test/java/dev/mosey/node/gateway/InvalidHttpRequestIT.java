package dev.mosey.node.gateway;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.node.testcluster.ClusterExtension;
import dev.mosey.node.testcluster.TestCluster;
import dev.mosey.node.testcluster.TestHttp;
import dev.mosey.node.testcluster.TestHttp.Response;
import dev.mosey.protocol.json.Json;
import dev.mosey.testkit.Await;
import java.io.IOException;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.FieldSource;

/**
 * Tests that every invalid request gets the right status, a one-line error and a hint, and changes
 * no state.
 */
@ExtendWith(ClusterExtension.class)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
final class InvalidHttpRequestIT {
  private static final Duration TIMEOUT = Duration.ofSeconds(60);
  private static final int BODY_MAX = 8 * 1024;
  private static final Map<String, String> NO_HEADERS = Map.of();
  private static final String MISSING_BLOB = "{\"sha256\":\"" + "0".repeat(64) + "\",\"bytes\":1}";
  private static TestCluster cluster;

  /** The node's state before the first of {@link #CASES}, which run sequentially. */
  private static String initialState;

  /**
   * An invalid request and its expected response.
   *
   * @param request the method and the path below {@code /mosey/v1}; a path that begins with two
   *     slashes is absolute
   * @param body the request body, or null for none
   * @param headers the headers to send in addition to the token
   * @param title text that the error's title must contain
   */
  record BadRequest(
      String request, String body, Map<String, String> headers, int status, String title) {
    @Override
    public String toString() {
      String text = body == null ? "" : " " + body;
      return request + (text.length() > 80 ? text.substring(0, 80) : text) + headers;
    }
  }

  private static BadRequest badRequest(String request, String body, int status, String title) {
    return new BadRequest(request, body, NO_HEADERS, status, title);
  }

  private static BadRequest badRequest(
      String request, String body, String header, String value, int status, String title) {
    return new BadRequest(request, body, Map.of(header, value), status, title);
  }

  static final List<BadRequest> CASES =
      List.of(
          // Malformed JSON, or JSON that does not match the schema.
          badRequest(
              "POST /jobs",
              "{\"command\":",
              400,
              "invalid JSON: unexpected end of input (line 1, column 12)"),
          badRequest("POST /jobs", "", 400, "no body"),
          badRequest("POST /jobs", "null", 400, "expected a JSON object"),
          badRequest("POST /jobs", "[]", 400, "the JSON value must be an object"),
          badRequest("POST /jobs", "{} {}", 400, "the JSON value is followed by extra data"),
          badRequest("POST /jobs", "[".repeat(2000), 400, "must be an object"),
          badRequest("POST /jobs", "{\"command\":\"true\"}", 400, "'command' must be a list"),
          badRequest("POST /jobs", "{\"command\":[[]]}", 400, "'command[0]' must be a string"),
          badRequest("POST /jobs", "{\"lock\":\"x\"}", 400, "'lock' must be true or false"),
          badRequest("POST /jobs", "{\"env\":7}", 400, "'env' must be an object"),
          badRequest(
              "POST /jobs", "{\"lease_seconds\":\"x\"}", 400, "'lease_seconds' must be a number"),
          badRequest(
              "POST /jobs", "{\"priority\":99999999999}", 400, "a number is out of range (line 1"),
          badRequest("POST /jobs", "{priority:1}", 400, "invalid JSON (line 1, column"),
          badRequest("POST /jobs", "{\"prioriti\":3}", 400, "unknown field 'prioriti'"),
          badRequest(
              "POST /jobs", "{\"priority\":1,\"priority\":2}", 400, "duplicate field 'priority'"),
          badRequest(
              "POST /jobs",
              "{\"priority\":1.5}",
              400,
              "'priority' must be an integer (line 1, column 13)"),
          badRequest("POST /jobs", "{\"priority\":\"5\"}", 400, "'priority'"),
          badRequest(
              "POST /jobs",
              "{\"jar\":{\"sha256\":\"x\",\"bytes\":1,\"size\":1}}",
              400,
              "'jar': invalid blob hash"),
          badRequest("POST /jobs/alpha.1/priority", "{}", 400, "missing field 'priority'"),
          badRequest("POST /jobs/alpha.1/priority", "{\"n\":1}", 400, "unknown field 'n'"),
          badRequest(
              "POST /jobs/alpha.1/signal", "{\"signal\":null}", 400, "missing field 'signal'"),
          badRequest(
              "POST /jobs/alpha.1/retry", "{\"failed\":true}", 400, "unknown field 'failed'"),
          badRequest(
              "POST /nodes/alpha/drain", "{\"deadline\":1}", 400, "unknown field 'deadline'"),
          badRequest(
              "POST /nodes/alpha/drain", "{\"deadline_seconds\":-1}", 400, "deadline_seconds"),
          badRequest("POST /processes/alpha.1/migrate", "{}", 400, "no migration target given"),
          badRequest("PATCH /tunes", "{}", 400, "no tuning parameter given"),
          badRequest("PATCH /tunes", "[\"differential\"]", 400, "no tuning parameter given"),
          // Well-formed requests that fail validation.
          badRequest("POST /jobs", "{\"command\":[],\"cwd\":\"/\"}", 422, "no command given"),
          badRequest("POST /jobs", "{\"command\":[\"a\"]}", 422, "working directory"),
          badRequest("POST /jobs", submitBody("\"array\":\"9-1\""), 422, "9-1"),
          badRequest("POST /jobs", submitBody("\"array\":\"1-20000000000\""), 422, "20000000000"),
          badRequest("POST /jobs", submitBody("\"array\":\"1-200000\""), 413, "200000"),
          badRequest(
              "POST /jobs", submitBody("\"priority\":-1"), 422, "invalid priority -1: expected"),
          badRequest("POST /jobs", submitBody("\"move\":\"teleport\""), 422, "'teleport'"),
          badRequest("POST /jobs", submitBody("\"after\":[\"seventeen\"]"), 422, "'seventeen'"),
          badRequest(
              "POST /jobs", submitBody("\"after\":[\"delta.1\"]"), 422, "no such node: delta"),
          badRequest(
              "POST /jobs",
              submitBody("\"on\":[\"a\"],\"not\":[\"a\"]"),
              422,
              "--not excludes every node in --on"),
          badRequest(
              "POST /jobs", submitBody("\"begin\":\"soon\""), 422, "invalid begin time 'soon'"),
          badRequest("POST /jobs", submitBody("\"resources\":{\"cores\":-1}"), 422, "'cores'"),
          badRequest(
              "POST /jobs",
              submitBody("\"jar\":" + MISSING_BLOB + ",\"class_name\":\"A\""),
              422,
              "not been uploaded"),
          badRequest("POST /jobs/alpha.1/signal", "{\"signal\":999}", 400, "signal"),
          badRequest("POST /jobs/alpha.1/priority", "{\"priority\":-5}", 400, "priority"),
          badRequest("POST /processes/alpha.1/migrate", "{\"target\":\"nowhere\"}", 404, "nowhere"),
          badRequest(
              "POST /processes/alpha.1/migrate",
              "{\"target\":\"chkstop\"}",
              422,
              "cannot checkpoint"),
          badRequest("POST /processes/alpha.1/migrate", "{\"target\":\"continue\"}", 409, "frozen"),
          badRequest("PATCH /tunes", "{\"differential\":\"-9\"}", 422, "differential"),
          badRequest("PATCH /tunes", "{\"diferential\":\"0.3\"}", 422, "diferential"),
          // Unknown resources, actions and methods.
          badRequest("GET /nothing", null, 404, "no such route: /mosey/v1/nothing"),
          badRequest("GET //nothing", null, 404, "no such route: /nothing"),
          badRequest("GET //mosey/v2/jobs", null, 404, "no such route: /mosey/v2/jobs"),
          badRequest("POST /local/jobs", "{}", 404, "no such route: /mosey/v1/local/jobs"),
          badRequest("GET /local/events", null, 404, "no such route"),
          badRequest("POST //mosey/v1//local/key", "{}", 404, "no such route: /mosey/v1/local/key"),
          badRequest("POST /loc%61l/key", "{}", 404, "no such route: /mosey/v1/local/key"),
          badRequest("POST /nodes/alpha/explode", null, 404, "unknown node action 'explode'"),
          badRequest("POST /jobs/alpha.1/explode", null, 404, "no such route"),
          badRequest("GET /nodes/nowhere", null, 404, "no such node: nowhere"),
          badRequest("GET /jobs/alpha.99999", null, 404, "no such job: alpha.99999"),
          badRequest("GET /jobs/omega.1", null, 404, "no such node: omega"),
          badRequest("DELETE /jobs/alpha.99999", null, 404, "alpha.99999"),
          badRequest("POST /jobs/alpha.1.7/cancel", null, 404, "no task 7"),
          badRequest("GET /jobs/alpha.1/why?node=nowhere", null, 404, "no such node: nowhere"),
          badRequest("GET /why?node=nowhere", null, 404, "no such node: nowhere"),
          badRequest("GET /processes?node=nowhere", null, 404, "no such node: nowhere"),
          badRequest(
              "POST /nodes/alpha/setspeed",
              "{\"speed\":0}",
              400,
              "invalid speed 0.0: expected a number from 0.01 to 100"),
          badRequest("POST /nodes/alpha/setspeed", "{}", 400, "invalid speed"),
          badRequest(
              "POST /processes/alpha.1/migrate",
              "{\"target\":\"out\"}",
              422,
              "migration is off for alpha.1: on another node it would restart from the beginning,"
                  + " losing "),
          badRequest("GET /jobs/alpha.1/output?attempt=7", null, 404, "alpha.1 has no attempt 7"),
          badRequest("PUT /jobs", "{}", 405, "PUT is not allowed"),
          badRequest("DELETE /nodes/alpha", null, 405, "DELETE is not allowed"),
          badRequest("POST /events", null, 405, "POST is not allowed"),
          badRequest("POST //metrics", null, 405, "POST is not allowed"),
          badRequest("PUT //cluster/members/x", null, 405, "PUT is not allowed"),
          badRequest("POST /blobs", "x", 405, "POST is not allowed"),
          // Invalid ids and query parameters.
          badRequest("GET /jobs/seventeen", null, 400, "'seventeen'"),
          badRequest("GET /jobs/alpha.0", null, 400, "alpha.0"),
          badRequest("GET /jobs/alpha.99999999999999999999", null, 400, "invalid ID"),
          badRequest("GET /jobs/alpha.1.9-3", null, 400, "the end is before the start"),
          badRequest("GET /jobs?limit=many", null, 400, "'limit': expected a number"),
          badRequest("GET /jobs?limit=0", null, 400, "'limit': expected a number from 1"),
          badRequest("GET /jobs?limit=99999999999999999999", null, 400, "'limit'"),
          badRequest("GET /jobs?state=asleep", null, 400, "unknown job state 'asleep'"),
          badRequest("GET /jobs?elements=perhaps", null, 400, "'elements': expected true or false"),
          badRequest("GET /jobs?order=random", null, 400, "invalid value 'random' for 'order'"),
          badRequest("GET /jobs?scope=moon", null, 400, "invalid value 'moon' for 'scope'"),
          badRequest("GET /jobs?stat=waiting", null, 400, "unknown query parameter 'stat'"),
          badRequest("GET /jobs?after=!!", null, 400, "'after'"),
          badRequest("GET /jobs?scope=local&after=x_y", null, 400, "x_y"),
          badRequest("GET /jobs?ids=alpha.1,x", null, 400, "'x'"),
          badRequest(
              "GET /history?since=yesterday", null, 400, "invalid time 'yesterday' for 'since'"),
          badRequest("GET /history?sum=user,moon", null, 400, "group the history by 'moon'"),
          badRequest(
              "GET /history?sum=user&scope=local&after=x", null, 400, "invalid history cursor 'x'"),
          badRequest("GET /jobs?sum=user", null, 400, "unknown query parameter 'sum'"),
          badRequest(
              "GET /jobs/alpha.1/wait?timeout=61", null, 400, "'timeout': expected a number"),
          badRequest(
              "GET /jobs/alpha.1/output?offset=-1", null, 400, "'offset': expected a number"),
          badRequest("GET /jobs/alpha.1/output?stream=3", null, 400, "unknown stream '3'"),
          badRequest("GET /nodes/best?cores=-1", null, 400, "'cores': expected a number"),
          badRequest("GET /nodes/Al.pha", null, 400, "invalid node name"),
          badRequest("GET /moves?limit=0", null, 400, "'limit'"),
          badRequest("GET /moves?id=x", null, 400, "'x'"),
          badRequest("GET /tunes?name=x", null, 400, "unknown query parameter 'name'"),
          // Authentication, headers and body size.
          badRequest(
              "GET /jobs",
              null,
              "Authorization",
              "Bearer wrong",
              401,
              "wrong cluster key or token"),
          badRequest(
              "GET /events",
              null,
              "Authorization",
              "Basic eDp5",
              401,
              "wrong cluster key or token"),
          badRequest(
              "POST /jobs", "{}", "Authorization", "Bearer", 401, "wrong cluster key or token"),
          badRequest("GET /jobs", null, "Origin", "https://elsewhere.example", 403, "cross-origin"),
          badRequest(
              "POST /jobs", "a=b", "Content-Type", "text/plain", 415, "text/plain: expected JSON"),
          badRequest(
              "POST /jobs", "<a/>", "Content-Type", "application/xml", 415, "application/xml"),
          badRequest(
              "POST /jobs", submitBody(null), "Mosey-User", "x".repeat(300), 400, "Mosey-User"),
          badRequest(
              "POST /jobs",
              submitBody(null),
              "Idempotency-Key",
              "k".repeat(300),
              400,
              "Idempotency"),
          badRequest(
              "POST /jobs",
              submitBody("\"name\":\"" + "n".repeat(BODY_MAX) + "\""),
              413,
              "exceeds the limit"));

  private static String submitBody(String extraFields) {
    return "{\"command\":[\"true\"],\"cwd\":\"/tmp\""
        + (extraFields == null ? "" : "," + extraFields)
        + "}";
  }

  @BeforeAll
  static void start() {
    cluster = TestCluster.of("alpha").slots(1).set("gateway.body-bytes", BODY_MAX + "B").start();
    cluster.awaitUp(1);
    http().post("/jobs", "{\"command\":[\"sleep\",\"1000\"],\"cwd\":\"/tmp\"}");
    Await.until(
        TIMEOUT,
        "alpha.1 runs",
        () -> http().get("/jobs/alpha.1").json().path("state").asText().equals("running"));
  }

  @AfterAll
  static void stop() {
    cluster.close();
  }

  private static TestHttp http() {
    return cluster.node("alpha").http();
  }

  /** Returns a snapshot of the state that invalid requests must not change. */
  private static String state() {
    JsonNode jobs = http().get("/jobs?ended=true").json();
    JsonNode node = http().get("/nodes/alpha").json();
    StringBuilder state = new StringBuilder();
    jobs.get("items")
        .forEach(job ->
            state
                .append(job.get("id").asText())
                .append(job.get("state").asText())
                .append(job.get("priority").asInt())
                .append(job.path("host").asText()));
    return state + node.get("mode").asText() + http().get("/tunes").text();
  }

  private static void assertProblem(int status, String title, JsonNode problem) {
    assertThat(problem.path("status").asInt()).isEqualTo(status);
    assertThat(problem.path("title").asText())
        .contains(title)
        .isNotBlank()
        .hasSizeLessThan(400)
        .doesNotContain("\n", "Exception", "dev.mosey", "com.fasterxml", "java.", "`");
    assertThat(problem.path("code").asText()).matches("[a-z_]+");
    assertThat(problem.path("hint").asText()).as("the hint").isNotBlank().doesNotContain("\n");
  }

  @ParameterizedTest(name = "{0}")
  @FieldSource("CASES")
  @Order(1) // Runs first: each case lists all jobs, and the other tests create many.
  void rejectsRequestWithHintAndChangesNothing(BadRequest badRequest) {
    if (initialState == null) {
      initialState = state();
    }
    String[] request = badRequest.request().split(" ", 2);
    byte[] body =
        badRequest.body() == null ? null : badRequest.body().getBytes(StandardCharsets.UTF_8);
    Response response = http().send(request[0], request[1], body, badRequest.headers());

    assertThat(response.status()).as(response.text()).isEqualTo(badRequest.status());
    assertThat(response.headers()).containsEntry("Content-Type", "application/problem+json");
    // RFC 9110 requires these headers (sections 11.6.1 and 15.5.6).
    assertThat(response.headers().containsKey("WWW-Authenticate"))
        .isEqualTo(badRequest.status() == 401);
    assertThat(response.headers().containsKey("Allow")).isEqualTo(badRequest.status() == 405);
    assertProblem(badRequest.status(), badRequest.title(), response.json());
    assertThat(state()).isEqualTo(initialState);
    assertThat(cluster.node("alpha").sessionLog()).doesNotContain("event=request-failed", "\tat ");
  }

  /**
   * Sends raw bytes, which need not be valid HTTP, checks the status and returns the error body.
   */
  private static JsonNode sendRaw(String request, int status) throws IOException {
    String[] address = http().url().substring("http://".length()).split(":");
    try (Socket socket = new Socket(address[0], Integer.parseInt(address[1]))) {
      socket.setSoTimeout((int) TIMEOUT.toMillis());
      socket.getOutputStream().write(request.getBytes(StandardCharsets.ISO_8859_1));
      socket.shutdownOutput();
      String response = new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
      assertThat(response).as(request).startsWith("HTTP/1.1 " + status + " ");
      assertThat(response).contains("Content-Type: application/problem+json");
      return Json.parse(
          response.substring(response.indexOf("\r\n\r\n") + 4).getBytes(StandardCharsets.UTF_8),
          JsonNode.class);
    }
  }

  /** Mimics a client that reads the response only after sending the whole request. */
  @Test
  void drainsAndRejectsOversizedBody() throws IOException {
    String head =
        "POST /mosey/v1/jobs HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nAuthorization: "
            + http().bearer()
            + "\r\nContent-Type: application/json\r\n";
    String largeBody = "x".repeat(16 << 20);
    assertProblem(
        413,
        "exceeds the limit",
        sendRaw(head + "Content-Length: " + largeBody.length() + "\r\n\r\n" + largeBody, 413));
    String chunks = ("10000\r\n" + "x".repeat(0x10000) + "\r\n").repeat(256) + "0\r\n\r\n";
    assertProblem(
        413,
        "exceeds the limit",
        sendRaw(head + "Transfer-Encoding: chunked\r\n\r\n" + chunks, 413));
  }

  @Test
  void arrayEntriesMayExceedBodyLimit() {
    String lines = "\"a line of a job with many tasks\",".repeat(20_000) + "\"the last\"";
    Response response =
        http().post("/jobs", submitBody("\"hold\":true,\"entries\":[" + lines + "]"));
    assertThat(response.status()).as(response.text()).isEqualTo(201);
    String location = response.headers().get("Location");
    assertThat(location).isEqualTo("/mosey/v1/jobs/" + response.json().get("id").asText());
    Response job = http().send("GET", "/" + location, null, Map.of());
    assertThat(job.json().path("array").asText()).as(job.text()).isEqualTo("1-20001");
    Response head = http().send("HEAD", "/" + location, null, Map.of());
    assertThat(head.status()).isEqualTo(200);
    assertThat(head.body()).isEmpty();
    http().send("DELETE", "/" + location, null, Map.of());
  }

  @Test
  void lastReturnsNewestJobEvenAfterCancel() {
    String heldJobId = http().post("/jobs", submitBody("\"hold\":true")).json().get("id").asText();
    assertThat(http().get("/jobs/last").json().get("id").asText()).isEqualTo(heldJobId);
    http().send("DELETE", "/jobs/" + heldJobId, null, Map.of());
    JsonNode last = http().get("/jobs/last").json();
    assertThat(last.get("id").asText()).isEqualTo(heldJobId);
    assertThat(last.get("state").asText()).isEqualTo("cancelled");
  }

  @Test
  void setsNodeSpeed() {
    assertThat(
            http().post("/nodes/alpha/setspeed", "{\"speed\":1.5}").json().get("message").asText())
        .isEqualTo("alpha now has speed 1.5");
    assertThat(http().get("/nodes/alpha").json().get("speed").asDouble()).isEqualTo(1.5);
  }

  @Test
  void idempotencyKeyIdentifiesOneRequest() {
    String firstBody = submitBody("\"name\":\"first\"");
    assertThat(http().post("/jobs", firstBody, "same").status()).isEqualTo(201);
    Response repeatResponse =
        http().post("/jobs", submitBody("\"name\":\"first\",\"env\":{\"A\":\"1\"}"), "same");
    assertThat(repeatResponse.json().path("repeated").asBoolean())
        .as(repeatResponse.text())
        .isTrue();
    Response conflictResponse = http().post("/jobs", submitBody("\"name\":\"other\""), "same");
    assertThat(conflictResponse.status()).isEqualTo(422);
    assertProblem(
        422,
        "this idempotency key was already used for a different job: alpha.",
        conflictResponse.json());
  }

  @Test
  void acceptsUnschedulableJobWithNote() {
    Response oversizedJob =
        http().post("/jobs", submitBody("\"resources\":{\"memory_mb\":1e9},\"hold\":true"));
    assertThat(oversizedJob.status()).isEqualTo(201);
    assertThat(oversizedJob.json().path("note").asText())
        .matches(
            "no node can currently run this job: alpha: needs 1000000000 MiB of memory; the node"
                + " has \\d+ MiB");
    Response unknownNodeJob = http().post("/jobs", submitBody("\"on\":[\"delta\"]"));
    assertThat(unknownNodeJob.json().path("note").asText())
        .isEqualTo("no node can currently run this job: the job runs only on delta");
    String whyPath = "/jobs/" + unknownNodeJob.json().path("id").asText() + "/why";
    assertThat(http().get(whyPath).json().path("nodes").findValuesAsText("why"))
        .containsExactly("the job runs only on delta");
    Response runnableJob = http().post("/jobs", submitBody("\"on\":[\"alpha\"],\"hold\":true"));
    assertThat(runnableJob.json().has("note")).as(runnableJob.text()).isFalse();
    whyPath = "/jobs/" + runnableJob.json().path("id").asText() + "/why";
    assertThat(http().get(whyPath).json().has("nodes")).as("the job is held").isFalse();
    assertThat(http().get(whyPath + "?node=alpha").json().path("nodes").findValuesAsText("cause"))
        .containsExactly("node_busy");
    assertThat(http().get("/processes?node=alpha").json().path("items").findValuesAsText("id"))
        .containsExactly("alpha.1");
  }

  @Test
  void malformedHttpGetsProblemResponse() throws IOException {
    Map<String, Integer> requests =
        Map.of(
            "nonsense\r\n\r\n",
            400,
            "GET /a b HTTP/1.1\r\nHost: localhost\r\n\r\n",
            505,
            "GET /mosey/v1/jobs/alpha.1%zz HTTP/1.1\r\nHost: localhost\r\n\r\n",
            400,
            "GET /ready HTTP/1.1\r\n\r\n",
            400,
            "GET /ready HTTP/1.1\r\nHost: localhost\r\nContent-Length: many\r\n\r\n",
            400,
            "GET /" + "x".repeat(5000) + " HTTP/1.1\r\nHost: localhost\r\n\r\n",
            414,
            "BREW /ready HTTP/1.1\r\nHost: localhost\r\n\r\n",
            501,
            "GET /ready HTTP/9.9\r\nHost: localhost\r\n\r\n",
            505);
    for (Map.Entry<String, Integer> request : requests.entrySet()) {
      assertProblem(request.getValue(), "malformed", sendRaw(request.getKey(), request.getValue()));
    }
    JsonNode foreignHostProblem = sendRaw("GET /ready HTTP/1.1\r\nHost: evil.example\r\n\r\n", 403);
    assertProblem(
        403, "this node does not accept requests for host name 'evil.example'", foreignHostProblem);
    JsonNode noTokenProblem =
        sendRaw("GET /mosey/v1/jobs HTTP/1.1\r\nHost: localhost\r\n\r\n", 401);
    assertProblem(401, "authentication required: no token was sent", noTokenProblem);
  }
}
