package dev.mosey.tools.mon;

import dev.mosey.tools.output.Table;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jline.utils.WCWidth;

/**
 * The rendered contents of the screen.
 *
 * @param lines the lines from top to bottom; none is wider than the terminal
 */
record Screen(List<Line> lines) {
  Screen {
    lines = List.copyOf(lines);
  }

  /**
   * A run of text in one style.
   *
   * @param bar whether the text is part of a bar, made of # and ~
   */
  record Span(String text, Style style, boolean bar) {
    boolean isAscii() {
      return text.chars().allMatch(c -> c < 0x80);
    }

    private String dressed(Dress dress) {
      String shown = text;
      if (bar && dress.blocks()) {
        shown = text.replace('#', '\u2588').replace('~', '\u2592');
      } else if (!dress.blocks() && !isAscii()) {
        StringBuilder kept = new StringBuilder();
        text.codePoints()
            .forEach(c -> kept.append(c < 0x80 ? Character.toString(c) : "?".repeat(wide(c))));
        shown = kept.toString();
      }
      return style.dress(shown, dress.colours());
    }
  }

  /**
   * The display capabilities of a terminal.
   *
   * @param colours whether the 16 ANSI colours are available; otherwise only bold and reverse video
   * @param blocks whether block characters and other non-ASCII text can be shown
   */
  record Dress(boolean colours, boolean blocks) {}

  record Line(List<Span> spans) {
    Line {
      spans = List.copyOf(spans);
    }

    /** Returns the text without styles or trailing spaces. */
    String text() {
      StringBuilder text = new StringBuilder();
      spans.forEach(span -> text.append(span.text()));
      return text.toString().stripTrailing();
    }

    /** Returns the text with ANSI escape sequences for its styles. */
    String dressed(Dress dress) {
      return dressed(dress, 0);
    }

    private String dressed(Dress dress, int from) {
      StringBuilder text = new StringBuilder();
      spans.subList(from, spans.size()).forEach(span -> text.append(span.dressed(dress)));
      return text.toString();
    }
  }

  /** Returns the text of all lines without styles. */
  String text() {
    StringBuilder text = new StringBuilder();
    lines.forEach(line -> text.append(line.text()).append('\n'));
    return text.toString();
  }

  /**
   * Returns the terminal output that turns the previous screen into this one. Only changed lines
   * are written, from their first difference on. Cells are never cleared before being overwritten,
   * which avoids flicker.
   *
   * @param before the screen that the terminal shows, or null if unknown
   */
  String paint(Screen before, Dress dress) {
    StringBuilder out = new StringBuilder();
    if (before == null) {
      out.append("\033[2J");
    }
    for (int row = 0; row < lines.size(); row++) {
      Line now = lines.get(row);
      Line then = before == null || row >= before.lines.size() ? null : before.lines.get(row);
      if (!Objects.equals(now, then)) {
        int same = then == null ? 0 : common(then, now);
        int column = 1 + Writer.columns(now.spans.subList(0, same));
        out.append("\033[").append(row + 1).append(';').append(column).append("H\033[0m");
        out.append(now.dressed(dress, same));
        // Erase only if the line got shorter. On a full line, a terminal may erase the last cell
        // too.
        if (then != null && Writer.columns(now.spans) < Writer.columns(then.spans)) {
          out.append("\033[K");
        }
      }
    }
    return out.toString();
  }

  /**
   * Returns the number of identical leading spans. Stops at non-ASCII text, whose width varies
   * between terminals.
   */
  private static int common(Line then, Line now) {
    int most = Math.min(then.spans.size(), now.spans.size());
    int same = 0;
    while (same < most
        && now.spans.get(same).isAscii()
        && now.spans.get(same).equals(then.spans.get(same))) {
      same++;
    }
    return same;
  }

  private static int wide(int point) {
    return Math.max(0, WCWidth.wcwidth(point));
  }

  /** Builds a line from left to right, truncating it at the given width. */
  static final class Writer {
    private final int width;
    private final List<Span> spans = new ArrayList<>();
    private int used;

    Writer(int width) {
      this.width = width;
    }

    int left() {
      return width - used;
    }

    /** Appends as much of the text as fits. */
    Writer put(String text, Style style) {
      return put(text, style, false);
    }

    /** Appends a bar segment of # or ~ characters. */
    Writer bar(String text, Style style) {
      return put(text, style, true);
    }

    private Writer put(String text, Style style, boolean bar) {
      String kept = cut(Table.printable(text), left());
      if (!kept.isEmpty()) {
        spans.add(new Span(kept, style, bar));
        used += columns(kept);
      }
      return this;
    }

    Writer put(String text) {
      return put(text, Style.PLAIN);
    }

    /** Appends a table cell, truncated or padded to the given width, and a separating space. */
    Writer cell(String text, int columns, boolean right, Style style) {
      String printable = Table.printable(text == null || text.isEmpty() ? "-" : text);
      String shown = columns(printable) <= columns ? printable : cut(printable, columns - 1) + "~";
      String padding = " ".repeat(columns - columns(shown));
      if (right) {
        put(padding);
      }
      put(shown, style);
      return put(right ? " " : padding + " ");
    }

    /** Appends the spans of another builder. */
    Writer add(Writer other) {
      spans.addAll(other.spans);
      used += other.used;
      return this;
    }

    /** Appends text aligned to the right edge. */
    Writer right(String text, Style style) {
      return put(" ".repeat(Math.max(0, left() - columns(text)))).put(text, style);
    }

    /** Builds the line in a single style, padded to the full width. */
    Line all(Style style) {
      String text = new Line(spans).text();
      return new Line(List.of(new Span(text + " ".repeat(width - columns(text)), style, false)));
    }

    Line done() {
      return new Line(spans);
    }

    private static int columns(String text) {
      return text.codePoints().map(Screen::wide).sum();
    }

    private static int columns(List<Span> spans) {
      return spans.stream().mapToInt(span -> columns(span.text())).sum();
    }

    private static String cut(String text, int columns) {
      int at = 0;
      for (int seen = 0; at < text.length(); ) {
        int point = text.codePointAt(at);
        seen += wide(point);
        if (seen > columns) {
          break;
        }
        at += Character.charCount(point);
      }
      return text.substring(0, at);
    }
  }
}
