package dev.mosey.node.route;

import dev.mosey.protocol.api.Problem;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.json.Json;
import org.jspecify.annotations.NullUnmarked;

/**
 * An API response.
 *
 * @param status the HTTP status code
 * @param body the JSON body
 * @param allow the {@code Allow} header of a 405 response, otherwise null
 */
@NullUnmarked
public record ApiResponse(int status, byte[] body, String allow) {
  public ApiResponse(int status, byte[] body) {
    this(status, body, null);
  }

  /** Unlike 301 and 302, this redirect preserves the method and body. */
  public static final int TEMPORARY_REDIRECT = 307;

  public static ApiResponse ok(Object value) {
    return new ApiResponse(200, Json.bytes(value));
  }

  public static ApiResponse created(Object value) {
    return new ApiResponse(201, Json.bytes(value));
  }

  /** Tells the client to repeat the submit with {@code home} as a query parameter. */
  public record HomeRedirect(String home) {}

  public static ApiResponse redirectTo(NodeName home) {
    return new ApiResponse(TEMPORARY_REDIRECT, Json.bytes(new HomeRedirect(home.value())));
  }

  public static ApiResponse of(Problem problem) {
    return new ApiResponse(problem.status(), Json.bytes(problem));
  }

  public static ApiResponse of(ApiException error) {
    return new ApiResponse(
        error.problem().status(), Json.bytes(error.problem()), error.allowHeader());
  }
}
