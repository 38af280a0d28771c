package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.mosey.machines.Machine;
import dev.mosey.machines.SeparateMachines;
import dev.mosey.machines.Testbed;
import dev.mosey.machines.VirtualNetwork;
import dev.mosey.testkit.Prerequisites;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Migrates a job that verifies its memory, with the recommended tunes. The links are slow enough
 * for faults to hit the copy.
 */
@Tag("extended")
@Timeout(420)
class DirectMigrationIT {
  private static final String FUNCTIONS =
      """
      await() {
        timeout 120 sh -c "until $1; do sleep 0.3; done" || { mosq show last >&2; false; }
      }
      await_size() {
        await '[ -e started ] && mosq show -o json last | grep -Eq "rss_bytes.: ?[0-9]{9}"'
      }
      start() {
        rm -f started finish
        mosq submit --lock --on alpha "$@" >&2
        await_size
      }
      await_copy() { await "mosq show last | grep -q 'migrating to beta: round 1, .* MiB'"; }
      finish() { mosq show last; : >finish; mosq wait last >&2; mosq logs last; }
      """;

  private static final String VERIFIED = "every word is correct\n";
  private static final String NO_CHECKPOINT = "no usable checkpoint";

  private static Testbed testbed;

  @BeforeAll
  static void startMachines() throws IOException {
    assumeTrue(VirtualNetwork.isSupported(), "needs root and ip");
    testbed =
        new Testbed(
            Installation.DISTRIBUTION,
            Machine.named(List.of("alpha", "beta")),
            Testbed.Option.OWN_NETWORKS);
    assumeTrue(testbed.hasMachines() && testbed.machines().hasFuse(), "needs namespaces and FUSE");
    testbed.network().limitRate("alpha", 100);
    testbed.useSmallSnapshots();
    testbed.start();
    assumeTrue(run("features alpha").contains("any program moves here"), "needs CRIU");
    testbed.setRecommendedTunes();
    testbed.awaitSnapshots();
    Files.copy(
        Path.of("../../node/keeper-client/src/test/resources/vm/restless-memory.c"),
        testbed.machines().file("alpha", SeparateMachines.HOME.resolve("job.c")));
    run("gcc -O2 -pthread -o job job.c");
  }

  @AfterAll
  static void stopMachines() {
    if (testbed != null) {
      testbed.close();
    }
  }

  @AfterEach
  void cancelJobs() {
    run("mosq cancel all --yes || true");
  }

  private static String run(String script) {
    return testbed.shell("alpha").run("sh", "-ec", FUNCTIONS + script);
  }

  private static void restartBeta(Map<String, String> variables) {
    testbed.machines().powerOff("beta");
    testbed.environment().putAll(variables);
    testbed.restart("beta");
    testbed.environment().keySet().removeAll(variables.keySet());
  }

  private static void awaitBeta() {
    run("mosq submit --wait --on beta -- true");
  }

  @Test
  void migratesBackAndForthWithoutACheckpoint() {
    awaitBeta();
    String script =
        """
        start -A 1h -- ./job 64
        for node in beta alpha beta; do
          migrate last $node
          mosq show -o json last | grep -E 'rss_bytes.:[0-9]{8}'
          mosq show -o json last | grep -Ev 'cpu_seconds.:0(.0)?,'
        done
        finish
        """;
    assertThat(run(script)).contains(NO_CHECKPOINT).endsWith(VERIFIED);
  }

  @Test
  void handlerThatIsDueAtTheRestoreReturnsToTheRightRegisters() throws IOException {
    awaitBeta();
    try (InputStream source = getClass().getResourceAsStream("ticking.c")) {
      Files.copy(
          source, testbed.machines().file("alpha", SeparateMachines.HOME.resolve("ticking.c")));
    }
    String script =
        """
        gcc -O2 -pthread -o ticking ticking.c
        start -A 1h -- ./ticking 100 1
        migrate last beta
        finish
        """;
    assertThat(run(script)).contains(NO_CHECKPOINT).endsWith("the counts are correct\n");
  }

  /** Before Linux 6.8, the moved mappings keep MAP_NORESERVE. */
  @Test
  void randomMemoryCallsGiveTheResultsOfAnUndisturbedRun() throws IOException {
    Prerequisites.assumeKernel(6, 8);
    awaitBeta();
    Path home = testbed.machines().file("alpha", SeparateMachines.HOME);
    try (InputStream source = getClass().getResourceAsStream("random-mappings.c")) {
      Files.copy(source, home.resolve("random-mappings.c"));
    }
    Files.writeString(home.resolve("seeds"), RandomMappings.START + ": >started; wait");
    String script =
        """
        gcc -o program random-mappings.c
        start -A 1h -- sh seeds
        migrate last beta
        : >go; finish
        """;
    assertThat(run(script)).contains(NO_CHECKPOINT);
    assertThat(run(RandomMappings.COMPARE)).isEqualTo(RandomMappings.NO_DIFFERENCES);
  }

  /** The kernel lists 512 runs of pages at a time. */
  @Test
  void keepsMemoryWithHundredsOfHoles() {
    Prerequisites.assumeInstalled("python3");
    awaitBeta();
    String script =
        """
        cat >holes.py <<'END'
        import mmap, os, time
        run, count = b"x" * 40 * 4096, 700
        stride = len(run) + 4096
        memory = mmap.mmap(-1, count * stride, flags=mmap.MAP_PRIVATE)
        memory.madvise(mmap.MADV_NOHUGEPAGE)
        for start in range(0, len(memory), stride):
            memory[start:start + len(run)] = run
        open("started", "w").close()
        while not os.path.exists("finish"):
            time.sleep(0.1)
        print(memory[:].count(run + bytes(4096)), "runs")
        END
        start -A 1h -- python3 holes.py
        migrate last beta
        finish
        """;
    assertThat(run(script)).contains(NO_CHECKPOINT).endsWith("700 runs\n");
  }

  @Test
  void showsProgressAndKeepsTheStreamsOfMosrun() {
    awaitBeta();
    String script =
        """
        rm -f started finish
        { await '[ -e finish ]'; echo input; } | mosrun -r alpha sh -c './job 64; cat' >output &
        await_size
        script -qec 'stty columns 100; migrate last beta' /dev/null </dev/null
        : >finish; wait; cat output
        """;
    assertThat(run(script))
        .containsPattern("is migrating to beta: round 1, \\d+ of \\d+ MiB copied")
        .endsWith(VERIFIED + "input\n");
  }

  @Test
  void keepsRunningIfTheTargetDiesDuringTheCopy() {
    awaitBeta();
    run("start -A 1h -- ./job 128; migrate last beta >result 2>&1 & await_copy");
    restartBeta(Map.of());
    assertThat(run("await '[ -s result ]'; cat result; finish"))
        .contains("did not migrate", NO_CHECKPOINT)
        .doesNotContain("restarted from")
        .endsWith(VERIFIED);
  }

  @Test
  void canBeFrozenDuringTheCopy() {
    awaitBeta();
    String script =
        """
        start -A 1h -- ./job 128
        migrate last beta 2>&1 & await_copy
        migrate last freeze; wait; migrate last continue
        finish
        """;
    assertThat(run(script)).contains("the task is being frozen").endsWith(VERIFIED);
  }

  @Test
  void continueWaitsForTheRestoreOnAnotherNode() {
    awaitBeta();
    String script =
        """
        start -A 1h -- ./job 64
        migrate last freeze
        mosq update last --on beta
        migrate last continue
        migrate last alpha
        finish
        """;
    assertThat(run(script)).contains("resumed on beta").endsWith(VERIFIED);
  }

  @Test
  void keepsItsProgressIfTheTargetDiesAfterTheCommit() {
    restartBeta(Map.of("MOSD_UNSAFE_HALT_AT", "StartFromImage"));
    awaitBeta();
    ProcessHandle daemon = testbed.daemon("beta");
    run("start -A 1h -- ./job 64; rm started; migrate last beta >result 2>&1 &");
    daemon.onExit().join();
    restartBeta(Map.of());
    assertThat(run("finish; [ ! -e started ] || echo 'it has restarted'")).endsWith(VERIFIED);
  }

  /** The checkpoint from the home could not undo the line that is appended on the mount. */
  @Test
  void filesAreRolledBackIfTheNewHostDies() {
    awaitBeta();
    String script =
        """
        rm -f lines append
        start -A 1h -- sh -c '
          echo first >>lines; ./job 64 &
          until [ -e append ]; do sleep 0.2; done; echo second >>lines; wait $!'
        migrate last checkpoint
        earlier=$(mosq show -o json last | grep -o 'taken.: *"[^"]*' | cut -d '"' -f 3)
        migrate last beta
        await "! mosq show -o json last | grep -q 'taken.*$earlier'"
        : >append
        await 'grep -q second lines'
        """;
    run(script);
    restartBeta(Map.of());
    assertThat(run("finish; cat lines")).endsWith(VERIFIED + "first\nsecond\n");
  }

  @Test
  void jobWithANamedSocketMigratesThroughACheckpoint() {
    awaitBeta();
    String script =
        """
        start -A 1h -- perl -MSocket -e '
          socket S, AF_UNIX, SOCK_STREAM, 0; bind S, pack_sockaddr_un "\\0job"; system "./job", 56'
        migrate last beta
        await "mosq show -o json last | grep -q taken"
        finish
        """;
    assertThat(run(script)).doesNotContain(NO_CHECKPOINT).endsWith(VERIFIED);
  }

  @Test
  void targetThatDoesNotReceiveMemoryGetsACheckpoint() {
    restartBeta(Map.of("MOSD_PROCESSES_LIVE_DIRECT", "off"));
    try {
      awaitBeta();
      String script =
          """
          start -A 1h -- ./job 56
          migrate last beta
          await "mosq show -o json last | grep -q taken"
          finish
          """;
      assertThat(run(script)).doesNotContain(NO_CHECKPOINT).endsWith(VERIFIED);
    } finally {
      restartBeta(Map.of());
    }
  }

  @Test
  void jobCountsAsLargeOnlyWhileItsMemoryChanges() {
    String script =
        """
        rm -f started finish rest
        mosq submit -A 1h --on alpha -- perl -e '
          $x = "x"; $x x= 1e8; open F, ">started";
          until (-e "rest") { $x =~ tr/a-z/b-za/; select undef, undef, undef, 0.5 }
          $x x= 2; sleep 1 until -e "finish"'
        await_size
        migrate last checkpoint
        trap 'tune --set cost.image-max=4096' EXIT
        tune --set cost.image-max=50
        mosps -o json
        : >rest
        await '! mosps -o json | grep -q large'
        """;
    assertThat(run(script)).contains("\"cant_move\":\"large\"");
  }

  /** The copy outlasts both the first deadline and the longest HTTP request. */
  @Test
  @Tag("long")
  void drainFollowsALongCopy() {
    awaitBeta();
    String script =
        """
        rm -f started finish
        mosctl block beta
        mosq submit --lock -A 1h -- perl -e '
          $x = "x"; $x x= 1.5e8; open F, ">started"; sleep 1 until -e "finish"'
        await_size
        mosctl noblock beta
        mosctl drain alpha --deadline 3s || echo "status $?"
        """;
    testbed.network().limitRate("alpha", 10);
    try {
      assertThat(run(script)).containsSubsequence("1 still starting or migrating", "status 1");
      assertThat(run("mosctl drain alpha --deadline 5m; finish")).contains("is drained");
    } finally {
      run("mosctl undrain alpha");
      testbed.network().limitRate("alpha", 100);
    }
  }
}
