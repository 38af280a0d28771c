package dev.mosey.tools.node;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.client.Response;
import dev.mosey.tools.conf.Setcl;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.OutputFormat;
import dev.mosey.tools.output.Units;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * The {@code mosctl} subcommands for a home's own jobs, raw node statistics and partner clusters.
 */
final class HomeSubcommands {
  private static final Duration MOVE = Duration.ofMinutes(10);
  private static final double DEADLINE_SECONDS = 60;
  private static final long POLL_SECONDS = 30;

  private HomeSubcommands() {}

  /** Migrates each of a home's remotely running tasks back to the home, one at a time. */
  static int bring(CommandContext run) {
    List<JsonValue> results = new ArrayList<>();
    for (String node : NodeSubcommands.names(run)) {
      results.add(brought(run, node, new JsonValue.Members().put("node", node)));
    }
    return NodeSubcommands.said(run, results);
  }

  /**
   * Expels a node's guests and brings its own tasks home. The node stays isolated until {@code
   * rejoin}.
   */
  static int isolate(CommandContext run) {
    List<JsonValue> results = new ArrayList<>();
    for (String node : NodeSubcommands.names(run)) {
      Request request = Request.send("POST", "/nodes/" + node + "/isolate", null).patient(MOVE);
      results.add(brought(run, node, run.client().ask(request).json()));
    }
    return NodeSubcommands.said(run, results);
  }

  private static JsonValue brought(CommandContext run, String node, JsonValue before) {
    List<String> stillAway = new ArrayList<>();
    int back = 0;
    for (JsonValue process :
        Pages.all(run.client(), "/processes", Long.MAX_VALUE).get("items").items()) {
      String id = process.text("id");
      boolean away = node.equals(process.text("home")) && !node.equals(process.text("host", node));
      if (away && process.text("state", "").equals("running")) {
        JsonValue wish = new JsonValue.Members().put("target", "home").put("wait", true);
        Response answer =
            run.client()
                .ask(Request.send("POST", "/processes/" + id + "/migrate", wish).patient(MOVE));
        if (answer.ok() && answer.json().isTrue("moved")) {
          back++;
        } else {
          stillAway.add(id);
          if (run.mode().forPeople()) {
            run.note(answer.ok() ? answer.json().text("message") : answer.failure().getMessage());
          }
        }
      }
    }
    String message = before.text("message", node);
    return new JsonValue.Members()
        .put("node", node)
        .put(
            "message",
            message
                + (message.equals(node) ? ": " : "; ")
                + "brought back "
                + back
                + " of its own processes")
        .put("left", before.texts("left"))
        .put("away", stillAway);
  }

  /**
   * Drains a node and waits for its own jobs. Shuts the daemon down if they all finish before the
   * deadline.
   */
  static int retire(CommandContext run) {
    String typed = run.in().text(Mosctl.DEADLINE);
    double seconds = typed == null ? DEADLINE_SECONDS : Units.seconds("--deadline", typed);
    long deadline = System.nanoTime() + (long) (seconds * 1e9);
    List<JsonValue> results = new ArrayList<>();
    for (String node : NodeSubcommands.names(run)) {
      JsonValue.Members body = new JsonValue.Members().put("deadline_seconds", seconds);
      Duration patience = Duration.ofMillis((long) (seconds * 1000));
      Request drain = Request.send("POST", "/nodes/" + node + "/drain", body).patient(patience);
      List<String> left = new ArrayList<>(run.client().ask(drain).json().texts("left"));
      for (String id : live(run, node)) {
        if (!ends(run, id, deadline) && !left.contains(id)) {
          left.add(id);
        }
      }
      String message = node + " is drained but has unfinished jobs, so it was not shut down";
      if (left.isEmpty()) {
        run.client().ask(Request.send("POST", "/nodes/" + node + "/shutdown", body)).json();
        message = node + " is shutting down; once it has stopped, run 'mosctl forget " + node + "'";
      }
      results.add(
          new JsonValue.Members().put("node", node).put("message", message).put("left", left));
    }
    return NodeSubcommands.said(run, results);
  }

  private static List<String> live(CommandContext run, String home) {
    String query = "/jobs?scope=cluster&home=" + home;
    List<String> ids = new ArrayList<>();
    for (JsonValue job : Pages.all(run.client(), query, Long.MAX_VALUE).get("items").items()) {
      ids.add(job.text("id"));
    }
    return ids;
  }

  private static boolean ends(CommandContext run, String id, long deadline) {
    while (true) {
      long left = deadline - System.nanoTime();
      if (left <= 0) {
        return false;
      }
      long seconds = Math.min(POLL_SECONDS, left / 1_000_000_000L + 1);
      Request wait =
          Request.get("/jobs/" + id + "/wait?timeout=" + seconds)
              .patient(Duration.ofSeconds(seconds));
      if (run.client().ask(wait).json().has("ended")) {
        return true;
      }
    }
  }

  /** Prints each field of a node on its own line, unformatted. */
  static int raw(CommandContext run) {
    List<JsonValue> nodes = new ArrayList<>();
    for (String name : NodeSubcommands.names(run)) {
      nodes.add(run.client().ask(Request.get("/nodes/" + name)).json());
    }
    if (run.mode() == OutputFormat.JSON) {
      run.json(new JsonValue.Members().put("items", nodes));
      return 0;
    }
    for (JsonValue node : nodes) {
      String prefix = nodes.size() == 1 ? "" : node.text("name") + " ";
      for (String field : node.members().keySet()) {
        String value = node.text(field);
        if (value != null) {
          run.out().println(prefix + field + " " + value);
        }
      }
    }
    return 0;
  }

  /** Allows or blocks partners' jobs in the cluster of the connected node. */
  static int grid(CommandContext run, boolean open) {
    List<String> asked = run.in().operands().stream().map(Setcl::name).toList();
    JsonValue now = run.client().ask(Request.get("/partners")).json();
    int said = 0;
    for (JsonValue each : now.get("items").items()) {
      String name = each.text("name");
      if (!each.isTrue("own") && (asked.isEmpty() || asked.contains(name))) {
        JsonValue wish = new JsonValue.Members().put("may_come", open);
        now = run.client().ask(Request.send("PUT", "/partners/" + name, wish)).json();
        said++;
      }
    }
    if (said == 0) {
      throw Failure.refused(
          asked.isEmpty()
              ? "no partner clusters are configured"
              : "no such partner cluster: " + String.join(", ", asked),
          "run 'setcl' to list clusters");
    }
    Setcl.print(run, now);
    return 0;
  }

  /** Sets the priority of a partner's jobs in this cluster. */
  static int priority(CommandContext run) {
    List<String> typed = run.in().operands();
    int priority;
    try {
      priority = Integer.parseInt(typed.getLast());
    } catch (NumberFormatException notOne) {
      throw Failure.usage(
          "invalid priority '" + typed.getLast() + "': expected a number",
          "give the cluster, then the priority, e.g. 'mosctl cngpri bio 45'");
    }
    JsonValue wish = new JsonValue.Members().put("priority", priority);
    String path = "/partners/" + Setcl.name(typed.getFirst());
    Setcl.print(run, run.client().ask(Request.send("PUT", path, wish)).json());
    return 0;
  }
}
