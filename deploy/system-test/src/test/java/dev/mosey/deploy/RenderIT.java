package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.deploy.Installation.CommandResult;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Runs the film rendering recipe with the real Blender and ffmpeg, and kills a node during the run.
 */
@Tag("long")
class RenderIT {
  private static final int FRAMES = 20;

  @Test
  @Timeout(600)
  void rendersCompleteFilmDespiteNodeLoss() throws IOException {
    try (Installation mosey = new Installation()) {
      assumeTrue(
          mosey.run("sh", "-c", "command -v blender && command -v ffmpeg").status() == 0,
          "there is no blender or no ffmpeg");
      mosey.run("mosixd", "start", "--local", "3").ok();
      Path script = mosey.folder().resolve("film.sh");
      Files.writeString(
          script, "set -eu\n" + ReadmeIT.codeBlocks(mosey, "docs/users/recipes.md").getFirst());
      CompletableFuture<CommandResult> rendering =
          CompletableFuture.supplyAsync(
              () -> mosey.run(Duration.ofMinutes(9), "sh", script.toString()));
      mosey.await(
          "gamma to render",
          () -> mosey.json("mosps", "--host", "gamma").path("items").toString(),
          tasks -> tasks.contains("\"running\"") || rendering.isDone());
      mosey.kill9("gamma");
      rendering.join().ok();
      int restarts = 0;
      for (JsonNode frame : mosey.json("mosq", "listall", "--elements", "last").path("items")) {
        restarts += frame.path("restarts").asInt();
      }
      assertThat(restarts).as("restarted frames").isPositive();
      assertThat(IntStream.rangeClosed(1, FRAMES))
          .allMatch(i -> Files.exists(mosey.folder().resolve("f_%04d.png".formatted(i))));
      String countFrames =
          "ffprobe -v error -count_frames -show_entries stream=nb_read_frames -of csv=p=0";
      assertThat(mosey.run("sh", "-c", countFrames + " film.mp4").ok().line())
          .isEqualTo("" + FRAMES);
    }
  }
}
