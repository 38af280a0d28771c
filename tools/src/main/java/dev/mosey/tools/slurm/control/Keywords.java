package dev.mosey.tools.slurm.control;

import dev.mosey.protocol.option.Failure;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Matches the keywords of scontrol and sacctmgr, which ignore case and may be abbreviated. */
public final class Keywords {
  private static final int ABBREVIATION_MIN = 3;

  private Keywords() {}

  /**
   * Returns the first keyword that starts with the text, or fails with a usage error.
   *
   * @param role the role of the keyword in messages, such as {@code subcommand}
   */
  public static String resolve(String role, String text, List<String> keywords) {
    for (String keyword : keywords) {
      if (text.length() >= ABBREVIATION_MIN
          && keyword.regionMatches(/* ignoreCase= */ true, 0, text, 0, text.length())) {
        return keyword;
      }
    }
    throw Failure.usage(
        text.isEmpty() ? "no " + role + " given" : "'" + text + "' is not a supported " + role,
        "use one of " + String.join(", ", keywords));
  }

  /**
   * Parses {@code KEY=VALUE} or {@code KEY VALUE} arguments. {@code KEY+=N} means {@code KEY=+N}.
   */
  static Map<String, String> parseSettings(
      String role, List<String> arguments, List<String> keywords) {
    Map<String, String> settings = new LinkedHashMap<>();
    int next = 0;
    while (next < arguments.size()) {
      String[] parts = arguments.get(next++).replaceFirst("^(\\w+)([-+])=", "$1=$2").split("=", 2);
      String key = resolve(role, parts[0], keywords);
      if (parts.length == 1 && (next == arguments.size() || arguments.get(next).contains("="))) {
        throw Failure.usage(key + " has no value", "write " + key + "=VALUE");
      }
      settings.put(key, parts.length == 2 ? parts[1] : arguments.get(next++));
    }
    return settings;
  }
}
