package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.parallel.ResourceLock;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Runs the commands in the {@code sh} code blocks of the README and the feature guides, in order,
 * with one shell per page, and checks their output.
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

  private static final Pattern OUTPUT_BLOCK =
      Pattern.compile("^```sh\\n[^`]*```\\n\\n```text\\n([^`]*)```", Pattern.MULTILINE);

  /** Matches the documented lines that depend on the machine or on timing. */
  private static final Pattern VARIABLE_LINE =
      Pattern.compile("NODE .*|.* up\\b.*|.*: waiting for .*");

  /** The results of the pages that show no output blocks. */
  private static final Map<String, List<String>> RESULTS =
      Map.of(
          "README.md", List.of("hello from alpha"),
          "docs/users/jobs.md", List.of("hello from alpha", "49", "report for monday", "3"),
          "docs/users/files.md", List.of("3 words.txt", "ONE TWO THREE"),
          "docs/users/migration.md",
              List.of("e456499a1125e9c1001f6c0894665e78270ae069479dca42acacdad8badebd71  -"),
          "docs/reference/jobs.md", List.of("step 4 of 4"),
          "docs/reference/migration.md", List.of("1 on alpha", "8 on alpha"),
          "docs/users/java-api.md", List.of("the sum is 4500000001500000000"),
          "docs/users/recipes.md", List.of("0.5 20 3325.26"));

  @ParameterizedTest
  @ValueSource(strings = {"README.md", "docs/users/tutorial.md"})
  void introductoryCommandsSucceed(String page) throws IOException {
    try (Installation mosey = new Installation()) {
      runCommands(mosey, page);
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "docs/users/jobs.md",
        "docs/users/files.md",
        "docs/users/migration.md",
        "docs/reference/jobs.md",
        "docs/reference/migration.md",
        "docs/users/java-api.md",
        "docs/users/recipes.md"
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
            .map(ReadmeIT::splitAndList)
            .collect(Collectors.joining("\n"));
    assertThat(commands.lines()).as("commands in " + page).hasSizeGreaterThan(5);
    Path script = mosey.folder().resolve("page.sh");
    Path stubPrograms = mosey.root().resolve("deploy/system-test/src/test/programs");
    String pathAssignment =
        "PATH=" + stubPrograms + ":" + System.getProperty("java.home") + "/bin:$PATH";
    Files.writeString(
        script,
        "set -euo pipefail\nexec 2>&1\n"
            + pathAssignment
            + "\ntrap 'echo \"failed: $BASH_COMMAND\"' ERR\n"
            + commands
            + "\n");
    String output = mosey.run(Duration.ofMinutes(4), "bash", script.toString()).ok().out();
    assertThat(output.lines().map(ReadmeIT::normalize))
        .containsSubsequence(expectedLines(mosey, page).map(ReadmeIT::normalize).toList());
  }

  /** The shell's {@code set -e} ignores the failure of a command that precedes {@code &&}. */
  private static String splitAndList(String line) {
    return line.matches("[a-z][^'\"]*") ? line.replace(" && ", "\n") : line;
  }

  private static Stream<String> expectedLines(Installation mosey, String page) throws IOException {
    if (RESULTS.containsKey(page)) {
      return RESULTS.get(page).stream();
    }
    return OUTPUT_BLOCK
        .matcher(Files.readString(mosey.root().resolve(page)))
        .results()
        .flatMap(block -> block.group(1).lines())
        .filter(VARIABLE_LINE.asMatchPredicate().negate());
  }

  /** Hides the choice of nodes and the duration of a migration. */
  private static String normalize(String line) {
    return line.strip()
        .replaceAll("alpha|beta|gamma", "NODE")
        .replaceAll(" (in|with a pause of) [\\d.]+ m?s$", "");
  }
}
