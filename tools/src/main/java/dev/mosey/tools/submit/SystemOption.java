package dev.mosey.tools.submit;

import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Option;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonValue;

/**
 * The options {@code --system} and {@code --arch}, which {@code mosq submit} and {@code mosrun}
 * share.
 */
public final class SystemOption {
  public static final Option SYSTEM =
      Option.value(
          "--system",
          "WHOSE",
          "Use the software that is installed on this machine (home) or on the node that runs the"
              + " job (host). The default is $MOSEY_SYSTEM, or the tune system.");

  public static final Option ARCH =
      Option.value(
          "--arch",
          "LIST",
          "Run on nodes with these CPUs: x86_64, aarch64 or any. Another CPU than this machine's"
              + " implies --system host. The default is $MOSEY_ARCH, or this machine's.");

  private static final String VARIABLE = "MOSEY_SYSTEM";

  private SystemOption() {}

  /** Adds the options to a request. The variables apply only to jobs that can use a snapshot. */
  public static void describe(
      JsonValue.Members body, CommandContext context, boolean usesVariable) {
    String architectures =
        context.arguments().has(ARCH) || !usesVariable
            ? context.arguments().text(ARCH)
            : context.caller().variable("MOSEY_ARCH");
    if (architectures != null && (!architectures.isEmpty() || context.arguments().has(ARCH))) {
      add(body, JobOptions.ARCH, architectures);
    }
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
    add(body, JobOptions.SYSTEM, value);
  }

  private static void add(JsonValue.Members body, String key, String value) {
    JsonValue.Members options = new JsonValue.Members().put(key, value);
    options.entries().putAll(body.get("options").members());
    body.put("options", options);
  }
}
