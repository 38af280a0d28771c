package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.testkit.Prerequisites;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.parallel.ResourceLock;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Runs {@code mosrun --spread} on alpha, which it treats as a machine with one core. */
@Tag("extended")
@ResourceLock(TestMachines.SHARED_MACHINES_LOCK)
@Timeout(300)
class SpreadIT {
  /** Each of three workers appends numbers to its file until the file "stop" exists. */
  private static final String FUNCTIONS =
      """
      cd "$(mktemp -d -p ~)"
      cat >work.py <<'END'
      import multiprocessing, os
      def work(name):
          count = 0
          while not os.path.exists("stop"):
              sum(range(2000000))
              count += 1
              with open(name, "a") as file:
                  print(count, file=file)
          with open(name) as file:
              return file.read().split() == [str(n + 1) for n in range(count)]
      print(multiprocessing.Pool().map(work, "abc", 1), os.uname()[1])
      END
      await() {
        timeout 60 sh -c "until $1; do sleep 0.2; done" ||
          { mosq listall | cat - err log; false; } >&2
      }
      cat >count-visits <<'END'
      pgrep -f work.py | sed 's|.*|/proc/&/status|' | xargs grep -s 'TracerPid:.[1-9]' | wc -l
      END
      await_visits() { await "[ \\$(sh count-visits) = $1 ]"; }
      start() {
        export MOSEY_SPREAD_LOG=$PWD/log
        MOSEY_CORES=1 mosrun --spread -P 3 "$@" python3 work.py >out 2>err &
        await_visits 2
      }
      finish() { touch stop; wait $!; cat out err; }
      trap 'touch stop' EXIT
      """;

  private static final String CORRECT = "[True, True, True] pc-alpha\n";

  private static TestMachines mosey;

  @BeforeAll
  static void start() {
    assumeTrue(System.getProperty("os.arch").equals("amd64"), "needs x86-64");
    Prerequisites.assumeInstalled("python3");
    mosey = TestMachines.sharedForFiles();
  }

  private static String run(String script) {
    return mosey.runOn("alpha", "set -e\n" + FUNCTIONS + script).ok().out();
  }

  private static JsonNode awaitEnd(String name) {
    return mosey.await(
        "the end of the slots", () -> mosey.json("mosq", "show", name), job -> job.has("ended"));
  }

  @Test
  void poolComputesInTheSlotsOfOneJob() {
    String output = run("start -J pool; mosq listall; sleep 2; finish");

    assertThat(output)
        .containsOnlyOnce("pool")
        .contains(CORRECT)
        .containsPattern("mosrun: [1-9]\\d*% of the CPU time ran on (beta|gamma)");
    JsonNode job = awaitEnd("pool");
    assertThat(job.path("state").asText()).isEqualTo("done");
    assertThat(job.path("cpu_seconds").asDouble()).as("%s", job).isGreaterThan(0.2);
  }

  @Test
  void lostHostRepeatsNoEffect() {
    CompletableFuture<String> output =
        CompletableFuture.supplyAsync(() ->
            run(
                "start -r gamma; sleep 1; touch ~/away; await 'grep -qs replayed=1 log';"
                    + " finish"));
    Path marker = mosey.homeFile("alpha", "away");
    mosey.await("the departure", () -> Files.exists(marker) || output.isDone(), isDone -> isDone);
    mosey.powerOff("gamma");
    try {
      assertThat(output.join()).startsWith(CORRECT);
    } finally {
      mosey.powerOn("gamma");
    }
  }

  @Test
  void slotsMakeWayForAJobAndForADrain() {
    String output =
        run(
            """
            start -r beta -J yielding
            mosq submit --wait --exclusive --on beta true >&2
            await_visits 2
            trap 'touch stop; mosctl undrain beta' EXIT
            mosctl drain beta >&2
            await_visits 0
            finish; cut -d ' ' -f 6 log
            """);

    assertThat(output).startsWith(CORRECT).contains("reason=slot_ends").doesNotContain("slot_lost");
    assertThat(awaitEnd("yielding").path("state").asText()).isEqualTo("done");
  }

  @Test
  void cancellingTheSlotsLetsTheCommandFinishAtHome() {
    assertThat(run("start -J cancelled; mosq cancel -y cancelled >&2; await_visits 0; finish"))
        .startsWith(CORRECT);
  }

  @Test
  void batchJobSpreadsFromItsHost() {
    String script =
        """
        mosq submit --on beta --env MOSEY_SPREAD_FORCE=1 -- mosrun --spread -P 3 python3 work.py >id
        await "mosq listall | grep -q 'running.*python3'"
        sleep 3; touch stop
        mosq wait $(cat id) >&2; mosq logs $(cat id); mosq logs --stderr $(cat id)
        """;

    assertThat(run(script))
        .startsWith("[True, True, True] pc-beta\n")
        .containsPattern("CPU time ran on (alpha|gamma)");
  }

  @Test
  void poolsSeeTheChosenCoreCountAndTheUsersStartUpFile() {
    String script =
        """
        mkdir site; echo 'print("own")' >site/sitecustomize.py
        PYTHONPATH=site mosrun --spread -P 37 -c '
          nproc; nproc --all
          python3 -c "import os; print(os.cpu_count(), len(os.sched_getaffinity(0)))"
          python3 -c "import os; os.sched_setaffinity(0, {36}); print(os.sched_getaffinity(0))"
          mosrun -r beta sh -c "test \\$(nproc) != 37"'
        """;

    assertThat(run(script)).isEqualTo("37\n37\nown\n37 37\nown\n{36}\n");
  }

  @Test
  void commandKeepsItsDescriptorsStatusAndSignals() {
    String script =
        """
        echo three | mosrun --spread sh -c 'cat <&3; exit 7' 3<&0 || echo $?
        mosrun --spread no-such-program 2>&1 || echo $?
        mosrun --spread sh -c 'trap "echo term; exit" TERM; touch up; while sleep 0.1; do :; done' &
        await '[ -e up ]'; kill $!; wait $!
        mosrun echo --spread
        """;

    assertThat(run(script).lines())
        .containsExactly(
            "three", "7", "mosrun: no-such-program: command not found", "127", "term", "--spread");
  }

  @Test
  void sigkillLeavesNoProcessToGoOnWithPartialResults() {
    String script =
        """
        mkfifo out
        mosrun --spread -c '(touch up; sleep 600) | (cat; echo partial)' >out &
        exec 4<out
        await '[ -e up ]'; kill -9 $!
        timeout 60 cat <&4
        """;

    assertThat(run(script)).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({"-m 1G true, cannot be combined with", "-P 0 true, 4096", "-P 3, no command"})
  void mistakeIsExplained(String arguments, String explanation) {
    Installation.CommandResult result = mosey.runOn("alpha", "mosrun --spread " + arguments);

    assertThat(result.status()).isEqualTo(125);
    assertThat(result.err()).contains(explanation);
  }
}
