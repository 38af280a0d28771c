package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.file.Files;
import java.util.function.Supplier;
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
  static void connect() {
    mosey = TestMachines.shared();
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

  /** The mount that hides the snapshots can be as new as the job, within one clock tick. */
  @Test
  void jobThatHasReadTheMountTableLeavesAHostWithAnotherLoginName() throws IOException {
    String script =
        """
        store=$(grep -o '/[^ ]*/snapshots-1 tmpfs' /proc/self/mounts); store=${store% *}
        touch "$store" || exit
        ready; echo finished
        """;
    Files.writeString(mosey.homeFile("alpha", "by-default/job"), PRELUDE + script);
    String id = run("mosq submit --on gamma sh job").ok().line();
    try {
      mosey.await(
          id + " to be ready",
          () -> mosey.run("mosq", "logs", "--stderr", id).out(),
          output -> output.contains("ready"));
      mosey.run("migrate", id, "beta").ok();
    } finally {
      assertThat(finish(id)).isEqualTo("finished\n");
    }
  }

  @Test
  void drainFailsAndKeepsProcessThatTargetsRefuse() throws IOException {
    String id =
        start(
            "mosq submit --not alpha",
            "head -c 70M /dev/zero >/tmp/part.$$; ready; rm /tmp/part.$$; echo finished");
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
  void concurrentTasksDoNotShareScratchFilesNamedAfterPids() throws IOException {
    Files.writeString(
        mosey.homeFile("alpha", "by-default/job"),
        """
        meet() { touch $2.$1; until [ -e $2.1 -a -e $2.2 ]; do sleep 0.05; done; }
        echo $1 >/tmp/scratch.$$; meet $1 written
        for i in {1..400}; do (: >/tmp/scratch.$BASHPID); done; meet $1 forked
        cp /tmp/scratch.$$ /dev/shm/subject.$1
        """);

    run("mosq submit --wait --on beta --lock -a 1-2 -- bash job {}").ok();

    assertThat(
            mosey
                .runOn("beta", "cat /dev/shm/subject.?; rm /dev/shm/subject.? /tmp/scratch.*")
                .ok()
                .out())
        .isEqualTo("1\n2\n");
  }

  @Test
  void reportsFilesThatMigratedTaskLeavesAndCleansUpOnSource() throws IOException {
    String id =
        start(
            "env -u TMPDIR mosq submit --not alpha --lock",
            """
            echo $TMPDIR >directory
            exec /usr/bin/python3 -c 'import mmap, os, sys, time
            fd = os.open("/dev/shm/mapped", os.O_RDWR | os.O_CREAT); os.ftruncate(fd, 4)
            memory = mmap.mmap(fd, 4); print("ready", file=sys.stderr)
            while not os.path.exists("go"): time.sleep(0.05)
            memory[:] = b"kept"'
            """);
    mosey.run("migrate", id, "gamma").ok();

    Installation.CommandResult wait = run("touch go; mosq wait " + id).ok();

    assertThat(wait.out() + wait.err()).contains("left /dev/shm/mapped", "on gamma");
    String note = mosey.json("mosq", "show", id).path("note").asText();
    String directory = note.replaceFirst(".*(/tmp/mosey-migrated-\\w+).*", "$1");
    assertThat(mosey.runOn("gamma", "cat " + directory + "/shm/mapped").out()).isEqualTo("kept");
    String list = "ls -d /dev/shm/mapped " + run("cat directory").ok().line();
    mosey.await("the clean-up", () -> mosey.runOn("beta", list).out(), String::isEmpty);
  }

  @Test
  void arrayAndAttachedCommandNoteDiscardedFiles() {
    String id = run("mosq submit --move live -a 3-4 touch /dev/shm/out").ok().line();

    assertThat(run("mosq wait " + id).ok().err()).contains("discarded /dev/shm/out", "2 tasks");
    assertThat(run("mosrun --move live touch /dev/shm/out").ok().err())
        .contains("discarded /dev/shm/out");
  }

  @ParameterizedTest
  @CsvSource({"false", "true"})
  void backgroundProcessesMayFinishAndAreOtherwiseReported(boolean migrates) throws IOException {
    String id =
        start(
            "env -u TMPDIR mosq submit --lock",
            "mkfifo $TMPDIR/p; sleep 300 & tac <$TMPDIR/p & exec >$TMPDIR/p; seq 2; ready");
    if (migrates) {
      mosey.run("migrate", id, "gamma").ok();
    }

    assertThat(finish(id)).isEqualTo("2\n1\n");
    assertThat(mosey.json("mosq", "show", id).path("note").asText())
        .startsWith("1 background process was killed");
  }

  @Test
  void migratedJobRunsNestedCommandWithoutLeavingAnything() throws IOException {
    String id = start("mosq submit --lock", "ready; mosrun echo nested");
    mosey.run("migrate", id, "gamma").ok();

    assertThat(finish(id)).isEqualTo("nested\n");
    assertThat(mosey.json("mosq", "show", id).path("note").asText("")).isEmpty();
  }

  @Test
  void stagedFilesAndInputMigrate() throws IOException {
    String id =
        start(
            "echo input >text; mosq submit --lock --in job --out result --stdin text",
            "echo ready >&2; until [ $(hostname) = pc-gamma ]; do sleep 0.1; done; cat >result");
    mosey.run("migrate", id, "gamma").ok();

    finish(id);
    assertThat(run("cat result").ok().line()).isEqualTo("input");
  }

  @ParameterizedTest
  @CsvSource({
    "TMPDIR=/tmp/missing/a mosrun -r beta, /tmp/missing/a/",
    "TMPDIR=/tmp/missing/b mosrun -r beta --move never, /tmp/missing/b/",
    "TMPDIR=/tmp/missing/c mosrun -r alpha --move never, /tmp/missing/c/",
    "TMPDIR=/missing mosrun -r beta, /tmp/mosey-task-",
    "TMPDIR=/missing mosrun -r beta --move never, /tmp/mosey-tmp-",
    "env -u TMPDIR mosrun -r alpha mosrun -r beta --move never, /tmp/tmp.",
    "mosrun -r alpha mosrun -r gamma, /tmp/user/"
  })
  void temporaryDirectoryExists(String launcher, String prefix) {
    Installation.CommandResult result = run(launcher + " mktemp").ok();

    assertThat(result.line()).startsWith(prefix);
    assertThat(result.err().contains("cannot use TMPDIR"))
        .isEqualTo(launcher.contains("=/missing"));
  }

  @Test
  void jobSubmitsJobOnMachineWithAnotherLoginName() {
    String nested = "mosq submit --follow --on beta -- hostname";
    assertThat(run("mosq submit --follow --on gamma -- " + nested).ok().out())
        .isEqualTo("pc-beta\n");
  }

  @Test
  void filesInInheritedTemporaryDirectoryMigrate() throws IOException {
    String id = start("mosq submit --lock", "f=$(mktemp); echo kept >$f; ready; cat $f; rm $f");
    mosey.run("migrate", id, "gamma").ok();
    assertThat(finish(id)).isEqualTo("kept\n");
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

  @ParameterizedTest
  @CsvSource({
    "mosrun --move transparent, /tmp/mosey-task-",
    "MOSEY_MOVE=transparent mosq submit --follow, /tmp/mosey-task-",
    "mosq submit --follow -A 1h, /tmp/mosey-task-",
    "mosq submit --follow --move live, /dev/shm/job/"
  })
  void onlyTheValueLiveSelectsTheSandbox(String launcher, String prefix) {
    assertThat(run(launcher + " printenv MOSEY_TMPDIR").ok().line()).startsWith(prefix);
  }

  @Test
  void cpuTimeContinuesAcrossMigrations() throws IOException {
    String id = start("mosq submit", "perl -e '1 while (times)[0] < 1'; ready");
    Supplier<Double> cpuSeconds =
        () -> mosey.json("mosq", "show", id).path("cpu_seconds").asDouble();
    mosey.await("the CPU time", cpuSeconds, seconds -> seconds >= 1);
    mosey.run("migrate", id, "gamma").ok();
    mosey.run("migrate", id, "beta").ok();
    finish(id);
    assertThat(cpuSeconds.get()).isGreaterThanOrEqualTo(1);
  }

  /** The job computes nothing, because its low priority could starve it until the limit. */
  @Test
  void timeLimitContinuesAcrossMigrations() throws IOException {
    String id = start("mosq submit --time-limit 15s", "ready");
    // No stay on one node comes close to the limit.
    JsonNode job =
        mosey.await(
            "the time limit",
            () -> {
              run("migrate " + id + " out; sleep 1");
              return mosey.json("mosq", "show", id);
            },
            json -> json.hasNonNull("ended"));
    assertThat(job.path("moves")).isNotEmpty();
    assertThat(job.path("exit").toString()).contains("time limit");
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
