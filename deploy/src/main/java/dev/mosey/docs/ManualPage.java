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
    line(".TH " + tool.name().toUpperCase(Locale.ROOT) + " 1 \"\" \"Mosey\" \"Mosey\"");
    line(".SH NAME");
    line(text(String.join(", ", tool.names())) + " \\- " + text(tool.summary()));
    line(".SH SYNOPSIS");
    synopsis(tool);
    tool.verbs().forEach(this::synopsis);
    line(".SH DESCRIPTION");
    line(text(tool.summary()) + ".");
    paragraphs(tool);
    if (!tool.operands().isEmpty() || !tool.options().isEmpty()) {
      line(".SH OPTIONS");
    }
    arguments(tool);
    ownOptions(tool);
    if (!tool.verbs().isEmpty()) {
      line(".SH SUBCOMMANDS");
      tool.verbs().forEach(this::verb);
    }
    if (!tool.common().isEmpty()) {
      line(".SH GLOBAL OPTIONS");
      options(tool.common(tool));
    }
    line(".SH EXIT STATUS");
    exits(tool);
    if (tool.common().contains(Common.NODE)) {
      environment();
    }
    line(".SH EXAMPLES");
    examples(tool);
    line(".SH SEE ALSO");
    line(String.join(", ", others()));
  }

  private List<String> others() {
    return GenerateDocs.programs().stream()
        .map(Command::name)
        .filter(name -> !name.equals(tool.name()))
        .map(name -> name + "(1)")
        .toList();
  }

  private void synopsis(Command<?> command) {
    line(".PP");
    line(".B " + text(Help.synopsis(tool, command)));
  }

  private void paragraphs(Command<?> command) {
    for (String paragraph : command.details()) {
      line(".PP");
      line(text(paragraph));
    }
  }

  private void arguments(Command<?> command) {
    command.operands().forEach(operand -> item(operand.label(), operand.help()));
  }

  private void ownOptions(Command<?> command) {
    options(Group.ungrouped(command.options(), command.optionGroups()));
    for (Group<Option> group : command.optionGroups()) {
      line(".PP");
      line(text(group.title()) + ":");
      options(group.members());
    }
  }

  private void options(List<Option> options) {
    options.forEach(this::option);
  }

  private void option(Option option) {
    item(Help.names(option), option.help());
  }

  private void verb(Command<?> verb) {
    String also = verb.aliases().isEmpty() ? "" : ", " + String.join(", ", verb.aliases());
    line(".SS " + text(verb.name() + also));
    line(text(verb.summary()) + ".");
    if (!verb.hiddenAliases().isEmpty()) {
      line("MOSIX name: " + text(String.join(", ", verb.hiddenAliases())) + ".");
    }
    paragraphs(verb);
    arguments(verb);
    ownOptions(verb);
    if (!verb.exits().isEmpty()) {
      line(".PP");
      line("Exit status:");
      exits(verb);
    }
    examples(verb);
  }

  private void exits(Command<?> command) {
    for (String exit : command.exits().isEmpty() ? Help.USUAL_EXITS : command.exits()) {
      int colon = exit.indexOf(':');
      item(exit.substring(0, colon), exit.substring(colon + 1));
    }
  }

  private void environment() {
    line(".SH ENVIRONMENT");
    item("MOSEY_NODE", "The node to connect to, or a comma-separated list to try in order.");
    item("MOSEY_KEY_DIR", "The directory that holds the cluster key.");
    item("MOSEY_TOKEN", "The access token to use instead of the one in the key directory.");
    item("MOSEY_FORMAT", "The output format: table, wide, json or quiet.");
    item("MOSEY_TIMEOUT", "The timeout for a request, in seconds (default: 30).");
    item("NO_COLOR", "Disables colored output.");
    item(
        "COLUMNS",
        "The width of tables on a terminal (default: 80). In a pipe, each row is one line.");
  }

  private void examples(Command<?> command) {
    if (command.examples().isEmpty()) {
      return;
    }
    line(".PP");
    line(".nf");
    command.examples().forEach(example -> line(text(example)));
    line(".fi");
  }

  private void item(String label, String help) {
    line(".TP");
    line(".B " + text(label));
    line(text(help));
  }

  private void line(String line) {
    page.append(line).append('\n');
  }

  /** Escapes text so that roff prints it literally. */
  static String text(String plain) {
    String escaped =
        plain
            .replace("\\", "\\e")
            .replace("-", "\\-")
            .replace("'", "\\(aq")
            .replace("^", "\\(ha")
            .replace("~", "\\(ti");
    return escaped.startsWith(".") ? "\\&" + escaped : escaped;
  }
}
