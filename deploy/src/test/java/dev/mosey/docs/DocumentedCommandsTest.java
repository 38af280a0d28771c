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
  private static final Pattern SPAN = Pattern.compile("`([^`]+)`");
  private static final Pattern WORD = Pattern.compile("'([^']*)'|\"([^\"]*)\"|(\\S+)");
  private static final Pattern OPERATOR = Pattern.compile("&&|\\|\\|?|;|<|>.*");
  private static final int COLUMN_OF_OURS = 2;

  private final Map<String, Command<?>> tools = new HashMap<>();

  DocumentedCommandsTest() {
    for (Command<?> tool : GenerateDocs.programs()) {
      tool.names().forEach(each -> tools.put(each, tool));
    }
  }

  private static List<String> words(String line) {
    List<String> words = new ArrayList<>();
    Matcher word = WORD.matcher(line);
    while (word.find()) {
      String bare = word.group(3);
      if (bare != null && OPERATOR.matcher(bare).matches()) {
        break;
      }
      words.add(bare != null ? bare : word.group(1) != null ? word.group(1) : word.group(2));
    }
    return words;
  }

  private void isUnderstood(String span, String... excused) {
    List<String> words = words(span);
    Command<?> tool = tools.get(words.getFirst());
    assertThat(tool).as("the tool of `%s`", span).isNotNull();
    try {
      Parser.parse(tool, words.subList(1, words.size()));
    } catch (Failure failure) {
      assertThat(excused)
          .as("`%s`: %s", span, failure.getMessage())
          .anyMatch(failure.getMessage()::contains);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"docs/for-mosix-users.md", "docs/for-slurm-users.md"})
  void eachCommandOfOursInTheTablesExists(String document) throws IOException {
    int checked = 0;
    for (String line : Files.readAllLines(ROOT.resolve(document))) {
      String[] cells = line.split(" *(?<!\\\\)\\| *", -1);
      if (line.startsWith("|") && cells.length > COLUMN_OF_OURS) {
        Matcher span = SPAN.matcher(cells[COLUMN_OF_OURS]);
        while (span.find()) {
          isUnderstood(span.group(1));
          checked++;
        }
      }
    }
    assertThat(checked).isGreaterThan(50);
  }

  @ParameterizedTest
  @ValueSource(strings = {"docs/for-mosix-users.md", "docs/for-slurm-users.md", "README.md"})
  void whatElseLooksLikeACommandOfOursIsOne(String document) throws IOException {
    Matcher span = SPAN.matcher(Files.readString(ROOT.resolve(document)));
    while (span.find()) {
      String text = span.group(1);
      boolean typed = text.indexOf(' ') > 0 && tools.containsKey(words(text).getFirst());
      if (typed) {
        // Prose may mention a command without its arguments.
        isUnderstood(text, "missing argument ");
      }
    }
  }

  @Test
  void eachLineToTypeInThePagesOfTheManualIsUnderstood() throws IOException {
    List<Path> pages;
    try (Stream<Path> files = Files.list(ROOT.resolve("docs"))) {
      pages = files.filter(file -> file.toString().endsWith(".md")).toList();
    }
    int checked = 0;
    for (Path page : pages) {
      boolean shell = false;
      for (String line : Files.readAllLines(page)) {
        if (line.strip().startsWith("```")) {
          shell = line.strip().equals("```sh");
        } else if (shell && tools.containsKey(line.split(" ", 2)[0])) {
          isUnderstood(line.replaceFirst("\\s+#.*", ""));
          checked++;
        }
      }
    }
    assertThat(checked).isGreaterThan(20);
  }

  @Test
  void eachToolIsInTheTablesForUsersOfMosix() throws IOException {
    String document = Files.readString(ROOT.resolve("docs/for-mosix-users.md"));
    for (String name : Tools.names()) {
      assertThat(document).containsPattern("`" + name + "[ `]");
    }
  }
}
