package dev.mosey.tools.submit;

import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Option;
import dev.mosey.tools.caller.Caller;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.job.JobIds;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.Table;
import dev.mosey.tools.output.Units;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/** The options that hand a job, with a copy of its files, over to another node. */
@NullMarked
final class HomeOption {
  static final Option HOME =
      Option.value(
          "--home",
          "NODE",
          "Hand the job over to this node, with a copy of your working directory, --files and"
              + " Python or R software, so that you can turn this machine off. Tasks fetch your"
              + " other files when they need them. The results return by themselves."
              + " $MOSEY_SUBMIT_HOME sets the default.");

  static final Option NO_COPY =
      Option.value(
              "--no-copy",
              "PATH",
              "With --home, never copy this directory or file, or those that match a pattern such"
                  + " as '*.h5'. $MOSEY_NO_COPY sets the default. See also the file .moseyignore.")
          .many();

  static final Option MISSING =
      Option.value(
          "--missing",
          "wait|skip",
          "With --home, choose whether a task waits for a file that was not copied while this"
              + " machine is off (the default), or goes on without it. $MOSEY_MISSING sets the"
              + " default.");

  private static final String HOME_VARIABLE = "MOSEY_SUBMIT_HOME";
  private static final String MISSING_VARIABLE = "MOSEY_MISSING";
  private static final String NO_COPY_VARIABLE = "MOSEY_NO_COPY";

  private HomeOption() {}

  /** Adds the options to a request. A job's own submissions do not take the default. */
  static void describe(JsonValue.Members body, CommandContext context) {
    Caller caller = context.caller();
    boolean isExplicit = context.arguments().has(HOME);
    String home = isExplicit ? context.arguments().text(HOME) : caller.variable(HOME_VARIABLE);
    if (!isExplicit && (home == null || home.isEmpty() || caller.variable("MOSEY_ID") != null)) {
      for (Option option : List.of(NO_COPY, MISSING)) {
        if (context.arguments().has(option)) {
          throw Failure.usage(
              option.name() + " requires --home", "without --home, nothing is copied");
        }
      }
      return;
    }
    List<String> excluded = excludedPaths(context);
    JsonValue.Members options =
        new JsonValue.Members()
            .put(JobOptions.SUBMIT_HOME, JobIds.parseNodeName(home))
            .put(JobOptions.NO_COPY, excluded.isEmpty() ? null : String.join(":", excluded))
            .put(JobOptions.MISSING, missingAction(context));
    options.entries().putAll(body.get("options").members());
    body.put("options", options);
  }

  /** Prints what a dry run would have copied. */
  static void printCopy(CommandContext context, List<JsonValue> paths) {
    if (paths.isEmpty()) {
      return;
    }
    Table table = new Table().numericColumn("SIZE").numericColumn("FILES").column("WOULD COPY");
    long totalBytes = 0;
    long totalFiles = 0;
    for (JsonValue path : paths) {
      long bytes = (long) path.get("bytes").asNumber();
      long files = (long) path.get("files").asNumber();
      table.row(List.of(Units.formatBytes(bytes), Long.toString(files), path.text("path")));
      totalBytes += bytes;
      totalFiles += files;
    }
    table.row(List.of(Units.formatBytes(totalBytes), Long.toString(totalFiles), "total"));
    table.wrapLastColumn().print(context.caller());
  }

  private static @Nullable String missingAction(CommandContext context) {
    boolean isExplicit = context.arguments().has(MISSING);
    String value =
        isExplicit
            ? context.arguments().text(MISSING)
            : context.caller().variable(MISSING_VARIABLE);
    if (!isExplicit && (value == null || value.isEmpty())) {
      return null;
    }
    if (!List.of("wait", "skip").contains(value)) {
      throw Failure.usage(
          "invalid " + (isExplicit ? MISSING.name() : MISSING_VARIABLE) + " '" + value + "'",
          "use wait or skip");
    }
    return value;
  }

  /** The variable applies to many directories, so its paths need not exist. */
  private static List<String> excludedPaths(CommandContext context) {
    Caller caller = context.caller();
    List<String> paths = new ArrayList<>();
    for (String value : context.arguments().all(NO_COPY)) {
      boolean exists =
          !value.isEmpty() && Files.exists(caller.resolveFile(value), LinkOption.NOFOLLOW_LINKS);
      if (!exists && !value.matches("(?s).*[*?\\[].*")) {
        throw Failure.refused(
            "--no-copy: no such file or directory: '" + value + "'",
            "give one path or pattern with each --no-copy");
      }
      paths.add(exists ? caller.resolveFile(value).toString() : value);
      if (paths.getLast().contains(":")) {
        throw Failure.refused(
            "--no-copy: the path " + paths.getLast() + " contains ':'", "rename it");
      }
    }
    String variable = caller.variable(NO_COPY_VARIABLE);
    if (paths.isEmpty() && variable != null) {
      List.of(variable.split(":")).stream().filter(path -> !path.isEmpty()).forEach(paths::add);
    }
    return paths;
  }
}
