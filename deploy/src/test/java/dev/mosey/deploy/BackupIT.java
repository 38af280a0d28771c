package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.deploy.Installation.Said;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** Tests backing up a running node and restoring it after the loss of its disk. */
class BackupIT {
  private static long number(String id) {
    return Long.parseLong(id.substring(id.lastIndexOf('.') + 1));
  }

  @Test
  void whatWasThereAtTheBackupIsThereAgainAfterTheDiskIsLostAndTheRestOnceItIsFound()
      throws Exception {
    try (Installation mosey = new Installation()) {
      mosey.run("mosixd", "start").ok();
      String done = mosey.run("mosq", "submit", "--", "echo", "kept").ok().line();
      mosey.run("mosq", "wait", done).ok();
      // A restored job waits for one lease, because it may have been started somewhere after the
      // backup.
      String held =
          mosey
              .run(
                  "mosq", "submit", "--hold", "--lease", "2s", "--move", "restart", "--", "echo",
                  "later")
              .ok()
              .line();
      String node = held.substring(0, held.indexOf('.'));
      Path backup = mosey.folder().resolve("monday");
      assertThat(mosey.run("mosctl", "backup", backup.toString()).ok().out())
          .isEqualTo(node + " was backed up to " + backup + "\n");
      Said again = mosey.run("mosctl", "backup", backup.toString());
      assertThat(again.status()).isEqualTo(1);
      assertThat(again.err()).contains("exists").contains("hint: ").doesNotContain("Exception");

      String lost = mosey.run("mosq", "submit", "--", "true").ok().line();
      mosey.run("mosq", "wait", lost).ok();

      mosey.kill9(node);
      Path disk = mosey.folder().resolve("lost");
      Files.move(Path.of(mosey.environment().get("XDG_STATE_HOME"), "mosey", node), disk);
      Process restored = daemon(mosey, node, "--restore-from", backup.toString());

      assertThat(mosey.run("mosq", "logs", done).ok().out()).isEqualTo("kept\n");
      mosey.run("mosq", "release", held).ok();
      mosey.run("mosq", "wait", held).ok();
      assertThat(mosey.run("mosq", "logs", held).ok().out()).isEqualTo("later\n");
      String next = mosey.run("mosq", "submit", "--", "true").ok().line();
      assertThat(number(next)).as("job ids are not reused").isGreaterThan(number(lost) + 1000);
      assertThat(mosey.run("mosq", "show", lost).err()).contains("no such job: " + lost);
      restored.destroy();
      assertThat(restored.waitFor(60, TimeUnit.SECONDS)).isTrue();
      anotherNodeAdoptsIt(mosey, node, disk, lost, held);
    }
  }

  /** Starts a single-node cluster and waits until the node is up. */
  private static Process daemon(Installation mosey, String name, String... more)
      throws IOException {
    ProcessBuilder command = new ProcessBuilder(mosey.programs().resolve("mosd").toString());
    command.command().addAll(List.of("--name", name, "--port", "0", "--http-port", "0"));
    command.command().addAll(List.of(more));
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
  private static void anotherNodeAdoptsIt(
      Installation mosey, String node, Path disk, String ended, String held) throws IOException {
    daemon(mosey, "other");
    assertThat(mosey.run("mosctl", "adopt", disk.toString(), "other").ok().out())
        .isEqualTo("other adopted the job records of " + node + "\n");
    mosey.await(
        ended + " to be visible", () -> mosey.run("mosq", "show", ended).status(), s -> s == 0);
    assertThat(mosey.state(ended)).isEqualTo("done");
    mosey.run("mosq", "release", held).ok();
    mosey.run("mosq", "wait", held).ok();
    assertThat(mosey.json("mosq", "show", held).path("host").asText()).isEqualTo("other");
    assertThat(mosey.run("mosq", "logs", held).ok().out()).isEqualTo("later\n");
  }
}
