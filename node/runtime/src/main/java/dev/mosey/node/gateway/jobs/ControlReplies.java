package dev.mosey.node.gateway.jobs;

import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Schema;
import dev.mosey.policy.home.message.BooksReply;
import dev.mosey.policy.reason.ExitReasons;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.json.Json;
import java.util.Collection;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Builds the responses of the routes that change a job: the job, and a report of the change. */
public final class ControlReplies {
  public static final Schema SCHEMA = Schema.published("job");

  private ControlReplies() {}

  /** Returns the number of tasks that a command changed, or throws the home's refusal. */
  public static int changedTasks(BooksReply reply) {
    if (reply instanceof BooksReply.Refused refusal) {
      throw ApiException.of(refusal);
    }
    return ((BooksReply.Done) reply).tasks();
  }

  public static ObjectNode body(JobView job, int changedTasks, String message) {
    return Json.MAPPER
        .<ObjectNode>valueToTree(job)
        .put("changed", changedTasks)
        .put("message", message);
  }

  /** Adds a warning, which may be null, to a successful response. */
  public static ApiResponse withWarning(ApiResponse response, String warning) {
    return warning == null
        ? response
        : ApiResponse.ok(Json.parse(response.body(), ObjectNode.class).put("warning", warning));
  }

  static String cancelled(int count, JobView job) {
    if (count > 0) {
      return "cancelled " + tasks(count, "");
    }
    return "nothing to cancel" + (isFinished(job) ? ": already " + job.state() : "");
  }

  static String held(int count, JobView job) {
    String change =
        count > 0
            ? "held " + tasks(count, "pending ")
            : countIn(job, "held") > 0 ? "already held" : "no pending tasks to hold";
    long running = countPlaced(job);
    return running == 0
        ? change
        : change + "; " + tasks(running, "") + (running == 1 ? " is" : " are") + " still running";
  }

  static String released(int count, JobView job) {
    return count == 0
        ? "no held tasks to release"
        : "released " + tasks(count, "") + remainingObstacle(job);
  }

  public static String retried(int count, JobView job, boolean failedOnly) {
    if (count == 0) {
      return failedOnly ? "no failed tasks to retry" : "no finished tasks to retry";
    }
    return "requeued " + tasks(count, "") + remainingObstacle(job);
  }

  static String signalled(int count, int signal) {
    return "sent signal " + signal + " to " + tasks(count, "");
  }

  /**
   * Describes an update.
   *
   * @param isPendingOnly true if some of the fields do not apply to running tasks
   */
  public static String updated(
      int count, JobView job, Collection<String> fields, boolean isPendingOnly) {
    if (count == 0) {
      return "unchanged: the job already has these values";
    }
    boolean isPartial = isPendingOnly && job.array() != null && countPlaced(job) > 0;
    return "updated "
        + fields.stream()
            .map(field -> field.equals("time_limit_seconds") ? describeTimeLimit(job) : field)
            .collect(Collectors.joining(", "))
        + (isPartial ? " for " + tasks(count, "pending ") : "")
        + (isFinished(job) ? remainingObstacle(job) : "");
  }

  /** Explains why the job will not start now although the command succeeded, or returns "". */
  private static String remainingObstacle(JobView job) {
    return switch (job.cause()) {
      case DEPENDENCY_FAILED -> ", but the job was cancelled: " + job.reason();
      case HELD, DEPENDENCY, BEGIN_TIME, UNSCHEDULABLE -> "; " + job.reason();
      case null, default -> "";
    };
  }

  private static boolean isFinished(JobView job) {
    return JobView.State.of(job.state()).isEnd();
  }

  private static long countPlaced(JobView job) {
    return Stream.of("starting", "running", "moving", "unknown")
        .mapToLong(state -> countIn(job, state))
        .sum();
  }

  private static long countIn(JobView job, String state) {
    return (job.array() == null ? Map.of(job.state(), 1L) : job.tasks()).getOrDefault(state, 0L);
  }

  private static String tasks(long count, String adjective) {
    return count + " " + adjective + (count == 1 ? "task" : "tasks");
  }

  private static String describeTimeLimit(JobView job) {
    return "time limit ("
        + (job.timeLimitSeconds() == null
            ? "none"
            : ExitReasons.formatLimit(Math.round(job.timeLimitSeconds() * 1000)))
        + ")";
  }
}
