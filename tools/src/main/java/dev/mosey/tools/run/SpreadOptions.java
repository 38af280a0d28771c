package dev.mosey.tools.run;

import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Parsed;
import dev.mosey.tools.command.CommandContext;
import java.util.Set;
import org.jspecify.annotations.NullMarked;

/**
 * Handles {@code mosrun --spread} in the JVM. The native front ({@code spread.c}) starts a valid
 * command itself, so this class sees only mistakes, and the broker that such a command starts.
 */
@NullMarked
final class SpreadOptions {
  private static final int WORKERS_MAX = 4096;
  private static final Set<Option> ALLOWED =
      Set.of(
          RunOptions.SPREAD,
          RunOptions.PARALLEL,
          RunOptions.ON,
          RunOptions.AMONG,
          RunOptions.JOB,
          RunOptions.SHELL_COMMAND);

  private SpreadOptions() {}

  static int run(CommandContext context) {
    Parsed<CommandContext> arguments = context.arguments();
    if (context.caller().variable("MOSEY_SPREAD_BROKER") != null) {
      return new SlotBroker(context).run();
    }
    if (!arguments.tool().name().equals("mosrun")) {
      throw Failure.usage(
          arguments.tool().name() + " cannot spread a program", "use 'mosrun --spread'");
    }
    for (Option option : RunOptions.all()) {
      if (arguments.has(option) && !ALLOWED.contains(option)) {
        throw Failure.usage(
            "--spread cannot be combined with " + option.name(),
            "the program runs on this machine; to queue it, use 'mosq submit -- mosrun --spread"
                + " COMMAND'");
      }
    }
    arguments.number(RunOptions.PARALLEL, 1, WORKERS_MAX);
    if (arguments.operands().isEmpty() || arguments.operands().getFirst().isEmpty()) {
      throw Failure.usage(
          "no command was given",
          "give the command after the options, e.g. 'mosrun --spread make -j32'");
    }
    throw Failure.usage(
        "--spread cannot start this command",
        "give only -P, -r, -j, -J and -c, each as a separate word; Mosey must also have been built"
            + " with a C compiler");
  }
}
