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
   * @param isBar whether the text is part of a bar, made of # and ~
   */
  record Span(String text, Style style, boolean isBar) {
    boolean isAscii() {
      return text.chars().allMatch(c -> c < 0x80);
    }

    private String toAnsi(Capabilities capabilities) {
      String displayText = text;
      if (isBar && capabilities.hasUtf8()) {
        displayText = text.replace('#', '\u2588').replace('~', '\u2592');
      } else if (!capabilities.hasUtf8() && !isAscii()) {
        StringBuilder asciiText = new StringBuilder();
        text.codePoints()
            .forEach(
                c -> asciiText.append(c < 0x80 ? Character.toString(c) : "?".repeat(charWidth(c))));
        displayText = asciiText.toString();
      }
      return style.apply(displayText, capabilities.hasColours());
    }
  }

  /**
   * The display capabilities of a terminal.
   *
   * @param hasColours whether the 16 ANSI colours are available; otherwise only bold and reverse
   *     video
   * @param hasUtf8 whether block characters and other non-ASCII text can be shown
   */
  record Capabilities(boolean hasColours, boolean hasUtf8) {}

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
    String toAnsi(Capabilities capabilities) {
      return toAnsi(capabilities, 0);
    }

    private String toAnsi(Capabilities capabilities, int firstSpan) {
      StringBuilder text = new StringBuilder();
      spans
          .subList(firstSpan, spans.size())
          .forEach(span -> text.append(span.toAnsi(capabilities)));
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
   * @param previous the screen that the terminal shows, or null if unknown
   */
  String paint(Screen previous, Capabilities capabilities) {
    StringBuilder out = new StringBuilder();
    if (previous == null) {
      out.append("\033[2J");
    }
    for (int row = 0; row < lines.size(); row++) {
      Line newLine = lines.get(row);
      Line oldLine =
          previous == null || row >= previous.lines.size() ? null : previous.lines.get(row);
      if (!Objects.equals(newLine, oldLine)) {
        int commonSpans = oldLine == null ? 0 : countCommonSpans(oldLine, newLine);
        int column = 1 + LineBuilder.displayWidth(newLine.spans.subList(0, commonSpans));
        out.append("\033[").append(row + 1).append(';').append(column).append("H\033[0m");
        out.append(newLine.toAnsi(capabilities, commonSpans));
        // Erase only if the line got shorter. On a full line, a terminal may erase the last cell
        // too.
        if (oldLine != null
            && LineBuilder.displayWidth(newLine.spans) < LineBuilder.displayWidth(oldLine.spans)) {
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
  private static int countCommonSpans(Line oldLine, Line newLine) {
    int limit = Math.min(oldLine.spans.size(), newLine.spans.size());
    int commonSpans = 0;
    while (commonSpans < limit
        && newLine.spans.get(commonSpans).isAscii()
        && newLine.spans.get(commonSpans).equals(oldLine.spans.get(commonSpans))) {
      commonSpans++;
    }
    return commonSpans;
  }

  private static int charWidth(int codePoint) {
    return Math.max(0, WCWidth.wcwidth(codePoint));
  }

  /** Builds a line from left to right, truncating it at the given width. */
  static final class LineBuilder {
    private final int width;
    private final List<Span> spans = new ArrayList<>();
    private int usedColumns;

    LineBuilder(int width) {
      this.width = width;
    }

    int remainingColumns() {
      return width - usedColumns;
    }

    /** Appends as much of the text as fits. */
    LineBuilder put(String text, Style style) {
      return put(text, style, false);
    }

    /** Appends a bar segment of # or ~ characters. */
    LineBuilder putBar(String text, Style style) {
      return put(text, style, true);
    }

    private LineBuilder put(String text, Style style, boolean isBar) {
      String visibleText = truncate(Table.printable(text), remainingColumns());
      if (!visibleText.isEmpty()) {
        spans.add(new Span(visibleText, style, isBar));
        usedColumns += displayWidth(visibleText);
      }
      return this;
    }

    LineBuilder put(String text) {
      return put(text, Style.PLAIN);
    }

    /** Appends a table cell, truncated or padded to the given width, and a separating space. */
    LineBuilder putCell(String text, int columns, Align align, Style style) {
      String printable = Table.printable(text == null || text.isEmpty() ? "-" : text);
      String displayText =
          displayWidth(printable) <= columns ? printable : truncate(printable, columns - 1) + "~";
      String padding = " ".repeat(columns - displayWidth(displayText));
      if (align == Align.RIGHT) {
        put(padding);
      }
      put(displayText, style);
      return put(align == Align.RIGHT ? " " : padding + " ");
    }

    /** Appends the spans of another builder. */
    LineBuilder add(LineBuilder other) {
      spans.addAll(other.spans);
      usedColumns += other.usedColumns;
      return this;
    }

    /** Appends text aligned to the right edge. */
    LineBuilder putRightAligned(String text, Style style) {
      return put(" ".repeat(Math.max(0, remainingColumns() - displayWidth(text)))).put(text, style);
    }

    /** Builds the line in a single style, padded to the full width. */
    Line buildFullWidth(Style style) {
      String text = new Line(spans).text();
      return new Line(
          List.of(
              new Span(text + " ".repeat(width - displayWidth(text)), style, /* isBar= */ false)));
    }

    Line build() {
      return new Line(spans);
    }

    private static int displayWidth(String text) {
      return text.codePoints().map(Screen::charWidth).sum();
    }

    private static int displayWidth(List<Span> spans) {
      return spans.stream().mapToInt(span -> displayWidth(span.text())).sum();
    }

    private static String truncate(String text, int columns) {
      int index = 0;
      for (int totalWidth = 0; index < text.length(); ) {
        int codePoint = text.codePointAt(index);
        totalWidth += charWidth(codePoint);
        if (totalWidth > columns) {
          break;
        }
        index += Character.charCount(codePoint);
      }
      return text.substring(0, index);
    }
  }
}
