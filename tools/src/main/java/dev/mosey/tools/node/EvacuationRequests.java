package dev.mosey.tools.node;

import dev.mosey.tools.client.Request;
import dev.mosey.tools.client.Response;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonValue;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;

/** Sends {@code drain} or {@code expel} repeatedly, because a node ends a request after 90 s. */
final class EvacuationRequests {
  private static final double REQUEST_SECONDS_MAX = 60;

  private EvacuationRequests() {}

  /** Returns the last response, with the tasks that any of the requests has restarted. */
  static JsonValue send(
      CommandContext context,
      Function<Request, Response> client,
      String path,
      double deadlineSeconds) {
    List<String> restartedIds = new ArrayList<>();
    double remainingSeconds = deadlineSeconds;
    while (true) {
      double seconds = Math.min(remainingSeconds, REQUEST_SECONDS_MAX);
      long startNanos = System.nanoTime();
      JsonValue body =
          new JsonValue.Members()
              .put("deadline_seconds", seconds)
              .put("reason", context.arguments().text(Mosctl.REASON));
      JsonValue response =
          client
              .apply(
                  Request.json("POST", path, body)
                      .withExtraTimeout(Duration.ofMillis((long) (seconds * 1000))))
              .json();
      double elapsedSeconds = (System.nanoTime() - startNanos) / 1e9;
      remainingSeconds -= elapsedSeconds;
      restartedIds.addAll(response.texts("restarted"));
      // An early response means that waiting would not help.
      if (response.texts("left").isEmpty()
          || elapsedSeconds < seconds - 1
          || remainingSeconds <= 0) {
        JsonValue.Members result = new JsonValue.Members();
        response.members().forEach(result::put);
        return restartedIds.equals(response.texts("restarted"))
            ? response
            : result.put("restarted", restartedIds);
      }
      context.printNote(response.text("message"));
    }
  }
}
