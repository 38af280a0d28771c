package dev.mosey.tools.job;

import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonValue;
import java.util.List;

/**
 * Implements the {@code --job} filter, which selects the tasks of one job or all jobs with one
 * name.
 */
public final class JobFilter {
  /** Accepts both {@code -j} and {@code -J}, because the MOSIX tools used both. */
  public static final Option JOB =
      Option.value(
              "-j, -J, --job",
              "JOB",
              "Select only the job with this ID, or the jobs with this name.")
          .of(Values.ID);

  private JobFilter() {}

  /**
   * Filters a list by {@link #JOB}. Does nothing if the option is absent.
   *
   * @param page a complete list of jobs or tasks, modified in place
   * @param limit the maximum number of matching items to keep
   */
  public static JsonValue.Members apply(
      CommandContext context, JsonValue.Members page, long limit) {
    String idOrName = context.arguments().text(JOB);
    if (idOrName == null) {
      return page;
    }
    List<JsonValue> items =
        page.get("items").items().stream()
            .filter(item -> matches(item, idOrName))
            .limit(limit)
            .toList();
    return page.put("items", items);
  }

  private static boolean matches(JsonValue item, String idOrName) {
    return idOrName.equals(item.text("id"))
        || idOrName.equals(item.text("job"))
        || idOrName.equals(item.text("name"));
  }
}
