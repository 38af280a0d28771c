package dev.mosey.node.files.copy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.files.PathPatterns;
import dev.mosey.testkit.Prerequisites;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Compares the files that an upload leaves out with those that git ignores. */
@Tag("extended")
class IgnoreRulesTest {
  private static final List<String> NAMES =
      List.of("a", "ab", "b.h5", "a b", "[a]", "!a", "#a", "c*", "-");
  private static final List<String> PARTS =
      List.of(
          "a",
          "b",
          "*",
          "*",
          "**",
          "?",
          "/",
          "/",
          ".h5",
          "[a-c]",
          "[!a]",
          "[]a]",
          "[[:punct:]]",
          "[",
          "\\*",
          "\\[",
          "\\!",
          "\\ ",
          " ",
          "#",
          "d");

  @TempDir Path directory;

  @Test
  void randomRulesExcludeWhatGitIgnores() throws Exception {
    Prerequisites.assumeInstalled("git");
    TestCopy copy = new TestCopy(directory);
    for (String parent : List.of("", "d/", "d/d/", "da/", "d/bd/")) {
      for (String name : NAMES) {
        TestCopy.write(copy.user(parent + name), "");
      }
    }
    git(copy, "init", "-q");
    SplittableRandom random = new SplittableRandom(1);
    for (int round = 0; round < Integer.getInteger("mosey.seeds", 400); round++) {
      List<String> lines = Stream.generate(() -> randomLine(random)).limit(3).toList();
      Path file = Files.write(directory.resolve("rules"), lines);

      assertThat(copiedFiles(copy, lines))
          .as("%s", lines)
          .containsExactlyInAnyOrderElementsOf(
              git(copy, "ls-files", "--others", "--exclude-from=" + file));
    }
  }

  private static String randomLine(SplittableRandom random) {
    String pattern =
        random
            .ints(random.nextInt(1, 5), 0, PARTS.size())
            .mapToObj(PARTS::get)
            .collect(Collectors.joining());
    // Contrary to its manual, git lets two stars after a literal start match slashes.
    return (random.nextInt(4) == 0 ? "!" : "") + pattern.replaceAll("(?<=[^/*])\\*\\*+", "*");
  }

  private static List<String> copiedFiles(TestCopy copy, List<String> lines) throws IOException {
    String root = copy.project.toString();
    List<String> patterns =
        lines.stream().flatMap(line -> PathPatterns.anchor(root, line).stream()).toList();
    Selection selection =
        new Selection(
            List.of(root), List.of(), List.of(root), List.of(), patterns, List.of(), List.of());
    return new OriginScan(
            selection, /* canFetch= */ true, new DataOutputStream(OutputStream.nullOutputStream()))
        .entries().stream()
            .filter(entry -> entry.is(Entry.Type.FILE))
            .map(entry -> entry.path().substring(root.length() + 1))
            .toList();
  }

  private List<String> git(TestCopy copy, String... arguments) throws Exception {
    ProcessBuilder builder = new ProcessBuilder("git").directory(copy.project.toFile());
    builder.command().addAll(List.of(arguments));
    builder.environment().put("GIT_DIR", directory.resolve("repository").toString());
    builder.environment().put("GIT_WORK_TREE", copy.project.toString());
    Process git = builder.start();
    List<String> lines = git.inputReader(StandardCharsets.UTF_8).lines().toList();
    assertThat(git.waitFor()).isZero();
    return lines;
  }
}
