package dev.mosey.node.gateway;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.policy.right.Principal;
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
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class AccessCheckTest {
  private static final Path ROOT = Path.of(System.getProperty("mosey.root"));
  private static final NodeName ALPHA = NodeName.of("alpha");

  /** Matches a route registration in the gateway's source code. */
  private static final Pattern ENTRY =
      Pattern.compile("\\.on\\(\\s*\"([A-Z]+)\",\\s*\"([^\"]+)\"", Pattern.DOTALL);

  private static final Requester ANN =
      new Requester(new Principal("ann", false, false), "10.0.0.7");
  private static final Requester BOB =
      new Requester(new Principal("bob", false, false), "10.0.0.8");
  private static final Requester HEAD =
      new Requester(new Principal("head", true, false), "10.0.0.9");
  private static final Requester KEY = new Requester(Principal.withKey("ann"), "127.0.0.1");

  @TempDir private Path directory;
  private final List<ApiRequest> obeyed = new ArrayList<>();
  private final Api api = new Api();
  private AuditLog audit;
  private AccessCheck access;

  @BeforeEach
  void fillTheTable() {
    for (String entry : AccessCheck.NEEDED.keySet()) {
      String[] words = entry.split(" ");
      // Register literal paths before wildcard paths.
      if (!words[1].contains("*")) {
        api.on(words[0], words[1], this::obey);
      }
    }
    api.on("POST", "nodes/*/forget", this::obey);
    for (String entry : new TreeSet<>(AccessCheck.NEEDED.keySet()).descendingSet()) {
      String[] words = entry.split(" ");
      if (words[1].contains("*")) {
        api.on(words[0], words[1], this::obey);
      }
    }
    audit =
        new AuditLog(
            ALPHA, directory, new AuditLog.Room(600, 3), InstantSource.system(), Runnable::run);
    ClusterQueries everywhere = new ClusterQueries(ALPHA, () -> null, null, home -> null);
    access = new AccessCheck(api, everywhere, AccessCheckTest::job, "bob", audit);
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

  private CompletableFuture<ApiResponse> obey(ApiRequest request, List<String> about) {
    obeyed.add(request);
    return CompletableFuture.completedFuture(
        ApiResponse.ok(
            request.method().equals("GET")
                ? job(ProcessId.parse("alpha.1")).join().orElseThrow()
                : Map.of()));
  }

  private int ask(Requester who, String method, String path, String body) {
    byte[] bytes = body == null ? null : body.getBytes(StandardCharsets.UTF_8);
    return access
        .handle(who, ApiRequest.parse(method, path, who.person().user(), "k1", bytes))
        .join()
        .status();
  }

  private static Set<String> registered() throws IOException {
    Set<String> entries = new TreeSet<>();
    Path sources = ROOT.resolve("node/runtime/src/main/java/dev/mosey/node/gateway");
    try (Stream<Path> files = Files.list(sources)) {
      for (Path file : files.toList()) {
        Matcher entry = ENTRY.matcher(Files.readString(file));
        while (entry.find()) {
          entries.add(entry.group(1) + " " + entry.group(2));
        }
      }
    }
    return entries;
  }

  @Test
  void itIsSaidOfEachEntryOfTheInterfaceWhatItNeeds() throws IOException {
    Set<String> forPeople = registered();
    forPeople.removeIf(entry -> entry.contains(" local/"));
    assertThat(forPeople)
        .hasSizeGreaterThan(45)
        .isEqualTo(new TreeSet<>(AccessCheck.NEEDED.keySet()));
    try (var in = AccessCheck.class.getResourceAsStream("interface.json")) {
      Json.MAPPER
          .readTree(in)
          .fieldNames()
          .forEachRemaining(entry -> assertThat(forPeople).contains(entry));
    }
  }

  @Test
  void whatIsNotInThatListIsRefused() {
    api.on("POST", "new/entry", this::obey);
    assertThat(ask(HEAD, "POST", "/new/entry", null)).isEqualTo(403);
    assertThat(ask(KEY, "POST", "/new/entry", null)).isEqualTo(200);
    assertThat(ask(HEAD, "GET", "/none", null)).isEqualTo(404);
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
  void onlyItsOwnerAndAdministratorsTouchAJob(String request) {
    String[] words = request.split(" ");
    assertThat(ask(BOB, words[0], words[1], null)).isEqualTo(403);
    assertThat(obeyed).isEmpty();
    for (Requester who : List.of(ANN, HEAD, KEY)) {
      assertThat(ask(who, words[0], words[1], null)).isEqualTo(200);
    }
  }

  @Test
  void whatIsNotThereYetCantBeTouchedInAdvance() {
    assertThat(ask(BOB, "POST", "/jobs/alpha.2/cancel", null)).isEqualTo(404);
    assertThat(obeyed).isEmpty();
  }

  @Test
  void onlyItsOwnerTypesIntoAProgramOrRunsSomethingBesideIt() {
    String beside =
        "{\"command\":[\"sh\"],\"cwd\":\"/\",\"attached\":{\"now\":true,\"beside\":\"alpha.1\"}}";
    for (Requester who : List.of(BOB, HEAD)) {
      assertThat(ask(who, "POST", "/jobs/alpha.1/input", null)).isEqualTo(403);
      assertThat(ask(who, "POST", "/jobs", beside)).isEqualTo(403);
    }
    assertThat(ask(ANN, "POST", "/jobs/alpha.1/input", null)).isEqualTo(200);
    assertThat(ask(ANN, "POST", "/jobs", beside)).isEqualTo(200);
  }

  @Test
  void aJobIsItsSubmittersWhateverTheRequestSays() {
    assertThat(ask(BOB, "POST", "/jobs", "{\"command\":[\"id\"],\"user\":\"ann\"}")).isEqualTo(403);
    assertThat(ask(HEAD, "POST", "/jobs", "{\"command\":[\"id\"],\"user\":\"root\"}"))
        .isEqualTo(403);
    assertThat(ask(BOB, "POST", "/jobs", "{\"user\":\"bob\",\"user\":\"ann\"}")).isEqualTo(400);
    assertThat(obeyed).isEmpty();
    assertThat(ask(BOB, "POST", "/jobs", "{\"command\":[\"id\"],\"user\":\"bob\"}")).isEqualTo(200);
    assertThat(obeyed.getLast().user()).isEqualTo("bob");
    assertThat(obeyed.getLast().key()).isEqualTo("bob/k1");
    assertThat(obeyed.getLast().json(JsonNode.class).has("user")).isFalse();
  }

  @Test
  void nobodyComesBeforeOthersButByAnAdministrator() {
    assertThat(ask(ANN, "POST", "/jobs", "{\"command\":[\"id\"],\"priority\":49}")).isEqualTo(403);
    assertThat(ask(ANN, "POST", "/jobs/alpha.1/priority", "{\"priority\":49}")).isEqualTo(403);
    assertThat(ask(ANN, "POST", "/jobs/alpha.1/run", null)).isEqualTo(403);
    assertThat(obeyed).isEmpty();
    assertThat(ask(ANN, "POST", "/jobs/alpha.1/priority", "{\"priority\":60}")).isEqualTo(200);
    assertThat(ask(HEAD, "POST", "/jobs/alpha.1/priority", "{\"priority\":0}")).isEqualTo(200);
    String now = "{\"command\":[\"id\"],\"attached\":{\"now\":true}}";
    ask(ANN, "POST", "/jobs", now);
    assertThat(obeyed.getLast().json(JsonNode.class).at("/attached/now").asBoolean()).isFalse();
    ask(HEAD, "POST", "/jobs", now);
    assertThat(obeyed.getLast().json(JsonNode.class).at("/attached/now").asBoolean()).isTrue();
  }

  @Test
  void theOwnerOfAMachineBlocksItAndSendsOthersAway() {
    for (String verb : List.of("block", "noblock", "expel")) {
      assertThat(ask(BOB, "POST", "/nodes/alpha/" + verb, null)).isEqualTo(200);
      assertThat(ask(ANN, "POST", "/nodes/alpha/" + verb, null)).isEqualTo(403);
    }
    for (String verb : List.of("drain", "shutdown", "restart", "backup", "adopt", "forget")) {
      assertThat(ask(BOB, "POST", "/nodes/alpha/" + verb, null)).as(verb).isEqualTo(403);
      assertThat(ask(HEAD, "POST", "/nodes/alpha/" + verb, null)).as(verb).isEqualTo(200);
    }
    String migrate = "/processes/alpha.1/migrate";
    assertThat(ask(BOB, "POST", migrate, "{\"target\":\"freeze\"}")).isEqualTo(200);
    assertThat(ask(BOB, "POST", migrate, "{\"target\":\"out\"}")).isEqualTo(200);
    assertThat(ask(BOB, "POST", migrate, "{\"target\":\"beta\"}")).isEqualTo(403);
    Requester eve = new Requester(new Principal("eve", false, false), "10.0.0.6");
    assertThat(ask(eve, "POST", migrate, "{\"target\":\"freeze\"}")).isEqualTo(403);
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
  void theClusterIsAdministrators(String request) {
    String[] words = request.split(" ");
    assertThat(ask(ANN, words[0], words[1], null)).isEqualTo(403);
    assertThat(ask(HEAD, words[0], words[1], null)).isEqualTo(200);
  }

  @Test
  void othersSeeAJobWithoutItsWords() {
    JsonNode all = seen(ANN);
    assertThat(all.path("command")).hasSize(3);
    assertThat(all.path("cwd").asText()).isEqualTo("/home/ann");
    JsonNode part = seen(BOB);
    assertThat(part.path("command").toString()).isEqualTo("[\"train\"]");
    assertThat(part.has("cwd")).isFalse();
    assertThat(part.path("user").asText()).isEqualTo("ann");
    assertThat(seen(HEAD)).isEqualTo(all);
  }

  private JsonNode seen(Requester who) {
    ApiRequest request = ApiRequest.parse("GET", "/jobs/alpha.1", "", null, null);
    return Json.parse(access.handle(who, request).join().body(), JsonNode.class);
  }

  @Test
  void writesDownChangesRefusalsAndWhatIsReadOfOthersInBoundedRoom() throws IOException {
    ask(ANN, "GET", "/jobs/alpha.1/output", null);
    ask(ANN, "GET", "/jobs", null);
    assertThat(audit.newest(9).join()).isEmpty();
    ask(HEAD, "GET", "/jobs/alpha.1/output", null);
    ask(HEAD, "GET", "/jobs/alpha.1/output?offset=7", null);
    ask(BOB, "GET", "/jobs/alpha.1/output", null);
    ask(KEY, "POST", "/jobs/alpha.1/cancel", null);
    assertThat(audit.newest(9).join())
        .extracting(line -> line.user() + " " + line.request() + " " + line.outcome())
        .containsExactly(
            "ann POST jobs/alpha.1/cancel done",
            "bob GET jobs/alpha.1/output alpha.1 belongs to ann; you are bob and not an"
                + " administrator",
            "head GET jobs/alpha.1/output done");
    assertThat(audit.newest(1).join().getFirst().key()).isTrue();
    for (int i = 0; i < 50; i++) {
      ask(ANN, "POST", "/jobs/alpha.1/hold", null);
    }
    try (Stream<Path> files = Files.list(directory)) {
      List<Path> all = files.toList();
      assertThat(all).hasSize(3);
      for (Path file : all) {
        assertThat(Files.size(file)).isBetween(1L, 900L);
        assertThat(Files.getPosixFilePermissions(file)).hasSize(2);
      }
    }
  }
}
