package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.deploy.Installation.CommandResult;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** Tests backing up a running node and restoring it after the loss of its disk. */
class BackupIT {
  private static long jobNumber(String id) {
    return Long.parseLong(id.substring(id.lastIndexOf('.') + 1));
  }

  @Test
  void restoresBackupAndAdoptsLaterJobsFromRecoveredDisk() throws Exception {
    try (Installation mosey = new Installation()) {
      mosey.run("mosixd", "start").ok();
      String doneId = mosey.run("mosq", "submit", "--", "echo", "kept").ok().line();
      mosey.run("mosq", "wait", doneId).ok();
      // A restored job waits for one lease, because it may have been started somewhere after the
      // backup.
      String heldId =
          mosey
              .run(
                  "mosq", "submit", "--hold", "--lease", "2s", "--move", "restart", "--", "echo",
                  "later")
              .ok()
              .line();
      String node = heldId.substring(0, heldId.indexOf('.'));
      Path backup = mosey.folder().resolve("monday");
      assertThat(mosey.run("mosctl", "backup", backup.toString()).ok().out())
          .isEqualTo(node + " was backed up to " + backup + "\n");
      CommandResult secondBackup = mosey.run("mosctl", "backup", backup.toString());
      assertThat(secondBackup.status()).isEqualTo(1);
      assertThat(secondBackup.err())
          .contains("exists")
          .contains("hint: ")
          .doesNotContain("Exception");

      String lostId = mosey.run("mosq", "submit", "--", "true").ok().line();
      mosey.run("mosq", "wait", lostId).ok();

      mosey.kill9(node);
      Path disk = mosey.folder().resolve("lost");
      Files.move(Path.of(mosey.environment().get("XDG_STATE_HOME"), "mosey", node), disk);
      Process restoredDaemon = startDaemon(mosey, node, "--restore-from", backup.toString());

      assertThat(mosey.run("mosq", "logs", doneId).ok().out()).isEqualTo("kept\n");
      mosey.run("mosq", "release", heldId).ok();
      mosey.run("mosq", "wait", heldId).ok();
      assertThat(mosey.run("mosq", "logs", heldId).ok().out()).isEqualTo("later\n");
      String nextId = mosey.run("mosq", "submit", "--", "true").ok().line();
      assertThat(jobNumber(nextId))
          .as("job ids are not reused")
          .isGreaterThan(jobNumber(lostId) + 1000);
      assertThat(mosey.run("mosq", "show", lostId).err()).contains("no such job: " + lostId);
      restoredDaemon.destroy();
      assertThat(restoredDaemon.waitFor(60, TimeUnit.SECONDS)).isTrue();
      assertOtherNodeAdoptsDisk(mosey, node, disk, lostId, heldId);
    }
  }

  /** Starts a single-node cluster and waits until the node is up. */
  private static Process startDaemon(Installation mosey, String name, String... extraArguments)
      throws IOException {
    ProcessBuilder command = new ProcessBuilder(mosey.binDirectory().resolve("mosd").toString());
    command.command().addAll(List.of("--name", name, "--port", "0", "--http-port", "0"));
    command.command().addAll(List.of(extraArguments));
    command.environment().putAll(mosey.environment());
    Path log = mosey.folder().resolve(name + "-again.log");
    Process daemon = command.redirectError(log.toFile()).start();
    assertThat(daemon.inputReader().readLine()).contains(" is up in a cluster of 1, ");
    return daemon;
  }

  /**
   * Adopts the recovered disk on another node, and checks that the job submitted after the backup
   * and the held job are both present.
   */
  private static void assertOtherNodeAdoptsDisk(
      Installation mosey, String node, Path disk, String finishedId, String heldId)
      throws IOException {
    startDaemon(mosey, "other");
    assertThat(mosey.run("mosctl", "adopt", disk.toString(), "other").ok().out())
        .isEqualTo("other adopted the job records of " + node + "\n");
    mosey.await(
        finishedId + " to be visible",
        () -> mosey.run("mosq", "show", finishedId).status(),
        status -> status == 0);
    assertThat(mosey.state(finishedId)).isEqualTo("done");
    mosey.run("mosq", "release", heldId).ok();
    mosey.run("mosq", "wait", heldId).ok();
    assertThat(mosey.json("mosq", "show", heldId).path("host").asText()).isEqualTo("other");
    assertThat(mosey.run("mosq", "logs", heldId).ok().out()).isEqualTo("later\n");
  }
}
