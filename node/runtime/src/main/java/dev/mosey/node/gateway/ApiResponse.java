package dev.mosey.node.gateway;

import dev.mosey.protocol.api.Problem;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.json.Json;

/**
 * An API response.
 *
 * @param status the HTTP status code
 * @param body the JSON body
 * @param allow the {@code Allow} header of a 405 response, otherwise null
 */
record ApiResponse(int status, byte[] body, String allow) {
  ApiResponse(int status, byte[] body) {
    this(status, body, null);
  }

  /** Unlike 301 and 302, this redirect preserves the method and body. */
  static final int ELSEWHERE = 307;

  static ApiResponse ok(Object value) {
    return new ApiResponse(200, Json.bytes(value));
  }

  static ApiResponse created(Object value) {
    return new ApiResponse(201, Json.bytes(value));
  }

  /** Tells the client to repeat the submit with {@code home} as a query parameter. */
  record Elsewhere(String home) {}

  static ApiResponse elsewhere(NodeName home) {
    return new ApiResponse(ELSEWHERE, Json.bytes(new Elsewhere(home.value())));
  }

  static ApiResponse of(Problem problem) {
    return new ApiResponse(problem.status(), Json.bytes(problem));
  }

  static ApiResponse of(ApiException refused) {
    return new ApiResponse(
        refused.problem().status(), Json.bytes(refused.problem()), refused.allow());
  }
}
