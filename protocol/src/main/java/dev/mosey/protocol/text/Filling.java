package dev.mosey.protocol.text;

import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;

/** Supplies one task's values for the placeholders in a command. */
interface Filling {
  /** Returns the pattern that matches a placeholder. */
  Pattern pattern();

  /** Returns one or more values for the matched placeholder. */
  List<String> of(MatchResult mark);

  /** Expands an argument that is not interpreted as code. */
  List<String> words(String word);

  /** Replaces every <code>{}</code> with the task's single entry. */
  record Entry(String value) implements Filling {
    static final Pattern MARK = Pattern.compile("\\{\\}");

    @Override
    public Pattern pattern() {
      return MARK;
    }

    @Override
    public List<String> of(MatchResult mark) {
      return List.of(value);
    }

    @Override
    public List<String> words(String word) {
      return List.of(word.replace("{}", value));
    }
  }
}
