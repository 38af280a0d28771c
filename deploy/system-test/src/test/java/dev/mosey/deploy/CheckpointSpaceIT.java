package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.mosey.machines.Machine;
import dev.mosey.machines.Testbed;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;

/**
 * Checkpoints jobs that are large for their nodes. Alpha has a small store, and the others limit
 * the size of each checkpoint.
 */
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Timeout(420)
class CheckpointSpaceIT {
  private static final String FUNCTIONS =
      """
      await() {
        timeout 150 sh -c "until $1; do sleep 0.3; done" || { mosq show $job >&2; false; }
      }
      start() {
        rm -f started stops finish
        job=$(mosq submit "$@")
        await '[ -e started ]'
      }
      finish() { : >finish; mosq wait $job >&2; mosq logs $job; }
      next_checkpoint() {
        last=$(mosq show $job | grep '^checkpoint' || true)
        await "mosq show $job | grep '^checkpoint' | grep -qvxF '$last'"
      }
      """;

  private static final String VERIFIED = "0 wrong words\n0 wrong words\n";

  private static Testbed testbed;

  @BeforeAll
  static void startMachines() throws IOException {
    testbed =
        new Testbed(Installation.DISTRIBUTION, Machine.named(List.of("alpha", "beta", "gamma")));
    assumeTrue(testbed.hasMachines() && testbed.machines().hasFuse(), "needs namespaces and FUSE");
    testbed.reportSingleCores();
    testbed.environment().put("MOSD_STORE_BLOBS_BYTES_MAX", "80MiB");
    testbed.startFirst();
    testbed.environment().remove("MOSD_STORE_BLOBS_BYTES_MAX");
    testbed.environment().put("MOSD_PROCESSES_CHECKPOINT_BYTES_MAX", "120MiB");
    testbed.startOthers();
    assumeTrue(run("alpha", "features alpha").contains("any program moves here"), "needs CRIU");
    run("alpha", "tune --set move=live --set policy=static");
    for (String name : List.of("alpha", "gamma")) {
      try (InputStream source = CheckpointSpaceIT.class.getResourceAsStream("changing-memory.c")) {
        Files.copy(
            source, testbed.machines().file(name, testbed.machines().home(name).resolve("job.c")));
      }
      run(name, "gcc -O2 -o job job.c");
    }
  }

  @AfterAll
  static void stopMachines() {
    testbed.close();
  }

  private static String run(String machine, String script) {
    return testbed.shell(machine).run("sh", "-ec", FUNCTIONS + script);
  }

  /** Returns the refusals that a job gets after it has allocated its memory. */
  private static String refusalsOf(String home, int mebibytes, String commands) {
    return run(
        home,
        """
        start --on beta -A 3s -- ./job %s 0
        await "mosq show $job | grep -q 'needs about'"
        rm -f stops
        before=$(mosq show $job | grep '^note')
        await "mosq show $job | grep '^note' | grep -qvxF \\"$before\\""
        %s
        mosq show $job
        mosq why $job
        [ ! -e stops ] || echo 'the job was stopped'
        finish
        """
            .formatted(mebibytes, commands));
  }

  @Test
  @Order(1)
  void jobAboveTheLimitIsNeverStopped() {
    assertThat(refusalsOf("gamma", 160, "! migrate $job freeze 2>&1"))
        .contains(
            "cannot be checkpointed and keeps running: the checkpoint needs about 16",
            "mosd.processes.checkpoint.bytes-max is 120 MiB on beta")
        .doesNotContain("the job was stopped")
        .endsWith(VERIFIED);
  }

  @Test
  @Order(2)
  void jobThatDoesNotFitItsHomeIsNeverStopped() {
    assertThat(
            refusalsOf("alpha", 100, "! migrate $job freeze 2>&1; ! migrate $job checkpoint 2>&1"))
        .contains("the home node alpha can store only")
        .doesNotContain("was frozen", "was checkpointed")
        .containsPattern("note +\\d\\d? checkpoints failed")
        .doesNotContain("the job was stopped")
        .endsWith(VERIFIED);
  }

  @Test
  @Order(3)
  void checkpointsContinueInAStoreThatHoldsOnlyTwo() {
    String script =
        """
        start --on beta -A 2s -- ./job 30 100
        for round in 1 2 3 4; do next_checkpoint; done
        finish
        """;
    assertThat(run("alpha", script)).isEqualTo(VERIFIED);
  }

  @Test
  @Order(4)
  void saysWhenAJobHasNoCheckpoint() {
    String script =
        """
        start --on beta -A 1h -- ./job 2 0
        await "mosq show $job | grep -q '^state *running'"
        mosq show $job; mosq why $job
        migrate $job checkpoint >&2
        echo afterwards
        mosq show $job; mosq why $job
        finish
        """;
    String[] parts = run("gamma", script).split("afterwards");
    assertThat(parts[0]).contains("no usable checkpoint: a failure", "it has no usable checkpoint");
    assertThat(parts[1]).doesNotContain("no usable checkpoint");
  }

  @Test
  @Order(5)
  void incrementsAreSmallAndSurviveTheHost() throws IOException {
    String id =
        run(
                "gamma",
                """
                start --on beta,gamma -A 2s -- ./job 64 5
                mosq show $job | grep -q '^host.*beta' || migrate $job beta >&2
                for round in 1 2 3; do next_checkpoint; done
                echo $job
                """)
            .strip();
    List<Long> sizes = new ArrayList<>();
    for (int round = 0; round < 5; round++) {
      String job = run("gamma", "job=" + id + "; next_checkpoint; mosq show -o json $job");
      sizes.add(Json.MAPPER.readTree(job).at("/checkpoint/bytes").asLong());
    }
    // The median ignores a full image that starts a new chain.
    assertThat(sizes.stream().sorted().toList().get(2)).isBetween(2L << 20, (64L << 20) / 10);

    testbed.kill("beta");
    String output =
        run(
            "gamma",
            """
            job=%s
            await "mosq show $job | grep -q '^host.*gamma'"
            for round in 1 2; do next_checkpoint; done
            migrate $job freeze >&2; migrate $job continue >&2
            next_checkpoint
            mosq show $job
            finish
            """
                .formatted(id));
    assertThat(output)
        .contains("resumed from the checkpoint of")
        .doesNotContain("restarted from the beginning")
        .endsWith(VERIFIED);
  }
}
