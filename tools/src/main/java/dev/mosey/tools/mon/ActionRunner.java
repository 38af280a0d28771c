package dev.mosey.tools.mon;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.client.Client;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.mon.ViewState.Action;
import java.time.Duration;

/** Executes the actions that the user has confirmed in {@code mon}. */
final class ActionRunner {
  private static final Duration MIGRATION_TIMEOUT = Duration.ofMinutes(10);
  private static final Duration NODE_ACTION_TIMEOUT = Duration.ofSeconds(60);

  private ActionRunner() {}

  static Request toRequest(Action action) {
    if (action.operation().equals("cancel")) {
      return Request.post("/jobs/" + action.subject() + "/cancel");
    }
    if (action.target() == null) {
      return Request.json(
              "POST",
              "/nodes/" + action.subject() + "/" + action.operation(),
              new JsonValue.Members().put("deadline_seconds", NODE_ACTION_TIMEOUT.toSeconds()))
          .withExtraTimeout(NODE_ACTION_TIMEOUT);
    }
    JsonValue body = new JsonValue.Members().put("target", action.target()).put("wait", true);
    return Request.json("POST", "/processes/" + action.subject() + "/migrate", body)
        .withExtraTimeout(MIGRATION_TIMEOUT);
  }

  /** Executes the action, waits for it to finish, and returns a one-line result. */
  static String execute(Client client, Action action) {
    try {
      JsonValue result = client.execute(toRequest(action)).json();
      String message =
          result.text("message", action.operation() + " " + action.subject() + ": done");
      // The warning comes first, because the screen truncates the line.
      return result.has("warning")
          ? "warning: " + result.text("warning") + "; " + message
          : message;
    } catch (Failure e) {
      return e.getMessage() + (e.hint() == null ? "" : " (" + e.hint() + ")");
    }
  }
}
