package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.deploy.Installation.CommandResult;
import java.io.IOException;
import java.nio.file.Files;
import java.util.HashSet;
import java.util.List;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Runs arrays of short tasks, most of which share lanes, and expects what each task would have
 * alone. Tasks of one lane have the same {@code $lane}.
 */
@Isolated("under load, no task is short enough for a lane")
class LanesIT {
  /** A live task's parent is its guard. */
  private static final String PRELUDE =
      """
      #!/bin/bash
      lane=${MOSEY_TMPDIR:-$PPID}; n=$MOSEY_TASK
      [[ $lane != /dev/shm/* ]] || lane=$(stat -c %d.%W /dev/shm)
      echo "$MOSEY_HOST$lane" >lane.$n
      """;

  private static TestMachines mosey;
  private static int directoryCount;
  private String directory;

  @BeforeAll
  static void connect() {
    mosey = TestMachines.shared();
  }

  @BeforeEach
  void createDirectory() {
    directory = "lanes-" + ++directoryCount;
    mosey.runOn("alpha", "mkdir " + directory).ok();
  }

  private CommandResult run(String script) {
    return mosey.runOn("alpha", "cd " + directory + "; unset TMPDIR; " + script);
  }

  private void writeJob(String script) throws IOException {
    Files.writeString(mosey.homeFile("alpha", directory + "/text"), PRELUDE + script);
    run("install text job").ok();
  }

  private String submit(String options, String script) throws IOException {
    writeJob(script);
    return run("mosq submit --on beta " + options + " ./job").ok().line();
  }

  private void assertLanesWereShared() {
    List<String> lanes = run("cat lane.*").ok().out().lines().toList();
    assertThat(new HashSet<>(lanes).size()).as("lanes").isLessThan(lanes.size());
  }

  private static String lines(int count, IntFunction<String> line) {
    return IntStream.rangeClosed(1, count)
        .mapToObj(n -> line.apply(n) + "\n")
        .collect(Collectors.joining());
  }

  private static JsonNode show(String id, int task) {
    return mosey.json("mosq", "show", id + "." + task);
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "--move never", "--move live"})
  void eachTaskKeepsItsStatusOutputInputAndRetries(String mode) throws IOException {
    writeJob(
        """
        read -r input; echo "$n $input $MOSEY_ID"; echo "e$n" >&2
        [ $n != 70 ] || [ -e retried ] || { touch retried; exit 4; }
        [ $n != 90 ] || kill -USR1 0
        exit $((n % 50 ? 0 : 3))
        """);
    String id =
        run("echo text >in; mosq submit --on beta --stdin in --retries 1 -a 1-160 "
                + mode
                + " ./job")
            .ok()
            .line();

    assertThat(run("mosq wait " + id).err() + run("mosq wait " + id).out())
        .contains("4 of 160 tasks failed");
    assertThat(run("mosq logs " + id).out())
        .isEqualTo(lines(160, n -> n + " text " + id + "." + n));
    assertThat(run("mosq logs --stderr " + id).out()).isEqualTo(lines(160, n -> "e" + n));
    assertThat(List.of(70, 90, 99, 100))
        .map(n -> run("mosq wait " + id + "." + n).status())
        .containsExactly(0, 138, 0, 3);
    assertLanesWereShared();
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "--move never", "--move live"})
  void nothingLeaksToTheNextTask(String mode) throws IOException {
    String id =
        submit(
            "--wait -a 1-200%4 " + mode,
            """
            own=${MOSEY_TMPDIR:-none}
            {
              shopt -s dotglob
              echo $own/* ${XDG_RUNTIME_DIR:-none}/left* /proc/$$/fd/* ${LEAK-} $PWD
              umask; ulimit -n; [ -r $own -a -w $own ]; echo $?
              for fd in 0 2; do
                { read -ru 9; read -ru 9 _ flags; } 9</proc/$$/fdinfo/$fd; echo $((flags & 04000))
              done
            } >seen.$n
            exec 7>>lock${lane//\\//_}; flock -n 7 || echo locked >>seen.$n
            case $((n % 40)).$own in
              5./*) touch $own/left ;;
              10./*) chmod 300 $own ;;
              15./*) rmdir $own ;;
              20.*) (sleep 30; echo late) 7>&- & ;;
              25.*) perl -MFcntl -e 'fcntl $_, F_SETFL, O_NONBLOCK for *STDIN, *STDOUT, *STDERR' ;;
              30./*) : >$own/brief; rm $own/brief ;;
              35./*) [ -z "$XDG_RUNTIME_DIR" ] || : >$XDG_RUNTIME_DIR/left ;;
              *) umask 77; ulimit -n 50; export LEAK=1; cd / ;;
            esac
            """);

    String normalize =
        "sed -E 's,/proc/[0-9]+,,g; s,mosey-task-[^/]*,,g' $file | tr '\\n' ' '; echo";
    List<String> seen =
        run("for file in seen.*; do " + normalize + "; done").out().lines().toList();
    assertThat(seen).hasSize(200);
    assertThat(new HashSet<>(seen)).singleElement().asString().doesNotContain("locked");
    assertThat(run("mosq logs " + id).ok().out()).isEmpty();
    assertLanesWereShared();
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "--move never"})
  void promotedTasksKeepTheirOutputLimitsSignalsAndAccounting(String mode) throws IOException {
    String id =
        submit(
            "--time 20s -a 1-160 " + mode,
            """
            echo before
            case $n in
              100) seq 200000 ;;
              110) exec sleep 300 ;;
              120) trap 'echo signalled; exit' HUP; touch ready; while :; do sleep 0.1; done ;;
              130) trap 'echo terminated; exit' TERM; touch cancellable
                while :; do sleep 0.1; done ;;
              140) perl -e '$x = "x" x 100e6' ;;
              150) sleep 1 ;;
            esac
            """);
    mosey.await(
        "the long tasks", () -> run("ls ready cancellable").status(), status -> status == 0);
    run("mosq signal HUP %s.120 && mosq cancel %1$s.130".formatted(id)).ok();
    run("mosq wait " + id);

    assertThat(run("mosq logs " + id + ".100").out())
        .isEqualTo("before\n" + Installation.counterOutput(200_000));
    assertThat(show(id, 110).path("reason").asText()).contains("time limit");
    assertThat(run("mosq logs " + id + ".120").out()).isEqualTo("before\nsignalled\n");
    assertThat(run("mosq logs " + id + ".130").out()).isEqualTo("before\nterminated\n");
    assertThat(show(id, 140).path("rss_bytes").asLong()).isGreaterThan(100_000_000);
    assertThat(show(id, 150).path("rss_bytes").asLong()).isBetween(1L, 50_000_000L);
    assertThat(show(id, 150).path("cpu_seconds").asDouble())
        .isLessThan(show(id, 140).path("cpu_seconds").asDouble());
    assertLanesWereShared();
  }

  @Test
  void promotedTaskSurvivesARestartAndMigratesWithItsFiles() throws IOException {
    writeJob(
        """
        [ $n = 100 ] || exit 0
        exec 7>result 8>$TMPDIR/own; echo before >&7; echo kept >&8; echo $lane; touch ready
        until [ -e go ]; do sleep 0.05; done
        echo after >&7; cat $TMPDIR/own; hostname
        """);
    run("mosctl block gamma").ok();
    String id;
    try {
      id = run("mosq submit --not alpha -a 1-120 ./job").ok().line();
      mosey.await(
          "the other tasks",
          () -> mosey.json("mosq", "show", id).at("/tasks/done").asInt(),
          done -> done == 119);
    } finally {
      run("mosctl noblock gamma").ok();
    }
    mosey.restart("beta");
    run("migrate %s.100 gamma && touch go && mosq wait %1$s".formatted(id)).ok();

    assertThat(run("mosq logs " + id + ".100").out()).endsWith("\nkept\npc-gamma\n");
    assertThat(run("cat result").out()).isEqualTo("before\nafter\n");
    assertThat(show(id, 100).path("attempts")).isEmpty();
    assertLanesWereShared();
  }

  /**
   * The task kills its lane while its output is unread, and after its batch's first tasks. A task
   * that was promoted just before fails instead, and is retried.
   */
  @Test
  void finishedTasksDoNotRunAgainAfterTheirLaneHasDied() throws IOException {
    String id =
        submit(
            "--wait --move never --retries 1 -a 1-400",
            """
            echo $n >>runs.$n; read -r parent </proc/$PPID/comm
            if [ $((n % 23)) = 0 -a $parent = mosd-lane -a ! -e killed.$n ]; then
              : >killed.$n; kill -STOP $PPID; echo unread; kill -KILL $PPID; sleep 60
            fi
            echo $n
            """);

    assertThat(run("mosq logs " + id).out()).isEqualTo(Installation.counterOutput(400));
    assertThat(run("cat runs.* | sort | uniq -d").out())
        .isNotEmpty()
        .isEqualTo(run("ls killed.* | cut -d. -f2 | sort").out());
  }

  @Test
  void entriesAndBatchScriptsGetTheirOwnArgumentsAndVariables() throws IOException {
    writeJob("printf '%s|%s|%s\\n' \"$#\" \"$1\" \"$MOSEY_ENTRY\"\n");
    Files.writeString(
        mosey.homeFile("alpha", directory + "/entries"), lines(120, n -> n + " é '$x' \\"));
    String id = run("mosq submit --wait --on beta --each-line entries -- ./job {}").ok().line();
    assertThat(run("mosq logs " + id).out())
        .isEqualTo(lines(120, n -> "1|%d é '$x' \\|%1$d é '$x' \\".formatted(n)));
    assertLanesWereShared();

    writeJob(
        """
        position=$((SLURM_JOB_ID - SLURM_ARRAY_JOB_ID))
        echo $SLURM_ARRAY_TASK_ID $position $((SLURM_TASK_PID - $$)) $1 >&2
        srun=; [ $n != 80 ] || srun=srun; $srun echo out
        """);
    run("rm lane.*; PATH=$(dirname $(command -v mosq))/../share/slurm/bin:$PATH; sbatch --wait -w"
            + " beta -a 1-60,61,62-120 -o out.%a job x")
        .ok();
    assertThat(run("for n in $(seq 120); do cat out.$n; done").out())
        .isEqualTo(lines(120, n -> "%d %1$d 0 x\nout".formatted(n)));
    assertLanesWereShared();
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "--move never"})
  void valuesOfEachGetTheirOwnCommandAndItsBinding(String mode) throws IOException {
    writeJob("echo \"$1 $2 ${!I_MPI*}\"\n");
    String id =
        run("mosq submit --wait --on beta %s --each -- ./job {1} {2} ::: $(seq 99) rankfile ::: a b"
                .formatted(mode))
            .ok()
            .line();

    assertThat(run("mosq logs " + id).out())
        .isEqualTo(
            lines(99, n -> "%d a I_MPI_PIN\n%1$d b I_MPI_PIN".formatted(n))
                + "rankfile a \nrankfile b \n");
    assertLanesWereShared();
  }

  /** The first tasks run alone. */
  @Test
  void scriptThatChoosesItsBindingKeepsItInsideAndOutsideLanes() throws IOException {
    String id = submit("--wait --move never -a 1-60", "echo ${I_MPI_PIN-chosen}\n");

    assertThat(run("mosq logs " + id).out()).isEqualTo("chosen\n".repeat(60));
  }

  @Test
  void variablesWithPlaceholdersDifferBetweenShortTasks() throws IOException {
    String id = submit("--wait -a 1-60 --env 'N=x{}'", "echo $N\n");

    assertThat(run("mosq logs " + id).out()).isEqualTo(lines(60, n -> "x" + n));
  }

  /** Tasks that wait behind a slow one return to their home, and get a new attempt number. */
  @Test
  void tasksCountOnlyTheAttemptsThatHaveRun() throws IOException {
    writeJob(
        """
        echo $MOSEY_INCARNATION ${SLURM_RESTART_COUNT-none} >>runs
        [ $((n % 100)) -lt 50 -o $((n % 100)) -gt 58 ] || sleep 2
        """);
    String sbatch = "$(dirname $(command -v mosq))/../share/slurm/bin/sbatch";
    run(sbatch + " --wait -w beta -a 1-300 -o /dev/null job").ok();

    assertThat(run("cat runs").out()).isEqualTo("1 none\n".repeat(300));
  }

  @Test
  void missingProgramFailsOnlyItsOwnTask() throws IOException {
    writeJob("");
    Files.writeString(
        mosey.homeFile("alpha", directory + "/entries"),
        lines(120, n -> n == 90 ? "./broken" : "./job"));
    String id =
        run("printf '#!/none\\n"
                + "' >broken; chmod +x broken; mosq submit --on beta --move never --each-line"
                + " entries -- {}")
            .ok()
            .line();

    assertThat(run("mosq wait " + id + ".90").status()).isEqualTo(127);
    run("mosq wait " + id);
    assertThat(mosey.json("mosq", "show", id).at("/tasks/done").asInt()).isEqualTo(119);
    assertLanesWereShared();
  }
}
