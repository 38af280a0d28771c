package dev.mosey.tools.submit;

import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Option;
import dev.mosey.tools.caller.Caller;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonValue;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;

/** The option {@code --stable}, which {@code mosq submit} and {@code mosrun} share. */
public final class StableOption {

  public static final Option STABLE =
      Option.value(
              "--stable",
              "DIR",
              "Read this exported directory from each host's cache, which is much faster for small"
                  + " files. Other machines' changes during the job may show late. Also takes"
                  + " 'packages' or 'none'. $MOSEY_STABLE sets the default.")
          .many();

  private static final List<String> KEYWORDS = List.of(JobOptions.STABLE_PACKAGES, "none");

  private StableOption() {}

  /** Adds the option to a request. The node reads the variable from the job's environment. */
  public static void describe(JsonValue.Members body, CommandContext context) {
    List<String> values = new ArrayList<>();
    for (String value : context.arguments().all(STABLE)) {
      values.add(KEYWORDS.contains(value) ? value : resolve(value, context.caller()));
    }
    if (!values.isEmpty()) {
      JsonValue.Members options =
          new JsonValue.Members().put(JobOptions.STABLE, String.join(":", values));
      options.entries().putAll(body.get("options").members());
      body.put("options", options);
    }
  }

  private static String resolve(String value, Caller caller) {
    if (value.isEmpty() || !Files.isDirectory(caller.resolveDirectory(value))) {
      throw Failure.refused(
          "--stable: not a directory: '" + value + "'",
          "give one directory, 'packages' or 'none' with each --stable");
    }
    String path = caller.resolveDirectory(value).toString();
    if (path.contains(":")) {
      throw Failure.refused(
          "--stable: the path " + path + " contains ':'",
          "rename the directory, or give one above it");
    }
    return path;
  }
}
