package dev.mosey.node.gateway.auth;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.mosey.node.gateway.TestRoutes;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Requester;
import dev.mosey.node.route.Route;
import dev.mosey.policy.right.Principal;
import dev.mosey.protocol.api.EventView;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class AccessCheckTest {

  private static final NodeName ALPHA = NodeName.of("alpha");

  private static final Requester ANN =
      new Requester(new Principal("ann", false, false), "10.0.0.7");
  private static final Requester BOB =
      new Requester(new Principal("bob", false, false), "10.0.0.8");
  private static final Requester ADMIN =
      new Requester(new Principal("head", true, false), "10.0.0.9");
  private static final Requester KEY_HOLDER =
      new Requester(Principal.withClusterKey("ann"), "127.0.0.1");

  @TempDir private Path directory;
  private final List<ApiRequest> handledRequests = new ArrayList<>();
  private final Api api = new Api();
  private AuditLog audit;
  private ApiResponse stubbedResponse;
  private AccessCheck access;

  @BeforeEach
  void registerRoutes(@TempDir Path nodeDirectory) {
    TestRoutes.all(nodeDirectory).forEach(route -> api.add(withRecordingHandler(route)));
    audit =
        new AuditLog(
            ALPHA,
            directory,
            new AuditLog.Retention(600, 3),
            InstantSource.system(),
            Runnable::run);
    ClusterQueries clusterQueries = new ClusterQueries(ALPHA, () -> null, null, home -> null);
    access = new AccessCheck(api, clusterQueries, AccessCheckTest::job, "bob", audit);
  }

  /** Looks up a job. Only alpha.1 exists; it belongs to ann and runs on alpha, which bob owns. */
  private static CompletableFuture<Optional<JobView>> job(ProcessId id) {
    String json =
        "{\"id\":\"alpha.1\",\"user\":\"ann\",\"host\":\"alpha\",\"state\":\"running\","
            + "\"command\":[\"/home/ann/train\",\"--password\",\"x\"],\"cwd\":\"/home/ann\"}";
    return CompletableFuture.completedFuture(
        id.toString().equals("alpha.1")
            ? Optional.of(Json.parse(json.getBytes(StandardCharsets.UTF_8), JobView.class))
            : Optional.empty());
  }

  private CompletableFuture<ApiResponse> handleRequest(
      ApiRequest request, List<String> pathParameters) {
    handledRequests.add(request);
    if (stubbedResponse != null) {
      return CompletableFuture.completedFuture(stubbedResponse);
    }
    return CompletableFuture.completedFuture(
        ApiResponse.ok(
            request.method().equals("GET")
                ? job(ProcessId.parse("alpha.1")).join().orElseThrow()
                : Map.of()));
  }

  private int statusOf(Requester requester, String method, String path, String body) {
    byte[] bytes = body == null ? null : body.getBytes(StandardCharsets.UTF_8);
    return access
        .handle(
            requester, ApiRequest.parse(method, path, requester.principal().user(), "k1", bytes))
        .join()
        .status();
  }

  private Route withRecordingHandler(Route route) {
    return new Route(
        route.pattern(),
        route.permission(),
        this::handleRequest,
        route.parameters(),
        route.accessRule(),
        route.transfer(),
        route.redactsJobs(),
        route.isLongRunning(),
        route.documentation());
  }

  @Test
  void localRoutesRequireClusterKey() {
    assertThat(api.routes())
        .filteredOn(Route::isLocal)
        .isNotEmpty()
        .allSatisfy(route -> {
          String[] methodAndPath = route.name().split(" ");
          assertThat(statusOf(ADMIN, methodAndPath[0], methodAndPath[1], null)).isEqualTo(403);
          assertThat(statusOf(KEY_HOLDER, methodAndPath[0], methodAndPath[1], null)).isEqualTo(200);
        });
    assertThat(statusOf(ADMIN, "GET", "/none", null)).isEqualTo(404);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "DELETE /jobs/alpha.1",
        "POST /jobs/alpha.1/cancel",
        "POST /jobs/alpha.1/hold",
        "POST /jobs/alpha.1/signal",
        "POST /jobs/alpha.1/retry",
        "GET /jobs/alpha.1/output",
        "GET /jobs/alpha.1/files",
        "GET /jobs/alpha.1/file",
        "GET /jobs/alpha.1/finished",
        "GET /jobs/alpha.1/attached"
      })
  void onlyOwnerAndAdministratorsAccessJob(String request) {
    String[] methodAndPath = request.split(" ");
    assertThat(statusOf(BOB, methodAndPath[0], methodAndPath[1], null)).isEqualTo(403);
    assertThat(handledRequests).isEmpty();
    for (Requester requester : List.of(ANN, ADMIN, KEY_HOLDER)) {
      assertThat(statusOf(requester, methodAndPath[0], methodAndPath[1], null)).isEqualTo(200);
    }
  }

  @Test
  void rejectsActionOnNonexistentJob() {
    assertThat(statusOf(BOB, "POST", "/jobs/alpha.2/cancel", null)).isEqualTo(404);
    assertThat(handledRequests).isEmpty();
  }

  @Test
  void onlyOwnerSendsInputOrRunsCommandBesideJob() {
    String besideJobBody =
        "{\"command\":[\"sh\"],\"cwd\":\"/\",\"attached\":{\"now\":true,\"beside\":\"alpha.1\"}}";
    for (Requester requester : List.of(BOB, ADMIN)) {
      assertThat(statusOf(requester, "POST", "/jobs/alpha.1/input", null)).isEqualTo(403);
      assertThat(statusOf(requester, "POST", "/jobs", besideJobBody)).isEqualTo(403);
    }
    assertThat(statusOf(ANN, "POST", "/jobs/alpha.1/input", null)).isEqualTo(200);
    assertThat(statusOf(ANN, "POST", "/jobs", besideJobBody)).isEqualTo(200);
  }

  @Test
  void rejectsSubmitAsAnotherUser() {
    assertThat(statusOf(BOB, "POST", "/jobs", "{\"command\":[\"id\"],\"user\":\"ann\"}"))
        .isEqualTo(403);
    assertThat(statusOf(ADMIN, "POST", "/jobs", "{\"command\":[\"id\"],\"user\":\"root\"}"))
        .isEqualTo(403);
    assertThat(statusOf(BOB, "POST", "/jobs", "{\"user\":\"bob\",\"user\":\"ann\"}"))
        .isEqualTo(400);
    assertThat(handledRequests).isEmpty();
    assertThat(statusOf(BOB, "POST", "/jobs", "{\"command\":[\"id\"],\"user\":\"bob\"}"))
        .isEqualTo(200);
    assertThat(handledRequests.getLast().user()).isEqualTo("bob");
    assertThat(handledRequests.getLast().idempotencyKey()).isEqualTo("bob/k1");
    assertThat(handledRequests.getLast().parseBody(JsonNode.class).has("user")).isFalse();
  }

  @Test
  void onlyAdministratorsJumpQueue() {
    assertThat(statusOf(ANN, "POST", "/jobs", "{\"command\":[\"id\"],\"priority\":49}"))
        .isEqualTo(403);
    assertThat(statusOf(ANN, "POST", "/jobs/alpha.1/priority", "{\"priority\":49}")).isEqualTo(403);
    assertThat(statusOf(ANN, "POST", "/jobs/alpha.1/run", null)).isEqualTo(403);
    assertThat(handledRequests).isEmpty();
    assertThat(statusOf(ANN, "POST", "/jobs/alpha.1/priority", "{\"priority\":60}")).isEqualTo(200);
    assertThat(statusOf(ADMIN, "POST", "/jobs/alpha.1/priority", "{\"priority\":0}"))
        .isEqualTo(200);
    assertThat(statusOf(ANN, "POST", "/jobs/alpha.1/update", "{\"name\":\"x\",\"priority\":49}"))
        .isEqualTo(403);
    assertThat(statusOf(ANN, "POST", "/jobs/alpha.1/update", "{\"name\":\"x\",\"priority\":60}"))
        .isEqualTo(200);
    String immediateStartBody = "{\"command\":[\"id\"],\"attached\":{\"now\":true}}";
    statusOf(ANN, "POST", "/jobs", immediateStartBody);
    assertThat(handledRequests.getLast().parseBody(JsonNode.class).at("/attached/now").asBoolean())
        .isFalse();
    statusOf(ADMIN, "POST", "/jobs", immediateStartBody);
    assertThat(handledRequests.getLast().parseBody(JsonNode.class).at("/attached/now").asBoolean())
        .isTrue();
  }

  @Test
  void machineOwnerMayBlockNodeAndEvictGuests() {
    for (String action : List.of("block", "noblock", "expel")) {
      assertThat(statusOf(BOB, "POST", "/nodes/alpha/" + action, null)).isEqualTo(200);
      assertThat(statusOf(ANN, "POST", "/nodes/alpha/" + action, null)).isEqualTo(403);
    }
    for (String action : List.of("drain", "shutdown", "restart", "backup", "adopt", "forget")) {
      assertThat(statusOf(BOB, "POST", "/nodes/alpha/" + action, null)).as(action).isEqualTo(403);
      assertThat(statusOf(ADMIN, "POST", "/nodes/alpha/" + action, null)).as(action).isEqualTo(200);
    }
    String migrate = "/processes/alpha.1/migrate";
    assertThat(statusOf(BOB, "POST", migrate, "{\"target\":\"freeze\"}")).isEqualTo(200);
    assertThat(statusOf(BOB, "POST", migrate, "{\"target\":\"out\"}")).isEqualTo(200);
    assertThat(statusOf(BOB, "POST", migrate, "{\"target\":\"beta\"}")).isEqualTo(403);
    Requester eve = new Requester(new Principal("eve", false, false), "10.0.0.6");
    assertThat(statusOf(eve, "POST", migrate, "{\"target\":\"freeze\"}")).isEqualTo(403);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "PATCH /tunes",
        "POST /key/rotate",
        "PUT /partners/bio",
        "POST /links",
        "GET /audit"
      })
  void clusterOperationsRequireAdministrator(String request) {
    String[] methodAndPath = request.split(" ");
    assertThat(statusOf(ANN, methodAndPath[0], methodAndPath[1], null)).isEqualTo(403);
    assertThat(statusOf(ADMIN, methodAndPath[0], methodAndPath[1], null)).isEqualTo(200);
  }

  @Test
  void redactsArgumentsAndDirectoryForOtherUsers() {
    JsonNode fullView = jobSeenBy(ANN);
    assertThat(fullView.path("command")).hasSize(3);
    assertThat(fullView.path("cwd").asText()).isEqualTo("/home/ann");
    JsonNode redactedView = jobSeenBy(BOB);
    assertThat(redactedView.path("command").toString()).isEqualTo("[\"train\"]");
    assertThat(redactedView.has("cwd")).isFalse();
    assertThat(redactedView.path("user").asText()).isEqualTo("ann");
    assertThat(jobSeenBy(ADMIN)).isEqualTo(fullView);
  }

  private JsonNode jobSeenBy(Requester requester) {
    ApiRequest request = ApiRequest.get("/jobs/alpha.1");
    return Json.parse(access.handle(requester, request).join().body(), JsonNode.class);
  }

  @Test
  void auditsChangesDenialsAndCrossUserReadsInBoundedLog() throws IOException {
    statusOf(ANN, "GET", "/jobs/alpha.1/output", null);
    statusOf(ANN, "GET", "/jobs", null);
    assertThat(audit.readNewest(9).join()).isEmpty();
    statusOf(ADMIN, "GET", "/jobs/alpha.1/output", null);
    statusOf(ADMIN, "GET", "/jobs/alpha.1/output?offset=7", null);
    statusOf(BOB, "GET", "/jobs/alpha.1/output", null);
    statusOf(KEY_HOLDER, "POST", "/jobs/alpha.1/cancel", null);
    assertThat(audit.readNewest(9).join())
        .extracting(line -> line.user() + " " + line.request() + " " + line.outcome())
        .containsExactly(
            "ann POST jobs/alpha.1/cancel done",
            "bob GET jobs/alpha.1/output alpha.1 belongs to ann; you are bob and not an"
                + " administrator",
            "head GET jobs/alpha.1/output done");
    assertThat(audit.readNewest(1).join().getFirst().key()).isTrue();
    for (int i = 0; i < 50; i++) {
      statusOf(ANN, "POST", "/jobs/alpha.1/hold", null);
    }
    try (Stream<Path> files = Files.list(directory)) {
      List<Path> auditFiles = files.toList();
      assertThat(auditFiles).hasSize(3);
      for (Path file : auditFiles) {
        assertThat(Files.size(file)).isBetween(1L, 900L);
        assertThat(Files.getPosixFilePermissions(file)).hasSize(2);
      }
    }
  }

  @Test
  void hidesPathsAndCommentOfAnotherUsersJob() {
    ObjectNode job =
        Json.MAPPER
            .createObjectNode()
            .put("user", "ann")
            .put("stdout_file", "/secret/out")
            .put("stderr_file", "/secret/err");
    job.putObject("slurm")
        .put("script", "/secret/run")
        .put("comment", "secret")
        .put("input", "/secret/in")
        .put("qos", "low");
    job.putObject("exit").put("note", "discarded /dev/shm/secret");
    PublicViews.redactJob(job);
    assertThat(job.toString()).contains("low").doesNotContain("secret");
  }

  private static byte[] json(String text) {
    return text.replace('\'', '"').getBytes(StandardCharsets.UTF_8);
  }

  private String bodySeenBy(Requester requester, ApiRequest request) {
    return new String(access.handle(requester, request).join().body(), StandardCharsets.UTF_8);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "/jobs/alpha.1"
            + " {'id':'alpha.1','user':'ann','reason':'secret','cause':'output_failed',"
            + "'exit':{'why':'secret'},"
            + " 'note':'secret','exports':['secret'],'newer':'secret',"
            + " 'attempts':[{'cause':'lease_expired','reason':'expired; secret'}]}",
        "/history {'items':[{'id':'alpha.1','user':'ann','kind':'java','command':['secret']}]}",
        "/jobs/alpha.1/why {'id':'alpha.1','summary':'secret', 'stays':{'sentence':'secret'},"
            + " 'nodes':[{'why':'secret','cause':'no_directory'}]}",
        "/why {'summary':'secret','homes':[{'id':'alpha.1','summary':'secret'}],"
            + " 'nodes':[{'why':'secret'}]}",
        "/moves {'items':[{'id':'alpha.1','outcome':'secret is open'}]}"
      })
  void showsPrivateTextsOnlyToOwnerAndAdministrators(String pathAndBody) {
    String[] parts = pathAndBody.split(" ", 2);
    stubbedResponse = new ApiResponse(200, json(parts[1]));
    ApiRequest request = ApiRequest.get(parts[0]);
    assertThat(bodySeenBy(BOB, request)).contains("alpha.1").doesNotContain("secret");
    assertThat(bodySeenBy(ANN, request)).contains("secret");
    assertThat(bodySeenBy(ADMIN, request)).contains("secret");
  }

  @Test
  void hidesFailuresInNodeListsAndFromTheEvictingMachineOwner() {
    stubbedResponse =
        new ApiResponse(200, json("{'items':[{'left_out':'3 failed; last failure: secret'}]}"));
    assertThat(bodySeenBy(BOB, ApiRequest.get("/nodes")))
        .contains("3 failed")
        .doesNotContain("secret");
    stubbedResponse = new ApiResponse(422, json("{'title':'secret is open'}"));
    ApiRequest evict =
        ApiRequest.post("/processes/alpha.1/migrate").withBody(json("{'target':'out'}"));
    assertThat(bodySeenBy(BOB, evict)).doesNotContain("secret");
    assertThat(bodySeenBy(ANN, evict)).contains("secret");
  }

  @Test
  void keepsHistoryTotals() {
    stubbedResponse = new ApiResponse(200, json("{'items':[{'keys':{'user':'ann'},'jobs':3}]}"));
    assertThat(bodySeenBy(BOB, ApiRequest.get("/history"))).contains("ann", "jobs");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "'job-ended','exit':{'why':'secret'}",
        "'job-ended','exit':{'note':'secret'}",
        "'job-requeued','reason':'secret'",
        "'job-changed','reason':'held: secret'",
        "'move','state':'secret'"
      })
  void hidesPrivateTextsInEvents(String fields) {
    EventView event =
        Json.parse(json("{'job':'alpha.1','user':'ann','event':" + fields + "}"), EventView.class);
    assertThat(PublicViews.eventFor(BOB.principal(), event).toString()).doesNotContain("secret");
    assertThat(PublicViews.eventFor(ANN.principal(), event)).isEqualTo(event);
  }

  @Test
  void auditsActionJobAndResult() {
    statusOf(BOB, "GET", "/jobs/alpha.1", null);
    statusOf(ADMIN, "GET", "/jobs/alpha.1", null);
    statusOf(ADMIN, "GET", "/jobs/alpha.1", null);
    statusOf(
        new Requester(Principal.withClusterKey("root"), "::1"),
        "GET",
        "/jobs/alpha.1/output?offset=7",
        null);
    statusOf(BOB, "POST", "/jobs", "{\"attached\":{\"now\":true,\"beside\":\"alpha.1\"}}");
    stubbedResponse = ApiResponse.created(Map.of("id", "alpha.2"));
    statusOf(ANN, "POST", "/jobs", "{}");
    assertThat(audit.readNewest(9).join().reversed())
        .extracting(
            line -> line.user() + " " + line.action() + " " + line.job() + " " + line.status())
        .containsExactly(
            "head show alpha.1 200",
            "root output alpha.1 200",
            "bob exec alpha.1 403",
            "ann submit alpha.2 201");
  }

  @Test
  void onlyOwnerReachesForwardedPort() {
    for (String method : List.of("GET", "POST")) {
      assertThat(List.of(ANN, BOB, ADMIN))
          .map(user -> statusOf(user, method, "/jobs/alpha.1/ports/80/a", null))
          .containsExactly(200, 403, 403);
    }
  }

  @Test
  void retryCannotRaisePriority() {
    assertThat(statusOf(ANN, "POST", "/jobs/alpha.1/retry", "{\"priority\":0}")).isEqualTo(403);
  }
}
