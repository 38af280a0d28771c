package dev.mosey.protocol.option;

import java.util.List;

/** Renders the output of {@code --help}. */
public final class Help {
  /** The default exit statuses, for commands that define none. */
  public static final List<String> USUAL_EXITS =
      List.of(
          "0:success", "1:request refused or not found", "2:usage error", "3:no node is reachable");

  private static final int INDENT = 2;
  private static final int DESCRIPTION_COLUMN = 28;
  private static final int WIDTH_MAX = 100;

  /** Longer lists of examples are split, so that the first options stay on the first screen. */
  private static final int OPENING_EXAMPLES_MAX = 5;

  private final StringBuilder text = new StringBuilder();
  private final int width;

  private Help(int width) {
    this.width = Math.min(width, WIDTH_MAX);
  }

  /** Renders the help of a tool or subcommand for a terminal of this width. */
  public static String of(Command<?> tool, Command<?> command, int width) {
    Help help = new Help(width);
    help.write(tool, command);
    return help.text.toString();
  }

  /**
   * Returns the output for {@code --help} or {@code --version}, or null if neither was given.
   *
   * @param width the terminal width, in columns
   */
  public static String asked(Parsed<?> parsed, int width) {
    if (parsed.has(Common.HELP)) {
      return of(parsed.tool(), parsed.command(), width);
    }
    String version = Help.class.getPackage().getImplementationVersion();
    return parsed.has(Common.VERSION)
        ? parsed.tool().name()
            + " of Mosey "
            + (version == null ? "(not packaged)" : version)
            + "\n"
        : null;
  }

  /** Returns a usage line, such as {@code mosq submit [OPTION...] COMMAND [ARG...]}. */
  public static String synopsis(Command<?> tool, Command<?> command) {
    StringBuilder line = new StringBuilder(tool.name());
    if (command.name().equals(tool.name()) && !tool.verbs().isEmpty()) {
      return line
          + (tool.action() == null ? " SUBCOMMAND" : " [SUBCOMMAND]")
          + " [OPTION...] [ARGUMENT...]";
    }
    if (!command.name().equals(tool.name())) {
      line.append(' ').append(command.name());
    }
    line.append(" [OPTION...]");
    for (Operand operand : command.operands()) {
      line.append(' ').append(operand.synopsis());
    }
    return line.toString();
  }

  private void write(Command<?> tool, Command<?> command) {
    writeParagraph("usage: " + synopsis(tool, command), 0);
    text.append('\n');
    writeParagraph(command.summary() + (command.summary().endsWith(".") ? "" : "."), 0);
    if (!command.aliases().isEmpty()) {
      writeParagraph("Aliases: " + String.join(", ", command.aliases()) + ".", 0);
    }
    List<String> examples = command.examples();
    int openingCount =
        examples.size() > OPENING_EXAMPLES_MAX ? OPENING_EXAMPLES_MAX - 1 : examples.size();
    writeExamples("Examples", examples.subList(0, openingCount));
    writeSubcommands(command);
    command.optionGroups().forEach(group -> writeOptions(group.title(), group.members()));
    if (!command.operands().isEmpty()) {
      writeHeading("Arguments");
      command.operands().forEach(operand -> writeItem(operand.label(), operand.help()));
    }
    writeOptions("Options", Group.ungrouped(command.options(), command.optionGroups()));
    writeDetails(command.details());
    writeOptions("Global options", tool.common(command));
    writeHeading("Exit status");
    for (String exit : command.exits().isEmpty() ? USUAL_EXITS : command.exits()) {
      int colon = exit.indexOf(':');
      writeItem(exit.substring(0, colon), exit.substring(colon + 1));
    }
    writeExamples("More examples", examples.subList(openingCount, examples.size()));
  }

  private void writeExamples(String title, List<String> lines) {
    if (!lines.isEmpty()) {
      writeHeading(title);
      lines.forEach(line -> text.append("  ").append(line).append('\n'));
    }
  }

  private void writeDetails(List<String> paragraphs) {
    for (int i = 0; i < paragraphs.size(); i++) {
      text.append(i == 0 ? "\nDescription:\n" : "\n");
      writeParagraph(paragraphs.get(i), INDENT);
    }
  }

  private <R> void writeSubcommands(Command<R> command) {
    command.verbGroups().forEach(group -> writeSubcommands(group.title(), group.members()));
    writeSubcommands("Subcommands", Group.ungrouped(command.verbs(), command.verbGroups()));
  }

  private <R> void writeSubcommands(String title, List<Command<R>> subcommands) {
    if (!subcommands.isEmpty()) {
      writeHeading(title);
      subcommands.forEach(
          subcommand -> writeItem(String.join(", ", subcommand.names()), subcommand.summary()));
    }
  }

  private void writeOptions(String title, List<Option> options) {
    if (options.isEmpty()) {
      return;
    }
    writeHeading(title);
    for (Option option : options) {
      writeItem(names(option), option.help());
    }
  }

  /** Formats an option's names and value, such as {@code -p, --priority N}. */
  public static String names(Option option) {
    String names = String.join(", ", option.names());
    if (option.isFlag()) {
      return names;
    }
    return names + (option.isValueOptional() ? "" : " ") + option.label();
  }

  private void writeHeading(String title) {
    text.append('\n').append(title).append(":\n");
  }

  private void writeItem(String term, String description) {
    text.append(" ".repeat(INDENT)).append(term);
    int column = INDENT + term.length();
    if (column >= DESCRIPTION_COLUMN - 1) {
      text.append('\n');
      column = 0;
    }
    text.append(" ".repeat(DESCRIPTION_COLUMN - column));
    wrap(description, DESCRIPTION_COLUMN, DESCRIPTION_COLUMN);
  }

  private void writeParagraph(String line, int indent) {
    text.append(" ".repeat(indent));
    wrap(line, indent, indent);
  }

  private void wrap(String line, int startColumn, int indent) {
    int column = startColumn;
    boolean atLineStart = true;
    for (String word : line.split(" ")) {
      if (!atLineStart && column + 1 + word.length() > width) {
        text.append('\n').append(" ".repeat(indent));
        column = indent;
        atLineStart = true;
      }
      if (!atLineStart) {
        text.append(' ');
        column++;
      }
      text.append(word);
      column += word.length();
      atLineStart = false;
    }
    text.append('\n');
  }
}
