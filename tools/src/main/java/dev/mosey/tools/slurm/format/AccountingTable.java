package dev.mosey.tools.slurm.format;

import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.text.Nearest;
import dev.mosey.tools.slurm.option.OptionValues;
import dev.mosey.tools.slurm.option.SlurmOption;
import java.io.PrintStream;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** Prints the fixed-width or delimited tables of sacct, sshare and sacctmgr. */
public final class AccountingTable {
  /** The options that choose the layout. */
  public static final List<SlurmOption> OPTIONS =
      List.of(
          SlurmOption.flag("-n, --noheader", "Omit the header."),
          SlurmOption.flag("-p, --parsable", "End each field with '|'.").overriding("parsable2"),
          SlurmOption.flag(
                  "-P, --parsable2",
                  "Separate the fields with '|', with none at the end of the line.")
              .overriding("parsable"));

  private static final Pattern FIELD = Pattern.compile("(\\w+)(?:%([-+]?\\d{1,5})?)?");
  private static final int DEFAULT_WIDTH = 10;
  private static final int NAMES_PER_LINE = 4;

  private final PrintStream out;
  private final OptionValues options;
  private final boolean isParsable;
  private final List<Column> columns = new ArrayList<>();

  /**
   * Creates a table.
   *
   * @param catalog the known fields as {@code NAME[:WIDTH[:HEADING]]}, separated by whitespace. A
   *     negative width aligns left, and an underscore in a heading stands for a space
   * @param format the requested fields; an abbreviation selects the first match in the catalog
   */
  public AccountingTable(PrintStream out, OptionValues options, String catalog, String format) {
    this.out = out;
    this.options = options;
    this.isParsable = options.has("parsable") || options.has("parsable2");
    Map<String, String[]> entries = parseCatalog(catalog);
    for (String item : format.split("[,\\s]+")) {
      if (item.equalsIgnoreCase("all")) {
        entries.keySet().forEach(name -> addColumn(entries, name));
      } else if (!item.isEmpty()) {
        addColumn(entries, item);
      }
    }
    if (columns.isEmpty()) {
      throw Failure.usage("the format names no field", "give a comma-separated list of fields");
    }
  }

  private static Map<String, String[]> parseCatalog(String catalog) {
    Map<String, String[]> entries = new LinkedHashMap<>();
    for (String entry : catalog.strip().split("\\s+")) {
      String[] parts = entry.split(":");
      entries.put(parts[0].toLowerCase(Locale.ROOT), parts);
    }
    return entries;
  }

  private void addColumn(Map<String, String[]> entries, String item) {
    Matcher field = FIELD.matcher(item);
    String prefix = (field.matches() ? field.group(1) : item).toLowerCase(Locale.ROOT);
    String name =
        entries.containsKey(prefix)
            ? prefix
            : entries.keySet().stream()
                .filter(key -> key.startsWith(prefix))
                .findFirst()
                .orElse(null);
    if (name == null) {
      String nearest = Nearest.to(prefix, entries.keySet());
      throw Failure.refused(
          "Invalid field requested: \"" + item + "\"",
          nearest == null
              ? "see --help for the fields"
              : "did you mean " + entries.get(nearest)[0] + "?");
    }
    String[] entry = entries.get(name);
    int defaultWidth = entry.length > 1 ? Integer.parseInt(entry[1]) : DEFAULT_WIDTH;
    int width = field.group(2) == null ? defaultWidth : Integer.parseInt(field.group(2));
    String heading = entry.length > 2 ? entry[2].replace('_', ' ') : entry[0];
    columns.add(new Column(entry[0], heading, isParsable ? 0 : Math.abs(width), width > 0, ""));
  }

  /** Prints the field names of a catalog, for {@code --helpformat}. */
  public static void printNames(PrintStream out, String catalog, int width) {
    List<String> names =
        parseCatalog(catalog).values().stream()
            .map(entry -> String.format("%-" + width + "s", entry[0]))
            .sorted(String.CASE_INSENSITIVE_ORDER)
            .toList();
    for (int i = 0; i < names.size(); i += NAMES_PER_LINE) {
      out.println(String.join(" ", names.subList(i, Math.min(names.size(), i + NAMES_PER_LINE))));
    }
  }

  /** Returns the canonical names of the requested fields. */
  public List<String> fields() {
    return columns.stream().map(Column::field).toList();
  }

  /** Prints the header unless the options turn it off. */
  public void printHeader() {
    if (!options.has("noheader")) {
      print(Column::formatHeading);
      if (!isParsable) {
        print(column -> "-".repeat(column.width()));
      }
    }
  }

  /** Prints one row from a function that maps field names to values. */
  public void printRow(UnaryOperator<String> values) {
    print(column -> column.format(values.apply(column.field()), "+"));
  }

  /** Prints one row, unless it has none of the requested fields. */
  public void printUnlessBlank(Map<String, String> row) {
    if (!Collections.disjoint(row.keySet(), fields())) {
      printRow(field -> row.getOrDefault(field, ""));
    }
  }

  private void print(Function<Column, String> cell) {
    String delimiter = isParsable ? options.text("delimiter", "|") : " ";
    out.println(
        columns.stream()
            .map(cell)
            .collect(Collectors.joining(delimiter, "", options.has("parsable2") ? "" : delimiter)));
  }
}
