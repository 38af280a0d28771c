package dev.mosey.protocol.text;

import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;

/** Supplies one task's values for the placeholders in a command. */
interface Substitution {
  /** Returns the pattern that matches a placeholder. */
  Pattern pattern();

  /** Returns one or more values for the matched placeholder. */
  List<String> of(MatchResult match);

  /** Expands an argument that is not interpreted as code. */
  List<String> words(String argument);

  /** Replaces every <code>{}</code> with the task's single entry. */
  record Entry(String value) implements Substitution {
    static final Pattern PLACEHOLDER = Pattern.compile("\\{\\}");

    @Override
    public Pattern pattern() {
      return PLACEHOLDER;
    }

    @Override
    public List<String> of(MatchResult match) {
      return List.of(value);
    }

    @Override
    public List<String> words(String argument) {
      return List.of(argument.replace("{}", value));
    }
  }
}
