package dev.mosey.tools.queue;

import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.text.ProgressPattern;
import dev.mosey.tools.CallerEnvironment;
import dev.mosey.tools.CommandContext;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/** Builds the environment that a job inherits from its submitter. */
public final class ExportedEnvironment {
  /** Variables that are set separately for each task, and the token, which jobs must not see. */
  private static final Set<String> NEVER =
      Set.of(
          "MOSEY_TOKEN",
          "MOSEY_ID",
          "MOSEY_JOB",
          "MOSEY_TASK",
          "MOSEY_ENTRY",
          "MOSEY_HOME",
          "MOSEY_HOST",
          "MOSEY_INCARNATION",
          "MOSEY_CHECKPOINT_DIR",
          "_");

  private final CommandContext run;

  ExportedEnvironment(CommandContext run) {
    this.run = run;
  }

  /** Returns all of the given variables that may be exported to a job. */
  public static Map<String, String> all(Map<String, String> mine) {
    Map<String, String> variables = new TreeMap<>(mine);
    variables.keySet().removeAll(NEVER);
    return variables;
  }

  Map<String, String> variables() {
    Map<String, String> variables = new TreeMap<>();
    Map<String, String> mine = run.caller().environment();
    String what = run.in().has(SubmitOptions.EXPORT) ? run.in().text(SubmitOptions.EXPORT) : "all";
    switch (what) {
      case "all" -> variables.putAll(all(mine));
      case "none" -> {}
      default -> {
        for (String name : what.split(",")) {
          if (!mine.containsKey(name)) {
            throw Failure.usage(
                "--export: environment variable '" + name + "' is not set",
                "set it with --env " + name + "=VALUE");
          }
          variables.put(name, mine.get(name));
        }
      }
    }
    for (String name : List.of(CallerEnvironment.UMASK, CallerEnvironment.LIMITS)) {
      if (mine.containsKey(name)) {
        variables.put(name, mine.get(name));
      }
    }
    for (String pair : run.in().all(SubmitOptions.ENV)) {
      int equals = pair.indexOf('=');
      if (equals < 1 || pair.substring(0, equals).chars().anyMatch(c -> c <= ' ')) {
        throw Failure.usage("invalid value '" + pair + "' for --env: expected NAME=VALUE", null);
      }
      variables.put(pair.substring(0, equals), pair.substring(equals + 1));
    }
    if (run.in().has(SubmitOptions.PROGRESS)) {
      String progress = run.in().text(SubmitOptions.PROGRESS);
      try {
        ProgressPattern.of(progress);
      } catch (IllegalArgumentException malformed) {
        throw Failure.usage(
            "--progress " + malformed.getMessage(), "for example: '(\\d+)/(\\d+) files'");
      }
      variables.put(ProgressPattern.VARIABLE, progress);
    }
    return variables;
  }
}
