package dev.mosey.tools.output;

import dev.mosey.tools.caller.Caller;
import java.util.ArrayList;
import java.util.List;

/**
 * Prints a table that fits the terminal by first narrowing the last column and then folding rows.
 * In a pipe, each row is one complete line and no cell is empty, so {@code awk} can count rows and
 * fields.
 */
public final class Table {
  private static final int LAST_COLUMN_WIDTH_MIN = 8;
  private static final String FOLD_INDENT = "    ";
  private static final String ANSI_RESET = "\033[0m";

  private final List<String> headers = new ArrayList<>();
  private final List<Boolean> rightAligned = new ArrayList<>();
  private final List<List<String>> rows = new ArrayList<>();
  private boolean wrapsLastColumn;

  public Table column(String header) {
    headers.add(header);
    rightAligned.add(false);
    return this;
  }

  /** Adds a right-aligned column. */
  public Table numericColumn(String header) {
    headers.add(header);
    rightAligned.add(true);
    return this;
  }

  /** Wraps the last column instead of truncating it. */
  public Table wrapLastColumn() {
    wrapsLastColumn = true;
    return this;
  }

  /** Adds a row with one cell per column. Null and empty cells are printed as {@code -}. */
  public Table row(List<String> cells) {
    List<String> row = new ArrayList<>();
    for (String cell : cells) {
      row.add(cell == null || cell.isEmpty() ? "-" : printable(cell));
    }
    rows.add(row);
    return this;
  }

  public boolean isEmpty() {
    return rows.isEmpty();
  }

  /**
   * Prints the table to the caller's standard output.
   *
   * @return true if any cell was truncated
   */
  public boolean print(Caller caller) {
    int[] widths = new int[headers.size()];
    for (int i = 0; i < widths.length; i++) {
      widths[i] = headers.get(i).length();
      for (List<String> row : rows) {
        widths[i] = Math.max(widths[i], length(row.get(i)));
      }
    }
    int availableWidth = caller.lineWidth();
    int gap = totalWidth(widths, 2) > availableWidth ? 1 : 2;
    boolean[] folds = fold(widths, gap, availableWidth);
    StringBuilder text = new StringBuilder();
    appendRow(text, headers, widths, folds, gap, /* useColour= */ false);
    for (List<String> row : rows) {
      appendRow(text, row, widths, folds, gap, caller.usesColour());
    }
    caller.out().print(text);
    int lastColumn = widths.length - 1;
    return !wrapsLastColumn
        && rows.stream().anyMatch(row -> length(row.get(lastColumn)) > widths[lastColumn]);
  }

  /** Returns which columns start a new line, and narrows the last column to the remaining width. */
  private static boolean[] fold(int[] widths, int gap, int availableWidth) {
    boolean[] folds = new boolean[widths.length];
    int lastColumn = widths.length - 1;
    int usedWidth = widths[0];
    for (int i = 1; i < widths.length; i++) {
      int minWidth = i == lastColumn ? Math.min(widths[i], LAST_COLUMN_WIDTH_MIN) : widths[i];
      folds[i] = usedWidth + gap + minWidth > availableWidth;
      usedWidth = (folds[i] ? FOLD_INDENT.length() : usedWidth + gap) + widths[i];
    }
    widths[lastColumn] =
        Math.max(
            Math.min(widths[lastColumn], LAST_COLUMN_WIDTH_MIN),
            widths[lastColumn] - Math.max(0, usedWidth - availableWidth));
    return folds;
  }

  private static int totalWidth(int[] widths, int gap) {
    int total = gap * (widths.length - 1);
    for (int width : widths) {
      total += width;
    }
    return total;
  }

  private void appendRow(
      StringBuilder text,
      List<String> cells,
      int[] widths,
      boolean[] folds,
      int gap,
      boolean useColour) {
    int position = 0;
    for (int i = 0; i < widths.length; i++) {
      boolean endsLine = i == widths.length - 1 || folds[i + 1];
      position = folds[i] ? FOLD_INDENT.length() : position;
      if (wrapsLastColumn && i == widths.length - 1 && length(cells.get(i)) > widths[i]) {
        text.append(folds[i] ? "\n" + FOLD_INDENT : "");
        text.append(wrap(cells.get(i), widths[i], "\n" + " ".repeat(position))).append('\n');
        return;
      }
      position += widths[i] + gap;
      String cell = truncate(cells.get(i), widths[i]);
      String padding = " ".repeat(widths[i] - length(cell));
      if (folds[i]) {
        text.append('\n').append(FOLD_INDENT);
      }
      if (rightAligned.get(i)) {
        text.append(padding);
      }
      String colour = useColour ? colour(cell) : null;
      text.append(colour == null ? cell : colour + cell + ANSI_RESET);
      if (!endsLine) {
        text.append(rightAligned.get(i) ? "" : padding).append(" ".repeat(gap));
      }
    }
    text.append('\n');
  }

  /** Wraps text to the given width, breaking at spaces where possible. */
  public static String wrap(String cell, int width, String lineEnd) {
    StringBuilder text = new StringBuilder();
    String rest = cell;
    while (length(rest) > width) {
      int limit = rest.offsetByCodePoints(0, width);
      int lastSpace = rest.lastIndexOf(' ', limit);
      int end = lastSpace > 0 ? lastSpace : limit;
      text.append(rest, 0, end).append(lineEnd);
      rest = rest.substring(lastSpace > 0 ? end + 1 : end);
    }
    return text.append(rest).toString();
  }

  private static String colour(String cell) {
    return switch (cell) {
      case "RUN", "running", "up", "done" -> "\033[32m";
      case "failed", "lost", "away", "unknown" -> "\033[31m";
      case "moving",
          "starting",
          "joining",
          "leaving",
          "draining",
          "unhealthy",
          "drained",
          "blocked",
          "full",
          "in-use",
          "off-hours",
          "busy" ->
          "\033[33m";
      default -> null;
    };
  }

  private static String truncate(String cell, int width) {
    return length(cell) <= width
        ? cell
        : cell.substring(0, cell.offsetByCodePoints(0, width - 1)) + "~";
  }

  private static int length(String cell) {
    return cell.codePointCount(0, cell.length());
  }

  /** Replaces tabs and newlines with spaces, and other control characters with question marks. */
  public static String printable(String text) {
    StringBuilder sanitized = null;
    for (int i = 0; i < text.length(); i++) {
      if (Character.isISOControl(text.charAt(i))) {
        sanitized = sanitized == null ? new StringBuilder(text) : sanitized;
        sanitized.setCharAt(i, text.charAt(i) == '\n' || text.charAt(i) == '\t' ? ' ' : '?');
      }
    }
    return sanitized == null ? text : sanitized.toString();
  }
}
