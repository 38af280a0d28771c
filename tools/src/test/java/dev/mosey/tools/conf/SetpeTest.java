package dev.mosey.tools.conf;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.CliRunner;
import dev.mosey.tools.CliRunner.CliResult;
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
  private static final String TWO_SEEDS =
      """
      {"file":"/c/mosd.conf","exists":true,"changed":true,"faults":[],"warnings":[],
       "values":{"mosd.seed":{"value":["a:1","b:2"],"set":true}}}
      """;

  @TempDir Path directory;
  private CliRunner cli;

  @BeforeEach
  void setUp() throws IOException {
    Path script = directory.resolve("configure");
    Files.writeString(
        script, "#!/bin/sh\ncat > %1$s/asked\ncat %1$s/answer\n".formatted(directory));
    Files.setPosixFilePermissions(script, PosixFilePermissions.fromString("rwxr-xr-x"));
    cli =
        new CliRunner(directory)
            .withEnv("PATH", System.getenv("PATH"))
            .withEnv("MOSEY_CONFIGURE", script.toString());
    stubResponse(TWO_SEEDS);
  }

  private void stubResponse(String json) throws IOException {
    Files.writeString(directory.resolve("answer"), json);
  }

  private String lastRequest() throws IOException {
    return Files.readString(directory.resolve("asked"));
  }

  @Test
  void printsOneSeedPerLine() throws IOException {
    CliResult expected = new CliResult(0, "a:1\nb:2\n", "setpe: 2 seeds in /c/mosd.conf\n");
    assertThat(cli.run("setpe")).isEqualTo(expected);
    assertThat(lastRequest())
        .isEqualTo(
            "{\"get\":[\"mosd.seed\"],\"key_dir\":\"" + directory.resolve(".config/mosey") + "\"}");
    assertThat(cli.run("setpe -r")).isEqualTo(expected);
    assertThat(cli.run("setpe -o quiet")).isEqualTo(new CliResult(0, "a:1\nb:2\n", ""));
    assertThat(cli.run("setpe --json").out())
        .isEqualTo("{\"file\":\"/c/mosd.conf\",\"seeds\":[\"a:1\",\"b:2\"]}\n");
  }

  @Test
  void mergesArgumentsAndFileWithoutDuplicates() throws IOException {
    Files.writeString(directory.resolve("map"), "10.0.0.1 2\n");
    assertThat(cli.run("setpe -w b:2 -f map --port 99 b:2").status()).isZero();
    assertThat(lastRequest())
        .startsWith("{\"set\":{\"mosd.seed\":[\"b:2\",\"10.0.0.1:99\",\"10.0.0.2:99\"]}");
    assertThat(cli.withStdin("c:3\n").run("setpe -W -f -").status()).isZero();
    assertThat(lastRequest()).startsWith("{\"set\":{\"mosd.seed\":[\"c:3\"]}");
  }

  @Test
  void clearsSeedsWithEitherOffSpelling() throws IOException {
    stubResponse(TWO_SEEDS.replace("\"a:1\",\"b:2\"", ""));
    for (String commandLine : new String[] {"setpe -off", "setpe --off"}) {
      assertThat(cli.run(commandLine))
          .isEqualTo(
              new CliResult(
                  0,
                  "",
                  "setpe: no seeds are set: the first node creates a cluster, and the others join"
                      + " through members they already know\n"));
      assertThat(lastRequest()).startsWith("{\"set\":{\"mosd.seed\":[]}");
    }
  }

  @Test
  void invalidMapChangesNothing() throws IOException {
    Files.writeString(directory.resolve("map"), "10.0.0.1 0\nx y z w\n");
    CliResult result = cli.run("setpe -w -f map");
    assertThat(result.status()).isEqualTo(1);
    assertThat(result.err()).contains("setpe: map:1: ").contains("setpe: map:2: ");
    assertThat(directory.resolve("asked")).doesNotExist();
  }

  @Test
  void printsAllErrorsFromHelper() throws IOException {
    stubResponse(
        """
        {"file":"f","values":{},"warnings":[{"what":"odd"}],
         "faults":[{"what":"f:1: bad","hint":"mend it"},{"what":"f:2: worse"}]}
        """);
    assertThat(cli.run("setpe -w a:1"))
        .isEqualTo(
            new CliResult(
                1,
                "",
                """
                setpe: warning: odd
                setpe: f:1: bad
                hint: mend it
                setpe: f:2: worse
                """));
    assertThat(cli.run("setpe -w a:1 --json").out())
        .contains("\"message\":\"f:1: bad; f:2: worse\"");
  }

  @Test
  void warnsWhenSeedListIsOverridden() throws IOException {
    stubResponse(TWO_SEEDS.replace("\"set\":true", "\"set\":true,\"variable\":\"MOSD_SEED\""));
    Path state = Files.createDirectories(directory.resolve(".local/state/mosey"));
    Files.writeString(
        LocalNodeSettings.file(state),
        "{\"nodes\":[{\"name\":\"alpha\",\"port\":1,\"http_port\":2,\"seeds\":[],\"more\":[]},"
            + "{\"name\":\"beta\",\"port\":3,\"http_port\":4,\"seeds\":[\"x:1\"],\"more\":[]}]}");
    assertThat(cli.run("setpe -w a:1 b:2").err())
        .contains("setpe: MOSD_SEED is set and overrides this list\n")
        .contains("setpe: seeds recorded by 'mosixd start' override this list for beta\n");
  }

  @Test
  void reportsHelperFailure() throws IOException {
    Files.writeString(
        directory.resolve("configure"), "#!/bin/sh\ncat >/dev/null\necho 'no JDK' >&2\nexit 1\n");
    assertThat(cli.run("setpe"))
        .isEqualTo(new CliResult(1, "", "setpe: cannot read the configuration: no JDK\n"));
    assertThat(cli.withEnv("MOSEY_CONFIGURE", "/nonexistent").run("setpe").err())
        .isEqualTo(
            """
            setpe: cannot find the configuration helper at /nonexistent
            hint: set MOSEY_CONFIGURE to the path of libexec/configure
            """);
  }
}
