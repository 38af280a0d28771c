package dev.mosey.protocol.job;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

class PipesTest {
  @Test
  void resolvesPathsOnlyForSamePipesOnSameMachine() throws IOException, InterruptedException {
    Process client =
        new ProcessBuilder("sleep", "300").redirectError(Path.of("/dev/null").toFile()).start();
    Pipes pipes = Pipes.of(client.pid());
    try {
      Path fdDirectory = Path.of("/proc/" + client.pid() + "/fd");
      assertThat(pipes.pathIn()).isEqualTo(fdDirectory.resolve("0")).exists();
      assertThat(pipes.pathOut()).isEqualTo(fdDirectory.resolve("1"));
      assertThat(pipes.pathErr()).as("no pipe").isNull();

      Pipes remotePipes = new Pipes("another boot", pipes.pid(), pipes.in(), pipes.out(), null);
      assertThat(remotePipes.pathIn()).isNull();
      Pipes stalePipes = new Pipes(pipes.machine(), pipes.pid(), "pipe:[1]", pipes.out(), null);
      assertThat(stalePipes.pathIn()).as("the descriptor was reused").isNull();
      assertThat(stalePipes.pathOut()).isNotNull();
    } finally {
      client.destroyForcibly().waitFor();
    }
    assertThat(pipes.pathIn()).as("the process has exited").isNull();
    assertThat(Pipes.of(client.pid())).isNull();
  }
}
