package dev.mosey.tools.slurm.option;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Common;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Help;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.slurm.option.SlurmOption.Support;
import java.util.ArrayList;
import java.util.List;
import java.util.function.ToIntBiFunction;

/** Builds a Slurm-compatible command, with its help and manual page, from an option table. */
public final class SlurmCommand {
  /** Workflow tools look for "slurm" in the version output. */
  public static final String VERSION = "slurm 22.05.8 (Mosey)";

  private static final String COMMON_HELP =
      "Long options may be abbreviated, and unknown options are rejected. Set"
          + " MOSEY_NODE to choose the node to connect to, and MOSEY_KEY_DIR to choose the cluster"
          + " key. See docs/users/for-slurm-users.md for other differences from Slurm.";

  private SlurmCommand() {}

  /**
   * Defines a command that handles help, version and notices before calling the action. Mosey's own
   * parser passes every argument through as an operand.
   *
   * @param details the opening paragraphs of the description
   */
  public static Command<CommandContext> of(
      OptionTable table,
      String summary,
      ToIntBiFunction<CommandContext, OptionValues> action,
      String... details) {
    List<String> paragraphs = new ArrayList<>(List.of(details));
    addList(paragraphs, "Accepted, because Mosey already complies: ", table, Support.SATISFIED);
    addList(paragraphs, "Ignored with a notice: ", table, Support.IGNORED);
    addList(paragraphs, "Rejected: ", table, Support.REJECTED);
    paragraphs.add(COMMON_HELP);
    List<Option> documented = new ArrayList<>();
    for (SlurmOption option : table.options()) {
      if (option.support() == Support.IMPLEMENTED && !option.syntax().help().isEmpty()) {
        documented.add(withVariablesInHelp(option));
      }
    }
    return CommandContext.command(table.command(), summary)
        .common(List.of(Common.HELP, Common.VERSION))
        .operands(Operand.any("ARG", Values.ANY, "Accepted and ignored."))
        .takesWithDash(argument -> true)
        .options(documented.toArray(new Option[0]))
        .details(paragraphs.toArray(new String[0]))
        .does(context -> run(context, table, action));
  }

  private static Option withVariablesInHelp(SlurmOption option) {
    Option syntax = option.syntax();
    if (option.variables().isEmpty()) {
      return syntax;
    }
    String help = syntax.help() + " Variable: " + String.join(", ", option.variables()) + ".";
    return new Option(syntax.names(), syntax.label(), help, syntax.repeats(), syntax.values());
  }

  private static void addList(
      List<String> paragraphs, String heading, OptionTable table, Support support) {
    List<String> names = new ArrayList<>();
    for (SlurmOption option : table.options()) {
      if (option.support() == support) {
        String variables = String.join(", ", option.variables());
        names.add(variables.isEmpty() ? option.name() : option.name() + " (" + variables + ")");
      }
    }
    if (!names.isEmpty()) {
      names.sort(String.CASE_INSENSITIVE_ORDER);
      paragraphs.add(heading + String.join(", ", names) + ".");
    }
  }

  private static int run(
      CommandContext context,
      OptionTable table,
      ToIntBiFunction<CommandContext, OptionValues> action) {
    OptionValues values =
        table.parse(context.arguments().operands(), context.caller().environment());
    if (values.has("version")) {
      context.out().println(VERSION);
      return 0;
    }
    if (values.has("help")) {
      Command<CommandContext> tool = context.arguments().tool();
      context.out().print(Help.of(tool, tool, context.caller().columns()));
      return 0;
    }
    context.printNoteIfAny(values.notice());
    NumericIds ids = new NumericIds(context);
    context.setMessageFilter(ids);
    try {
      return action.applyAsInt(context, values);
    } catch (Failure failure) {
      throw ids.translate(failure);
    }
  }
}
