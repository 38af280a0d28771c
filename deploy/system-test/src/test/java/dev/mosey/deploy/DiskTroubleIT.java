package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.mosey.deploy.Installation.CommandResult;
import dev.mosey.testkit.Prerequisites;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;

/** Fills and freezes the real disk that holds the data and the log of alpha. Beta's is healthy. */
@Order(1) // Starts first because it mostly waits.
class DiskTroubleIT {
  private static Installation mosey;

  @BeforeAll
  static void start() {
    Prerequisites.assumeCanMount();
    Prerequisites.assumeInstalled("mkfs.ext4");
    mosey = new Installation();
    // Error messages in another language must not hide a full disk.
    mosey.environment().put("LANGUAGE", "de");
    shell(
        """
        mkdir disk; mkfs.ext4 -q -b 4096 -m 0 image 200M; mount -o loop image disk
        XDG_STATE_HOME=$PWD/disk mosixd start --name alpha --slots 8
        mosixd start --name beta --slots 8 --seed 127.0.0.1:$MOSD_PORT
        """);
    mosey.environment().put("MOSEY_NODE", mosey.url("alpha"));
    mosey.environment().put("BETA", mosey.url("beta"));
  }

  @AfterAll
  static void stop() {
    if (mosey != null) {
      mosey.run("umount", "--lazy", "disk");
      mosey.close();
    }
  }

  @AfterEach
  void freeSpace() {
    shell("rm -f disk/filler disk/slurm.out");
    mosey.await(
        "space",
        () -> mosey.run("mosq", "submit", "--wait", "--on", "alpha", "true"),
        result -> result.status() == 0);
  }

  private static String shell(String script) {
    return mosey.run("sh", "-ec", script).ok().line();
  }

  private static void fillDisk() {
    shell("for size in 1M 4k 1k; do dd if=/dev/zero bs=$size >>disk/filler || sync -f disk; done");
  }

  /** Starts a job that is killed if its lease is not renewed for 8 s. */
  private static String startJob(String options, String gate) {
    String id =
        shell(
            "mosq submit --lease 8s "
                + options
                + " -- sh -c 'until [ -e "
                + gate
                + " ]; do sleep 0.3; done'");
    mosey.await(id + " to run", () -> mosey.state(id), "running"::equals);
    return id;
  }

  private static void assertRanOnce(String id) {
    shell("mosq wait " + id);
    assertThat(mosey.json("mosq", "show", id).path("incarnation").asInt()).as(mosey::logs).isOne();
  }

  @Test
  void leasesAreRenewedWhileDiskIsFrozen() {
    List<String> ids =
        List.of(
            startJob("--on alpha", "thawed"),
            startJob("--on beta", "thawed"),
            startJob("--node $BETA --on alpha", "thawed"));

    String errors =
        shell(
            """
            trap 'fsfreeze --unfreeze disk' EXIT; trap exit TERM
            fsfreeze --freeze disk
            timeout 12 mosctl stay alpha 2>&1 &
            printf '#!/bin/sh\\ntrue\\n' >job.sh
            for i in 1 2 3; do
              timeout 12 mosq --node $BETA submit --on alpha --script job.sh >/dev/null &
              NEW=$i timeout 12 mosq submit true >/dev/null &
            done
            timeout 12 tune --node $BETA --set differential=0.4 >/dev/null
            sleep 13; wait
            """);

    shell("touch thawed");
    ids.forEach(DiskTroubleIT::assertRanOnce);
    assertThat(errors).contains("alpha has not saved it");
  }

  @Test
  void checkpointThatWouldFillTheDiskDoesNotStopTheJob() {
    assumeTrue(shell("features alpha").contains("any program moves here"), "needs CRIU");
    // A stop of the job sends SIGCHLD to the parent.
    String program =
        """
        $child = fork or exec qw(sleep 600); $SIG{CHLD} = sub { print qq(stopped\\n) }; $| = 1;
        $m = q(x); $m x= 190 << 20; print qq(ready\\n); sleep 1 until -e q(checked);
        $SIG{CHLD} = q(IGNORE); kill 9, $child
        """;
    String id =
        shell("mosq submit --move transparent --on alpha -A 2s -- perl -e '" + program + "'");
    mosey.await(
        "two refusals",
        () -> shell("mosq why -o json " + id),
        why -> why.contains("checkpoints failed") && why.contains("free disk space of alpha"));
    shell("touch checked; mosq wait " + id);
    assertThat(mosey.run("mosq", "logs", id).out()).endsWith("ready\n");
  }

  @Test
  void fullDiskIsReportedAndJobsCanBeCancelled() {
    String survivor = startJob("--on beta", "freed");
    String quiet = startJob("--on beta", "never");
    String printing =
        shell(
            mosey.binDirectory().resolveSibling("share/slurm/bin/sbatch")
                + " --parsable -w beta -o disk/slurm.out --wrap 'echo $$ >pid; while seq 9999; do"
                + " sleep 0.1; done'");
    shell("until [ -s disk/slurm.out ]; do sleep 0.1; done");
    fillDisk();

    mosey.await(
        "the reason",
        () -> shell("mosq why " + printing + " -o json"),
        why -> why.contains("the disk of alpha is full"));
    assertThat(mosey.run("mosq", "submit", "true").err()).contains("alpha", "disk is full");
    shell("mosq cancel " + quiet + " " + printing);
    mosey.await("the cancellation", () -> mosey.state(quiet), "cancelled"::equals);
    shell("while kill -0 $(cat pid); do sleep 0.1; done");
    assertThat(mosey.json("mosq", "why", printing).toString()).contains("was cancelled");
    String pending = shell("mosq --node $BETA submit --on alpha true");
    mosey.await(
        "the host's reason",
        () -> shell("mosq --node $BETA why -o json " + pending),
        why -> why.contains("the disk is full"));

    mosey.await(
        "the end of the reserved space",
        () -> {
          fillDisk();
          return mosey.run("sh", "-c", "mosq update -J a$$ " + survivor).err();
        },
        error -> error.contains("cannot record the change: its disk is full"));
    fillDisk();
    shell("sleep 10");
    assertThat(mosey.run("mosctl", "restart", "alpha").err()).contains("not restarting alpha");
    assertThat(mosey.state(survivor)).isEqualTo("running");
    freeSpace();
    shell("touch freed");
    assertRanOnce(survivor);
    mosey.await("the cancellation", () -> mosey.state(printing), "cancelled"::equals);
  }

  @Test
  void unsavedChangesAreReportedAndSavedLater() {
    for (String command :
        List.of("mosctl lstay alpha", "tune --set residency=17", "mosctl setspeed 1.75 alpha")) {
      // A write of the job records can free some of the ballast at any time.
      CommandResult result =
          mosey.await(
              "a failure",
              () -> {
                fillDisk();
                return mosey.run(command.split(" "));
              },
              attempt -> attempt.status() != 0);
      assertThat(result.err()).contains("alpha has not saved it", "disk full");
      assertThat(result.status()).isOne();
    }

    freeSpace();

    shell(
        "cd disk/mosey/alpha; until grep lstay mode && grep residency cluster-record && grep 1.75"
            + " speed; do sleep 0.2; done");
  }
}
