package dev.mosey.sim.cluster;

import java.io.BufferedReader;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/** Reads CSV records. Quoted fields may contain commas, quotes and line breaks. */
final class Csv {
  private final BufferedReader reader;
  private int lines;

  /** Continues at the reader's position, where {@code lines} lines have already been read. */
  Csv(BufferedReader reader, int lines) {
    this.reader = reader;
    this.lines = lines;
  }

  /** Returns the number of the line on which the last record ended. */
  int line() {
    return lines;
  }

  /** Returns the next record, or null at the end of the input. Skips empty lines. */
  List<String> next() throws IOException {
    String text = reader.readLine();
    while (text != null && text.isEmpty()) {
      lines++;
      text = reader.readLine();
    }
    if (text == null) {
      return null;
    }
    lines++;
    StringBuilder record = new StringBuilder(text);
    while (record.chars().filter(c -> c == '"').count() % 2 == 1) {
      String more = reader.readLine();
      if (more == null) {
        throw new IllegalArgumentException("unterminated quoted field");
      }
      lines++;
      record.append('\n').append(more);
    }
    return fields(record);
  }

  static List<String> fields(CharSequence record) {
    List<String> fields = new ArrayList<>();
    StringBuilder field = new StringBuilder();
    boolean quoted = false;
    for (int i = 0; i < record.length(); i++) {
      char one = record.charAt(i);
      boolean doubled =
          quoted && one == '"' && i + 1 < record.length() && record.charAt(i + 1) == '"';
      if (doubled) {
        field.append('"');
        i++;
      } else if (one == '"') {
        quoted = !quoted;
      } else if (one == ',' && !quoted) {
        fields.add(field.toString());
        field.setLength(0);
      } else {
        field.append(one);
      }
    }
    fields.add(field.toString());
    return fields;
  }
}
