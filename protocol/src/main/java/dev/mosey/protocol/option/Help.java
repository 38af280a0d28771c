package dev.mosey.protocol.option;

import java.util.List;

/** Renders the output of {@code --help}. */
public final class Help {
  /** The default exit statuses, for commands that define none. */
  public static final List<String> USUAL_EXITS =
      List.of(
          "0:success", "1:request refused or not found", "2:usage error", "3:no node is reachable");

  private static final int INDENT = 2;
  private static final int COLUMN = 28;
  private static final int WIDTH_MOST = 100;

  /** Longer lists of examples are split, so that the first options stay on the first screen. */
  private static final int OPENING_EXAMPLES_MAX = 5;

  private final StringBuilder text = new StringBuilder();
  private final int width;

  private Help(int width) {
    this.width = Math.min(width, WIDTH_MOST);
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
    paragraph("usage: " + synopsis(tool, command), 0);
    text.append('\n');
    paragraph(command.summary() + (command.summary().endsWith(".") ? "" : "."), 0);
    if (!command.aliases().isEmpty()) {
      paragraph("Aliases: " + String.join(", ", command.aliases()) + ".", 0);
    }
    List<String> examples = command.examples();
    int opening =
        examples.size() > OPENING_EXAMPLES_MAX ? OPENING_EXAMPLES_MAX - 1 : examples.size();
    examples("Examples", examples.subList(0, opening));
    subcommands(command);
    command.optionGroups().forEach(group -> options(group.title(), group.members()));
    if (!command.operands().isEmpty()) {
      heading("Arguments");
      command.operands().forEach(operand -> item(operand.label(), operand.help()));
    }
    options("Options", Group.ungrouped(command.options(), command.optionGroups()));
    details(command.details());
    options("Global options", tool.common(command));
    heading("Exit status");
    for (String exit : command.exits().isEmpty() ? USUAL_EXITS : command.exits()) {
      int colon = exit.indexOf(':');
      item(exit.substring(0, colon), exit.substring(colon + 1));
    }
    examples("More examples", examples.subList(opening, examples.size()));
  }

  private void examples(String title, List<String> lines) {
    if (!lines.isEmpty()) {
      heading(title);
      lines.forEach(line -> text.append("  ").append(line).append('\n'));
    }
  }

  private void details(List<String> paragraphs) {
    for (int i = 0; i < paragraphs.size(); i++) {
      text.append(i == 0 ? "\nDescription:\n" : "\n");
      paragraph(paragraphs.get(i), INDENT);
    }
  }

  private <R> void subcommands(Command<R> command) {
    command.verbGroups().forEach(group -> subcommands(group.title(), group.members()));
    subcommands("Subcommands", Group.ungrouped(command.verbs(), command.verbGroups()));
  }

  private <R> void subcommands(String title, List<Command<R>> verbs) {
    if (!verbs.isEmpty()) {
      heading(title);
      verbs.forEach(verb -> item(String.join(", ", verb.names()), verb.summary()));
    }
  }

  private void options(String title, List<Option> options) {
    if (options.isEmpty()) {
      return;
    }
    heading(title);
    for (Option option : options) {
      item(names(option), option.help());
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

  private void heading(String title) {
    text.append('\n').append(title).append(":\n");
  }

  private void item(String left, String right) {
    text.append(" ".repeat(INDENT)).append(left);
    int used = INDENT + left.length();
    if (used >= COLUMN - 1) {
      text.append('\n');
      used = 0;
    }
    text.append(" ".repeat(COLUMN - used));
    wrap(right, COLUMN, COLUMN);
  }

  private void paragraph(String line, int indent) {
    text.append(" ".repeat(indent));
    wrap(line, indent, indent);
  }

  private void wrap(String line, int startsAt, int indent) {
    int column = startsAt;
    boolean first = true;
    for (String word : line.split(" ")) {
      if (!first && column + 1 + word.length() > width) {
        text.append('\n').append(" ".repeat(indent));
        column = indent;
        first = true;
      }
      if (!first) {
        text.append(' ');
        column++;
      }
      text.append(word);
      column += word.length();
      first = false;
    }
    text.append('\n');
  }
}
