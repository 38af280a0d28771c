package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.deploy.Installation.Said;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.ResourceLock;
import org.openqa.selenium.By;
import org.openqa.selenium.Keys;
import org.openqa.selenium.chrome.ChromeDriver;

/**
 * Checks that users of a shared cluster cannot interfere with each other or with the daemon. A
 * second local user attempts each item of the list in docs/sharing.md. Needs root, as the daemon
 * does.
 */
@ResourceLock(Installation.USERS)
class SharingIT {
  /** The owner of the running job and of the machine. */
  private static final String ANN = "mosey-test-a";

  /** The user who attempts the forbidden operations. */
  private static final String BOB = "mosey-test-b";

  private static final HttpClient HTTP = HttpClient.newHttpClient();
  private static Installation mosey;
  private static String node;
  private static String job;

  @BeforeAll
  static void start() throws IOException {
    mosey = new Installation();
    Installation.assumeRoot();
    Path folder = mosey.folder();
    Files.setPosixFilePermissions(folder, PosixFilePermissions.fromString("rwxr-xr-x"));
    for (String user : List.of(ANN, BOB)) {
      mosey.run("userdel", user);
      Path home = folder.resolve(user);
      mosey.run("useradd", "--create-home", "--home-dir", home.toString(), user).ok();
      mosey.run("install", "-d", "-m", "700", "-o", user, home.resolve("run").toString()).ok();
    }
    mosey.environment().put("MOSD_USERS_SHARED", "on");
    mosey.environment().put("MOSD_USERS_LOGIN", mosey.environment().get("MOSEY_LOGIN"));
    mosey.environment().put("MOSD_USERS_MACHINE_OWNER", ANN);
    mosey.run("mosixd", "start").ok();
    node = mosey.json("mosctl", "status").at("/items/0/name").asText();
    job = as(ANN, "mosq", "submit", "--", "sh", "-c", "echo secret; exec sleep 600").ok().line();
    mosey.await("ann's job", () -> mosey.state(job), "running"::equals);
  }

  @AfterAll
  static void stop() {
    mosey.close();
    for (String user : List.of(ANN, BOB)) {
      try {
        new ProcessBuilder("userdel", user).start().waitFor();
      } catch (IOException | InterruptedException left) {
        System.err.println("could not remove " + user + ": " + left.getMessage());
      }
    }
  }

  /** Runs a command as the given user, in a clean login environment without the cluster key. */
  private static Said as(String user, String... command) {
    Path home = mosey.folder().resolve(user);
    List<String> words =
        new ArrayList<>(
            List.of("setpriv", "--reuid", user, "--regid", user, "--init-groups", "env", "-i"));
    words.add("HOME=" + home);
    words.add("XDG_RUNTIME_DIR=" + home.resolve("run"));
    words.add("MOSEY_LOGIN=" + mosey.environment().get("MOSEY_LOGIN"));
    words.add("PATH=" + mosey.environment().get("PATH"));
    words.addAll(List.of("COLUMNS=100", "NO_COLOR=1"));
    words.addAll(List.of(command));
    return mosey.run(words.toArray(String[]::new));
  }

  private static void refused(String why, String... command) {
    Said said = as(BOB, command);
    assertThat(said.status()).as(String.join(" ", command) + ": " + said).isNotZero();
    assertThat(said.err()).as(String.join(" ", command)).contains(why);
  }

  private static void belongsToAnn(String... command) {
    refused(job + " belongs to " + ANN, command);
  }

  private record Answer(int status, String body) {}

  private static String token(String user) {
    return as(user, "moskey", "token", "--days", "1").ok().line();
  }

  private static Answer ask(String token, String method, String path, String body, String... more)
      throws IOException {
    HttpRequest.Builder request =
        HttpRequest.newBuilder(URI.create(mosey.url(node) + path))
            .method(method, body == null ? BodyPublishers.noBody() : BodyPublishers.ofString(body))
            .header("Authorization", "Bearer " + token)
            .header("Content-Type", "application/json");
    for (int i = 0; i < more.length; i += 2) {
      request.header(more[i], more[i + 1]);
    }
    try {
      var answer = HTTP.send(request.build(), BodyHandlers.ofString());
      return new Answer(answer.statusCode(), answer.body());
    } catch (InterruptedException stopped) {
      Thread.currentThread().interrupt();
      throw new IOException(stopped);
    }
  }

  @Test
  void everybodyIsKnownWithoutAKeyAndSeesTheQueue() {
    assertThat(as(BOB, "mosq", "listall").ok().out()).contains(job).contains(ANN);
    assertThat(as(BOB, "mosq", "why", job).ok().out()).contains("running");
    String own = as(BOB, "mosq", "submit", "--", "echo", "mine").ok().line();
    as(BOB, "mosq", "wait", own).ok();
    assertThat(as(BOB, "mosq", "logs", "last").ok().out()).isEqualTo("mine\n");
    assertThat(mosey.json("mosq", "show", own).path("user").asText()).isEqualTo(BOB);
  }

  @Test
  void nobodySteersAnothersJob() {
    for (String verb : List.of("cancel", "hold", "release", "advance", "retard", "retry")) {
      belongsToAnn("mosq", verb, job);
    }
    belongsToAnn("mosq", "signal", "TERM", job);
    belongsToAnn("mosq", "cngpri", "90", job);
    for (String target : List.of("freeze", "continue", "checkpoint", "out", "home", node)) {
      belongsToAnn("migrate", job, target);
    }
    as(BOB, "mosq", "cancel", "all");
    as(BOB, "moskillall");
    assertThat(mosey.state(job)).isEqualTo("running");
    as(ANN, "mosq", "hold", job).ok();
    as(ANN, "mosq", "release", job).ok();
  }

  @Test
  void nobodyReadsWhatAnotherHasWritten() throws IOException {
    belongsToAnn("mosq", "logs", job);
    String bob = token(BOB);
    for (String part : List.of("output", "files", "file?name=x", "finished", "attached")) {
      Answer answer = ask(bob, "GET", "/mosey/v1/jobs/" + job + "/" + part, null);
      assertThat(answer.status()).as(part + ": " + answer).isEqualTo(403);
    }
    assertThat(as(ANN, "mosq", "logs", job).ok().out()).isEqualTo("secret\n");
  }

  @Test
  void othersSeeWhichProgramRunsButNotItsWords() throws IOException {
    String bob = token(BOB);
    for (String list : List.of("jobs", "jobs/" + job, "processes", "jobs?ids=" + job)) {
      String seen = ask(bob, "GET", "/mosey/v1/" + list, null).body();
      assertThat(seen).as(list).contains(job, "\"sh\"").doesNotContain("secret", "\"cwd\"");
    }
    assertThat(ask(bob, "GET", "/metrics", null).body()).doesNotContain("secret", ANN);
    assertThat(as(ANN, "mosq", "show", job).ok().out()).contains("secret");
  }

  @Test
  void nobodyGetsIntoAnothersProgram() throws IOException {
    belongsToAnn("mosq", "exec", job, "--", "env");
    Answer typed = ask(token(BOB), "POST", "/mosey/v1/jobs/" + job + "/input", "x");
    assertThat(typed.status()).as(typed.toString()).isEqualTo(403);
  }

  @Test
  void nobodySubmitsAsSomebodyElse() throws IOException {
    String bob = token(BOB);
    for (String other : List.of(ANN, "root")) {
      String body = "{\"command\":[\"id\"],\"cwd\":\"/\",\"user\":\"" + other + "\"}";
      assertThat(ask(bob, "POST", "/mosey/v1/jobs", body).status()).as(other).isEqualTo(403);
    }
    String plain = "{\"command\":[\"true\"],\"cwd\":\"/\"}";
    Answer taken = ask(bob, "POST", "/mosey/v1/jobs", plain, "Mosey-User", "root");
    String id = Json.MAPPER.readTree(taken.body()).path("id").asText();
    assertThat(mosey.json("mosq", "show", id).path("user").asText()).isEqualTo(BOB);
  }

  @Test
  void nobodyComesBeforeOthers() throws IOException {
    refused("only administrators", "mosq", "submit", "-p", "1", "--", "true");
    String own = as(BOB, "mosq", "submit", "--hold", "--", "true").ok().line();
    refused("only administrators", "mosq", "run", own);
    refused("only administrators", "mosq", "cngpri", "0", own);
    as(BOB, "mosq", "cngpri", "60", own).ok();
    as(BOB, "mosq", "cancel", own).ok();
    // Idempotency keys are scoped per user.
    String body = "{\"command\":[\"true\"],\"cwd\":\"/\"}";
    for (String user : List.of(BOB, ANN)) {
      Answer taken = ask(token(user), "POST", "/mosey/v1/jobs", body, "Idempotency-Key", "same");
      assertThat(taken.body()).doesNotContain("repeated");
    }
  }

  @Test
  void nobodyMakesATokenOfTheirOwn() throws IOException {
    String[] parts = token(BOB).split("\\.");
    assertThat(ask(String.join(".", parts), "GET", "/mosey/v1/jobs", null).status()).isEqualTo(200);
    String content = new String(Base64.getUrlDecoder().decode(parts[1]), StandardCharsets.UTF_8);
    for (String changed :
        List.of(
            content.replace(BOB, ANN),
            content.replace("false", "true"),
            content.replaceFirst("\"until\":\\d", "\"until\":9"))) {
      assertThat(changed).isNotEqualTo(content);
      String forged =
          Base64.getUrlEncoder()
              .withoutPadding()
              .encodeToString(changed.getBytes(StandardCharsets.UTF_8));
      String token = parts[0] + "." + forged + "." + parts[2];
      assertThat(ask(token, "GET", "/mosey/v1/jobs", null).status()).as(changed).isEqualTo(401);
    }
    refused("for --days: expected 1 to 366", "moskey", "token", "--days", "367");
  }

  @Test
  void nobodyButAdministratorsChangesTheCluster() {
    for (String verb : List.of("drain", "shutdown", "restart", "stay", "isolate")) {
      refused("only administrators", "mosctl", verb, node);
    }
    for (String verb : List.of("block", "noblock", "expel")) {
      refused(node + " belongs to " + ANN, "mosctl", verb, node);
    }
    refused("only administrators", "mosctl", "backup", "/tmp/stolen");
    refused("only administrators", "mosctl", "audit");
    refused("only administrators", "tune", "--set", "differential=2");
    refused("only administrators", "moskey", "rotate");
    refused("only administrators", "setcl", "bio", "--no-go");
    as(BOB, "mosixd", "stop");
    assertThat(mosey.daemon(node).isAlive()).isTrue();
  }

  @Test
  void nobodyAsksAsANode() throws IOException {
    String bob = token(BOB);
    for (String path : List.of("local/key", "%6cocal/key", "local/jobs", "local/machine-owner")) {
      for (String method : List.of("GET", "POST")) {
        assertThat(
                ask(bob, method, "/mosey/v1/" + path, method.equals("GET") ? null : "{}").status())
            .as(path)
            .isEqualTo(404);
      }
    }
  }

  @Test
  void nobodyReadsWhatTheDaemonKeeps() throws IOException {
    Path keys = Path.of(mosey.environment().get("MOSEY_KEY_DIR"));
    List<Path> secrets =
        new ArrayList<>(List.of(keys.resolve("token"), keys.resolve("cluster.pem")));
    mosey.run("mosq", "cancel", "nowhere.1"); // creates an audit log entry
    Path data = Path.of(mosey.environment().get("XDG_STATE_HOME"), "mosey", node);
    try (Stream<Path> files = Installation.filesBelow(data)) {
      files.forEach(secrets::add);
    }
    assertThat(secrets).anyMatch(file -> file.endsWith("audit.log"));
    for (Path secret : secrets) {
      assertThat(as(BOB, "test", "-r", secret.toString()).status()).as("%s", secret).isEqualTo(1);
    }
  }

  @Test
  void nobodyTakesOrBlocksTheLogin() throws IOException, InterruptedException {
    String socket = mosey.environment().get("MOSEY_LOGIN");
    assertThat(as(BOB, "rm", "-f", socket).status()).isNotZero();
    Path own = mosey.folder().resolve(BOB).resolve("login");
    String listen =
        """
        import os, socket, sys
        held = [socket.socket(socket.AF_UNIX) for _ in range(200)]
        for each in held: each.connect(sys.argv[1])
        own = socket.socket(socket.AF_UNIX)
        own.bind(sys.argv[2]); own.listen()
        os.chmod(sys.argv[2], 0o777); os.chmod(os.path.dirname(sys.argv[2]), 0o755)
        open(sys.argv[2] + '.ready', 'w').close()
        own.accept()[0].recv(1)
        """;
    Thread trying =
        Thread.ofPlatform().start(() -> as(BOB, "python3", "-c", listen, socket, own.toString()));
    mosey.await("connections", () -> Files.exists(Path.of(own + ".ready")), ready -> ready);
    assertThat(token(ANN)).startsWith("mosey-user.");
    // A client sends nothing to a login socket that root does not own.
    Said lured = as(ANN, "env", "MOSEY_LOGIN=" + own, "mosq", "list");
    assertThat(lured.err()).contains(", not to root");
    assertThat(lured.status()).isEqualTo(1);
    trying.join();
  }

  @Test
  void thePageAsksWhoOneIsAndOffersNothingThatOneMayNotDo() {
    String all =
        "return [...document.querySelectorAll('.job .badge, .job button')].map(e => e.innerText)"
            + ".join(' ')";
    try (Browser opened = Browser.open(mosey.folder())) {
      ChromeDriver page = opened.driver();
      page.get(mosey.url(node));
      for (String user : List.of(BOB, ANN)) {
        mosey
            .await("a login", () -> page.findElements(By.name("token")), found -> !found.isEmpty())
            .getFirst()
            .sendKeys(token(user), Keys.ENTER);
        page.executeScript("location.hash = arguments[0]", "#/job/" + job);
        String seen =
            mosey.await(
                "the job's page",
                () -> String.valueOf(page.executeScript(all)),
                text -> text.contains("running"));
        assertThat(seen.contains("Cancel")).as(user + " sees " + seen).isEqualTo(user.equals(ANN));
        page.findElement(By.cssSelector("[title='Log out']")).sendKeys(Keys.ENTER);
      }
    }
  }

  @Test
  void theOwnerOfTheMachineMayAlwaysClearIt() {
    String id = as(BOB, "mosq", "submit", "--move", "live", "--", "sleep", "600").ok().line();
    as(ANN, "mosctl", "block", node).ok();
    as(ANN, "mosctl", "noblock", node).ok();
    assertThat(as(ANN, "mosq", "cancel", id).err()).contains(id + " belongs to " + BOB);
    as(BOB, "mosq", "cancel", id).ok();
  }

  @Test
  void rootIsAnAdministratorWithoutTheKeyAndSeesWhoWasRefused() {
    belongsToAnn("mosq", "cancel", job);
    Said log = as("root", "mosctl", "audit", "-o", "json").ok();
    List<String> lines = new ArrayList<>();
    JsonNode items =
        Json.parse(log.out().getBytes(StandardCharsets.UTF_8), JsonNode.class).path("items");
    items.forEach(
        line -> lines.add(line.path("user").asText() + " " + line.path("request").asText()));
    assertThat(lines).contains(BOB + " POST jobs/" + job + "/cancel");
  }
}
