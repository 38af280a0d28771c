package dev.mosey.docs;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Common;
import dev.mosey.protocol.option.Group;
import dev.mosey.protocol.option.Help;
import dev.mosey.protocol.option.Option;
import java.util.List;
import java.util.Locale;

/** Renders a command's manual page in roff, using the man(7) macros. */
final class ManualPage {
  private final StringBuilder page = new StringBuilder();
  private final Command<?> tool;

  private ManualPage(Command<?> tool) {
    this.tool = tool;
  }

  /** Returns the roff source of the command's page. */
  static String of(Command<?> tool) {
    ManualPage manual = new ManualPage(tool);
    manual.write();
    return manual.page.toString();
  }

  private void write() {
    writeLine(".TH " + tool.name().toUpperCase(Locale.ROOT) + " 1 \"\" \"Mosey\" \"Mosey\"");
    writeLine(".SH NAME");
    writeLine(escape(String.join(", ", tool.names())) + " \\- " + escape(tool.summary()));
    writeLine(".SH SYNOPSIS");
    writeSynopsis(tool);
    tool.verbs().forEach(this::writeSynopsis);
    writeLine(".SH DESCRIPTION");
    writeLine(escape(tool.summary()) + ".");
    writeDetails(tool);
    if (!tool.operands().isEmpty() || !tool.options().isEmpty()) {
      writeLine(".SH OPTIONS");
    }
    writeOperands(tool);
    writeOptionGroups(tool);
    if (!tool.verbs().isEmpty()) {
      writeLine(".SH SUBCOMMANDS");
      tool.verbs().forEach(this::writeSubcommand);
    }
    if (!tool.common().isEmpty()) {
      writeLine(".SH GLOBAL OPTIONS");
      writeOptions(tool.common(tool));
    }
    writeLine(".SH EXIT STATUS");
    writeExitStatuses(tool);
    if (tool.common().contains(Common.NODE)) {
      writeEnvironment();
    }
    writeLine(".SH EXAMPLES");
    writeExamples(tool);
    writeLine(".SH SEE ALSO");
    writeLine(String.join(", ", seeAlso()));
  }

  private List<String> seeAlso() {
    return GenerateDocs.programs().stream()
        .map(Command::name)
        .filter(name -> !name.equals(tool.name()))
        .map(name -> name + "(1)")
        .toList();
  }

  private void writeSynopsis(Command<?> command) {
    writeLine(".PP");
    writeLine(".B " + escape(Help.synopsis(tool, command)));
  }

  private void writeDetails(Command<?> command) {
    for (String paragraph : command.details()) {
      writeLine(".PP");
      writeLine(escape(paragraph));
    }
  }

  private void writeOperands(Command<?> command) {
    command.operands().forEach(operand -> writeItem(operand.label(), operand.help()));
  }

  private void writeOptionGroups(Command<?> command) {
    writeOptions(Group.ungrouped(command.options(), command.optionGroups()));
    for (Group<Option> group : command.optionGroups()) {
      writeLine(".PP");
      writeLine(escape(group.title()) + ":");
      writeOptions(group.members());
    }
  }

  private void writeOptions(List<Option> options) {
    options.forEach(this::writeOption);
  }

  private void writeOption(Option option) {
    writeItem(Help.names(option), option.help());
  }

  private void writeSubcommand(Command<?> subcommand) {
    String aliases =
        subcommand.aliases().isEmpty() ? "" : ", " + String.join(", ", subcommand.aliases());
    writeLine(".SS " + escape(subcommand.name() + aliases));
    writeLine(escape(subcommand.summary()) + ".");
    if (!subcommand.hiddenAliases().isEmpty()) {
      writeLine("MOSIX name: " + escape(String.join(", ", subcommand.hiddenAliases())) + ".");
    }
    writeDetails(subcommand);
    writeOperands(subcommand);
    writeOptionGroups(subcommand);
    if (!subcommand.exits().isEmpty()) {
      writeLine(".PP");
      writeLine("Exit status:");
      writeExitStatuses(subcommand);
    }
    writeExamples(subcommand);
  }

  private void writeExitStatuses(Command<?> command) {
    for (String exit : command.exits().isEmpty() ? Help.USUAL_EXITS : command.exits()) {
      int colon = exit.indexOf(':');
      writeItem(exit.substring(0, colon), exit.substring(colon + 1));
    }
  }

  private void writeEnvironment() {
    writeLine(".SH ENVIRONMENT");
    writeItem("MOSEY_NODE", "The node to connect to, or a comma-separated list to try in order.");
    writeItem("MOSEY_KEY_DIR", "The directory that holds the cluster key.");
    writeItem("MOSEY_TOKEN", "The access token to use instead of the one in the key directory.");
    writeItem("MOSEY_FORMAT", "The output format: table, wide, json or quiet.");
    writeItem("MOSEY_TIMEOUT", "The timeout for a request, in seconds (default: 30).");
    writeItem("NO_COLOR", "Disables colored output.");
    writeItem(
        "COLUMNS",
        "The width of tables on a terminal (default: 80). In a pipe, each row is one line.");
  }

  private void writeExamples(Command<?> command) {
    if (command.examples().isEmpty()) {
      return;
    }
    writeLine(".PP");
    writeLine(".nf");
    command.examples().forEach(example -> writeLine(escape(example)));
    writeLine(".fi");
  }

  private void writeItem(String label, String help) {
    writeLine(".TP");
    writeLine(".B " + escape(label));
    writeLine(escape(help));
  }

  private void writeLine(String line) {
    page.append(line).append('\n');
  }

  /** Escapes text so that roff prints it literally. */
  static String escape(String text) {
    String escaped =
        text.replace("\\", "\\e")
            .replace("-", "\\-")
            .replace("'", "\\(aq")
            .replace("^", "\\(ha")
            .replace("~", "\\(ti");
    return escaped.startsWith(".") ? "\\&" + escaped : escaped;
  }
}
