package dev.mosey.tools.command;

import dev.mosey.tools.output.OutputFormat;
import dev.mosey.tools.output.Table;

/** One line on standard error that is redrawn in place, if that is a terminal. */
public final class ProgressLine {
  private final CommandContext context;
  private int length;

  public ProgressLine(CommandContext context) {
    this.context = context;
  }

  /** Returns false if nothing must be drawn. */
  public boolean isVisible() {
    return context.caller().terminal().err() && context.format() != OutputFormat.JSON;
  }

  /** Replaces the line. */
  public void draw(String line) {
    String fullLine = Table.printable(line);
    String text =
        fullLine.substring(0, Math.min(fullLine.length(), context.caller().columns() - 1));
    context.caller().err().print("\r" + text + " ".repeat(Math.max(0, length - text.length())));
    context.caller().err().flush();
    length = text.length();
  }

  /** Removes the line, so that other output can follow. */
  public void clear() {
    if (length > 0) {
      context.caller().err().print("\r" + " ".repeat(length) + "\r");
      context.caller().err().flush();
      length = 0;
    }
  }
}
