package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.file.Files;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.ResourceLock;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Submits commands from a home directory without options, while the tune move is live. */
@ResourceLock(TestMachines.SHARED_MACHINES_LOCK)
class LiveByDefaultIT {
  private static final String PRELUDE =
      "ready() { echo ready >&2; until [ -e go ]; do sleep 0.05; done; }\n";

  private static TestMachines mosey;

  @BeforeAll
  static void turnOn() {
    mosey = TestMachines.shared();
    mosey.run("tune", "--set", "move=live").ok();
  }

  @AfterAll
  static void turnOff() {
    if (mosey != null) {
      mosey.run("tune", "--set", "move=never").ok();
    }
  }

  @BeforeEach
  void closeGate() {
    mosey.runOn("alpha", "mkdir -p by-default; rm -f by-default/go").ok();
  }

  private static Installation.CommandResult run(String script) {
    return mosey.runOn("alpha", "cd by-default; " + script);
  }

  /** Starts a script on any node but gamma, and waits until it is ready. */
  private static String start(String submitCommand, String script) throws IOException {
    Files.writeString(mosey.homeFile("alpha", "by-default/job"), PRELUDE + script);
    run("mosctl block gamma").ok();
    try {
      String id = run(submitCommand + " sh job").ok().line();
      mosey.await(
          id + " to be ready",
          () -> mosey.run("mosq", "logs", "--stderr", id).out(),
          output -> output.contains("ready"));
      return id;
    } finally {
      run("mosctl noblock gamma").ok();
    }
  }

  private static String finish(String id) {
    String output = run("touch go; mosq wait %s >&2 && mosq logs %1$s".formatted(id)).ok().out();
    assertThat(mosey.json("mosq", "show", id).path("attempts")).isEmpty();
    return output;
  }

  @Test
  void drainFailsAndKeepsProcessThatTargetsRefuse() throws IOException {
    String id = start("mosq submit --not alpha", "exec 3>/tmp/part.$$; ready; echo finished");
    String host = mosey.host(id);
    try {
      Installation.CommandResult drain = mosey.run("mosctl", "drain", host, "--deadline", "10s");
      assertThat(drain.status()).as("%s", drain).isOne();
      assertThat(drain.out() + drain.err()).contains(id, "/tmp/part.");
      assertThat(finish(id)).isEqualTo("finished\n");
      assertThat(mosey.json("mosq", "show", id).path("incarnation").asInt()).isOne();
    } finally {
      mosey.run("mosctl", "undrain", host).ok();
    }
  }

  @Test
  void walkOfDirectoryTreeMissesNoFile() throws IOException {
    run("for a in 1 2 3; do d=tree/$a/b/c/d/e; mkdir -p $d; seq -f $d/%0200g 400 | xargs touch;"
            + " done")
        .ok();
    String id = start("mosq submit", "find tree -type f | { read -r first; ready; wc -l; }");
    assertThat(mosey.run("migrate", id, "gamma").err()).contains("could miss files");
    assertThat(finish(id)).isEqualTo("1199\n");
  }

  @Test
  void keepsChosenTemporaryDirectory() throws IOException {
    String id = start("TMPDIR=$PWD mosq submit", "ready; echo kept >$TMPDIR/temporary");
    mosey.run("migrate", id, "gamma").ok();
    finish(id);
    assertThat(run("cat temporary").ok().line()).isEqualTo("kept");
  }

  @Test
  void programThatPollsMountedFileAsGoDoesReturnsHome() throws IOException {
    String id =
        start(
            "mosq submit --lock",
            """
            until [ $(hostname) = pc-gamma ]; do echo ready >&2; sleep 0.1; done
            exec /usr/bin/python3 -uc 'import os, select, time
            file, poll = open("job"), select.epoll()
            poll.register(file, select.EPOLLIN | select.EPOLLET)
            print("polling")
            while not os.path.exists("go"): time.sleep(0.05)
            print(file.read(5))'
            """);
    mosey.run("migrate", id, "gamma").ok();
    mosey.await("the program", () -> mosey.run("mosq", "logs", id).out(), "polling\n"::equals);
    mosey.run("migrate", id, "alpha").ok();
    assertThat(finish(id)).isEqualTo("polling\nready\n");
  }

  @Test
  void jobThatCannotBeLiveRunsAndSaysWhy() throws IOException {
    String id = start("mosq submit --need gpu=1", "ready; echo finished");
    assertThat(mosey.run("mosq", "why", id).ok().out()).contains("the job uses a GPU");
    assertThat(finish(id)).isEqualTo("finished\n");
  }

  @ParameterizedTest
  @CsvSource({
    "mosrun true, live",
    "$(dirname $(command -v mosq))/../share/slurm/bin/sbatch --wait --wrap true, live",
    "mosrun --move never true, never",
    "MOSEY_MOVE=never mosq submit --wait true, never"
  })
  void appliesUnlessUserChooses(String command, String mode) {
    run(command).ok();
    assertThat(mosey.json("mosq", "show", "last").path("move").asText()).isEqualTo(mode);
  }

  @Test
  void cpuTimeAndTimeLimitContinueAcrossMigrations() throws IOException {
    String id = start("mosq submit --time-limit 15s", "perl -e '1 while (times)[0] < 1'; ready");
    Supplier<JsonNode> view = () -> mosey.json("mosq", "show", id);
    mosey.await("the CPU time", view, job -> job.path("cpu_seconds").asDouble() >= 1);
    // No stay on one node comes close to the limit.
    JsonNode job =
        mosey.await(
            "the time limit",
            () -> {
              run("migrate " + id + " out; sleep 1");
              return view.get();
            },
            json -> json.hasNonNull("ended"));
    assertThat(job.path("moves")).isNotEmpty();
    assertThat(job.path("exit").toString()).contains("time limit");
    assertThat(job.path("cpu_seconds").asDouble()).isGreaterThanOrEqualTo(1);
  }

  @Test
  void rollsFilesBackWhenJobLeavesHomeAndResumesThere() throws IOException {
    String id =
        start(
            "mosq submit --on alpha --lock --lease 8s -A 1h",
            "echo 1 >steps; ready; echo 2 >>steps;"
                + " until [ $(hostname) = pc-alpha ]; do sleep 0.1; done; cat steps");
    mosey.run("migrate", id, "beta").ok();
    mosey.await("the second step", () -> run("touch go; cat steps").out(), "1\n2\n"::equals);
    mosey.powerOff("beta");
    mosey.powerOn("beta");
    assertThat(run("mosq wait %s >&2 && mosq logs %1$s".formatted(id)).ok().out())
        .isEqualTo("1\n2\n");
    assertThat(mosey.json("mosq", "show", id).path("note").asText()).startsWith("resumed");
  }
}
