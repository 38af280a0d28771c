package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.mosey.deploy.Installation.CommandResult;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.ResourceLock;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests {@code mosrun} from a shell, xargs and make, on three nodes. */
@ResourceLock(Installation.SHARED_CLUSTER_LOCK)
class MosrunIT {
  private static Installation mosey;

  @BeforeAll
  static void install() {
    mosey = Installation.shared();
  }

  @AfterAll
  static void stop() {
    mosey.close();
  }

  private static CommandResult shell(String line) {
    return mosey.run("sh", "-c", line);
  }

  @Test
  void preservesStreamsStatusAndDirectoryOnEveryNode() {
    for (String node : new String[] {"alpha", "beta", "gamma"}) {
      CommandResult result =
          shell(
              "echo in | A='b c' mosrun -r "
                  + node
                  + " sh -c 'cat; pwd; echo $A on $MOSEY_HOST; echo err >&2; exit 7'");
      assertThat(result.status()).isEqualTo(7);
      assertThat(result.out()).isEqualTo("in\n" + mosey.folder() + "\nb c on " + node + "\n");
      assertThat(result.err()).isEqualTo("err\n");
    }
  }

  @Test
  void abnormalExitsHaveShellExitStatuses() {
    assertThat(shell("mosrun sh -c 'kill -9 $$'").status()).isEqualTo(137);
    CommandResult missing = shell("mosrun no-such-program-anywhere");
    assertThat(missing.status()).isEqualTo(127);
    assertThat(missing.err()).contains("not found");
    assertThat(shell("mosrun -r nowhere true").status()).isEqualTo(125);
    assertThat(shell("mosrun yes | head -c 100000 | wc -c").line()).isEqualTo("100000");
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "export MOSEY_NO_SERVER=1; "})
  void failedWriteToStdoutIsReported(String setup) {
    String job = shell("mosq submit -- echo output").line();
    shell("mosq wait " + job).ok();
    Map.of(
            "mosrun echo lost",
            125,
            "mosrun -r beta yes",
            125,
            "mosrun sh -c 'echo lost; exit 7'",
            7,
            "mosq logs " + job,
            1,
            "mosctl status --json",
            1,
            "mosim --help",
            1)
        .forEach((command, status) -> {
          CommandResult result = shell(setup + "LC_ALL=C " + command + " >/dev/full");
          assertThat(result.status()).as(command).isEqualTo(status);
          assertThat(result.err()).as(command).containsOnlyOnce("No space left on device");
        });
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "export MOSEY_NO_SERVER=1; "})
  void failedWriteToStderrChangesOnlyTheExitStatus(String setup) {
    String command = "mosrun -r beta sh -c 'head -c 20000000 /dev/zero >&2 && echo finished'";
    assertThat(shell(setup + command + " 2>/dev/full; echo $?").out()).isEqualTo("finished\n125\n");
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "export MOSEY_NO_SERVER=1; "})
  void closedNamedPipeIsNotReportedAsAnError(String setup) {
    String script = "mkfifo fifo; head -1 fifo & mosrun -r beta yes >fifo; echo $?; rm fifo";
    CommandResult result = shell(setup + script);
    assertThat(result.out()).isEqualTo("y\n141\n");
    assertThat(result.err()).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "export MOSEY_NO_SERVER=1; "})
  void failedReadFromStdinIsReported(String setup) {
    CommandResult result = shell(setup + "LC_ALL=C mosrun -r beta wc -c </");
    assertThat(result.status()).isEqualTo(125);
    assertThat(result.err()).containsOnlyOnce("Is a directory");
    assertThat(shell(setup + "mosrun -r beta cat 0>/dev/null").ok().err())
        .as("stdin as nohup leaves it")
        .isEmpty();
  }

  @Test
  void hintForNonExecutableFileNamesOnlyOptionsOfTheTool() {
    CommandResult result = shell("touch plain; mosrun ./plain; rm plain");
    assertThat(result.err()).contains("chmod +x").doesNotContain("--script");
  }

  @Test
  void lineWhoseOutputWasLostIsListedAsFailed() {
    String script = "echo 'echo lost' >lines; mosrun -S1 lines,failed >/dev/full; cat failed";
    assertThat(shell(script + "; rm lines failed").out()).isEqualTo("echo lost\n");
  }

  @Test
  void pipelineThroughRemoteNodePreservesEveryByte() {
    CommandResult result =
        shell(
            "head -c 50000000 /dev/urandom >data; sha256sum <data;"
                + " cat data | mosrun -r beta cat | sha256sum;"
                + " cat data | mosrun --detach -r beta cat 2>id | sha256sum;"
                + " mosrun -r gamma cat <data | sha256sum; rm data");
    assertThat(result.ok().out().lines().distinct().toList()).hasSize(1);
    assertThat(result.out().lines().count()).isEqualTo(4);
  }

  @Test
  void homeStoresOutputOnlyWithKeep() {
    String runOnBeta = "mosrun --keep -r beta";
    CommandResult result =
        shell(runOnBeta + " seq 1000000 | sha256sum; mosq logs -f last | sha256sum");
    assertThat(result.ok().out().lines().toList()).hasSize(2);
    assertThat(result.out().lines().distinct()).hasSize(1);
    assertThat(shell(runOnBeta + " yes | head -n 1; mosq logs -f last | head -n 1").out())
        .isEqualTo("y\ny\n");
    assertThat(shell("mosrun -r beta echo said; mosq logs -f last").ok().out()).isEqualTo("said\n");
  }

  /** With --detach, the streams are relayed through the client, as they are between machines. */
  @Test
  void sigpipeReachesOnlyWritingProcess() {
    String program = "'yes; echo $? >after; exit 5'";
    CommandResult result =
        shell(
            "(mosrun --detach -r beta sh -c %s 2>id; echo $? >status) | head -n 1; cat after status"
                .formatted(program));
    assertThat(result.ok().out()).isEqualTo("y\n141\n5\n");
    assertThat(shell("mosq wait $(cut -d' ' -f2 id)").status()).isEqualTo(5);
  }

  @Test
  void mosixCheckpointOptionsAcceptTaskId() {
    String id = shell("mosq submit -- sleep 600").ok().line();
    mosey.await(
        "the job to run",
        () -> mosey.json("mosq", "show", id).path("state").asText(),
        state -> state.equals("running"));
    assertThat(shell("migrate " + id + " freeze && mosrun -I " + id).ok().out())
        .contains(id, "frozen");
    assertThat(shell("mosrun -R " + id).ok().out()).contains(id);
    mosey.await("the job to resume", () -> mosey.state(id), "running"::equals);
    shell("mosq cancel " + id).ok();
  }

  @Test
  void programInheritsCallerPipesOnSameMachine() {
    String printPipes = "readlink /proc/self/fd/0 /proc/self/fd/1 /proc/self/fd/2";
    CommandResult result =
        shell(
            "echo | ("
                + printPipes
                + "; mosrun --move never -r beta "
                + printPipes
                + ") 2>&1 | cat");
    assertThat(result.ok().out().lines()).hasSize(6);
    assertThat(result.out().lines().distinct())
        .hasSize(2)
        .allMatch(name -> name.startsWith("pipe:"));
    assertThat(
            shell("printf 12345 | (mosrun --move never -r beta head -c 2; echo; cat) | cat")
                .ok()
                .out())
        .as("unread input remains for the next command")
        .isEqualTo("12\n345");
    assertThat(shell("mosrun -r beta env | grep MOSEY_STDOUT").out()).isEmpty();
  }

  @Test
  void forwardsSignalsAndSendsSighupWhenClientDies() throws IOException {
    Path ready = mosey.folder().resolve("ready");
    CommandResult result =
        shell(
            "mosrun sh -c 'trap \"echo asked; exit 3\" TERM; echo >ready;"
                + " while :; do sleep 0.05; done' & client=$!;"
                + " until [ -e ready ]; do sleep 0.05; done; kill -TERM $client; wait $client");
    assertThat(result.out()).isEqualTo("asked\n");
    assertThat(result.status()).isEqualTo(3);
    Files.delete(ready);
    Path hangUpMarker = mosey.folder().resolve("over");
    shell(
        "mosrun sh -c 'trap \"echo >over; exit\" HUP; echo >ready;"
            + " while :; do sleep 0.05; done' >out 2>&1 & client=$!;"
            + " until [ -e ready ]; do sleep 0.05; done; kill -9 $client");
    mosey.await(
        "the program to receive SIGHUP", () -> Files.exists(hangUpMarker), Boolean::booleanValue);
  }

  @Test
  void worksWithXargsAndMake() throws IOException {
    assertThat(shell("seq 16 | xargs -P8 -n1 mosrun echo | sort -n | tr '\\n' ' '").line())
        .isEqualTo("1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16");
    Files.writeString(
        mosey.folder().resolve("Makefile"),
        """
        all: a.o b.o
        \tcat a.o b.o && $(MAKE) -s nested
        %.o:
        \techo $* >$@
        nested:
        \t@echo nested
        """);
    assertThat(shell("make -s -j2 SHELL=mosrun").ok().out()).isEqualTo("a\nb\nnested\n");
  }

  @Test
  void worksWithGnuParallel() {
    assumeTrue(shell("command -v parallel").status() == 0, "there is no GNU parallel");
    CommandResult result =
        shell("parallel -k -j8 mosrun echo {} ::: a b c d e f g h | tr '\\n' ' '");
    assertThat(result.ok().line()).isEqualTo("a b c d e f g h");
  }

  @Test
  void commandFileRunsWithLimitedConcurrencyAndRecordsFailures() throws IOException {
    Path folder = mosey.folder();
    Files.createDirectory(folder.resolve("running"));
    StringBuilder lines = new StringBuilder("# forty of them\n\n");
    for (int i = 1; i <= 40; i++) {
      lines
          .append("touch running/")
          .append(i)
          .append("; ls running | wc -l >>seen; echo ")
          .append(i);
      lines.append("; rm running/").append(i).append(i % 13 == 0 ? "; exit 1\n" : "\n");
    }
    Files.writeString(folder.resolve("lines"), lines.toString());
    CommandResult result =
        shell("mosrun -S4 lines,failed | sort -n | tr '\\n' ' '; mosrun -S4 lines >again");
    assertThat(result.status()).isEqualTo(3);
    assertThat(result.out().strip().split(" ")).hasSize(40).startsWith("1", "2").endsWith("40");
    assertThat(Files.readAllLines(folder.resolve("failed")))
        .hasSize(3)
        .allMatch(line -> line.endsWith("exit 1"));
    assertThat(Files.readAllLines(folder.resolve("seen")))
        .hasSize(80)
        .allMatch(count -> Integer.parseInt(count.strip()) <= 4)
        .anyMatch(count -> Integer.parseInt(count.strip()) > 1);
  }

  @Test
  void programInheritsCallerUmask() {
    CommandResult result =
        shell(
            "umask 027; mosrun -r beta sh -c umask; umask 077; MOSEY_NO_SERVER=1 mosrun sh -c"
                + " umask; umask 0; mosq submit -- sh -c umask >id; mosq wait $(cat id) >ends; mosq"
                + " logs $(cat id)");
    assertThat(result.ok().out().lines()).containsExactly("0027", "0077", "0000");
  }

  @Test
  void nativeExecsProgramOrReportsExecFailure() throws IOException {
    CommandResult result =
        shell(
            "echo $$; export MOSEY_RUN_OPTIONS=-L; exec native sh -c 'echo $$ $MOSEY_RUN_OPTIONS'");
    assertThat(result.ok().out().lines().distinct()).as("the same process").hasSize(1);
    CommandResult missing = shell("native no-such-program-anywhere");
    assertThat(missing.status()).isEqualTo(127);
    assertThat(missing.err()).isEqualTo("native: no-such-program-anywhere: command not found\n");
    Files.writeString(mosey.folder().resolve("data"), "no program");
    CommandResult notExecutable = shell("native ./data");
    assertThat(notExecutable.status()).isEqualTo(126);
    assertThat(notExecutable.err())
        .isEqualTo("native: ./data: cannot execute: permission denied\n");
  }

  @Test
  void nestedMosrunInheritsJobNameExceptThroughNative() {
    String printName = "echo $(mosq show $MOSEY_ID -o json | tr , '\\n' | grep \\\"name\\\")";
    assertThat(shell("mosrun -J outer mosrun sh -c '" + printName + "'").ok().out())
        .contains("outer");
    assertThat(shell("mosrun -J outer native mosrun sh -c '" + printName + "'").ok().out())
        .doesNotContain("outer");
  }
}
