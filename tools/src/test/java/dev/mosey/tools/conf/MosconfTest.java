package dev.mosey.tools.conf;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.CliRunner;
import dev.mosey.tools.CliRunner.CliResult;
import dev.mosey.tools.json.JsonText;
import dev.mosey.tools.json.JsonValue;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests {@code mosconf} with a fake configuration helper that records all requests. */
class MosconfTest {
  private static final String DEFAULT_ANSWERS = "\n".repeat(11);

  @TempDir Path directory;
  private CliRunner cli;

  @BeforeEach
  void setUp() throws IOException {
    Path script = directory.resolve("configure");
    Files.writeString(
        script,
        """
        #!/bin/sh
        in=$(cat)
        echo "$in" >> %1$s/asked
        case $in in *many*) cat %1$s/faults ;; *) cat %1$s/answer ;; esac
        """
            .formatted(directory));
    Files.setPosixFilePermissions(script, PosixFilePermissions.fromString("rwxr-xr-x"));
    cli =
        new CliRunner(directory)
            .withEnv("PATH", System.getenv("PATH"))
            .withEnv("MOSEY_CONFIGURE", script.toString());
    JsonValue.Members values = new JsonValue.Members();
    for (Mosconf.Setting setting : Mosconf.SETTINGS) {
      Object value = setting.isList() ? java.util.List.of("x") : "auto";
      values.put(setting.key(), new JsonValue.Members().put("value", value).put("set", false));
    }
    JsonValue.Members response =
        new JsonValue.Members().put("file", "/c/mosd.conf").put("exists", true);
    response.put("changed", true).put("values", values);
    Files.writeString(directory.resolve("answer"), response + "\n");
    Files.writeString(
        directory.resolve("faults"),
        """
        {"file":"f","values":{},"faults":[{"what":"no slots","hint":"mend"},{"what":"no name"}]}
        """);
  }

  private JsonValue lastSetValues() throws IOException {
    return JsonText.parse(Files.readAllLines(directory.resolve("asked")).getLast()).get("set");
  }

  @Test
  void flagsSetOnlyGivenValuesWithoutPrompting() throws IOException {
    CliResult result =
        cli.onTerminal()
            .run(
                "mosconf --slots 4 --label fast --label ssd --seed - --data d --set"
                    + " shutdown.drain=90s");
    assertThat(result.status()).as(result.err()).isZero();
    assertThat(lastSetValues().toString())
        .isEqualTo(
            "{\"mosd.seed\":[],\"mosd.slots\":\"4\","
                + "\"mosd.label\":[\"fast\",\"ssd\"],\"mosd.data\":\""
                + directory.resolve("d")
                + "\",\"mosd.shutdown.drain\":\"90s\"}");
    assertThat(result.err()).doesNotContain("[").contains("mosconf: wrote /c/mosd.conf\n");
  }

  @Test
  void printsAllErrorsAndExitsWithOne() {
    assertThat(cli.run("mosconf --slots many"))
        .isEqualTo(
            new CliResult(
                1,
                "",
                """
                mosconf: no slots
                hint: mend
                mosconf: no name
                """));
  }

  @Test
  void showsSettingsWithoutPromptingWhenNotOnTerminal() throws IOException {
    CliResult result = cli.withStdin("alpha\n").run("mosconf");
    assertThat(result.status()).isZero();
    assertThat(result.out()).startsWith("SETTING").contains("mosd.slots").contains("default");
    assertThat(lastSetValues().isNull()).isTrue();
  }

  @Test
  void emptyAnswerKeepsCurrentValue() throws IOException {
    CliResult result = cli.onTerminal().withStdin(DEFAULT_ANSWERS).run("mosconf");
    assertThat(result.status()).isZero();
    assertThat(result.err())
        .contains("name [auto] ")
        .contains("seed [x] ")
        .endsWith("mosconf: nothing to set: /c/mosd.conf is unchanged\n");
    assertThat(lastSetValues().isNull()).isTrue();
  }

  @Test
  void showsChangesAndSavesAfterConfirmation() throws IOException {
    String answers = "beta\n\n\n\n-\n4\n\nfast, ssd\n\n\n\n";
    CliResult result = cli.onTerminal().withStdin(answers + "\n").run("mosconf");
    assertThat(result.status()).as(result.err()).isZero();
    assertThat(result.err())
        .contains("mosd.name: auto -> beta\n")
        .contains("mosd.seed: x -> none\n")
        .contains("Save these changes? [Y/n] ");
    assertThat(lastSetValues().toString())
        .isEqualTo(
            "{\"mosd.name\":\"beta\",\"mosd.seed\":[],\"mosd.slots\":\"4\","
                + "\"mosd.label\":[\"fast\",\"ssd\"]}");
    CliResult declinedResult = cli.onTerminal().withStdin(answers + "n\n").run("mosconf");
    assertThat(declinedResult.status()).isEqualTo(1);
    assertThat(declinedResult.err()).endsWith("mosconf: cancelled: nothing was saved\n");
    assertThat(lastSetValues().isNull()).isTrue();
  }

  @Test
  void promptsAgainWithPreviousAnswersAfterError() throws IOException {
    String invalidAnswers = "beta\n\n\n\n\nmany\n\n\n\n\n\ny\n";
    String correctedAnswers = "\n\n\n\n\n4\n\n\n\n\n\ny\n";
    CliResult result = cli.onTerminal().withStdin(invalidAnswers + correctedAnswers).run("mosconf");
    assertThat(result.status()).as(result.err()).isZero();
    assertThat(result.err())
        .contains("mosconf: no slots\nhint: mend\nmosconf: no name\n\nNothing was saved")
        .contains("slots [many] ");
    assertThat(lastSetValues().toString())
        .isEqualTo("{\"mosd.name\":\"beta\",\"mosd.slots\":\"4\"}");
  }

  @Test
  void savesNothingWhenInputEndsEarly() throws IOException {
    CliResult result = cli.onTerminal().withStdin("beta\n").run("mosconf");
    assertThat(result.status()).isEqualTo(1);
    assertThat(result.err())
        .endsWith("mosconf: input ended before the last answer: nothing was saved\n");
    assertThat(lastSetValues().isNull()).isTrue();
  }

  @Test
  void importsMosixFilesAndListsIgnoredLines() throws IOException {
    Files.writeString(directory.resolve("queue.conf"), "X 1\nC mos1\n");
    Files.writeString(directory.resolve("freeze.conf"), "0 1 6 4\n");
    CliResult result =
        cli.run("mosconf --import-queue queue.conf --import-freeze freeze.conf --slots 3");
    assertThat(result.status()).as(result.err()).isZero();
    assertThat(lastSetValues().toString())
        .isEqualTo(
            "{\"mosd.slots\":\"3\",\"mosd.schedule.freeze.above-load\":\"6\","
                + "\"mosd.schedule.freeze.below-load\":\"4\"}");
    assertThat(result.err())
        .contains("mosconf: queue.conf:1: imported X 1 as mosd.slots")
        .contains("mosconf: ignored: queue.conf:2: C ");
    Files.writeString(directory.resolve("queue.conf"), "C mos1\n");
    CliResult unchangedResult = cli.run("mosconf --import-queue queue.conf");
    assertThat(unchangedResult.status()).isZero();
    assertThat(unchangedResult.err())
        .endsWith("mosconf: nothing to set: /c/mosd.conf is unchanged\n");
    assertThat(lastSetValues().isNull()).isTrue();
  }
}
