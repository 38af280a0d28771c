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
  private static final int TASKS_MAX = 5000;
  private static final int JOBS_MAX = 500;
  private static final int FINISHED_JOBS_MAX = 100;

  /** The number of recent migrations that are shown. */
  static final int MIGRATIONS_MAX = 100;

  private ClusterReader() {}

  /**
   * Fetches a complete snapshot.
   *
   * @throws dev.mosey.protocol.option.Failure if no node responds, or a request is rejected
   */
  static ClusterSnapshot fetch(Client client) {
    JsonValue status = client.execute(Request.get("/status")).json();
    JsonValue nodes = Pages.fetchAll(client, "/nodes", Long.MAX_VALUE);
    JsonValue tasks = Pages.fetchAll(client, "/processes", TASKS_MAX);
    JsonValue jobs = Pages.fetchAll(client, "/jobs?state=waiting,held&scope=cluster", JOBS_MAX);
    JsonValue migrations = client.execute(Request.get("/moves?limit=" + MIGRATIONS_MAX)).json();
    JsonValue finishedJobs =
        client.execute(Request.get("/history?limit=" + FINISHED_JOBS_MAX)).json();
    Set<String> notes = new LinkedHashSet<>(tasks.texts("notes"));
    notes.addAll(jobs.texts("notes"));
    noteIfTruncated(notes, tasks, TASKS_MAX, "processes");
    noteIfTruncated(notes, jobs, JOBS_MAX, "pending jobs");
    return new ClusterSnapshot(
            Instant.now(),
            status.text("node"),
            nodes.get("items").items(),
            tasks.get("items").items(),
            jobs.get("items").items(),
            migrations.get("items").items(),
            List.copyOf(notes))
        .withHistoryAndReason(
            finishedJobs.get("items").items(),
            jobs.get("items").items().isEmpty() ? null : fetchPendingReason(client));
  }

  private static String fetchPendingReason(Client client) {
    JsonValue response = client.execute(Request.get("/why")).json();
    return "empty".equals(response.text("reason")) ? null : response.text("summary");
  }

  private static void noteIfTruncated(
      Set<String> notes, JsonValue page, int limit, String itemName) {
    if (page.has("next")) {
      notes.add("only the first " + limit + " " + itemName + " are shown");
    }
  }
}
