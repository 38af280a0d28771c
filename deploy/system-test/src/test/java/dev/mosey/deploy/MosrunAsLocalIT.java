package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.testkit.Prerequisites;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.ResourceLock;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests that scripts can treat {@code mosrun} like its program. Output goes to files and named
 * pipes, because a host with the same kernel would use an unnamed pipe directly.
 */
@ResourceLock(TestMachines.SHARED_MACHINES_LOCK)
class MosrunAsLocalIT {
  private static final String MOSRUN = "mosrun -r beta --move never";
  private static final String LIVE = "mosrun -r beta --move transparent";
  private static final String SRUN = "srun -w beta";
  private static final String WITHOUT_SERVER = "env MOSEY_NO_SERVER=1 mosrun -r beta";

  /** The shared tool server declines a caller from another namespace. */
  private static final String PRIVATE_SERVER = "unshare -Uc mosrun -r beta";

  private static final String EXEC = "mosq exec $(start_job) --";

  private static final String PRELUDE =
      """
      cd $(mktemp -d -p ~)
      name=${PWD##*/}
      PATH=$(dirname $(command -v mosq))/../share/slurm/bin:$PATH
      await() { until eval "$1" 2>&1 | grep -q "$2"; do sleep 0.1; done; }
      start_job() {
        mosq submit --move never -- sleep 600 | tee job
        await 'mosq show $(cat job) -o json' '"state":"running"'
      }
      trap '[ ! -e job ] || mosq cancel $(cat job) >&2' EXIT
      """;

  private static String run(String tool, String script) {
    TestMachines machines =
        tool.equals(LIVE) ? TestMachines.shared() : TestMachines.sharedForFiles();
    String text = PRELUDE + "run=\"" + tool + "\"\n" + script;
    return machines.run("env", "--default-signal", "bash", "-c", text).ok().out();
  }

  @ParameterizedTest
  @ValueSource(strings = {"srun", "unshare -Uc srun"})
  void readsOptionFileFromProcessSubstitution(String tool) {
    assertThat(run(tool, "$run -F <(echo beta) hostname")).isEqualTo("pc-beta\n");
  }

  @Test
  void warnsOfDescriptorThatProgramDoesNotGet() {
    assertThat(run(MOSRUN, "$run true <(:) 2>&1")).contains("cannot open /dev/fd/63");
    assertThat(run(MOSRUN, "$run true -f<(:) 2>&1")).contains("cannot open -f/dev/fd/63");
    assertThat(run(MOSRUN, "$run true /dev/fd/1 2>&1")).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {MOSRUN, LIVE, "mosrun -r beta"})
  void userSignalSparesChildrenOfProgram(String tool) {
    String script =
        """
        $run bash -c 'trap "touch got" USR1
          { echo ready; until [ -e got ]; do sleep 0.1; done; echo child; } & wait; wait' >out &
        await 'cat out' ready; kill -USR1 $!; wait $!; cat out
        """;
    assertThat(run(tool, script)).isEqualTo("ready\nchild\n");
  }

  @Test
  void signalForFrozenProgramCancelsItAndSaysWhy() {
    String script =
        """
        $run -J $name sh -c 'echo ready; exec sleep 600' >out 2>err &
        await 'cat out' ready; migrate $name freeze >&2
        await 'mosq show $name -o json' '"state":"frozen"'
        kill $!; wait $!; echo $?; cat err
        """;
    assertThat(run(LIVE, script)).startsWith("143\n").contains("is frozen");
  }

  @ParameterizedTest
  @ValueSource(strings = {MOSRUN, WITHOUT_SERVER})
  void parallelCallsKeepLinesWhole(String tool) {
    Prerequisites.assumeInstalled("perl");
    String script =
        """
        mkfifo lines
        echo a b c | xargs -P3 -n1 $run perl -e \\
          'syswrite STDOUT, $ARGV[0] x 99 . "\\n" for 1 .. 60000' >lines &
        LC_ALL=C sort lines | uniq -c | awk '{ print $1 }'
        """;
    assertThat(run(tool, script)).isEqualTo("60000\n".repeat(3));
  }

  @ParameterizedTest
  @ValueSource(strings = {MOSRUN, LIVE, PRIVATE_SERVER, WITHOUT_SERVER, SRUN, EXEC})
  void interruptEndsLoop(String tool) {
    String script =
        """
        set -m
        bash -c "for i in 600 0; do $run sh -c 'echo ready; exec sleep '\\$i; done" >out &
        set +m
        await 'cat out' ready; kill -INT -$!; wait $!; echo $?; cat out
        """;
    assertThat(run(tool, script)).isEqualTo("130\nready\n");
  }

  @ParameterizedTest
  @ValueSource(strings = {MOSRUN, LIVE, PRIVATE_SERVER, WITHOUT_SERVER})
  void deathBySignalDiffersFromItsExitStatus(String tool) {
    String script =
        """
        for end in 'kill $$' 'exit 143'; do
          xargs $run --die-by-signal sh -c "$end" </dev/null; echo $?
        done
        """;
    assertThat(run(tool, script)).isEqualTo("125\n123\n");
  }

  /** SIGCONT follows each signal, as it does with timeout(1). */
  @ParameterizedTest
  @ValueSource(strings = {MOSRUN, LIVE, PRIVATE_SERVER, WITHOUT_SERVER, EXEC})
  void programReceivesEachSignalOnce(String tool) {
    String script =
        """
        $run sh -c 'for s in USR1 USR2 ALRM HUP; do trap "echo $s" $s; done
          echo ready; while :; do sleep 0.1; done' >out 2>err &
        await 'cat out' ready
        for s in USR1 USR2 ALRM HUP; do
          kill -$s $!; kill -CONT $!; await 'cat out; kill -0 $! || echo $s' $s
        done
        kill $!; kill -CONT $!; wait $!; echo $? $(cat out)
        """;
    assertThat(run(tool, script)).isEqualTo("143 ready USR1 USR2 ALRM HUP\n");
  }

  @ParameterizedTest
  @ValueSource(strings = {MOSRUN, LIVE, PRIVATE_SERVER, SRUN})
  void programOfKilledCallDoesNotFinishOnPartialInput(String tool) {
    String script =
        """
        mkfifo in; exec 3<>in
        $run -J $name sh -c 'echo ready; cat; touch result' <in >out &
        await 'cat out' ready; kill -9 $!
        mosq wait $name >&2; echo $? *
        """;
    assertThat(run(tool, script)).isEqualTo("129 in out\n");
  }

  @Test
  void killedCallLeavesNoPendingJob() {
    String script =
        """
        $run -J $name -q -P 1000 true >out 2>&1 &
        await 'mosq list -o json' $name; kill -9 $!
        mosq wait --timeout 60 $name >&2; echo $?
        """;
    assertThat(run(MOSRUN, script)).isEqualTo("125\n");
  }

  @ParameterizedTest
  @ValueSource(strings = {MOSRUN, WITHOUT_SERVER, SRUN, EXEC})
  void sharedOutputKeepsItsOrder(String tool) {
    String script =
        """
        $run sh -c 'for i in $(seq 500); do echo 1; echo 2 >&2; done' >out 2>&1
        grep -x '[12]' out
        """;
    assertThat(run(tool, script)).isEqualTo("1\n2\n".repeat(500));
  }

  @Test
  void sharedOutputAndSignalsSurviveMigrations() {
    String script =
        """
        mkfifo in; exec 3<>in
        mosrun -J $name --move transparent sh -c 'while read word; do
          for i in $(seq 200); do echo 1; echo 2 >&2; done; echo $word; done' <in >out 2>&1 &
        for host in beta gamma beta; do
          echo step$((++step)) >&3; await 'cat out' step$step
          await "migrate $name $host; mosq show $name -o json" '"host":"'$host
        done
        echo last >&3; await 'cat out' last; kill $!; wait $!; echo $?; grep -x '[12]' out
        """;
    assertThat(run(LIVE, script)).isEqualTo("143\n" + "1\n2\n".repeat(800));
  }

  @ParameterizedTest
  @ValueSource(strings = {MOSRUN, LIVE})
  void callsWithinJobShareOneServerThatEndsQuietly(String tool) {
    String script =
        """
        cat >inner <<'END'
        mosrun sh -c 'echo ready; exec sleep 600' >out &
        until grep -qs ready out; do sleep 0.1; done
        echo $(cat /proc/$!/comm /proc/$!/task/*/children)
        kill $!; wait 2>/dev/null
        END
        ${run/beta/alpha} unshare -Uc sh inner 2>&1
        """;
    assertThat(run(tool, script)).as("the front end has no JVM of its own").isEqualTo("mosrun\n");
  }
}
