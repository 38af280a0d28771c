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
  private static final Pattern READS_CODE =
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
  private static final char OPEN = ')';

  private final String text;
  private final Filling filling;
  private final Matcher marks;

  /** The generated variable names, keyed by value. */
  private final Map<String, String> variables = new LinkedHashMap<>();

  private final StringBuilder out = new StringBuilder();
  private final Deque<Character> within = new ArrayDeque<>();
  private Matcher document;
  private int at;

  private ShellText(String text, Filling filling) {
    this.text = text;
    this.filling = filling;
    this.marks = filling.pattern().matcher(text).useTransparentBounds(true);
    within.push(OPEN);
  }

  /** Returns the script with its placeholders replaced, preceded by the variable assignments. */
  static String with(String text, Filling filling) {
    ShellText shell = new ShellText(text, filling);
    String filled = shell.filled();
    StringBuilder all = new StringBuilder();
    shell.variables.forEach(
        (value, name) ->
            all.append(name).append("='").append(value.replace("'", "'\\''")).append("'; "));
    return all.append(filled).toString();
  }

  /** True if a placeholder is inside a construct that evaluates its text as code again. */
  static boolean isReadTwice(String text, Pattern marks) {
    return READS_CODE.matcher(text).results().anyMatch(part -> marks.matcher(part.group()).find());
  }

  private String filled() {
    while (at < text.length()) {
      char inside = within.element();
      if (text.charAt(at) == '{' && marks.region(at, text.length()).lookingAt()) {
        out.append(references(inside, filling.of(marks)));
        at = marks.end();
      } else if (text.charAt(at) == '\n' && document != null) {
        hereDocument();
      } else {
        char c = text.charAt(at);
        copy(c == '\\' && inside != '\'' && at + 1 < text.length() ? 2 : 1);
        follow(c, inside);
      }
    }
    return out.toString();
  }

  private String references(char inside, List<String> values) {
    String all = values.stream().map(v -> reference(inside, v)).collect(Collectors.joining(" "));
    return inside == '\'' ? "'" + all + "'" : all;
  }

  private String reference(char inside, String value) {
    String next = variables.isEmpty() ? VARIABLE : VARIABLE + "_" + (variables.size() + 1);
    String name = variables.computeIfAbsent(value, first -> next);
    return inside == '"' ? "${" + name + "}" : "\"$" + name + "\"";
  }

  private void copy(int letters) {
    out.append(text, at, at + letters);
    at += letters;
  }

  /** Updates the quoting context after a character has been copied. */
  private void follow(char c, char inside) {
    boolean open = inside == OPEN || inside == '`';
    boolean calls = c == '(' && (open || text.startsWith("$", at - 2));
    if (c == inside && within.size() > 1) {
      within.pop();
    } else if (inside != '\'' && (c == '`' || calls)) {
      within.push(calls ? OPEN : c);
    } else if (open && (c == '\'' || c == '"')) {
      within.push(c);
    } else if (open && c == '#' && (at < 2 || " \t\n;(".indexOf(text.charAt(at - 2)) >= 0)) {
      int end = text.indexOf('\n', at);
      copy((end < 0 ? text.length() : end) - at);
    } else if (open && c == '<' && document == null) {
      Matcher begins = HERE_DOCUMENT.matcher(text).region(at - 1, text.length());
      boolean string = text.startsWith("<<<", at - 1) || text.startsWith("<<", at - 2);
      document = begins.lookingAt() && !string ? begins : null;
    }
  }

  /**
   * Copies a here-document up to its delimiter. Quotes are literal there, and a quoted delimiter
   * also disables variable expansion.
   */
  private void hereDocument() {
    copy(1);
    String tabs = document.group(1).isEmpty() ? "" : "\\t*";
    Matcher end =
        Pattern.compile("(?m)^" + tabs + Pattern.quote(document.group(4)) + "$").matcher(text);
    int to = end.find(at) ? end.end() : text.length();
    boolean literal = !(document.group(2) + document.group(3)).isEmpty();
    out.append(
        filling
            .pattern()
            .matcher(text.substring(at, to))
            .replaceAll(
                mark -> {
                  String values = String.join(" ", filling.of(mark));
                  boolean plain = literal && !values.contains("\n");
                  String in = plain ? values : references('"', filling.of(mark));
                  return Matcher.quoteReplacement(in);
                }));
    at = to;
    document = null;
  }
}
