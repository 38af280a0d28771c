package dev.mosey.tools.slurm.format;

import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BiFunction;
import java.util.regex.Pattern;

/** A sort specification of squeue or sinfo, such as {@code P,t,-p}. */
public final class RowOrder {
  private static final Pattern NUMBER = Pattern.compile("\\d+");

  private final List<String> fields = new ArrayList<>();
  private final List<Integer> directions = new ArrayList<>();

  public RowOrder(String text, FieldTable table) {
    for (String item : text.split(",")) {
      // In sinfo, #P asks for the configured order of partitions, so it stays a separate key.
      String field = table.find(item.replaceFirst("^[-+#]", "")).name();
      fields.add(item.equals("#P") ? item : field);
      directions.add(item.startsWith("-") ? -1 : 1);
    }
  }

  /** Returns the canonical names of the sort fields. */
  public List<String> fields() {
    return List.copyOf(fields);
  }

  /** Sorts rows stably by a function of row and field name. Numbers in the keys sort by value. */
  public <T> List<T> sort(Collection<T> rows, BiFunction<T, String, String> keys) {
    Map<List<String>, List<T>> rowsByKey = new TreeMap<>(this::compare);
    for (T row : rows) {
      List<String> key = fields.stream().map(field -> naturalKey(keys.apply(row, field))).toList();
      rowsByKey.computeIfAbsent(key, _ -> new ArrayList<>()).add(row);
    }
    return rowsByKey.values().stream().flatMap(List::stream).toList();
  }

  private int compare(List<String> left, List<String> right) {
    int order = 0;
    for (int i = 0; i < fields.size() && order == 0; i++) {
      order = Integer.signum(left.get(i).compareTo(right.get(i))) * directions.get(i);
    }
    return order;
  }

  /** Prefixes each number with its length, so that n2 sorts before n10. */
  public static String naturalKey(String text) {
    return NUMBER
        .matcher(text)
        .replaceAll(number -> "0" + (char) ('a' + number.group().length()) + number.group());
  }
}
