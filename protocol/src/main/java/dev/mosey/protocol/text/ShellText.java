package dev.mosey.protocol.text;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * Substitutes values into a shell script so that each is a single word and never runs as a command.
 * Each placeholder becomes a reference to a variable, whose value the shell does not parse as code.
 * The surrounding quotes determine only how the reference is written. Not thread-safe.
 */
final class ShellText {
  private static final String VARIABLE = "MOSEY_ENTRY";

  private static final String WORD = "(?:'[^']*'|\"(?:\\\\.|[^\"\\\\])*\"|[^\\s;&|'\"])+";

  /**
   * Matches constructs that would evaluate a value as code: nested interpreters and bash
   * arithmetic.
   */
  private static final Pattern EVALUATING_CONSTRUCTS =
      Pattern.compile(
          ("\\b(?:eval|let|trap|ssh|rsh|parallel|watch)(?:[ \\t]+WORD)+"
                  + "|\\b(?:ba|da|z|k|mk|c|tc|fi)?sh\\s+(?:-\\S+\\s+)*-\\w*c\\s+WORD"
                  + "|\\b(?:python|perl|ruby|node|php)[\\d.]*\\s+(?:-\\S+\\s+)*-\\w*[ceEr]\\s*WORD"
                  + "|awk\\s+(?:-\\S+\\s+)*WORD"
                  + "|\\(\\(.*?\\)\\)|\\[\\[.*?\\s-(?:eq|ne|lt|le|gt|ge)\\s.*?\\]\\]"
                  + "|\\$\\[.*?\\]|\\w\\[[^\\]\\s]*\\]")
              .replace("WORD", WORD),
          Pattern.DOTALL);

  private static final Pattern HERE_DOCUMENT =
      Pattern.compile("<<(-?)[ \\t]*(\\\\?)(['\"]?)([A-Za-z0-9_.-]+)\\3");

  /** The quoting context at the top level and inside {@code $(...)}. */
  private static final char UNQUOTED = ')';

  private final String text;
  private final Substitution substitution;
  private final Matcher placeholders;

  /** The generated variable names, keyed by value. */
  private final Map<String, String> variables = new LinkedHashMap<>();

  private final StringBuilder out = new StringBuilder();
  private final Deque<Character> contextStack = new ArrayDeque<>();
  private Matcher pendingHereDocument;
  private int position;

  private ShellText(String text, Substitution substitution) {
    this.text = text;
    this.substitution = substitution;
    this.placeholders = substitution.pattern().matcher(text).useTransparentBounds(true);
    contextStack.push(UNQUOTED);
  }

  /** Returns the script with its placeholders replaced, preceded by the variable assignments. */
  static String substitute(String text, Substitution substitution) {
    ShellText shell = new ShellText(text, substitution);
    String script = shell.replacePlaceholders();
    StringBuilder result = new StringBuilder();
    shell.variables.forEach((value, name) ->
        result.append(name).append("='").append(value.replace("'", "'\\''")).append("'; "));
    return result.append(script).toString();
  }

  /** True if a placeholder is inside a construct that evaluates its text as code again. */
  static boolean isEvaluatedTwice(String text, Pattern placeholders) {
    return EVALUATING_CONSTRUCTS
        .matcher(text)
        .results()
        .anyMatch(construct -> placeholders.matcher(construct.group()).find());
  }

  private String replacePlaceholders() {
    while (position < text.length()) {
      char context = contextStack.element();
      if (text.charAt(position) == '{'
          && placeholders.region(position, text.length()).lookingAt()) {
        out.append(references(context, substitution.of(placeholders)));
        position = placeholders.end();
      } else if (text.charAt(position) == '\n' && pendingHereDocument != null) {
        copyHereDocument();
      } else {
        char c = text.charAt(position);
        copy(c == '\\' && context != '\'' && position + 1 < text.length() ? 2 : 1);
        updateContext(c, context);
      }
    }
    return out.toString();
  }

  private String references(char context, List<String> values) {
    String joinedReferences =
        values.stream().map(value -> reference(context, value)).collect(Collectors.joining(" "));
    return context == '\'' ? "'" + joinedReferences + "'" : joinedReferences;
  }

  private String reference(char context, String value) {
    String nextName = variables.isEmpty() ? VARIABLE : VARIABLE + "_" + (variables.size() + 1);
    String name = variables.computeIfAbsent(value, key -> nextName);
    return context == '"' ? "${" + name + "}" : "\"$" + name + "\"";
  }

  private void copy(int count) {
    out.append(text, position, position + count);
    position += count;
  }

  /** Updates the quoting context after a character has been copied. */
  private void updateContext(char c, char context) {
    boolean unquoted = context == UNQUOTED || context == '`';
    boolean opensSubshell = c == '(' && (unquoted || text.startsWith("$", position - 2));
    if (c == context && contextStack.size() > 1) {
      contextStack.pop();
    } else if (context != '\'' && (c == '`' || opensSubshell)) {
      contextStack.push(opensSubshell ? UNQUOTED : c);
    } else if (unquoted && (c == '\'' || c == '"')) {
      contextStack.push(c);
    } else if (unquoted
        && c == '#'
        && (position < 2 || " \t\n;(".indexOf(text.charAt(position - 2)) >= 0)) {
      int end = text.indexOf('\n', position);
      copy((end < 0 ? text.length() : end) - position);
    } else if (unquoted && c == '<' && pendingHereDocument == null) {
      Matcher redirection = HERE_DOCUMENT.matcher(text).region(position - 1, text.length());
      boolean isHereString =
          text.startsWith("<<<", position - 1) || text.startsWith("<<", position - 2);
      pendingHereDocument = redirection.lookingAt() && !isHereString ? redirection : null;
    }
  }

  /**
   * Copies a here-document up to its delimiter. Quotes are literal there, and a quoted delimiter
   * also disables variable expansion.
   */
  private void copyHereDocument() {
    copy(1);
    String tabs = pendingHereDocument.group(1).isEmpty() ? "" : "\\t*";
    Matcher delimiter =
        Pattern.compile("(?m)^" + tabs + Pattern.quote(pendingHereDocument.group(4)) + "$")
            .matcher(text);
    int endIndex = delimiter.find(position) ? delimiter.end() : text.length();
    boolean literal = !(pendingHereDocument.group(2) + pendingHereDocument.group(3)).isEmpty();
    out.append(
        substitution
            .pattern()
            .matcher(text.substring(position, endIndex))
            .replaceAll(match -> {
              String values = String.join(" ", substitution.of(match));
              boolean insertVerbatim = literal && !values.contains("\n");
              String replacement =
                  insertVerbatim ? values : references('"', substitution.of(match));
              return Matcher.quoteReplacement(replacement);
            }));
    position = endIndex;
    pendingHereDocument = null;
  }
}
