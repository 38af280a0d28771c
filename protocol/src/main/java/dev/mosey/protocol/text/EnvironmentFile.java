package dev.mosey.protocol.text;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** Reads and edits the format of systemd's {@code EnvironmentFile=}. */
public final class EnvironmentFile {
  private static final Pattern QUOTED =
      Pattern.compile("(?s)'[^']*+'[ \\t]*+|\"(?:[^\"\\\\]++|\\\\.)*+\"[ \\t]*+");

  /** The groups are the name, the quoted parts that begin the value, and the unquoted rest. */
  private static final Pattern ASSIGNMENT =
      Pattern.compile(
          "(?ms)^[ \\t]*+([A-Za-z_]\\w*+)[ \\t]*+=[ \\t]*+((?:"
              + QUOTED.pattern()
              + ")*+)"
              + "((?:[^\\\\\\r\\n]++|\\\\.)*+)\\r?\\n?");

  private EnvironmentFile() {}

  /** Returns a file's variables. A missing file has none. */
  public static Map<String, String> read(Path file) throws IOException {
    try {
      return parse(new String(Files.readAllBytes(file), StandardCharsets.UTF_8));
    } catch (NoSuchFileException e) {
      return Map.of();
    }
  }

  /** Returns the variables in a text. As in systemd, all other lines are ignored. */
  public static Map<String, String> parse(String text) {
    Map<String, String> variables = new LinkedHashMap<>();
    Matcher assignment = ASSIGNMENT.matcher(text);
    while (assignment.find()) {
      String quoted =
          QUOTED
              .matcher(assignment.group(2))
              .results()
              .map(part -> unquote(part.group().strip()))
              .collect(Collectors.joining());
      variables.put(
          assignment.group(1),
          quoted + assignment.group(3).strip().replaceAll("\\\\(?:\\n|(.))", "$1"));
    }
    return variables;
  }

  private static String unquote(String part) {
    String content = part.substring(1, part.length() - 1);
    return part.startsWith("'") ? content : content.replaceAll("\\\\(?:\\n|([\"\\\\`$]))", "$1");
  }

  /** Returns the non-blank lines that are neither assignments nor comments. */
  public static List<String> ignoredLines(String text) {
    return ASSIGNMENT
        .matcher(text)
        .replaceAll("")
        .lines()
        .map(String::strip)
        .filter(line -> !line.matches("|[#;].*"))
        .toList();
  }

  /**
   * Returns the variables that seem to end in a comment, which systemd reads as part of the value.
   */
  public static List<String> namesWithInlineComment(String text) {
    return ASSIGNMENT
        .matcher(text)
        .results()
        .filter(match -> match.group(3).matches("(?s)(.*\\s)?#.*"))
        .map(match -> match.group(1))
        .toList();
  }

  /** Returns the text without the assignments to one variable. */
  public static String without(String text, String name) {
    return ASSIGNMENT.matcher(text).replaceAll(match -> match.group(1).equals(name) ? "" : "$0");
  }
}
