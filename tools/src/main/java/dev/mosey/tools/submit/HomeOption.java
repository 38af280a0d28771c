package dev.mosey.tools.submit;

import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Option;
import dev.mosey.tools.caller.Caller;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.job.JobIds;
import dev.mosey.tools.json.JsonValue;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.NullMarked;

/** The options that hand a job, with a copy of its files, over to another node. */
@NullMarked
final class HomeOption {
  static final Option HOME =
      Option.value(
          "--home",
          "NODE",
          "Hand the job over to this node, with a copy of your working directory, --files and"
              + " Python or R software, so that you can turn this machine off. The results return"
              + " by themselves. $MOSEY_SUBMIT_HOME sets the default.");
  static final Option NO_COPY =
      Option.value(
              "--no-copy",
              "PATH",
              "With --home, leave this directory or file out of the copy. $MOSEY_NO_COPY sets the"
                  + " default.")
          .many();

  private static final String HOME_VARIABLE = "MOSEY_SUBMIT_HOME";
  private static final String NO_COPY_VARIABLE = "MOSEY_NO_COPY";

  private HomeOption() {}

  /** Adds the options to a request. A job's own submissions do not take the default. */
  static void describe(JsonValue.Members body, CommandContext context) {
    Caller caller = context.caller();
    boolean isExplicit = context.arguments().has(HOME);
    String home = isExplicit ? context.arguments().text(HOME) : caller.variable(HOME_VARIABLE);
    if (!isExplicit && (home == null || home.isEmpty() || caller.variable("MOSEY_ID") != null)) {
      if (context.arguments().has(NO_COPY)) {
        throw Failure.usage("--no-copy requires --home", "without --home, nothing is copied");
      }
      return;
    }
    List<String> excluded = excludedPaths(context);
    JsonValue.Members options =
        new JsonValue.Members()
            .put(JobOptions.SUBMIT_HOME, JobIds.parseNodeName(home))
            .put(JobOptions.NO_COPY, excluded.isEmpty() ? null : String.join(":", excluded));
    options.entries().putAll(body.get("options").members());
    body.put("options", options);
  }

  /** The variable applies to many directories, so its paths need not exist. */
  private static List<String> excludedPaths(CommandContext context) {
    Caller caller = context.caller();
    List<String> paths = new ArrayList<>();
    for (String value : context.arguments().all(NO_COPY)) {
      if (value.isEmpty() || !Files.exists(caller.resolveFile(value), LinkOption.NOFOLLOW_LINKS)) {
        throw Failure.refused(
            "--no-copy: no such file or directory: '" + value + "'",
            "give one path with each --no-copy");
      }
      paths.add(caller.resolveFile(value).toString());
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
