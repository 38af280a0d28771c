package dev.mosey.tools.slurm.option;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A parsed {@code --export} value.
 *
 * @param isAll true if the caller's whole environment is passed
 * @param names the variables to pass with the caller's values
 * @param assignments the variables to set
 */
public record ExportList(boolean isAll, List<String> names, Map<String, String> assignments) {
  /** Quotes protect commas. An unmatched quote is an ordinary character. */
  private static final Pattern ENTRY =
      Pattern.compile("(?:[^,=]*=)?(?:\"[^\"]*\"|'[^']*')(?=,|$)|[^,]+");

  /** Approximates a login environment, including the definition of the {@code module} command. */
  private static final Pattern LOGIN_VARIABLE =
      Pattern.compile(
          "PATH|HOME|USER|LOGNAME|SHELL|LANG|MODULEPATH|MODULESHOME"
              + "|MODULES_CMD|LMOD_(CMD|DIR|PKG)|BASH_FUNC_(module|_module_raw|ml)(%%|\\(\\))");

  public static ExportList parse(String text) {
    boolean isAll = false;
    List<String> names = new ArrayList<>();
    Map<String, String> assignments = new LinkedHashMap<>();
    Matcher entries = ENTRY.matcher(text);
    while (entries.find()) {
      String[] parts = unquote(entries.group()).split("=", 2);
      if (parts.length == 2) {
        if (!parts[0].matches("\\S+")) {
          throw SlurmValues.invalid("--export", text, "expected ALL, NONE, NAME or NAME=VALUE");
        }
        assignments.put(parts[0], parts[1].contains(",") ? unquote(parts[1]) : parts[1]);
      } else if (parts[0].equalsIgnoreCase("ALL")) {
        isAll = true;
      } else if (!parts[0].matches("(?i)NONE|NIL")) {
        names.add(parts[0]);
      }
    }
    return new ExportList(isAll, names, assignments);
  }

  private static String unquote(String text) {
    return text.matches("(?s)\".*\"|'.*'") ? text.substring(1, text.length() - 1) : text;
  }

  /** Returns the exported variables. Login variables and {@code SLURM_...} are always included. */
  public Map<String, String> apply(Map<String, String> environment) {
    Map<String, String> exported = new TreeMap<>(environment);
    exported.keySet().removeIf(name -> !passes(name));
    exported.putAll(assignments);
    return exported;
  }

  boolean passes(String name) {
    return isAll
        || names.contains(name)
        || name.startsWith("SLURM_")
        || LOGIN_VARIABLE.matcher(name).matches();
  }
}
