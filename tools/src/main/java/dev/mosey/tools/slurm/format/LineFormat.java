package dev.mosey.tools.slurm.format;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.slurm.option.OptionValues;
import java.util.ArrayList;
import java.util.List;
import java.util.function.UnaryOperator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** The layout of a line of squeue or sinfo, as given by {@code --format} or {@code --Format}. */
public final class LineFormat {
  private static final Pattern LITERAL = Pattern.compile("(?:[^%]++|%%)*+");
  private static final Pattern SPECIFIER =
      Pattern.compile("%(\\.?)(\\d{0,5})([a-zA-Z])(" + LITERAL + ")");
  private static final Pattern NAMED_FIELD =
      Pattern.compile("(?s)([^:]*)(?::(\\.|-(?=\\d)|)(\\d{0,5})(.*))?");
  private static final int NAMED_FIELD_WIDTH = 20;

  private final String prefix;
  private final List<Column> columns = new ArrayList<>();

  private LineFormat(String prefix) {
    this.prefix = prefix;
  }

  /**
   * Reads the format from the options.
   *
   * @param upperCaseSuffix the text after each upper-case field of {@code %all}
   */
  public static LineFormat of(
      OptionValues values, FieldTable fields, String defaultFormat, String upperCaseSuffix) {
    String text = values.text("Format", values.text("format", defaultFormat));
    if (text.equalsIgnoreCase(values.has("Format") ? "all" : "%all")) {
      return parseLetters(fields.allLetters(upperCaseSuffix), fields);
    }
    return values.has("Format") ? parseNames(text, fields) : parseLetters(text, fields);
  }

  private static LineFormat parseLetters(String text, FieldTable fields) {
    Matcher literal = LITERAL.matcher(text);
    int position = literal.lookingAt() ? literal.end() : 0;
    LineFormat format = new LineFormat(text.substring(0, position).replace("%%", "%"));
    Matcher specifier = SPECIFIER.matcher(text);
    // As in Slurm, a single percent sign at the end prints nothing.
    while (position < text.length() - 1) {
      if (!specifier.region(position, text.length()).lookingAt()) {
        throw Failure.usage(
            "invalid format specification at '" + text.substring(position) + "'",
            "write a field as %20j to align it left or %.20j to align it right, and a percent sign"
                + " as %%");
      }
      format.add(
          fields.find(specifier.group(3)),
          specifier.group(1),
          Integer.parseInt("0" + specifier.group(2)),
          specifier.group(4).replace("%%", "%"));
      position = specifier.end();
    }
    return format;
  }

  private static LineFormat parseNames(String text, FieldTable fields) {
    LineFormat format = new LineFormat("");
    for (String item : text.split(",+")) {
      Matcher field = NAMED_FIELD.matcher(item);
      if (field.matches() && field.group(2) != null) {
        format.add(
            fields.find(field.group(1).strip()),
            field.group(2),
            Integer.parseInt("0" + field.group(3)),
            field.group(4));
      } else {
        format.add(fields.find(item.strip()), "", NAMED_FIELD_WIDTH, "");
      }
    }
    return format;
  }

  private void add(FieldTable.Field field, String alignment, int width, String suffix) {
    columns.add(new Column(field.name(), field.heading(), width, alignment.equals("."), suffix));
  }

  /** Returns the canonical names of the fields. */
  public List<String> fields() {
    return columns.stream().map(Column::field).toList();
  }

  public String header() {
    return prefix + columns.stream().map(Column::formatHeading).collect(Collectors.joining());
  }

  /** Formats one line from a function that maps field names to values. */
  public String line(UnaryOperator<String> values) {
    StringBuilder line = new StringBuilder(prefix);
    for (Column column : columns) {
      line.append(column.format(values.apply(column.field()), ""));
    }
    return line.toString();
  }
}
