package dev.mosey.tools.job;

import dev.mosey.protocol.job.JobOptions;
import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.client.Client;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.json.JobKey;
import dev.mosey.tools.json.JsonValue;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.NullMarked;

/** Finds the finished jobs whose results would be lost with their home. */
@NullMarked
public final class UnreturnedResults {
  /** Tells an administrator how the results can leave the home. */
  public static final String HINT =
      "start the node that submitted them, or see 'mosq results --help'";

  private static final Set<String> UNRETURNED = Set.of("pending", "blocked");
  private static final Duration POLL_INTERVAL = Duration.ofSeconds(1);

  private UnreturnedResults() {}

  /** Returns the IDs of those jobs. */
  public static List<String> find(Client client, String home) {
    List<String> ids = new ArrayList<>();
    Pages.forEachPage(
        client,
        "/history?scope=cluster&home=" + home,
        Long.MAX_VALUE,
        page -> {
          if (page.texts("incomplete").contains(home)) {
            throw Failure.refused(home + " did not list its finished jobs", "try again");
          }
          page.get("items").items().stream()
              .filter(UnreturnedResults::isUnreturned)
              .forEach(job -> ids.add(job.text(JobKey.ID)));
        });
    return ids;
  }

  /** Returns the jobs that remain at the deadline, which is a value of {@link System#nanoTime}. */
  public static List<String> await(Client client, String home, long deadlineNanos) {
    List<String> ids = find(client, home);
    for (String id : ids) {
      while (deadlineNanos - System.nanoTime() > 0
          && isUnreturned(client.execute(Request.get("/jobs/" + id)).json())) {
        try {
          // sleeps because the API has no notification of a return
          Thread.sleep(POLL_INTERVAL);
        } catch (InterruptedException e) {
          Thread.currentThread().interrupt();
          return ids;
        }
      }
    }
    return ids.isEmpty() ? ids : find(client, home);
  }

  private static boolean isUnreturned(JsonValue job) {
    return UNRETURNED.contains(job.get(JobKey.OPTIONS).text(JobOptions.RESULTS, "returned"));
  }
}
