package dev.mosey.tools.follow;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.job.JobText;
import dev.mosey.tools.json.JsonValue;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class EditedScriptsTest {
  @ParameterizedTest
  @CsvSource({
    "python3 run 7, 12:30, true",
    "/opt/conda/bin/python3.12 -u run, 12:30, true",
    "./run, 12:30, true",
    "python3 run, 11:30, false",
    "python3 run, 13:30, false",
    "python3 -m run, 12:30, false",
    "python3 other run, 12:30, false",
    "touch run, 12:30, false",
    "run, 12:30, false"
  })
  void notesOnlyProgramsThatChangedWhileTheArrayRan(
      String command, String modified, boolean isNoted, @TempDir Path directory)
      throws IOException {
    Files.setLastModifiedTime(
        Files.createFile(directory.resolve("run")),
        FileTime.from(Instant.parse("2026-05-01T" + modified + ":00Z")));
    JsonValue job =
        JsonValue.of(
            Map.of(
                "array", "1-2",
                "tasks", Map.of("done", 2),
                "state", "done",
                "cwd", directory.toString(),
                "command", List.of(command.split(" ")),
                "started", "2026-05-01T12:00:00Z",
                "ended", "2026-05-01T13:00:00Z"));

    assertThat(EditedScripts.note(new JobText(job)).isPresent()).isEqualTo(isNoted);
  }
}
