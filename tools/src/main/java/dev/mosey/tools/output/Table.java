package dev.mosey.tools.output;

import dev.mosey.tools.Caller;
import java.util.ArrayList;
import java.util.List;

/**
 * Prints a table that fits the terminal by first narrowing the last column and then folding rows.
 * In a pipe, each row is one complete line and no cell is empty, so {@code awk} can count rows and
 * fields.
 */
public final class Table {
  private static final int LAST_LEAST = 8;
  private static final String FOLD_INDENT = "    ";
  private static final String RESET = "\033[0m";

  private final List<String> heads = new ArrayList<>();
  private final List<Boolean> right = new ArrayList<>();
  private final List<List<String>> rows = new ArrayList<>();
  private boolean whole;

  public Table column(String head) {
    heads.add(head);
    right.add(false);
    return this;
  }

  /** Adds a right-aligned column. */
  public Table number(String head) {
    heads.add(head);
    right.add(true);
    return this;
  }

  /** Wraps the last column instead of truncating it. */
  public Table whole() {
    whole = true;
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
    int[] widths = new int[heads.size()];
    for (int i = 0; i < widths.length; i++) {
      widths[i] = heads.get(i).length();
      for (List<String> row : rows) {
        widths[i] = Math.max(widths[i], length(row.get(i)));
      }
    }
    int available = caller.width();
    int gap = total(widths, 2) > available ? 1 : 2;
    boolean[] folds = fold(widths, gap, available);
    StringBuilder text = new StringBuilder();
    line(text, heads, widths, folds, gap, false);
    for (List<String> row : rows) {
      line(text, row, widths, folds, gap, caller.colours());
    }
    caller.out().print(text);
    int last = widths.length - 1;
    return !whole && rows.stream().anyMatch(row -> length(row.get(last)) > widths[last]);
  }

  /** Returns which columns start a new line, and narrows the last column to the remaining width. */
  private static boolean[] fold(int[] widths, int gap, int available) {
    boolean[] folds = new boolean[widths.length];
    int last = widths.length - 1;
    int used = widths[0];
    for (int i = 1; i < widths.length; i++) {
      int least = i == last ? Math.min(widths[i], LAST_LEAST) : widths[i];
      folds[i] = used + gap + least > available;
      used = (folds[i] ? FOLD_INDENT.length() : used + gap) + widths[i];
    }
    widths[last] =
        Math.max(Math.min(widths[last], LAST_LEAST), widths[last] - Math.max(0, used - available));
    return folds;
  }

  private static int total(int[] widths, int gap) {
    int total = gap * (widths.length - 1);
    for (int width : widths) {
      total += width;
    }
    return total;
  }

  private void line(
      StringBuilder text,
      List<String> cells,
      int[] widths,
      boolean[] folds,
      int gap,
      boolean colours) {
    int at = 0;
    for (int i = 0; i < widths.length; i++) {
      boolean ends = i == widths.length - 1 || folds[i + 1];
      at = folds[i] ? FOLD_INDENT.length() : at;
      if (whole && i == widths.length - 1 && length(cells.get(i)) > widths[i]) {
        text.append(folds[i] ? "\n" + FOLD_INDENT : "");
        text.append(wrapped(cells.get(i), widths[i], "\n" + " ".repeat(at))).append('\n');
        return;
      }
      at += widths[i] + gap;
      String cell = cut(cells.get(i), widths[i]);
      String padding = " ".repeat(widths[i] - length(cell));
      if (folds[i]) {
        text.append('\n').append(FOLD_INDENT);
      }
      if (right.get(i)) {
        text.append(padding);
      }
      String colour = colours ? colour(cell) : null;
      text.append(colour == null ? cell : colour + cell + RESET);
      if (!ends) {
        text.append(right.get(i) ? "" : padding).append(" ".repeat(gap));
      }
    }
    text.append('\n');
  }

  /** Wraps text to the given width, breaking at spaces where possible. */
  private static String wrapped(String cell, int width, String lineEnd) {
    StringBuilder text = new StringBuilder();
    String rest = cell;
    while (length(rest) > width) {
      int most = rest.offsetByCodePoints(0, width);
      int blank = rest.lastIndexOf(' ', most);
      int end = blank > 0 ? blank : most;
      text.append(rest, 0, end).append(lineEnd);
      rest = rest.substring(blank > 0 ? end + 1 : end);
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
          "blocked",
          "full",
          "in-use",
          "off-hours",
          "busy" ->
          "\033[33m";
      default -> null;
    };
  }

  private static String cut(String cell, int width) {
    return length(cell) <= width
        ? cell
        : cell.substring(0, cell.offsetByCodePoints(0, width - 1)) + "~";
  }

  private static int length(String cell) {
    return cell.codePointCount(0, cell.length());
  }

  /** Replaces tabs and newlines with spaces, and other control characters with question marks. */
  public static String printable(String text) {
    StringBuilder kept = null;
    for (int i = 0; i < text.length(); i++) {
      if (Character.isISOControl(text.charAt(i))) {
        kept = kept == null ? new StringBuilder(text) : kept;
        kept.setCharAt(i, text.charAt(i) == '\n' || text.charAt(i) == '\t' ? ' ' : '?');
      }
    }
    return kept == null ? text : kept.toString();
  }
}
