package dev.mosey.tools.job;

import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JobKey;
import dev.mosey.tools.json.JsonValue;
import java.util.ArrayList;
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
    String selector = resolveLast(context, idOrName);
    List<JsonValue> items =
        page.get("items").items().stream()
            .filter(item -> matches(item, selector))
            .limit(limit)
            .toList();
    return page.put("items", items);
  }

  /** Fetches the first rows of a list that match {@link #JOB}, which must be present. */
  public static JsonValue.Members fetch(CommandContext context, String path, long limit) {
    String selector = resolveLast(context, context.arguments().text(JOB));
    boolean mayBeId = selector.matches("(.*\\.)?\\d+");
    List<JsonValue> items = new ArrayList<>();
    JsonValue.Members result = new JsonValue.Members().put("items", items);
    Pages.readNamed(
        context.client(),
        path,
        mayBeId ? null : selector,
        page -> {
          page.get("items").items().stream()
              .filter(item -> matches(item, selector))
              .limit(limit - items.size())
              .forEach(items::add);
          result.put("incomplete", page.members().get("incomplete"));
          result.put("notes", page.members().get("notes"));
          return items.size() < limit;
        });
    return result.put("items", items);
  }

  private static String resolveLast(CommandContext context, String idOrName) {
    return idOrName.equals("last") ? JobIds.resolveOne(context, idOrName) : idOrName;
  }

  private static boolean matches(JsonValue item, String idOrName) {
    return idOrName.equals(item.text(JobKey.ID))
        || idOrName.equals(item.text(JobKey.JOB))
        || idOrName.equals(item.text(JobKey.JOB_NUMBER))
        || idOrName.equals(item.text(JobKey.NAME));
  }
}
