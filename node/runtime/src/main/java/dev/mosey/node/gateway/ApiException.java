package dev.mosey.node.gateway;

import dev.mosey.protocol.api.Problem;
import java.util.Collection;
import java.util.Set;
import java.util.TreeSet;

/**
 * An expected request failure, with the one-line message and the hint for the client. Bugs are
 * signaled by other exceptions.
 */
class ApiException extends RuntimeException {
  private static final String MANUAL =
      "see the command's --help, or GET /mosey/v1/openapi.json for the HTTP API";

  private final transient Problem problem;
  private final String allow;

  ApiException(int status, String code, String title, String hint) {
    this(Problem.of(status, code, title, hint), null);
  }

  private ApiException(Problem problem, String allow) {
    super(problem.title(), null, false, false);
    this.problem = problem;
    this.allow = allow;
  }

  /** Creates a 405 error for a path that exists but does not support the method. */
  static ApiException notAllowed(String path, String method, Collection<String> allowed) {
    // Every GET route also supports HEAD.
    Set<String> all = new TreeSet<>(allowed);
    if (all.contains("GET")) {
      all.add("HEAD");
    }
    String list = String.join(", ", all);
    return new ApiException(
        Problem.of(
            405,
            "method_not_allowed",
            "method " + method + " is not allowed for " + path,
            "use " + String.join(" or ", allowed)),
        list);
  }

  /** Returns the value of the {@code Allow} header, or null unless this is a 405 error. */
  String allow() {
    return allow;
  }

  Problem problem() {
    return problem;
  }

  /** Creates a 400 error. A null hint is replaced by the default hint. */
  static ApiException badRequest(String title, String hint) {
    return new ApiException(400, "bad_request", title, hint == null ? MANUAL : hint);
  }

  /** Creates a 422 error. A null hint is replaced by the default hint. */
  static ApiException refused(String title, String hint) {
    return new ApiException(422, "refused", title, hint == null ? MANUAL : hint);
  }

  static ApiException notFound(String title, String hint) {
    return new ApiException(404, "not_found", title, hint);
  }

  static ApiException away(String title, String hint) {
    return new ApiException(503, "away", title, hint);
  }

  static ApiException busy(String title, String hint) {
    return new ApiException(503, "busy", title, hint);
  }
}
