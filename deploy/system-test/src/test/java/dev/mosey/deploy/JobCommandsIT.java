package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.deploy.Installation.CommandResult;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/**
 * Checks that the options of {@code mosq submit} and the job subcommands behave as documented. The
 * single node has one slot, which makes the start order observable.
 */
class JobCommandsIT {

  private static Installation mosey;

  @BeforeAll
  static void start() {
    mosey = new Installation();
    mosey.environment().put("MOSD_SLOTS", "1");
    mosey.run("mosixd", "start").ok();
  }

  /** A job left by a failed test would occupy the only slot and block the remaining tests. */
  @AfterEach
  void cancelAllJobs() {
    mosey.run("mosq", "cancel", "all");
  }

  @AfterAll
  static void stop() {
    mosey.close();
  }

  private static CommandResult shell(String script) {
    return mosey.run("sh", "-c", script);
  }

  private static String submit(String... arguments) {
    List<String> command = new ArrayList<>(List.of("mosq", "submit"));
    command.addAll(List.of(arguments));
    return mosey.run(command.toArray(String[]::new)).ok().line();
  }

  private static void awaitState(String id, String state) {
    mosey.await(id + " to be " + state, () -> mosey.state(id), state::equals);
  }

  /** Creates the file that a test program waits or checks for. */
  private static void openGate(String file) throws IOException {
    Files.createFile(mosey.folder().resolve(file));
  }

  private static String numbers(int from, int to) {
    StringBuilder text = new StringBuilder();
    IntStream.rangeClosed(from, to).forEach(i -> text.append(i).append('\n'));
    return text.toString();
  }

  @Test
  void execRunsInDirectoryAndEnvironmentOfRunningJob() throws IOException {
    String id =
        shell(
                "COLOUR=red mosq submit -- sh -c 'mkdir hung; cd hung; until [ -e on ]; do sleep"
                    + " 0.05; done'")
            .ok()
            .line();
    awaitState(id, "running");
    String probeScript = "[ \"${PWD##*/}\" = hung ] || exit 9; echo $COLOUR; >on; exit 7";
    mosey.await(
        "the job to enter its directory",
        () -> mosey.run("mosq", "exec", "last", "--", "sh", "-c", probeScript),
        result -> result.status() == 7 && result.out().equals("red\n"));
    assertThat(mosey.run("mosq", "wait", id).status()).isZero();
    CommandResult afterExit = mosey.run("mosq", "exec", id, "--", "true");
    assertThat(afterExit.status()).isEqualTo(125);
    assertThat(afterExit.err()).contains(id + " is not running: its state is done");
  }

  @Test
  void writesOutputToNamedFilesOrFollowingClient() {
    String id =
        shell(
                "mosq submit --wait --stdout out.%j --stderr err.%j -- sh -c 'echo out; echo err"
                    + " >&2'")
            .ok()
            .line();
    assertThat(mosey.folder().resolve("out." + id)).hasContent("out");
    assertThat(mosey.folder().resolve("err." + id)).hasContent("err");
    CommandResult result =
        shell(
            "KEPT=a LEFT=b mosq submit --follow --export KEPT -- sh -c 'echo \"$KEPT-$LEFT\"; exit"
                + " 3'");
    assertThat(result.status()).isEqualTo(3);
    assertThat(result.out()).isEqualTo("a-\n");
    assertThat(result.err()).startsWith("mosq: " + id.substring(0, id.indexOf('.') + 1));
  }

  @Test
  void eachLineCreatesOneTaskPerLine() throws IOException {
    Files.writeString(mosey.folder().resolve("lines"), "a b\nc\n");
    String id = submit("--wait", "--each-line", "lines", "--", "sh", "-c", "echo $0 $1", "<{}>");
    assertThat(mosey.run("mosq", "logs", id).ok().out()).isEqualTo("<a b>\n<c>\n");
  }

  @Test
  void retriesFailedJobAndKeepsOutputOfEachAttempt() {
    String script = "seq $MOSEY_INCARNATION 9; [ $MOSEY_INCARNATION = 2 ]";
    String id = submit("--wait", "--retries", "1", "--", "sh", "-c", script);
    assertThat(mosey.run("mosq", "logs", id).ok().out()).isEqualTo(numbers(2, 9));
    assertThat(mosey.run("mosq", "logs", id, "--attempt", "1").ok().out()).isEqualTo(numbers(1, 9));
    assertThat(mosey.run("mosq", "logs", id, "--tail", "2").ok().out()).isEqualTo(numbers(8, 9));
  }

  @Test
  void retryFailedRerunsOnlyFailedTasks() throws IOException {
    String script = "echo $MOSEY_TASK >>ran; [ $MOSEY_TASK = 1 ] || [ -e fixed ]";
    String id = submit("-a", "1-2", "--", "sh", "-c", script);
    assertThat(mosey.run("mosq", "wait", id).status()).isEqualTo(1);
    openGate("fixed");
    mosey.run("mosq", "retry", id, "--failed").ok();
    mosey.run("mosq", "wait", id).ok();
    assertThat(mosey.folder().resolve("ran")).hasContent("1\n2\n2");
  }

  @Test
  void retryRunningKillsAndRestartsTask() throws IOException {
    String script = "echo $MOSEY_INCARNATION >>begun; until [ -e go ]; do sleep 0.1; done";
    String id = submit("--", "sh", "-c", script);
    Path startLog = mosey.folder().resolve("begun");
    mosey.await("the first attempt", () -> Files.exists(startLog), exists -> exists);
    mosey.run("mosq", "retry", id, "--running").ok();
    mosey.await("the second attempt", () -> startLog.toFile().length(), size -> size == 4);
    openGate("go");
    mosey.run("mosq", "wait", id).ok();
    assertThat(startLog).hasContent("1\n2");
  }

  @Test
  void jobWaitsForDependenciesAndBeginTime() {
    Instant submitTime = Instant.now();
    String delayedId = submit("--begin", "+2s", "--", "true");
    String halfFailingId = submit("-a", "1-2", "--", "sh", "-c", "[ $MOSEY_TASK = 1 ]");
    String afterAnyId = submit("--after-any", halfFailingId, "--", "true");
    String afterEachId = submit("--after-each", halfFailingId, "-a", "1-2", "--", "true");
    mosey.run("mosq", "wait", afterAnyId).ok();
    mosey.run("mosq", "wait", afterEachId);
    assertThat(mosey.state(afterEachId + ".1")).isEqualTo("done");
    assertThat(mosey.state(afterEachId + ".2")).isEqualTo("cancelled");
    mosey.run("mosq", "wait", delayedId).ok();
    JsonNode job = mosey.json("mosq", "show", delayedId);
    assertThat(Duration.between(submitTime, Instant.parse(job.path("started").asText())))
        .isGreaterThan(Duration.ofMillis(1_990));
  }

  @Test
  void jobExcludingOnlyNodeStaysPending() {
    String node = mosey.json("mosctl", "status").at("/items/0/name").asText();
    String id = submit("--not", node, "--", "true");
    assertThat(mosey.run("mosq", "why", id).ok().out()).contains("excluded by the job");
    assertThat(mosey.state(id)).isEqualTo("waiting");
    mosey.run("mosq", "cancel", id).ok();
  }

  @Test
  void queueFollowsManualOrderAndRunBypassesSlotLimit() throws IOException {
    String blockerId = submit("--", "sh", "-c", "until [ -e free ]; do sleep 0.05; done");
    awaitState(blockerId, "running");
    List<String> ids = new ArrayList<>();
    for (String name : List.of("one", "two", "three", "four", "five")) {
      // A job that requests memory is never prefetched, so it stays in the queue.
      ids.add(submit("-m", "50M", "--", "sh", "-c", "echo " + name + " >>order"));
    }
    mosey.run("mosq", "advance", ids.get(3)).ok();
    mosey.run("mosq", "retard", ids.get(0)).ok();
    mosey.run("mosq", "cngpri", "10", ids.get(2)).ok();
    assertThat(mosey.run("mosq", "list", "-o", "quiet").ok().out().lines())
        .containsExactly(ids.get(2), ids.get(3), ids.get(1), ids.get(4), ids.get(0));
    mosey.run("mosq", "run", ids.get(4)).ok();
    mosey.run("mosq", "wait", ids.get(4)).ok();
    assertThat(mosey.state(blockerId)).isEqualTo("running");
    assertThat(mosey.folder().resolve("order")).hasContent("five");
    openGate("free");
    ids.forEach(id -> mosey.run("mosq", "wait", id).ok());
    assertThat(mosey.folder().resolve("order")).hasContent("five\nthree\nfour\ntwo\none");
  }

  /**
   * A script that counts until the file "counted" exists. On SIGTERM it writes a checkpoint and
   * exits with 85.
   */
  private static final String COUNTER_SCRIPT =
      """
      echo $$ >pid; i=0
      [ ! -f "$MOSEY_CHECKPOINT_DIR/i" ] || read -r i <"$MOSEY_CHECKPOINT_DIR/i"
      trap 'echo $i >"$MOSEY_CHECKPOINT_DIR/i"; exit 85' TERM
      until [ -e counted ]; do echo $((i=i+1)); sleep 0.02; done
      """;

  /**
   * Returns the ps state of the most recently started program, or an empty string if it has exited.
   */
  private static String processState() {
    return shell("ps -o stat= -p $(cat pid)").line();
  }

  @Test
  void checkpointableJobFreezesAndResumesFromCheckpoint() throws IOException {
    String id = submit("--move", "checkpoint", "--", "sh", "-c", COUNTER_SCRIPT);
    mosey.await("numbers", () -> mosey.run("mosq", "logs", id).out(), out -> out.contains("5\n"));
    mosey.run("migrate", id, "checkpoint").ok();
    JsonNode job = mosey.json("mosq", "show", id);
    assertThat(job.at("/checkpoint/bytes").asLong()).isPositive();
    awaitState(id, "running");
    int incarnation = job.path("incarnation").asInt();
    for (String action : List.of("freeze", "chkstop", "chkexit")) {
      mosey.run("migrate", id, action).ok();
      assertThat(mosey.state(id)).as(action).isEqualTo("frozen");
      assertThat(processState()).as(action).isEmpty();
      mosey.run("migrate", id, "continue").ok();
      awaitState(id, "running");
      assertThat(mosey.json("mosq", "show", id).path("incarnation").asInt())
          .isEqualTo(++incarnation);
    }
    openGate("counted");
    mosey.run("mosq", "wait", id).ok();
    String out = mosey.run("mosq", "logs", id).ok().out();
    assertThat(out).isEqualTo(numbers(1, (int) out.lines().count()));
  }

  @Test
  void freezeSuspendsNonCheckpointableJobInPlace() {
    // Use a single process, because a shell could be stopped in the middle of a fork.
    String id = submit("--", "sh", "-c", "echo $$ >pid; exec sleep 600");
    mosey.await("the job's process", JobCommandsIT::processState, state -> state.startsWith("S"));
    for (String action : List.of("checkpoint", "chkstop", "chkexit")) {
      assertThat(mosey.run("migrate", id, action).status()).as(action).isEqualTo(1);
    }
    mosey.run("migrate", id, "freeze").ok();
    assertThat(mosey.state(id)).isEqualTo("frozen");
    assertThat(processState()).startsWith("T");
    mosey.run("migrate", id, "continue").ok();
    assertThat(processState()).doesNotStartWith("T");
    mosey.run("mosq", "cancel", id).ok();
    mosey.run("mosq", "wait", id);
  }

  @Test
  void hostLossRestartsJobUnlessNodeLossIsFail() throws IOException {
    String script = "echo >>$0; until [ -e mourned ]; do sleep 0.05; done";
    String failOnLossId = submit("--node-loss", "fail", "--", "sh", "-c", script, "once");
    awaitState(failOnLossId, "running");
    String restartOnLossId = submit("--node-loss", "restart", "--", "sh", "-c", script, "twice");
    mosey.run("mosq", "run", restartOnLossId).ok();
    Path startLog = mosey.folder().resolve("twice");
    mosey.await("both jobs to run", () -> Files.exists(startLog), Boolean::booleanValue);
    mosey.kill9(restartOnLossId.substring(0, restartOnLossId.indexOf('.')));
    mosey.run("mosixd", "start").ok();
    awaitState(failOnLossId, "lost");
    mosey.await("the job to restart", () -> startLog.toFile().length(), length -> length == 2);
    openGate("mourned");
    mosey.run("mosq", "wait", restartOnLossId).ok();
    assertThat(mosey.folder().resolve("once")).hasSize(1);
  }
}
