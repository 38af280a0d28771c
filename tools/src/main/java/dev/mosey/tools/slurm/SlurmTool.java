package dev.mosey.tools.slurm;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Common;
import dev.mosey.protocol.option.Help;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Parsed;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.slurm.option.SlurmArguments;
import java.util.List;
import java.util.Map;
import java.util.function.ToIntBiFunction;

/** Shared support for the Slurm-compatible commands: argument parsing, help and version output. */
final class SlurmTool {
  /** The last paragraph of each command's help. */
  static final String COMMON_HELP =
      "Long options may be abbreviated, and unknown options are rejected. Set"
          + " MOSEY_NODE to choose the node to connect to, and MOSEY_KEY_DIR to choose the cluster"
          + " key. See docs/for-slurm-users.md for other differences from Slurm.";

  private SlurmTool() {}

  /** Defines a command whose arguments are parsed by Slurm's rules. */
  static Command<CommandContext> of(
      String name,
      String summary,
      SlurmArguments parser,
      ToIntBiFunction<CommandContext, SlurmArguments.Result> action) {
    return baseCommand(name, summary).does(context -> run(context, parser, action));
  }

  /**
   * Defines a command that parses its own arguments. Every argument reaches the action as an
   * operand, so options and operands that are added to the command only appear in the help.
   */
  static Command<CommandContext> baseCommand(String name, String summary) {
    return CommandContext.command(name, summary)
        .common(List.of(Common.HELP, Common.VERSION))
        .operands(Operand.any("ARG", Values.ANY, "Accepted and ignored."))
        .takesWithDash(argument -> true);
  }

  private static int run(
      CommandContext context,
      SlurmArguments parser,
      ToIntBiFunction<CommandContext, SlurmArguments.Result> action) {
    SlurmArguments.Result arguments = parser.parse(context.arguments().operands());
    return handleHelpOrVersion(context, arguments) ? 0 : action.applyAsInt(context, arguments);
  }

  /** Prints the help or the version if requested, and returns true in that case. */
  static boolean handleHelpOrVersion(CommandContext context, SlurmArguments.Result arguments) {
    if (!arguments.has("help") && !arguments.has("usage") && !arguments.has("version")) {
      return false;
    }
    Command<CommandContext> tool = context.arguments().tool();
    // Workflow tools look for "slurm" in the version output.
    context
        .out()
        .print(
            arguments.has("version")
                ? "slurm 22.05.8 (Mosey)\n"
                : Help.asked(
                    new Parsed<>(tool, tool, Map.of(Common.HELP, List.of("")), List.of()),
                    context.caller().columns()));
    return true;
  }
}
