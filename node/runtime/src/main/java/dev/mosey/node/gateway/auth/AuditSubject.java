package dev.mosey.node.gateway.auth;

import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.util.List;
import java.util.Set;

/**
 * Names the operation and the job of a request for {@link AuditLog}.
 *
 * @param job the job that the request addressed or created, or null
 */
record AuditSubject(String action, String job) {
  static AuditSubject of(ApiRequest request, ApiResponse response) {
    List<String> path = request.path();
    boolean isRead = request.method().equals("GET");
    if (path.isEmpty() || !Set.of("jobs", "processes", "history").contains(path.getFirst())) {
      String action = path.size() > 2 ? path.getLast() : path.stream().findFirst().orElse(null);
      return new AuditSubject(action, /* job= */ null);
    }
    if (path.size() == 1 && isRead) {
      return new AuditSubject("list", request.text("ids").orElse(null));
    }
    if (path.size() == 1) {
      String target = field(request.body(), "/attached/beside");
      return target == null
          ? new AuditSubject("submit", field(response.body(), "/id"))
          : new AuditSubject("exec", target);
    }
    if (path.size() == 2) {
      return new AuditSubject(isRead ? "show" : "cancel", path.get(1));
    }
    String target = path.getLast().equals("migrate") ? field(request.body(), "/target") : null;
    return new AuditSubject(path.getLast() + (target == null ? "" : ":" + target), path.get(1));
  }

  /** Returns null if the body is malformed or lacks the field. */
  static String field(byte[] body, String pointer) {
    try {
      return Json.MAPPER.readTree(body).at(pointer).asText(null);
    } catch (IOException e) {
      return null;
    }
  }
}
