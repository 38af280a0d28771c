package dev.mosey.tools.queue;

import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.submit.SubmitCommand;
import dev.mosey.tools.submit.SubmitOptions;
import java.util.List;

/** The options with which {@code mosq update} and {@code mosq retry} change a job. */
final class UpdateOptions {
  private static final List<String> DEPENDENCY_FIELDS =
      List.of("after", "after_any", "after_not_ok", "after_start");
  private static final Option MAX_RUNNING =
      Option.value(
          "--max-running", "N", "Run at most N tasks of an array at once; 0 removes the limit.");
  private static final Option CLEAR =
      Option.value(
              "--clear",
              "FIELD",
              "Remove a restriction: time-limit, begin, after (all dependencies), on, not, where,"
                  + " exclusive or gpu-type.")
          .many()
          .of(
              Values.words(
                  "time-limit", "begin", "after", "on", "not", "where", "exclusive", "gpu-type"));

  static final Option CURRENT_SOFTWARE =
      Option.flag(
          "--current-software",
          "Use the software that is installed now, instead of the job's snapshot.");

  private UpdateOptions() {}

  static Option[] all() {
    return new Option[] {
      SubmitOptions.NAME,
      SubmitOptions.PRIORITY,
      SubmitOptions.TIME_LIMIT,
      SubmitOptions.CORES,
      SubmitOptions.MEMORY,
      SubmitOptions.NEED,
      SubmitOptions.GPU_TYPE,
      SubmitOptions.EXCLUSIVE,
      SubmitOptions.RETRIES,
      SubmitOptions.MAX_FAILURES,
      SubmitOptions.BEGIN,
      SubmitOptions.ON,
      SubmitOptions.NOT,
      SubmitOptions.WHERE,
      SubmitOptions.AFTER,
      SubmitOptions.AFTER_ANY,
      SubmitOptions.AFTER_EACH,
      SubmitOptions.AFTER_NOT_OK,
      SubmitOptions.AFTER_START,
      SubmitOptions.SINGLETON,
      MAX_RUNNING,
      CURRENT_SOFTWARE,
      CLEAR
    };
  }

  /** Builds the request body. A new value takes precedence over {@code --clear}. */
  static JsonValue changes(CommandContext context) {
    JsonValue.Members body = new JsonValue.Members();
    context.arguments().all(CLEAR).forEach(field -> clear(body, field));
    SubmitCommand.updatableFields(context).entries().forEach(body::put);
    body.put("max_running", context.arguments().number(MAX_RUNNING, 0, Integer.MAX_VALUE));
    body.put("current_software", context.arguments().has(CURRENT_SOFTWARE) ? true : null);
    return body;
  }

  private static void clear(JsonValue.Members body, String field) {
    switch (field) {
      case "time-limit" -> body.put("time_limit_seconds", 0);
      case "begin" -> body.put("begin", "+0");
      case "exclusive" -> body.put("exclusive", false);
      case "gpu-type" -> body.put("gpu_type", "");
      case "after" -> {
        DEPENDENCY_FIELDS.forEach(name -> body.put(name, List.of()));
        body.put("after_each", "").put("singleton", false);
      }
      default -> body.put(field, List.of());
    }
  }
}
