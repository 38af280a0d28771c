package dev.mosey.tools.conf;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.Typist;
import dev.mosey.tools.Typist.Seen;
import dev.mosey.tools.service.LocalNodeSettings;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests {@code setpe} with a fake configuration helper that records the last request. */
class SetpeTest {
  private static final String HAS_TWO =
      """
      {"file":"/c/mosd.conf","exists":true,"changed":true,"faults":[],"warnings":[],
       "values":{"mosd.seed":{"value":["a:1","b:2"],"set":true}}}
      """;

  @TempDir Path directory;
  private Typist typist;

  @BeforeEach
  void sitDown() throws IOException {
    Path script = directory.resolve("configure");
    Files.writeString(
        script, "#!/bin/sh\ncat > %1$s/asked\ncat %1$s/answer\n".formatted(directory));
    Files.setPosixFilePermissions(script, PosixFilePermissions.fromString("rwxr-xr-x"));
    typist =
        new Typist(directory)
            .with("PATH", System.getenv("PATH"))
            .with("MOSEY_CONFIGURE", script.toString());
    answers(HAS_TWO);
  }

  private void answers(String json) throws IOException {
    Files.writeString(directory.resolve("answer"), json);
  }

  private String asked() throws IOException {
    return Files.readString(directory.resolve("asked"));
  }

  @Test
  void showsTheListOneOnALine() throws IOException {
    Seen shown = new Seen(0, "a:1\nb:2\n", "setpe: 2 seeds in /c/mosd.conf\n");
    assertThat(typist.types("setpe")).isEqualTo(shown);
    assertThat(asked())
        .isEqualTo(
            "{\"get\":[\"mosd.seed\"],\"key_dir\":\"" + directory.resolve(".config/mosey") + "\"}");
    assertThat(typist.types("setpe -r")).isEqualTo(shown);
    assertThat(typist.types("setpe -o quiet")).isEqualTo(new Seen(0, "a:1\nb:2\n", ""));
    assertThat(typist.types("setpe --json").out())
        .isEqualTo("{\"file\":\"/c/mosd.conf\",\"seeds\":[\"a:1\",\"b:2\"]}\n");
  }

  @Test
  void setsWhatIsTypedAndWhatAFileHasEachOnce() throws IOException {
    Files.writeString(directory.resolve("map"), "10.0.0.1 2\n");
    assertThat(typist.types("setpe -w b:2 -f map --port 99 b:2").status()).isZero();
    assertThat(asked())
        .startsWith("{\"set\":{\"mosd.seed\":[\"b:2\",\"10.0.0.1:99\",\"10.0.0.2:99\"]}");
    assertThat(typist.input("c:3\n").types("setpe -W -f -").status()).isZero();
    assertThat(asked()).startsWith("{\"set\":{\"mosd.seed\":[\"c:3\"]}");
  }

  @Test
  void offEmptiesTheListInEitherSpelling() throws IOException {
    answers(HAS_TWO.replace("\"a:1\",\"b:2\"", ""));
    for (String off : new String[] {"setpe -off", "setpe --off"}) {
      assertThat(typist.types(off))
          .isEqualTo(
              new Seen(
                  0,
                  "",
                  "setpe: no seeds are set: the first node creates a cluster, and the others join"
                      + " through members they already know\n"));
      assertThat(asked()).startsWith("{\"set\":{\"mosd.seed\":[]}");
    }
  }

  @Test
  void aFaultInTheMapChangesNothing() throws IOException {
    Files.writeString(directory.resolve("map"), "10.0.0.1 0\nx y z w\n");
    Seen seen = typist.types("setpe -w -f map");
    assertThat(seen.status()).isEqualTo(1);
    assertThat(seen.err()).contains("setpe: map:1: ").contains("setpe: map:2: ");
    assertThat(directory.resolve("asked")).doesNotExist();
  }

  @Test
  void saysAllFaultsThatTheNodesReaderFound() throws IOException {
    answers(
        """
        {"file":"f","values":{},"warnings":[{"what":"odd"}],
         "faults":[{"what":"f:1: bad","hint":"mend it"},{"what":"f:2: worse"}]}
        """);
    assertThat(typist.types("setpe -w a:1"))
        .isEqualTo(
            new Seen(
                1,
                "",
                """
                setpe: warning: odd
                setpe: f:1: bad
                hint: mend it
                setpe: f:2: worse
                """));
    assertThat(typist.types("setpe -w a:1 --json").out())
        .contains("\"message\":\"f:1: bad; f:2: worse\"");
  }

  @Test
  void saysWhatWinsOverTheList() throws IOException {
    answers(HAS_TWO.replace("\"set\":true", "\"set\":true,\"variable\":\"MOSD_SEED\""));
    Path state = Files.createDirectories(directory.resolve(".local/state/mosey"));
    Files.writeString(
        LocalNodeSettings.file(state),
        "{\"nodes\":[{\"name\":\"alpha\",\"port\":1,\"http_port\":2,\"seeds\":[],\"more\":[]},"
            + "{\"name\":\"beta\",\"port\":3,\"http_port\":4,\"seeds\":[\"x:1\"],\"more\":[]}]}");
    assertThat(typist.types("setpe -w a:1 b:2").err())
        .contains("setpe: MOSD_SEED is set and overrides this list\n")
        .contains("setpe: seeds recorded by 'mosixd start' override this list for beta\n");
  }

  @Test
  void aReaderThatFailsIsOneLine() throws IOException {
    Files.writeString(
        directory.resolve("configure"), "#!/bin/sh\ncat >/dev/null\necho 'no JDK' >&2\nexit 1\n");
    assertThat(typist.types("setpe"))
        .isEqualTo(new Seen(1, "", "setpe: cannot read the configuration: no JDK\n"));
    assertThat(typist.with("MOSEY_CONFIGURE", "/nonexistent").types("setpe").err())
        .isEqualTo(
            """
            setpe: cannot find the configuration helper at /nonexistent
            hint: set MOSEY_CONFIGURE to the path of libexec/configure
            """);
  }
}
