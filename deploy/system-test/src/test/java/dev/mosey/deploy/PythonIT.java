package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.mosey.deploy.Installation.CommandResult;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.ResourceLock;

/** Tests running Python functions on the cluster. */
@ResourceLock(Installation.SHARED_CLUSTER_LOCK)
class PythonIT {
  private static final Pattern CODE_BLOCK =
      Pattern.compile("^```python\\n(.*?)^```", Pattern.MULTILINE | Pattern.DOTALL);

  private static Installation mosey;

  @BeforeAll
  static void install() {
    mosey = Installation.shared();
    assumeTrue(mosey.run("sh", "-c", "command -v python3").status() == 0, "there is no python3");
  }

  @AfterAll
  static void stop() {
    mosey.close();
  }

  private static CommandResult runPython(Path script) {
    String path = "PYTHONPATH=" + mosey.binDirectory().resolveSibling("share/python");
    return mosey.run(
        Duration.ofSeconds(150),
        "env",
        "--default-signal=INT",
        "PYTHONDONTWRITEBYTECODE=1",
        path,
        "python3",
        script.toString());
  }

  @Test
  void executorTestSuitePasses() {
    CommandResult result =
        runPython(mosey.root().resolve("deploy/system-test/src/test/python/executor_test.py"));
    assertThat(result.ok().err()).contains("\nOK\n");
  }

  @Test
  void documentedExamplesRun() throws IOException {
    String page = Files.readString(mosey.root().resolve("docs/users/python.md"));
    List<String> examples =
        CODE_BLOCK.matcher(page).results().map((MatchResult block) -> block.group(1)).toList();
    assertThat(examples).hasSize(2);
    Path script = mosey.folder().resolve("example.py");
    Files.writeString(script, examples.getFirst());
    assertThat(runPython(script).ok().out())
        .isEqualTo("[0, 1, 4, 9, 16, 25, 36, 49, 64, 81]\n1267650600228229401496703205376\n");
    Files.writeString(script, examples.getLast());
    assertThat(runPython(script).ok().out()).isEqualTo("{'one': 3000, 'two': 3000}\n");
  }
}
