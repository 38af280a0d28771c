package dev.mosey.tools.mon;

import dev.mosey.tools.job.JobText;
import dev.mosey.tools.json.JobKey;
import dev.mosey.tools.json.JsonValue;
import java.util.List;
import java.util.Locale;

/** Filters list items by a case-insensitive search in their displayed fields. */
final class Filter {
  private static final List<String> FIELDS =
      List.of("name", "id", "state", "mode", "host", "home", "user", "from", "to", "reason");

  private Filter() {}

  /** Returns the items that contain the text, or all items if the text is empty. */
  static List<JsonValue> apply(String text, List<JsonValue> items) {
    if (text.isEmpty()) {
      return items;
    }
    String query = text.toLowerCase(Locale.ROOT);
    return items.stream().filter(item -> matches(item, query)).toList();
  }

  private static boolean matches(JsonValue item, String query) {
    for (String field : FIELDS) {
      String value = item.text(field);
      if (value != null && value.toLowerCase(Locale.ROOT).contains(query)) {
        return true;
      }
    }
    return item.has(JobKey.COMMAND)
        && new JobText(item).nameAndCommand().toLowerCase(Locale.ROOT).contains(query);
  }
}
