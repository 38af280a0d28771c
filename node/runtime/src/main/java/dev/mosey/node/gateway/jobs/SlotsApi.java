package dev.mosey.node.gateway.jobs;

import dev.mosey.node.query.TaskSelection;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.node.route.Schema;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.right.Permission;
import dev.mosey.policy.spread.Slots;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.NodeRequest;
import dev.mosey.protocol.job.Resources;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/** Serves the route with which {@code mosrun --spread} adds and withdraws its slots. */
@NullMarked
record SlotsApi(JobsApi jobs, JobControlApi control) {
  private static final Schema REQUEST =
      new Schema(
          """
          {"type": "object",
           "properties": {
             "count": {"description": "The slots that should run or wait", "type": "integer"},
             "memory_mb": {"description": "The memory of each new slot", "type": "number"},
             "not": {
               "description": "The nodes that get no new slots",
               "type": "array", "items": {"type": "string"}}},
           "required": ["count", "memory_mb", "not"], "additionalProperties": false}
          """);

  record SlotsRequest(
      @Nullable Integer count, @Nullable Double memoryMb, @Nullable List<NodeName> not) {}

  void register(Api api) {
    api.add(
        Route.post("jobs/{id}/slots", Permission.OWNER, jobs.routeToHome(this::setSlots))
            .request(REQUEST)
            .response(ControlReplies.SCHEMA));
  }

  private CompletableFuture<ApiResponse> setSlots(ApiRequest request, TaskSelection id) {
    SlotsRequest body = request.parseBody(SlotsRequest.class);
    Integer count = body.count();
    Double memoryMb = body.memoryMb();
    List<NodeName> excluded = body.not();
    if (count == null
        || count < 0
        || count > Slots.COUNT_MAX
        || memoryMb == null
        || memoryMb < 1
        || memoryMb > Resources.PLENTY
        || excluded == null
        || excluded.size() > NodeRequest.NODES_MAX
        || excluded.contains(null)
        || !id.isWholeJob()) {
      throw ApiException.badRequest(
          "invalid request for slots",
          "name a whole job, and send a 'count' of up to "
              + Slots.COUNT_MAX
              + ", 'memory_mb' and 'not'");
    }
    return control.execute(
        id,
        (job, _) -> new BooksCommand.SetSlots(job, count, memoryMb, List.copyOf(excluded)),
        (changed, _) -> "added or withdrew " + changed + (changed == 1 ? " slot" : " slots"));
  }
}
