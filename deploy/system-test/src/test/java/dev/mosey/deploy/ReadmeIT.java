package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.parallel.ResourceLock;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Runs the commands in the {@code sh} code blocks of the README and the feature guides, in order,
 * with one shell per page.
 */
@Order(1) // Starts first because this is one of the slowest classes.
class ReadmeIT {
  private static final Pattern CODE_BLOCK =
      Pattern.compile("^```sh\\n(.*?)^```", Pattern.MULTILINE | Pattern.DOTALL);

  /**
   * Prefixes of commands that are covered elsewhere: the demo, the build and the tests themselves.
   */
  private static final List<String> SKIPPED_PREFIXES =
      List.of("deploy/demo", "mvn ", "git clone", "export PATH=");

  @ParameterizedTest
  @ValueSource(strings = {"README.md", "docs/tutorial.md"})
  void introductoryCommandsSucceed(String page) throws IOException {
    try (Installation mosey = new Installation()) {
      runCommands(mosey, page);
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "docs/jobs.md",
        "docs/files.md",
        "docs/migration.md",
        "docs/java-api.md",
        "docs/recipes.md"
      })
  @ResourceLock(Installation.SHARED_CLUSTER_LOCK)
  void guideCommandsSucceed(String page) throws IOException {
    try (Installation mosey = Installation.shared()) {
      runCommands(mosey, page);
    }
  }

  /** Returns the contents of a page's {@code sh} code blocks, in order. */
  static List<String> codeBlocks(Installation mosey, String page) throws IOException {
    return CODE_BLOCK
        .matcher(Files.readString(mosey.root().resolve(page)))
        .results()
        .map((MatchResult block) -> block.group(1))
        .toList();
  }

  private static void runCommands(Installation mosey, String page) throws IOException {
    String commands =
        codeBlocks(mosey, page).stream()
            .flatMap(String::lines)
            .filter(line -> SKIPPED_PREFIXES.stream().noneMatch(line::startsWith))
            .collect(Collectors.joining("\n"));
    assertThat(commands.lines()).as("commands in " + page).hasSizeGreaterThan(5);
    Path script = mosey.folder().resolve("page.sh");
    Path stubPrograms = mosey.root().resolve("deploy/system-test/src/test/programs");
    String pathAssignment =
        "PATH=" + stubPrograms + ":" + System.getProperty("java.home") + "/bin:$PATH";
    Files.writeString(script, "set -eu\n" + pathAssignment + "\nset -x\n" + commands + "\n");
    mosey.run(Duration.ofMinutes(4), "sh", script.toString()).ok();
  }
}
