package dev.mosey.tools.submit;

import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Option;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonValue;

/** The option {@code --system}, which {@code mosq submit} and {@code mosrun} share. */
public final class SystemOption {
  public static final Option SYSTEM =
      Option.value(
          "--system",
          "WHOSE",
          "Use the software that is installed on this machine (home) or on the node that runs the"
              + " job (host). The default is $MOSEY_SYSTEM, or the tune system.");

  private static final String VARIABLE = "MOSEY_SYSTEM";

  private SystemOption() {}

  /** Adds the option to a request. The variable applies only to jobs that can use a snapshot. */
  public static void describe(
      JsonValue.Members body, CommandContext context, boolean usesVariable) {
    boolean isExplicit = context.arguments().has(SYSTEM);
    String value =
        isExplicit ? context.arguments().text(SYSTEM) : context.caller().variable(VARIABLE);
    if (!isExplicit && (!usesVariable || value == null || value.isEmpty())) {
      return;
    }
    if (!value.equals("home") && !value.equals("host")) {
      throw Failure.usage(
          "invalid value '"
              + value
              + "' for "
              + (isExplicit ? "--system" : VARIABLE)
              + ": expected home or host",
          /* hint= */ null);
    }
    JsonValue.Members options = new JsonValue.Members().put(JobOptions.SYSTEM, value);
    options.entries().putAll(body.get("options").members());
    body.put("options", options);
  }
}
