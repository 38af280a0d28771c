package dev.mosey.sim.trace;

import java.io.BufferedReader;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/** Reads CSV records. Quoted fields may contain commas, quotes and line breaks. */
final class Csv {
  private final BufferedReader reader;
  private int linesRead;

  /** Continues at the reader's position, where {@code linesRead} lines have already been read. */
  Csv(BufferedReader reader, int linesRead) {
    this.reader = reader;
    this.linesRead = linesRead;
  }

  /** Returns the number of the line on which the last record ended. */
  int lineNumber() {
    return linesRead;
  }

  /** Returns the next record, or null at the end of the input. Skips empty lines. */
  List<String> next() throws IOException {
    String text = reader.readLine();
    while (text != null && text.isEmpty()) {
      linesRead++;
      text = reader.readLine();
    }
    if (text == null) {
      return null;
    }
    linesRead++;
    StringBuilder record = new StringBuilder(text);
    while (record.chars().filter(c -> c == '"').count() % 2 == 1) {
      String continuation = reader.readLine();
      if (continuation == null) {
        throw new IllegalArgumentException("unterminated quoted field");
      }
      linesRead++;
      record.append('\n').append(continuation);
    }
    return parseFields(record, ',');
  }

  static List<String> parseFields(CharSequence record, char delimiter) {
    List<String> fields = new ArrayList<>();
    StringBuilder field = new StringBuilder();
    boolean inQuotes = false;
    for (int i = 0; i < record.length(); i++) {
      char c = record.charAt(i);
      boolean isEscapedQuote =
          inQuotes && c == '"' && i + 1 < record.length() && record.charAt(i + 1) == '"';
      if (isEscapedQuote) {
        field.append('"');
        i++;
      } else if (c == '"') {
        inQuotes = !inQuotes;
      } else if (c == delimiter && !inQuotes) {
        fields.add(field.toString());
        field.setLength(0);
      } else {
        field.append(c);
      }
    }
    fields.add(field.toString());
    return fields;
  }
}
