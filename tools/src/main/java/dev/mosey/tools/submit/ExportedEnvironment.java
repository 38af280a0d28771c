package dev.mosey.tools.submit;

import dev.mosey.protocol.job.ThreadVariables;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.text.ProgressPattern;
import dev.mosey.tools.caller.CallerEnvironment;
import dev.mosey.tools.command.CommandContext;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;

/** Builds the environment that a job inherits from its submitter. */
public final class ExportedEnvironment {
  /** Variables that are set separately for each task, and the token, which jobs must not see. */
  private static final Set<String> NEVER_EXPORTED =
      Set.of(
          "MOSEY_TOKEN",
          "MOSEY_ID",
          "MOSEY_JOB",
          "MOSEY_TASK",
          "MOSEY_ENTRY",
          "MOSEY_HOME",
          "MOSEY_COPY",
          "MOSEY_HOST",
          "MOSEY_HOST_KEY_DIR",
          "MOSEY_GROUPS_PID",
          "MOSEY_CORES",
          "MOSEY_INCARNATION",
          "MOSEY_CHECKPOINT_DIR",
          "_");

  private final CommandContext context;

  ExportedEnvironment(CommandContext context) {
    this.context = context;
  }

  /** Returns all of the given variables that may be exported to a job. */
  public static Map<String, String> exportable(Map<String, String> callerVariables) {
    Map<String, String> variables = new TreeMap<>(callerVariables);
    removeWorkerCount(variables);
    variables.keySet().removeAll(NEVER_EXPORTED);
    // Left to the host, this would also remove an equal value of --env.
    ThreadVariables.removeDefaults(variables);
    return variables;
  }

  /** A job has its own cores, whatever {@code mosrun --spread -P} shows to its submitter. */
  private static void removeWorkerCount(Map<String, String> variables) {
    String count = variables.remove("MOSEY_SPREAD_WORKERS");
    if (count != null) {
      variables.computeIfPresent(
          "R_TESTS", (_, file) -> file.endsWith("/share/spread/workers.R") ? null : file);
      variables.computeIfPresent(
          "PARALLEL",
          (_, options) -> options.replaceFirst("^-j" + Pattern.quote(count) + "\\b ?", ""));
    }
  }

  Map<String, String> variables() {
    Map<String, String> variables = new TreeMap<>();
    Map<String, String> callerVariables = context.caller().environment();
    String exportMode =
        context.arguments().has(SubmitOptions.EXPORT)
            ? context.arguments().text(SubmitOptions.EXPORT)
            : "all";
    switch (exportMode) {
      case "all" -> variables.putAll(exportable(callerVariables));
      case "none" -> {}
      default -> {
        for (String name : exportMode.split(",")) {
          if (!callerVariables.containsKey(name)) {
            throw Failure.usage(
                "--export: environment variable '" + name + "' is not set",
                "set it with --env " + name + "=VALUE");
          }
          variables.put(name, callerVariables.get(name));
        }
      }
    }
    for (String name : List.of(CallerEnvironment.UMASK, CallerEnvironment.LIMITS)) {
      if (callerVariables.containsKey(name)) {
        variables.put(name, callerVariables.get(name));
      }
    }
    for (String assignment : context.arguments().all(SubmitOptions.ENV)) {
      int equalsIndex = assignment.indexOf('=');
      if (equalsIndex < 1 || assignment.substring(0, equalsIndex).chars().anyMatch(c -> c <= ' ')) {
        throw Failure.usage(
            "invalid value '" + assignment + "' for --env: expected NAME=VALUE", /* hint= */ null);
      }
      variables.put(assignment.substring(0, equalsIndex), assignment.substring(equalsIndex + 1));
    }
    if (context.arguments().has(SubmitOptions.PROGRESS)) {
      String progress = context.arguments().text(SubmitOptions.PROGRESS);
      try {
        ProgressPattern.of(progress);
      } catch (IllegalArgumentException e) {
        throw Failure.usage("--progress " + e.getMessage(), "for example: '(\\d+)/(\\d+) files'");
      }
      variables.put(ProgressPattern.VARIABLE, progress);
    }
    return variables;
  }
}
