package dev.mosey.tools.mon;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.client.Client;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.mon.ViewState.Action;
import java.time.Duration;

/** Executes the actions that the user has confirmed in {@code mon}. */
final class ActionRunner {
  private static final Duration MOVE = Duration.ofMinutes(10);
  private static final Duration NODE = Duration.ofSeconds(60);

  private ActionRunner() {}

  static Request request(Action action) {
    if (action.target() == null) {
      return Request.send(
              "POST",
              "/nodes/" + action.subject() + "/" + action.verb(),
              new JsonValue.Members().put("deadline_seconds", NODE.toSeconds()))
          .patient(NODE);
    }
    JsonValue body = new JsonValue.Members().put("target", action.target()).put("wait", true);
    return Request.send("POST", "/processes/" + action.subject() + "/migrate", body).patient(MOVE);
  }

  /** Executes the action, waits for it to finish, and returns a one-line result. */
  static String carryOut(Client client, Action action) {
    try {
      JsonValue result = client.ask(request(action)).json();
      return result.text("message", action.verb() + " " + action.subject() + ": done");
    } catch (Failure refused) {
      return refused.getMessage() + (refused.hint() == null ? "" : " (" + refused.hint() + ")");
    }
  }
}
