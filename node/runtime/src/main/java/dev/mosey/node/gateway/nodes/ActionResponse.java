package dev.mosey.node.gateway.nodes;

import dev.mosey.node.route.ApiResponse;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Builds the response to an administrative action on a node. */
final class ActionResponse {
  private ActionResponse() {}

  static ApiResponse of(NodeName node, String message) {
    return of(node, message, List.of(), Map.of());
  }

  static ApiResponse of(
      NodeName node, String message, List<ProcessId> remainingTasks, Map<String, ?> extraFields) {
    Map<String, Object> body = new LinkedHashMap<>(extraFields);
    body.putAll(Map.of("node", node, "message", node + " " + message, "left", remainingTasks));
    return ApiResponse.ok(body);
  }
}
