package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Checks that the settings and classes mentioned in the documentation exist. */
class DocumentedNamesTest {
  private static final Path ROOT = Path.of(System.getProperty("mosey.root"));
  private static final List<String> MODULES =
      List.of(
          "protocol",
          "tools",
          "node/policy",
          "node/runtime",
          "node/files",
          "node/config",
          "node/store",
          "node/keeper-client",
          "node/testkit",
          "node/sim",
          "deploy",
          "deploy/system-test");
  private static final Pattern SETTING = Pattern.compile("`(mosd(?:\\.[a-z][a-z-]*)+)[` ]");
  private static final Pattern CLASS = Pattern.compile("`(?:[a-z]+/)*([A-Z][a-z]+[A-Za-z]*)`");

  private static List<String> findNames(Path page, Pattern pattern) throws IOException {
    return pattern
        .matcher(Files.readString(page))
        .results()
        .map((MatchResult name) -> name.group(1))
        .toList();
  }

  @Test
  void documentedSettingsExist() throws IOException {
    Config reference = ConfigFactory.defaultReference();
    int settingCount = 0;
    List<Path> pages;
    try (Stream<Path> files = Files.walk(ROOT.resolve("docs"))) {
      pages =
          files
              .filter(file -> file.toString().endsWith(".md"))
              .filter(file -> !file.startsWith(ROOT.resolve("docs/adr")))
              .toList();
    }
    for (Path page : pages) {
      List<String> settings = findNames(page, SETTING);
      settingCount += settings.size();
      assertThat(settings)
          .as(page.toString())
          .allMatch(name -> name.equals("mosd.conf") || reference.hasPathOrNull(name));
    }
    assertThat(settingCount).isGreaterThan(50);
  }

  @Test
  void classesInArchitecturePageExist() throws IOException {
    Set<String> classes = new HashSet<>();
    for (String module : MODULES) {
      try (Stream<Path> files = Files.walk(ROOT.resolve(module).resolve("src"))) {
        files
            .map(file -> file.getFileName().toString())
            .filter(name -> name.endsWith(".java"))
            .forEach(name -> classes.add(name.substring(0, name.length() - ".java".length())));
      }
    }
    Set<String> names =
        new HashSet<>(findNames(ROOT.resolve("docs/developers/architecture.md"), CLASS));
    names.addAll(findNames(ROOT.resolve("docs/developers/guarantee-tests.md"), CLASS));
    assertThat(names).hasSizeGreaterThan(100).allMatch(classes::contains);
  }
}
