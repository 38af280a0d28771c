package dev.mosey.docs;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Parser;
import dev.mosey.tools.Tools;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks that the tools can parse every command line in the documentation. */
class DocumentedCommandsTest {
  private static final Path ROOT = Path.of(System.getProperty("mosey.root"));
  private static final Pattern CODE_SPAN = Pattern.compile("`([^`]+)`");
  private static final Pattern WORD = Pattern.compile("'([^']*)'|\"([^\"]*)\"|(\\S+)");
  private static final Pattern OPERATOR = Pattern.compile("&&|\\|\\|?|;|<|>.*");
  private static final int MOSEY_COLUMN = 2;

  private final Map<String, Command<?>> tools = new HashMap<>();

  DocumentedCommandsTest() {
    for (Command<?> tool : GenerateDocs.programs()) {
      tool.names().forEach(name -> tools.put(name, tool));
    }
  }

  private static List<String> splitArguments(String line) {
    List<String> arguments = new ArrayList<>();
    Matcher matcher = WORD.matcher(line);
    while (matcher.find()) {
      String unquoted = matcher.group(3);
      if (unquoted != null && OPERATOR.matcher(unquoted).matches()) {
        break;
      }
      arguments.add(
          unquoted != null
              ? unquoted
              : matcher.group(1) != null ? matcher.group(1) : matcher.group(2));
    }
    return arguments;
  }

  private void assertParses(String span, String... allowedErrors) {
    List<String> arguments = splitArguments(span);
    Command<?> tool = tools.get(arguments.getFirst());
    assertThat(tool).as("the tool of `%s`", span).isNotNull();
    try {
      Parser.parse(tool, arguments.subList(1, arguments.size()));
    } catch (Failure failure) {
      assertThat(allowedErrors)
          .as("`%s`: %s", span, failure.getMessage())
          .anyMatch(failure.getMessage()::contains);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"docs/users/for-mosix-users.md", "docs/users/for-slurm-users.md"})
  void commandsInComparisonTablesParse(String document) throws IOException {
    int commandCount = 0;
    for (String line : Files.readAllLines(ROOT.resolve(document))) {
      String[] cells = line.split(" *(?<!\\\\)\\| *", -1);
      if (line.startsWith("|") && cells.length > MOSEY_COLUMN) {
        Matcher span = CODE_SPAN.matcher(cells[MOSEY_COLUMN]);
        while (span.find()) {
          assertParses(span.group(1));
          commandCount++;
        }
      }
    }
    assertThat(commandCount).isGreaterThan(50);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"docs/users/for-mosix-users.md", "docs/users/for-slurm-users.md", "README.md"})
  void inlineCommandsParse(String document) throws IOException {
    Matcher span =
        CODE_SPAN.matcher(Files.readString(ROOT.resolve(document)).replaceAll("(?s)```.*?```", ""));
    while (span.find()) {
      String text = span.group(1);
      boolean isCommand =
          text.indexOf(' ') > 0 && tools.containsKey(splitArguments(text).getFirst());
      if (isCommand) {
        // Prose may mention a command without its arguments.
        assertParses(text, "missing argument ");
      }
    }
  }

  @Test
  void commandsInShellBlocksParse() throws IOException {
    List<Path> pages;
    try (Stream<Path> files = Files.walk(ROOT.resolve("docs"))) {
      pages =
          files
              .filter(file -> file.toString().endsWith(".md"))
              .filter(file -> !file.startsWith(ROOT.resolve("docs/adr")))
              .toList();
    }
    int commandCount = 0;
    for (Path page : pages) {
      boolean isInShellBlock = false;
      for (String line : Files.readAllLines(page)) {
        if (line.strip().startsWith("```")) {
          isInShellBlock = line.strip().equals("```sh");
        } else if (isInShellBlock && tools.containsKey(line.split(" ", 2)[0])) {
          assertParses(line.replaceFirst("\\s+#.*", ""));
          commandCount++;
        }
      }
    }
    assertThat(commandCount).isGreaterThan(20);
  }

  @Test
  void mosixGuideMentionsEveryTool() throws IOException {
    String document = Files.readString(ROOT.resolve("docs/users/for-mosix-users.md"));
    for (String name : Tools.names()) {
      assertThat(document).containsPattern("`" + name + "[ `]");
    }
  }
}
