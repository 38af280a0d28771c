package dev.mosey.tools.mon;

import dev.mosey.tools.client.Client;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.json.JsonValue;
import java.time.Instant;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/** Fetches the cluster state that the monitor displays from a node. */
final class ClusterReader {
  private static final int PROCESSES_MOST = 5000;
  private static final int JOBS_MOST = 500;
  private static final int ENDED_MOST = 100;

  /** The number of recent migrations that are shown. */
  static final int MOVES_MOST = 100;

  private ClusterReader() {}

  /**
   * Fetches a complete snapshot.
   *
   * @throws dev.mosey.protocol.option.Failure if no node responds, or a request is rejected
   */
  static ClusterSnapshot of(Client client) {
    JsonValue status = client.ask(Request.get("/status")).json();
    JsonValue nodes = Pages.all(client, "/nodes", Long.MAX_VALUE);
    JsonValue processes = Pages.all(client, "/processes", PROCESSES_MOST);
    JsonValue jobs = Pages.all(client, "/jobs?state=waiting,held&scope=cluster", JOBS_MOST);
    JsonValue moves = client.ask(Request.get("/moves?limit=" + MOVES_MOST)).json();
    JsonValue ended = client.ask(Request.get("/history?limit=" + ENDED_MOST)).json();
    Set<String> notes = new LinkedHashSet<>(processes.texts("notes"));
    notes.addAll(jobs.texts("notes"));
    more(notes, processes, PROCESSES_MOST, "processes");
    more(notes, jobs, JOBS_MOST, "pending jobs");
    return new ClusterSnapshot(
            Instant.now(),
            status.text("node"),
            nodes.get("items").items(),
            processes.get("items").items(),
            jobs.get("items").items(),
            moves.get("items").items(),
            List.copyOf(notes))
        .and(ended.get("items").items(), jobs.get("items").items().isEmpty() ? null : why(client));
  }

  private static String why(Client client) {
    JsonValue why = client.ask(Request.get("/why")).json();
    return "empty".equals(why.text("reason")) ? null : why.text("summary");
  }

  private static void more(Set<String> notes, JsonValue page, int most, String what) {
    if (page.has("next")) {
      notes.add("only the first " + most + " " + what + " are shown");
    }
  }
}
