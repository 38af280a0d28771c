package dev.mosey.tools.conf;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.Typist;
import dev.mosey.tools.Typist.Seen;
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
  private static final String QUESTIONS = "\n".repeat(11);

  @TempDir Path directory;
  private Typist typist;

  @BeforeEach
  void sitDown() throws IOException {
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
    typist =
        new Typist(directory)
            .with("PATH", System.getenv("PATH"))
            .with("MOSEY_CONFIGURE", script.toString());
    JsonValue.Members values = new JsonValue.Members();
    for (Mosconf.Setting each : Mosconf.SETTINGS) {
      Object value = each.list() ? java.util.List.of("x") : "auto";
      values.put(each.key(), new JsonValue.Members().put("value", value).put("set", false));
    }
    JsonValue.Members answer =
        new JsonValue.Members().put("file", "/c/mosd.conf").put("exists", true);
    answer.put("changed", true).put("values", values);
    Files.writeString(directory.resolve("answer"), answer + "\n");
    Files.writeString(
        directory.resolve("faults"),
        """
        {"file":"f","values":{},"faults":[{"what":"no slots","hint":"mend"},{"what":"no name"}]}
        """);
  }

  private JsonValue lastSet() throws IOException {
    return JsonText.parse(Files.readAllLines(directory.resolve("asked")).getLast()).get("set");
  }

  @Test
  void flagsSetWithoutAQuestionAndNothingElse() throws IOException {
    Seen seen =
        typist
            .onTerminal()
            .types(
                "mosconf --slots 4 --label fast --label ssd --seed - --data d --set"
                    + " shutdown.drain=90s");
    assertThat(seen.status()).as(seen.err()).isZero();
    assertThat(lastSet().toString())
        .isEqualTo(
            "{\"mosd.seed\":[],\"mosd.slots\":\"4\","
                + "\"mosd.label\":[\"fast\",\"ssd\"],\"mosd.data\":\""
                + directory.resolve("d")
                + "\",\"mosd.shutdown.drain\":\"90s\"}");
    assertThat(seen.err()).doesNotContain("[").contains("mosconf: wrote /c/mosd.conf\n");
  }

  @Test
  void allFaultsAreSaidAndTheStatusIsOne() {
    assertThat(typist.types("mosconf --slots many"))
        .isEqualTo(
            new Seen(
                1,
                "",
                """
                mosconf: no slots
                hint: mend
                mosconf: no name
                """));
  }

  @Test
  void withoutATerminalNothingIsAskedAndWhatIsNowIsShown() throws IOException {
    Seen seen = typist.input("alpha\n").types("mosconf");
    assertThat(seen.status()).isZero();
    assertThat(seen.out()).startsWith("SETTING").contains("mosd.slots").contains("default");
    assertThat(lastSet().isNull()).isTrue();
  }

  @Test
  void anEmptyLineKeepsWhatIsThere() throws IOException {
    Seen seen = typist.onTerminal().input(QUESTIONS).types("mosconf");
    assertThat(seen.status()).isZero();
    assertThat(seen.err())
        .contains("name [auto] ")
        .contains("seed [x] ")
        .endsWith("mosconf: nothing to set: /c/mosd.conf is unchanged\n");
    assertThat(lastSet().isNull()).isTrue();
  }

  @Test
  void whatIsAnsweredIsShownAndWrittenAfterAYes() throws IOException {
    String answers = "beta\n\n\n\n-\n4\n\nfast, ssd\n\n\n\n";
    Seen seen = typist.onTerminal().input(answers + "\n").types("mosconf");
    assertThat(seen.status()).as(seen.err()).isZero();
    assertThat(seen.err())
        .contains("mosd.name: auto -> beta\n")
        .contains("mosd.seed: x -> none\n")
        .contains("Save these changes? [Y/n] ");
    assertThat(lastSet().toString())
        .isEqualTo(
            "{\"mosd.name\":\"beta\",\"mosd.seed\":[],\"mosd.slots\":\"4\","
                + "\"mosd.label\":[\"fast\",\"ssd\"]}");
    Seen no = typist.onTerminal().input(answers + "n\n").types("mosconf");
    assertThat(no.status()).isEqualTo(1);
    assertThat(no.err()).endsWith("mosconf: cancelled: nothing was saved\n");
    assertThat(lastSet().isNull()).isTrue();
  }

  @Test
  void aFaultIsSaidAndWhatWasAnsweredIsOfferedAgain() throws IOException {
    String wrong = "beta\n\n\n\n\nmany\n\n\n\n\n\ny\n";
    String mended = "\n\n\n\n\n4\n\n\n\n\n\ny\n";
    Seen seen = typist.onTerminal().input(wrong + mended).types("mosconf");
    assertThat(seen.status()).as(seen.err()).isZero();
    assertThat(seen.err())
        .contains("mosconf: no slots\nhint: mend\nmosconf: no name\n\nNothing was saved")
        .contains("slots [many] ");
    assertThat(lastSet().toString()).isEqualTo("{\"mosd.name\":\"beta\",\"mosd.slots\":\"4\"}");
  }

  @Test
  void whoLeavesBeforeTheEndHasChangedNothing() throws IOException {
    Seen seen = typist.onTerminal().input("beta\n").types("mosconf");
    assertThat(seen.status()).isEqualTo(1);
    assertThat(seen.err())
        .endsWith("mosconf: input ended before the last answer: nothing was saved\n");
    assertThat(lastSet().isNull()).isTrue();
  }

  @Test
  void whatComesOfMosixsFilesIsSetAndTheRestListed() throws IOException {
    Files.writeString(directory.resolve("queue.conf"), "X 1\nC mos1\n");
    Files.writeString(directory.resolve("freeze.conf"), "0 1 6 4\n");
    Seen seen =
        typist.types("mosconf --import-queue queue.conf --import-freeze freeze.conf --slots 3");
    assertThat(seen.status()).as(seen.err()).isZero();
    assertThat(lastSet().toString())
        .isEqualTo(
            "{\"mosd.slots\":\"3\",\"mosd.schedule.freeze.above-load\":\"6\","
                + "\"mosd.schedule.freeze.below-load\":\"4\"}");
    assertThat(seen.err())
        .contains("mosconf: queue.conf:1: imported X 1 as mosd.slots")
        .contains("mosconf: ignored: queue.conf:2: C ");
    Files.writeString(directory.resolve("queue.conf"), "C mos1\n");
    Seen none = typist.types("mosconf --import-queue queue.conf");
    assertThat(none.status()).isZero();
    assertThat(none.err()).endsWith("mosconf: nothing to set: /c/mosd.conf is unchanged\n");
    assertThat(lastSet().isNull()).isTrue();
  }
}
