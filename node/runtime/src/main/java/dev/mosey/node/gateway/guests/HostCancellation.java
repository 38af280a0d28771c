package dev.mosey.node.gateway.guests;

import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.mosey.node.gateway.guests.LocalGuestsApi.HostedTask;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.query.TaskSelection;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.policy.home.message.TaskFilter;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.JobView.State;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.Cause;
import dev.mosey.protocol.json.Json;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Cancels tasks on their hosts while their home is unreachable. The request succeeds only if no
 * selected task can be pending at the home, because a cancelled job must not run again.
 *
 * @param outage the note that the home is unreachable
 */
record HostCancellation(
    HostQueries hosts, TaskSelection selection, TaskFilter filter, String user, String outage) {
  CompletableFuture<ApiResponse> run(HostedTasks known) {
    List<HostedTask> selected = known.select(selection);
    List<CompletableFuture<Boolean>> results =
        selected.stream().map(HostedTask::view).filter(this::matches).map(this::cancel).toList();
    return ClusterQueries.allOf(results)
        .thenCompose(outcomes -> {
          int count = Collections.frequency(outcomes, true);
          String message =
              count == 0
                  ? "nothing was cancelled"
                  : count == 1
                      ? "cancelled 1 task on its host"
                      : "cancelled " + count + " tasks on their hosts";
          long wanted =
              selection.isWholeJob()
                  ? selected.getFirst().jobSize()
                  : selection.last() - selection.first() + 1L;
          if (selected.size() != wanted) {
            throw incomplete(message, "any tasks that are pending or on unreachable hosts remain");
          }
          if (count < outcomes.size()) {
            throw incomplete(
                message, "a host cannot cancel a task that has already exited or left");
          }
          return hosts
              .tasksOf(selection)
              .thenApply(after ->
                  ApiResponse.ok(
                      Json.MAPPER
                          .<ObjectNode>valueToTree(
                              after.find(selection).or(() -> known.find(selection)).orElseThrow())
                          .put("changed", count)
                          .put("message", message)
                          .put(
                              "warning",
                              count == 0
                                  ? null
                                  : outage
                                      + " and records the cancellation when it returns,"
                                      + " unless it has restarted the task elsewhere")
                          .removeNulls()));
        });
  }

  private ApiException incomplete(String message, String remainder) {
    return new ApiException(
        409,
        "partly_cancelled",
        selection.job() + ": " + message + "; " + outage + ", and " + remainder,
        "repeat the command when " + selection.job().home() + " is back");
  }

  private boolean matches(JobView task) {
    return task.cause() != Cause.CANCELLED_ON_HOST
        && filter.matches(
            State.of(task.state()) == State.FROZEN
                ? TaskFilter.State.SUSPENDED
                : TaskFilter.State.RUNNING,
            NodeName.of(task.host()));
  }

  private CompletableFuture<Boolean> cancel(JobView task) {
    return hosts
        .call(
            NodeName.of(task.host()),
            ApiRequest.post("/local/guests/" + task.id() + "/cancel").withUser(user))
        .thenApply(response -> {
          if (response.status() != 200) {
            throw ApiException.busy(
                "node " + task.host() + " did not confirm the cancellation of " + task.id(),
                "repeat the command");
          }
          return Json.parse(response.body(), Boolean.class);
        });
  }
}
