package dev.mosey.tools.queue;

import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.json.JsonValue;
import java.util.List;

/** What belongs together: the elements of one job, and jobs that were given the same name. */
public final class JobGroup {
  /** Which; MOSIX had one letter or the other. */
  public static final Option JOB =
      Option.value(
              "-j, -J, --job",
              "JOB",
              "Select only the job with this ID, or the jobs with this name.")
          .of(Values.ID);

  private JobGroup() {}

  /**
   * Of a list only what {@link #JOB} names; all when it was not typed.
   *
   * @param page a whole list of jobs or processes, which is changed
   * @param most how many items at most stay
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
