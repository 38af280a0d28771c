package dev.mosey.sim.trace;

import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** The columns of {@code sacct -P} or {@code sacct -p} output, which may come in any order. */
final class SacctHeader {
  private static final Pattern DELIMITER = Pattern.compile("[|,;\t]");

  /** Columns that may contain the delimiter, which sacct does not escape. */
  private static final Set<String> FREE_TEXT =
      Set.of(
          "jobname",
          "constraints",
          "comment",
          "admincomment",
          "systemcomment",
          "submitline",
          "workdir",
          "extra");

  private static final Set<String> NO_VALUE =
      Set.of("", "unknown", "none", "n/a", "unlimited", "partition_limit", "invalid");

  private final char delimiter;
  private final boolean isQuoted;
  private final List<String> columns;
  private final int[] freeTextIndexes;

  SacctHeader(String line) {
    Matcher matcher = DELIMITER.matcher(line);
    if (!matcher.find()) {
      throw new IllegalArgumentException("the columns have no delimiter; run sacct with -P");
    }
    delimiter = line.charAt(matcher.start());
    isQuoted = line.startsWith("\"");
    columns = split(line.toLowerCase(Locale.ROOT));
    freeTextIndexes =
        IntStream.range(0, columns.size())
            .filter(i -> FREE_TEXT.contains(columns.get(i)))
            .toArray();
  }

  /** Only spreadsheets quote fields. In sacct's own output, a quote is part of a job's name. */
  private List<String> split(String line) {
    List<String> fields =
        delimiter == '|' && !isQuoted
            ? List.of(line.split("\\|", -1))
            : Csv.parseFields(line, delimiter);
    return fields.stream().map(String::strip).toList();
  }

  boolean hasAny(String... names) {
    return Stream.of(names).anyMatch(name -> indexOf(name) >= 0);
  }

  private int indexOf(String name) {
    return columns.indexOf(name.toLowerCase(Locale.ROOT));
  }

  Row row(String line) {
    return new Row(split(line));
  }

  /** The fields of one line. */
  final class Row {
    private final List<String> fields;

    private Row(List<String> fields) {
      this.fields = fields;
      // Many columns contain commas, so only surplus bars can be attributed to free text.
      boolean allowsSurplus = delimiter == '|' && freeTextIndexes.length > 0;
      if (fields.size() < columns.size() || fields.size() > columns.size() && !allowsSurplus) {
        throw wrongFieldCount();
      }
    }

    /** Returns the first of these columns that exists and has a value. */
    Optional<Field> first(String... names) {
      for (String name : names) {
        int index = indexOf(name);
        String text = index < 0 ? "" : text(index);
        if (!NO_VALUE.contains(text.toLowerCase(Locale.ROOT))) {
          return Optional.of(new Field(name, text));
        }
      }
      return Optional.empty();
    }

    /** Columns after the free text are counted from the end, to skip delimiters in that text. */
    private String text(int index) {
      int surplus = fields.size() - columns.size();
      if (surplus == 0 || index < freeTextIndexes[0]) {
        return fields.get(index);
      }
      if (index < freeTextIndexes[freeTextIndexes.length - 1]) {
        throw new IllegalArgumentException(
            wrongFieldCount().getMessage()
                + ", because a text column contains '|'; export only the needed columns: "
                + SacctParser.COMMAND);
      }
      return fields.get(index + surplus);
    }

    private IllegalArgumentException wrongFieldCount() {
      return new IllegalArgumentException(
          "expected " + columns.size() + " fields as in the header, but found " + fields.size());
    }
  }
}
