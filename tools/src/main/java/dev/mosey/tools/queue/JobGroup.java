package dev.mosey.tools.queue;

import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.json.JsonValue;
import java.util.List;

/**
 * Implements the {@code --job} filter, which selects the tasks of one job or all jobs with one
 * name.
 */
public final class JobGroup {
  /** Accepts both {@code -j} and {@code -J}, because the MOSIX tools used both. */
  public static final Option JOB =
      Option.value(
              "-j, -J, --job",
              "JOB",
              "Select only the job with this ID, or the jobs with this name.")
          .of(Values.ID);

  private JobGroup() {}

  /**
   * Filters a list by {@link #JOB}. Does nothing if the option is absent.
   *
   * @param page a complete list of jobs or tasks, modified in place
   * @param most the maximum number of matching items to keep
   */
  public static JsonValue.Members only(CommandContext run, JsonValue.Members page, long most) {
    String wanted = run.in().text(JOB);
    if (wanted == null) {
      return page;
    }
    List<JsonValue> items =
        page.get("items").items().stream().filter(item -> is(item, wanted)).limit(most).toList();
    return page.put("items", items);
  }

  private static boolean is(JsonValue item, String wanted) {
    return wanted.equals(item.text("id"))
        || wanted.equals(item.text("job"))
        || wanted.equals(item.text("name"));
  }
}
