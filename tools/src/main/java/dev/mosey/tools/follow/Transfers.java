package dev.mosey.tools.follow;

import dev.mosey.tools.client.Pages;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.client.Response;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.command.ProgressLine;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.Units;
import java.util.function.Function;
import org.jspecify.annotations.NullMarked;

/** Shows the progress of a request that copies files between nodes, and then completes it. */
@NullMarked
public final class Transfers {
  private static final int ACCEPTED = 202;
  private static final int BAR_WIDTH = 20;
  private static final double MEGABYTE = 1 << 20;

  private Transfers() {}

  /**
   * Returns the request's final response.
   *
   * @param send sends the request with a further query parameter, which may be empty
   * @param beforePoll may throw to stop waiting
   */
  public static Response await(
      CommandContext context, Function<String, Response> send, Runnable beforePoll) {
    ProgressLine line = new ProgressLine(context);
    Response response = send.apply("");
    try {
      while (response.status() == ACCEPTED) {
        String id = Pages.encode(response.json().text("transfer"));
        // A restarted node has forgotten the transfer, and resumes it for the repeated request.
        while (response.isOk() && !response.json().isTrue("finished")) {
          draw(line, response.json());
          beforePoll.run();
          response = context.client().execute(Request.get("/transfers/" + id));
        }
        response = send.apply("transfer=" + id);
      }
      return response;
    } finally {
      line.clear();
    }
  }

  private static void draw(ProgressLine line, JsonValue transfer) {
    if (!line.isVisible()) {
      return;
    }
    double total = transfer.has("total_bytes") ? transfer.get("total_bytes").asNumber() : 0;
    if (total == 0) {
      line.draw(transfer.text("step"));
      return;
    }
    double done = transfer.get("done_bytes").asNumber();
    int filled = (int) (BAR_WIDTH * done / total);
    line.draw(
        "%s [%s%s] %s of %s"
            .formatted(
                transfer.text("step"),
                "#".repeat(filled),
                "-".repeat(BAR_WIDTH - filled),
                Units.formatSize(done / MEGABYTE),
                Units.formatSize(total / MEGABYTE)));
  }
}
