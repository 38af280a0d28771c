package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.deploy.Installation.CommandResult;
import dev.mosey.protocol.json.Json;
import dev.mosey.testkit.Prerequisites;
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
 * second local user attempts each item of the list in docs/administrators/sharing.md. Needs root,
 * as the daemon does.
 */
@ResourceLock(Installation.USERS_LOCK)
class SharingIT {
  /** The owner of the running job and of the machine. */
  private static final String ANN = "mosey-test-a";

  /** The user who attempts the forbidden operations. */
  private static final String BOB = "mosey-test-b";

  private static final HttpClient HTTP = HttpClient.newHttpClient();
  private static Installation mosey;
  private static String node;
  private static String annJobId;

  @BeforeAll
  static void start() throws IOException {
    mosey = new Installation();
    Prerequisites.assumeRoot();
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
    annJobId =
        runAs(ANN, "mosq", "submit", "--", "sh", "-c", "echo secret; exec sleep 600").ok().line();
    mosey.await("ann's job", () -> mosey.state(annJobId), "running"::equals);
  }

  @AfterAll
  static void stop() {
    mosey.close();
    for (String user : List.of(ANN, BOB)) {
      try {
        new ProcessBuilder("userdel", user).start().waitFor();
      } catch (IOException | InterruptedException e) {
        System.err.println("could not remove " + user + ": " + e.getMessage());
      }
    }
  }

  /** Runs a command as the given user, in a clean login environment without the cluster key. */
  private static CommandResult runAs(String user, String... command) {
    Path home = mosey.folder().resolve(user);
    List<String> commandLine =
        new ArrayList<>(
            List.of("setpriv", "--reuid", user, "--regid", user, "--init-groups", "env", "-i"));
    commandLine.add("HOME=" + home);
    commandLine.add("XDG_RUNTIME_DIR=" + home.resolve("run"));
    commandLine.add("MOSEY_LOGIN=" + mosey.environment().get("MOSEY_LOGIN"));
    commandLine.add("PATH=" + mosey.environment().get("PATH"));
    commandLine.addAll(List.of("COLUMNS=100", "NO_COLOR=1"));
    commandLine.addAll(List.of(command));
    return mosey.run(commandLine.toArray(String[]::new));
  }

  private static void assertRefusedForBob(String reason, String... command) {
    CommandResult result = runAs(BOB, command);
    assertThat(result.status()).as(String.join(" ", command) + ": " + result).isNotZero();
    assertThat(result.err()).as(String.join(" ", command)).contains(reason);
  }

  private static void assertRefusedAsNotOwner(String... command) {
    assertRefusedForBob(annJobId + " belongs to " + ANN, command);
  }

  private record ApiResponse(int status, String body) {}

  private static String token(String user) {
    return runAs(user, "moskey", "token", "--days", "1").ok().line();
  }

  private static ApiResponse sendRequest(
      String token, String method, String path, String body, String... headers) throws IOException {
    HttpRequest.Builder request =
        HttpRequest.newBuilder(URI.create(mosey.url(node) + path))
            .method(method, body == null ? BodyPublishers.noBody() : BodyPublishers.ofString(body))
            .header("Authorization", "Bearer " + token)
            .header("Content-Type", "application/json");
    for (int i = 0; i < headers.length; i += 2) {
      request.header(headers[i], headers[i + 1]);
    }
    try {
      var response = HTTP.send(request.build(), BodyHandlers.ofString());
      return new ApiResponse(response.statusCode(), response.body());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException(e);
    }
  }

  @Test
  void usersAuthenticateWithoutKeyAndSeeQueue() {
    assertThat(runAs(BOB, "mosq", "listall").ok().out()).contains(annJobId).contains(ANN);
    assertThat(runAs(BOB, "mosq", "why", annJobId).ok().out()).contains("running");
    String bobJobId = runAs(BOB, "mosq", "submit", "--", "echo", "mine").ok().line();
    runAs(BOB, "mosq", "wait", bobJobId).ok();
    assertThat(runAs(BOB, "mosq", "logs", "last").ok().out()).isEqualTo("mine\n");
    assertThat(mosey.json("mosq", "show", bobJobId).path("user").asText()).isEqualTo(BOB);
  }

  @Test
  void keyOfStoppedPersonalNodeDoesNotHideSharedNode() {
    String script =
        """
        export XDG_CONFIG_HOME=$HOME/personal
        mkdir -p ~/personal/mosey && cd ~/personal/mosey && echo other | tee token >cluster.pem
        mosq listall
        """;
    assertThat(runAs(BOB, "sh", "-ec", script).ok().out()).contains(annJobId);
  }

  @Test
  void startingPersonalNodeWarnsThatItHidesSharedNode() {
    // The invalid setting spares the test a second daemon.
    String script = "XDG_CONFIG_HOME=~/second XDG_STATE_HOME=~/second MOSD_SLOTS=x mosixd start";
    assertThat(runAs(BOB, "sh", "-c", script).err()).contains("belongs to a multi-user cluster");
  }

  @Test
  void userCannotControlJobOfOtherUser() {
    for (String subcommand : List.of("cancel", "hold", "release", "advance", "retard", "retry")) {
      assertRefusedAsNotOwner("mosq", subcommand, annJobId);
    }
    assertRefusedAsNotOwner("mosq", "signal", "TERM", annJobId);
    assertRefusedAsNotOwner("mosq", "cngpri", "90", annJobId);
    for (String target : List.of("freeze", "continue", "checkpoint", "out", "home", node)) {
      assertRefusedAsNotOwner("migrate", annJobId, target);
    }
    runAs(BOB, "mosq", "cancel", "all");
    runAs(BOB, "moskillall");
    assertThat(mosey.state(annJobId)).isEqualTo("running");
    runAs(ANN, "mosq", "hold", annJobId).ok();
    runAs(ANN, "mosq", "release", annJobId).ok();
  }

  @Test
  void userCannotReadOutputOfOtherUser() throws IOException {
    assertRefusedAsNotOwner("mosq", "logs", annJobId);
    String bobToken = token(BOB);
    for (String resource : List.of("output", "files", "file?name=x", "finished", "attached")) {
      ApiResponse response =
          sendRequest(bobToken, "GET", "/mosey/v1/jobs/" + annJobId + "/" + resource, null);
      assertThat(response.status()).as(resource + ": " + response).isEqualTo(403);
    }
    assertThat(runAs(ANN, "mosq", "logs", annJobId).ok().out()).isEqualTo("secret\n");
  }

  @Test
  void otherUsersSeeProgramNameButNotArguments() throws IOException {
    String bobToken = token(BOB);
    for (String list : List.of("jobs", "jobs/" + annJobId, "processes", "jobs?ids=" + annJobId)) {
      String content = sendRequest(bobToken, "GET", "/mosey/v1/" + list, null).body();
      assertThat(content).as(list).contains(annJobId, "\"sh\"").doesNotContain("secret", "\"cwd\"");
    }
    assertThat(sendRequest(bobToken, "GET", "/metrics", null).body()).doesNotContain("secret", ANN);
    assertThat(runAs(ANN, "mosq", "show", annJobId).ok().out()).contains("secret");
  }

  @Test
  void userCannotExecInOrSendInputToJobOfOtherUser() throws IOException {
    assertRefusedAsNotOwner("mosq", "exec", annJobId, "--", "env");
    ApiResponse response =
        sendRequest(token(BOB), "POST", "/mosey/v1/jobs/" + annJobId + "/input", "x");
    assertThat(response.status()).as(response.toString()).isEqualTo(403);
  }

  @Test
  void userCannotSubmitAsOtherUser() throws IOException {
    String bobToken = token(BOB);
    for (String otherUser : List.of(ANN, "root")) {
      String body = "{\"command\":[\"id\"],\"cwd\":\"/\",\"user\":\"" + otherUser + "\"}";
      assertThat(sendRequest(bobToken, "POST", "/mosey/v1/jobs", body).status())
          .as(otherUser)
          .isEqualTo(403);
    }
    String bodyWithoutUser = "{\"command\":[\"true\"],\"cwd\":\"/\"}";
    ApiResponse response =
        sendRequest(bobToken, "POST", "/mosey/v1/jobs", bodyWithoutUser, "Mosey-User", "root");
    String id = Json.MAPPER.readTree(response.body()).path("id").asText();
    assertThat(mosey.json("mosq", "show", id).path("user").asText()).isEqualTo(BOB);
  }

  @Test
  void userCannotJumpQueue() throws IOException {
    assertRefusedForBob("only administrators", "mosq", "submit", "-p", "1", "--", "true");
    String bobJobId = runAs(BOB, "mosq", "submit", "--hold", "--", "true").ok().line();
    assertRefusedForBob("only administrators", "mosq", "run", bobJobId);
    assertRefusedForBob("only administrators", "mosq", "cngpri", "0", bobJobId);
    runAs(BOB, "mosq", "cngpri", "60", bobJobId).ok();
    runAs(BOB, "mosq", "cancel", bobJobId).ok();
    // Idempotency keys are scoped per user.
    String body = "{\"command\":[\"true\"],\"cwd\":\"/\"}";
    for (String user : List.of(BOB, ANN)) {
      ApiResponse response =
          sendRequest(token(user), "POST", "/mosey/v1/jobs", body, "Idempotency-Key", "same");
      assertThat(response.body()).doesNotContain("repeated");
    }
  }

  @Test
  void rejectsForgedTokens() throws IOException {
    String[] parts = token(BOB).split("\\.");
    assertThat(sendRequest(String.join(".", parts), "GET", "/mosey/v1/jobs", null).status())
        .isEqualTo(200);
    String content = new String(Base64.getUrlDecoder().decode(parts[1]), StandardCharsets.UTF_8);
    for (String tamperedContent :
        List.of(
            content.replace(BOB, ANN),
            content.replace("false", "true"),
            content.replaceFirst("\"until\":\\d", "\"until\":9"))) {
      assertThat(tamperedContent).isNotEqualTo(content);
      String forgedPayload =
          Base64.getUrlEncoder()
              .withoutPadding()
              .encodeToString(tamperedContent.getBytes(StandardCharsets.UTF_8));
      String token = parts[0] + "." + forgedPayload + "." + parts[2];
      assertThat(sendRequest(token, "GET", "/mosey/v1/jobs", null).status())
          .as(tamperedContent)
          .isEqualTo(401);
    }
    assertRefusedForBob("for --days: expected 1 to 366", "moskey", "token", "--days", "367");
  }

  @Test
  void onlyAdministratorsCanChangeCluster() {
    for (String subcommand : List.of("drain", "shutdown", "restart", "stay", "isolate")) {
      assertRefusedForBob("only administrators", "mosctl", subcommand, node);
    }
    for (String subcommand : List.of("block", "noblock", "expel")) {
      assertRefusedForBob(node + " belongs to " + ANN, "mosctl", subcommand, node);
    }
    assertRefusedForBob("only administrators", "mosctl", "backup", "/tmp/stolen");
    assertRefusedForBob("only administrators", "mosctl", "audit");
    assertRefusedForBob("only administrators", "tune", "--set", "differential=2");
    assertRefusedForBob("only administrators", "moskey", "rotate");
    assertRefusedForBob("only administrators", "setcl", "bio", "--no-go");
    runAs(BOB, "mosixd", "stop");
    assertThat(mosey.daemon(node).isAlive()).isTrue();
  }

  @Test
  void userCannotCallNodeInternalEndpoints() throws IOException {
    String bobToken = token(BOB);
    for (String path : List.of("local/key", "%6cocal/key", "local/jobs", "local/machine-owner")) {
      for (String method : List.of("GET", "POST")) {
        assertThat(
                sendRequest(
                        bobToken, method, "/mosey/v1/" + path, method.equals("GET") ? null : "{}")
                    .status())
            .as(path)
            .isEqualTo(404);
      }
    }
  }

  @Test
  void userCannotReadDaemonFiles() throws IOException {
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
      assertThat(runAs(BOB, "test", "-r", secret.toString()).status())
          .as("%s", secret)
          .isEqualTo(1);
    }
  }

  @Test
  void userCannotHijackOrBlockLoginSocket() throws IOException, InterruptedException {
    String socket = mosey.environment().get("MOSEY_LOGIN");
    assertThat(runAs(BOB, "rm", "-f", socket).status()).isNotZero();
    Path fakeSocket = mosey.folder().resolve(BOB).resolve("login");
    String listenerScript =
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
    Thread listenerThread =
        Thread.ofPlatform()
            .start(
                () -> runAs(BOB, "python3", "-c", listenerScript, socket, fakeSocket.toString()));
    mosey.await("connections", () -> Files.exists(Path.of(fakeSocket + ".ready")), ready -> ready);
    assertThat(token(ANN)).startsWith("mosey-user.");
    // A client sends nothing to a login socket that root does not own.
    CommandResult result = runAs(ANN, "env", "MOSEY_LOGIN=" + fakeSocket, "mosq", "list");
    assertThat(result.err()).contains(", not to root");
    assertThat(result.status()).isEqualTo(1);
    listenerThread.join();
  }

  @Test
  void webPageRequiresLoginAndHidesForbiddenActions() {
    String listControls =
        "return [...document.querySelectorAll('.job .badge, .job button')].map(e => e.innerText)"
            + ".join(' ')";
    try (Browser browser = Browser.open(mosey.folder())) {
      ChromeDriver page = browser.driver();
      page.get(mosey.url(node));
      for (String user : List.of(BOB, ANN)) {
        mosey
            .await(
                "a login", () -> page.findElements(By.name("token")), inputs -> !inputs.isEmpty())
            .getFirst()
            .sendKeys(token(user), Keys.ENTER);
        page.executeScript("location.hash = arguments[0]", "#/job/" + annJobId);
        String content =
            mosey.await(
                "the job's page",
                () -> String.valueOf(page.executeScript(listControls)),
                text -> text.contains("running"));
        assertThat(content.contains("Cancel"))
            .as(user + " sees " + content)
            .isEqualTo(user.equals(ANN));
        page.findElement(By.cssSelector("[title='Log out']")).sendKeys(Keys.ENTER);
      }
    }
  }

  @Test
  void machineOwnerCanBlockNodeButNotCancelJobsOfOthers() {
    String id =
        runAs(BOB, "mosq", "submit", "--move", "transparent", "--", "sleep", "600").ok().line();
    runAs(ANN, "mosctl", "block", node).ok();
    runAs(ANN, "mosctl", "noblock", node).ok();
    assertThat(runAs(ANN, "mosq", "cancel", id).err()).contains(id + " belongs to " + BOB);
    runAs(BOB, "mosq", "cancel", id).ok();
  }

  @Test
  void rootWithoutKeySeesRefusedRequestsInAuditLog() {
    assertRefusedAsNotOwner("mosq", "cancel", annJobId);
    CommandResult log = runAs("root", "mosctl", "audit", "-o", "json").ok();
    List<String> lines = new ArrayList<>();
    JsonNode items =
        Json.parse(log.out().getBytes(StandardCharsets.UTF_8), JsonNode.class).path("items");
    items.forEach(
        line -> lines.add(line.path("user").asText() + " " + line.path("request").asText()));
    assertThat(lines).contains(BOB + " POST jobs/" + annJobId + "/cancel");
  }
}
