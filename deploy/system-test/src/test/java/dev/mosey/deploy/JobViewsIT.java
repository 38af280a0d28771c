package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Checks what listings and lookups report over a job's life. */
class JobViewsIT {
  private static Installation mosey;

  @BeforeAll
  static void start() {
    mosey = new Installation();
    mosey.environment().put("MOSD_SLOTS", "4");
    mosey.run("mosixd", "start").ok();
  }

  @AfterAll
  static void stop() {
    mosey.close();
  }

  private static JsonNode show(String id) {
    return Json.parse(
        mosey.run("mosq", "show", id, "-o", "json").ok().out().getBytes(StandardCharsets.UTF_8),
        JsonNode.class);
  }

  @Test
  void arrayReportsFailuresTotalsAndShortNumbers() throws IOException {
    String number =
        mosey
            .run(
                mosey.binDirectory().resolveSibling("share/slurm/bin/sbatch").toString(),
                "--parsable",
                "-a",
                "0,3,7",
                "-o",
                "%j.out",
                "--wrap",
                "echo $SLURM_JOB_ID; until [ $SLURM_ARRAY_TASK_ID != 0 -o -e gate ]; do sleep 0.05;"
                    + " done; exit $SLURM_ARRAY_TASK_ID")
            .ok()
            .line();
    assertThat(Long.parseLong(number)).isLessThan(1 << 26);
    mosey.await("two failures", () -> show(number), job -> job.at("/tasks/failed").asInt() == 2);
    Files.createFile(mosey.folder().resolve("gate"));
    mosey.run("mosq", "wait", number);

    JsonNode array = show(number);
    assertThat(array.at("/exit/code").asInt()).isEqualTo(7);
    assertThat(array.fieldNames()).toIterable().contains("started", "run_seconds", "cpu_seconds");
    String taskNumber = Long.toString(Long.parseLong(number) + 3);
    JsonNode task = show(taskNumber);
    assertThat(task.path("task").asInt()).isEqualTo(7);
    assertThat(Path.of(task.path("stdout_file").asText()))
        .hasFileName(taskNumber + ".out")
        .hasContent(taskNumber);
  }

  @Test
  void cancellingArrayKeepsExitCodeOfFailedTask() {
    String script = "[ {} = 1 ] && exit 2; touch started; exec sleep 600";
    String id = mosey.run("mosq", "submit", "-a", "1-2%1", "--", "sh", "-c", script).ok().line();
    mosey.await("the second task", () -> mosey.folder().resolve("started"), Files::exists);
    mosey.run("mosq", "cancel", id).ok();
    mosey.run("mosq", "wait", id);
    assertThat(show(id).at("/exit/code").asInt()).isEqualTo(2);
  }

  @Test
  void retriedJobShowsNothingOfEarlierAttempts() {
    String id =
        mosey
            .run(
                "mosq",
                "submit",
                "--retries",
                "1",
                "--",
                "sh",
                "-c",
                "[ $MOSEY_INCARNATION != 1 ] && exec sleep 600")
            .ok()
            .line();
    mosey.await(
        "the second attempt",
        () -> show(id),
        job ->
            job.path("incarnation").asInt() == 2 && job.path("state").asText().equals("running"));
    assertThat(show(id).has("reason")).isFalse();
    mosey.run("mosq", "cancel", id).ok();
    mosey.run("mosq", "wait", id);
    assertThat(mosey.run("mosq", "history").ok().out()).contains(id + " ");

    mosey.run("mosq", "retry", id).ok();

    assertThat(mosey.run("mosq", "history").ok().out()).doesNotContain(id + " ");
    mosey.run("mosq", "cancel", id).ok();
  }
}
