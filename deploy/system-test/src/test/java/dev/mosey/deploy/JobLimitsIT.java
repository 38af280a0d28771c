package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.deploy.Installation.CommandResult;
import dev.mosey.protocol.json.Json;
import dev.mosey.testkit.Prerequisites;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.api.parallel.ResourceLock;

/**
 * Tries the manual's limits for jobs. Ann's jobs have the home alpha, and both users reach them
 * through beta. The cluster is not shared with other classes, because the tests fill its queue, and
 * lower the limits that would take minutes to reach. Needs root.
 */
@ResourceLock(Installation.USERS_LOCK)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Isolated("the largest jobs occupy both cores")
class JobLimitsIT {
  private static final String ANN = "mosey-limit-a";
  private static final String BOB = "mosey-limit-b";
  private static final int SPEC_BYTES_MAX = 256 << 10;

  /** Leaves space for the other fields of a specification. */
  private static final int LARGEST_FIELD_BYTES = SPEC_BYTES_MAX - 2048;

  private static final int JOBS_MAX = 50;
  private static final int FILES_MAX = 20;
  private static final int OUTPUT_BYTES_MAX = 1 << 20;
  private static final HttpClient HTTP =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
  private static final Map<String, String> TOKENS = new HashMap<>();
  private static Installation mosey;
  private static String betaUrl;

  @BeforeAll
  static void start() throws IOException {
    mosey = new Installation();
    Prerequisites.assumeRoot();
    Files.setPosixFilePermissions(mosey.folder(), PosixFilePermissions.fromString("rwxr-xr-x"));
    for (String user : List.of(ANN, BOB)) {
      mosey.run("userdel", "-f", user);
      mosey.run("useradd", "--create-home", "--home-dir", home(user), user).ok();
      mosey.run("install", "-d", "-m", "700", "-o", user, home(user) + "/run").ok();
    }
    Map<String, String> environment = mosey.environment();
    environment.put("MOSD_USERS_SHARED", "on");
    // One test suspends alpha to imitate a busy home, which would still send heartbeats.
    environment.put("MOSD_CLUSTER_HEARTBEAT_PAUSE", "10s");
    environment.put("MOSD_BOOKS_JOBS_MAX", Integer.toString(JOBS_MAX));
    environment.put("MOSD_BOOKS_EACH_USER_TIME", "1h");
    environment.put("MOSD_BOOKS_EACH_USER_CORES", "4");
    environment.put("MOSD_BOOKS_EACH_USER_GPUS", "2");
    environment.put("MOSD_BOOKS_EACH_USER_MEMORY", "1G");
    environment.put("MOSD_BOOKS_EACH_USER_WAITING", "900000");
    environment.put("MOSD_PROCESSES_CHECKPOINT_FILES_MAX", Integer.toString(FILES_MAX));
    environment.put("MOSD_STORE_OUTPUT_STREAM_MAX", "1MiB");
    environment.put("MOSD_USERS_LOGIN", login("alpha"));
    mosey.run("mosixd", "start", "--name", "alpha").ok();
    environment.put("MOSD_USERS_LOGIN", login("beta"));
    mosey
        .run(
            "mosixd",
            "start",
            "--name",
            "beta",
            "--seed",
            "127.0.0.1:" + environment.get("MOSD_PORT"))
        .ok();
    betaUrl = mosey.url("beta");
    TOKENS.put("root", mosey.run("moskey", "show", "--token").ok().line());
    for (String user : List.of(ANN, BOB)) {
      TOKENS.put(user, run(user, "beta", "moskey token --days 1").ok().line());
    }
  }

  @AfterAll
  static void stop() throws IOException, InterruptedException {
    mosey.close();
    for (String user : TOKENS.keySet()) {
      new ProcessBuilder("userdel", "-f", user).start().waitFor();
    }
  }

  private static String home(String user) {
    return mosey.folder().resolve(user).toString();
  }

  private static String login(String node) {
    return mosey.folder().resolve("login-" + node).toString();
  }

  private static CommandResult run(String user, String node, String script) {
    Path slurm = mosey.binDirectory().resolveSibling("share/slurm/bin");
    return mosey.run(
        "setpriv",
        "--reuid",
        user,
        "--regid",
        user,
        "--init-groups",
        "env",
        "-i",
        "HOME=" + home(user),
        "XDG_RUNTIME_DIR=" + home(user) + "/run",
        "MOSEY_LOGIN=" + login(node),
        "PATH=" + slurm + ":" + mosey.environment().get("PATH"),
        "sh",
        "-ec",
        "cd; " + script);
  }

  private record Response(int status, JsonNode body) {
    JsonNode ok() {
      assertThat(status).as(body.path("title").asText()).isLessThan(300);
      return body;
    }

    String id() {
      return ok().path("id").asText();
    }

    void assertRefused(String code, String limit) {
      assertThat(body.path("code").asText()).as(body.path("title").asText()).isEqualTo(code);
      assertThat(body.path("title").asText()).contains(limit);
    }
  }

  private static Response send(String user, String path, HttpRequest.Builder request) {
    request
        .uri(URI.create(betaUrl + "/mosey/v1" + path))
        .header("Authorization", "Bearer " + TOKENS.get(user))
        .header("Content-Type", "application/json");
    try {
      HttpResponse<byte[]> response = HTTP.send(request.build(), BodyHandlers.ofByteArray());
      return new Response(response.statusCode(), Json.MAPPER.readTree(response.body()));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException(e);
    }
  }

  private static JsonNode getAsBob(String path) {
    return send(BOB, path, HttpRequest.newBuilder()).ok();
  }

  private static Response post(String user, String path, byte[] body) {
    return send(user, path, HttpRequest.newBuilder().POST(BodyPublishers.ofByteArray(body)));
  }

  private static Response change(String id, String action, Map<String, ?> fields) {
    return post(ANN, "/jobs/" + id + "/" + action, Json.bytes(fields));
  }

  private static void cancel(String id) {
    change(id, "cancel", Map.of()).ok();
  }

  private static byte[] heldJob(Map<String, ?> fields) {
    Map<String, Object> job =
        new HashMap<>(Map.of("command", List.of("true"), "cwd", "/", "hold", true));
    job.putAll(fields);
    return Json.bytes(job);
  }

  private static Response submit(Map<String, ?> fields) {
    return submitAs(ANN, fields);
  }

  private static Response submitAs(String user, Map<String, ?> fields) {
    return post(user, "/jobs?home=alpha", heldJob(fields));
  }

  private static List<JsonNode> listAsBob(String path) {
    List<JsonNode> rows = new ArrayList<>();
    String cursor = "";
    do {
      JsonNode page = getAsBob(path + "&after=" + cursor);
      assertThat(page.path("incomplete")).as(page.path("notes").toString()).isEmpty();
      page.path("items").forEach(rows::add);
      cursor = page.path("next").asText();
    } while (!cursor.isEmpty());
    return rows;
  }

  private static List<String> idsOf(String path) {
    return listAsBob(path).stream().map(row -> row.path("id").asText()).toList();
  }

  /** Takes a held job through its life, and leaves it cancelled. */
  private static void assertUsable(String id) {
    assertThat(id).startsWith("alpha.");
    String name = "job-" + id;
    change(id, "update", Map.of("name", name)).ok();
    assertThat(idsOf("/jobs?name=" + name)).containsExactly(id);
    assertThat(getAsBob("/jobs/" + id).path("state").asText()).isEqualTo("held");
    assertThat(getAsBob("/jobs/" + id + "/why").path("summary").asText()).contains(id);
    cancel(id);
    assertThat(idsOf("/history?name=" + name)).containsExactly(id);
    assertThat(change(id, "retry", Map.of("hold", true)).ok().path("state").asText())
        .isEqualTo("held");
    cancel(id);
  }

  /** Returns node names that take this many bytes in JSON. */
  private static List<String> nodeNames(int bytes) {
    return IntStream.range(0, bytes / 32).mapToObj("n%028d"::formatted).toList();
  }

  /** Returns about this many bytes of indices that form no ranges. */
  private static String scatteredIndices(int first, int bytes) {
    return IntStream.range(0, bytes / (first + ",").length())
        .mapToObj(i -> Integer.toString(first + 3 * i + i % 2))
        .collect(Collectors.joining(","));
  }

  @Test
  void changeWaitsForABusyHome() {
    String id = submit(Map.of()).id();
    String pid = Long.toString(mosey.daemon("alpha").pid());
    mosey.run("kill", "-STOP", pid).ok();
    // The pause exceeds mosd.gateway.call-timeout.
    CompletableFuture<Void> resumed =
        CompletableFuture.runAsync(
            () -> mosey.run("kill", "-CONT", pid).ok(),
            CompletableFuture.delayedExecutor(4000, TimeUnit.MILLISECONDS));
    try {
      // For other users, beta would first look up the owner, which a busy home still answers.
      post("root", "/jobs/" + id + "/cancel", Json.bytes(Map.of())).ok();
    } finally {
      resumed.join();
    }
    assertThat(getAsBob("/jobs/" + id).path("state").asText()).isEqualTo("cancelled");
  }

  @Test
  void specificationSize() {
    List<String> nodes = nodeNames(LARGEST_FIELD_BYTES);
    String id = submit(Map.of("not", nodes)).id();
    assertThat(getAsBob("/jobs/" + id).path("not").size()).isEqualTo(nodes.size());
    change(id, "update", Map.of("not", nodeNames(SPEC_BYTES_MAX)))
        .assertRefused("refused", Integer.toString(SPEC_BYTES_MAX));
    assertUsable(id);
    change(id, "retry", Map.of("not", nodes.reversed(), "on", List.of("beta"))).ok();
    change(id, "release", Map.of()).ok();
    assertThat(getAsBob("/jobs/" + id + "/wait").path("state").asText()).isEqualTo("done");
    submit(Map.of("not", nodeNames(SPEC_BYTES_MAX)))
        .assertRefused("refused", Integer.toString(SPEC_BYTES_MAX));
  }

  @Test
  @Order(Integer.MAX_VALUE - 1) // Writing its history would slow the other tests down.
  void scatteredArraySize() {
    String indices = scatteredIndices(100_000_000, LARGEST_FIELD_BYTES);
    String id = submit(Map.of("array", indices)).id();
    assertThat(
            listAsBob("/jobs/" + id + "/elements?").stream()
                .map(range -> range.path("tasks").asText())
                .collect(Collectors.joining(",")))
        .isEqualTo(indices);
    assertUsable(id);
    String dependent =
        post(BOB, "/jobs", heldJob(Map.of("hold", false, "after_any", List.of(id)))).id();
    assertThat(dependent).startsWith("beta.");
    assertThat(getAsBob("/jobs/" + dependent + "/wait").path("state").asText()).isEqualTo("done");
    submit(Map.of("array", scatteredIndices(100_000_000, SPEC_BYTES_MAX)))
        .assertRefused("refused", Integer.toString(SPEC_BYTES_MAX));
  }

  @Test
  @Order(1)
  void commandsListJobsBesideScatteredArray() {
    String sbatch = "sbatch --parsable --hold --wrap true -J ";
    String large =
        run(ANN, "alpha", sbatch + "large -a " + scatteredIndices(1_000_000, 60_000)).ok().line();
    String small = run(BOB, "alpha", sbatch + "small").ok().line();
    for (String command : List.of("squeue", "sacct -a", "mosq listall")) {
      assertThat(run(BOB, "beta", command).ok().out()).as(command).contains("large", "small");
    }
    run(ANN, "beta", "scancel " + large).ok();
    run(BOB, "beta", "scancel " + small).ok();
    for (String command : List.of("sacct -a", "mosq history")) {
      assertThat(run(BOB, "beta", command).ok().out()).as(command).contains("small");
    }
  }

  @Test
  void manyLargeJobsTakeSeveralPages() {
    List<String> ids = new ArrayList<>();
    ids.add(post(ANN, "/jobs", heldJob(Map.of("name", "many"))).id());
    List<String> nodes = nodeNames(LARGEST_FIELD_BYTES);
    for (int i = 0; i < 24; i++) {
      ids.add(submit(Map.of("name", "many", "not", nodes)).id());
    }
    assertThat(getAsBob("/jobs?name=many").has("next")).isTrue();
    assertThat(idsOf("/jobs?name=many")).isEqualTo(ids);
    assertThat(idsOf("/jobs?ids=" + String.join(",", ids))).isEqualTo(ids);
    ids.forEach(JobLimitsIT::cancel);
    assertThat(idsOf("/history?name=many")).isEqualTo(ids.reversed());
  }

  @Test
  void dependencies() {
    String array = submit(Map.of("array", "1-101")).id();
    List<String> tasks = IntStream.rangeClosed(1, 101).mapToObj(i -> array + "." + i).toList();
    String id = submit(Map.of("after", tasks.subList(0, 100))).id();
    submit(Map.of("after", tasks)).assertRefused("too_large", "100");
    change(id, "update", Map.of("after", tasks)).assertRefused("too_large", "100");
    assertUsable(id);
    cancel(array);
  }

  @Test
  void argumentsAndEnvironment() {
    String longest = "x".repeat((128 << 10) - 1);
    assertUsable(submit(Map.of("command", List.of("echo", longest))).id());
    submit(Map.of("command", List.of("echo", longest + "x"))).assertRefused("refused", "131071");
    Map<String, String> env = new HashMap<>();
    IntStream.range(0, 16).forEach(i -> env.put("V" + i, "x".repeat(130_000)));
    assertUsable(submit(Map.of("env", env)).id());
    env.put("LAST", "x".repeat(10_000));
    submit(Map.of("env", env)).assertRefused("refused", "2088960");
  }

  @Test
  void requestSize() {
    byte[] job = heldJob(Map.of());
    byte[] padded = Arrays.copyOf(job, 8 << 20);
    Arrays.fill(padded, job.length, padded.length, (byte) ' ');
    assertUsable(post(ANN, "/jobs?home=alpha", padded).id());
    assertThat(submit(Map.of("name", "x".repeat(8 << 20))).status()).isEqualTo(413);
    // A list of lines does not count.
    assertUsable(submit(Map.of("entries", Collections.nCopies(300, "x".repeat(100_000)))).id());
  }

  @Test
  void scriptSize() {
    String submit = "; mosq submit --hold --script large.sh";
    // Between these sizes, the result depends on the heap of the commands.
    String write = "(echo '#!/bin/sh'; yes '# a comment') | head -c 16M >large.sh";
    assertUsable(run(ANN, "alpha", write + submit).ok().line());
    assertFails(run(ANN, "beta", "truncate -s 134217729 large.sh" + submit), "128");
  }

  private static void assertFails(CommandResult result, String limit) {
    assertThat(result.status()).as(result.toString()).isNotZero();
    assertThat(result.err()).contains(limit);
  }

  @Test
  void inputAndResultFiles() {
    String submit = "mosq submit --wait --on beta ";
    String create = "touch $(seq -f f%%g %d)";
    String atLimit = create.formatted(FILES_MAX);
    String aboveLimit = create.formatted(FILES_MAX + 1);
    run(ANN, "alpha", submit + "--out 'f*' -- " + atLimit).ok();
    run(ANN, "alpha", submit + "$(printf ' --in %s' f*) -- test -f f" + FILES_MAX).ok();
    assertFails(run(ANN, "alpha", submit + "--out 'f*' -- " + aboveLimit), " " + FILES_MAX);
    assertFails(
        run(ANN, "alpha", aboveLimit + "; " + submit + "$(printf ' --in %s' f*) -- true"),
        " " + FILES_MAX);
  }

  @Test
  void outputPerStream() {
    for (int excess : List.of(0, 1)) {
      String id =
          run(
                  ANN,
                  "alpha",
                  "mosq submit --wait --on beta -- head /dev/zero -c "
                      + (OUTPUT_BYTES_MAX + excess))
              .ok()
              .line();
      CommandResult logs = run(ANN, "beta", "mosq logs " + id + " | tr -cd '\\0' | wc -c");
      assertThat(logs.line()).isEqualTo(Integer.toString(OUTPUT_BYTES_MAX));
      assertThat(logs.err().isEmpty()).as(logs.err()).isEqualTo(excess == 0);
    }
  }

  @Test
  void userLimits() {
    Map.of(
            "-t 3600s",
            "-t 3601s",
            "--cores 4",
            "--cores 5",
            "--need gpu=2",
            "--need gpu=3",
            "--memory 1024M",
            "--memory 1025M")
        .forEach((atLimit, aboveLimit) -> {
          String id = run(ANN, "alpha", "mosq submit --hold " + atLimit + " -- true").ok().line();
          assertFails(run(BOB, "beta", "mosq submit " + aboveLimit + " -- true"), BOB);
          assertFails(run(ANN, "beta", "mosq update " + id + " " + aboveLimit), ANN);
          assertUsable(id);
          assertFails(run(ANN, "beta", "mosq retry " + id + " " + aboveLimit), ANN);
        });
  }

  @Test
  void unfinishedJobs() {
    String finished = submit(Map.of()).id();
    cancel(finished);
    List<String> ids = IntStream.range(0, JOBS_MAX).mapToObj(_ -> submit(Map.of()).id()).toList();
    try {
      submitAs(BOB, Map.of()).assertRefused("too_many", "alpha");
      assertThat(idsOf("/jobs?home=alpha")).isEqualTo(ids);
      change(finished, "retry", Map.of()).assertRefused("too_many", "alpha");
    } finally {
      ids.forEach(JobLimitsIT::cancel);
    }
  }

  /** Runs last, because cancelling these tasks would write a million rows of history. */
  @Test
  @Order(Integer.MAX_VALUE)
  void arraySizeAndUnfinishedTasks() {
    String finished = submit(Map.of()).id();
    cancel(finished);
    submit(Map.of("array", "1-100001")).assertRefused("too_large", "100000");
    Map<String, String> largest = Map.of("array", "1-100000");
    List<String> ids = new ArrayList<>();
    for (int i = 0; i < 9; i++) {
      ids.add(submit(largest).id());
    }
    submit(Map.of()).assertRefused("user_limit", "900000");
    change(finished, "retry", Map.of()).assertRefused("user_limit", "900000");
    ids.add(submitAs(BOB, largest).id());
    submitAs(BOB, Map.of()).assertRefused("too_many", "1000000");
    assertThat(idsOf("/jobs?home=alpha")).containsExactlyInAnyOrderElementsOf(ids);
    getAsBob("/jobs/" + ids.getFirst() + ".100000/why");
  }
}
