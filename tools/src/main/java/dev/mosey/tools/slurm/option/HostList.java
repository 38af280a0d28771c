package dev.mosey.tools.slurm.option;

import dev.mosey.protocol.option.Failure;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Expands Slurm host lists such as {@code node[01-04,7],gpu1}. */
public final class HostList {
  private static final int NAMES_MAX = 65_536;
  private static final int NAME_LENGTH_MAX = 255;
  private static final int ENTRY_LENGTH_MAX = 8192;
  private static final Pattern BRACKETS = Pattern.compile("([^\\[\\]]*)\\[([^\\[\\]]+)](.*)");
  private static final Pattern ENTRY = Pattern.compile("(?:\\[[^\\[\\]]*+]|[^,\\s])++");
  private static final Pattern REPEATED = Pattern.compile("([^*]+)\\*([1-9]\\d{0,8})");
  private static final Pattern RANGE = Pattern.compile("(\\d{1,9})(?:-(\\d{1,9}))?");

  private HostList() {}

  /**
   * Returns the names in order. Commas or whitespace separate the entries, and {@code NAME*N}
   * repeats one.
   *
   * @throws Failure a usage error if the list is malformed or too long
   */
  public static List<String> expand(String text) {
    List<String> names = new ArrayList<>();
    for (Matcher entry = ENTRY.matcher(text); entry.find(); ) {
      if (entry.group().length() > ENTRY_LENGTH_MAX) {
        throw invalid(text, "a name is too long");
      }
      Matcher repeated = REPEATED.matcher(entry.group());
      boolean isRepeated = repeated.matches();
      for (int i = isRepeated ? Integer.parseInt(repeated.group(2)) : 1; i > 0; i--) {
        addNames(isRepeated ? repeated.group(1) : entry.group(), names, text);
      }
    }
    return names;
  }

  /** Node names are host names in lower case, without the domain. */
  public static String nodeName(String host) {
    return host.toLowerCase(Locale.ROOT).replaceFirst("\\.[a-z].*", "");
  }

  private static void addNames(String entry, List<String> names, String text) {
    Matcher brackets = BRACKETS.matcher(entry);
    if (!brackets.matches()) {
      if (entry.contains("[") || entry.contains("]")) {
        throw invalid(text, "unmatched or empty brackets");
      }
      if (entry.length() > NAME_LENGTH_MAX) {
        throw invalid(text, "a name is too long");
      }
      if (names.size() == NAMES_MAX) {
        throw invalid(text, "more than " + NAMES_MAX + " names");
      }
      names.add(entry);
      return;
    }
    if (brackets.end(1) > NAME_LENGTH_MAX) {
      throw invalid(text, "a name is too long");
    }
    for (String item : brackets.group(2).split(",", -1)) {
      Matcher range = RANGE.matcher(item.strip());
      if (!range.matches()) {
        throw invalid(text, "'" + item + "' is not a number or range");
      }
      int first = Integer.parseInt(range.group(1));
      int last = range.group(2) == null ? first : Integer.parseInt(range.group(2));
      if (last < first) {
        throw invalid(text, "the range " + item + " is descending");
      }
      for (int number = first; number <= last; number++) {
        String digits = Integer.toString(number);
        String padding = "0".repeat(Math.max(0, range.group(1).length() - digits.length()));
        addNames(brackets.group(1) + padding + digits + brackets.group(3), names, text);
      }
    }
  }

  private static Failure invalid(String text, String reason) {
    return Failure.usage(
        "invalid node list '"
            + text.strip().replaceFirst("(?s)^(.{80}).+", "$1...").replace('\n', ',')
            + "': "
            + reason,
        "for example: alpha,node[01-04]");
  }
}
