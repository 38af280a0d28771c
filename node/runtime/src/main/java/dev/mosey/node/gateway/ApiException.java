package dev.mosey.node.gateway;

import dev.mosey.protocol.api.Problem;
import java.util.Collection;
import java.util.Set;
import java.util.TreeSet;

/**
 * A request that can't be served, with the one line and the hint that its sender gets. Never a bug:
 * those are other exceptions.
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

  /** The place is there and does not take this method. */
  static ApiException notAllowed(String path, String method, Collection<String> allowed) {
    // Whatever can be read can be asked about.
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

  /** For the header of that name; null where the method is not what is wrong. */
  String allow() {
    return allow;
  }

  Problem problem() {
    return problem;
  }

  /** A null hint becomes the general one. */
  static ApiException badRequest(String title, String hint) {
    return new ApiException(400, "bad_request", title, hint == null ? MANUAL : hint);
  }

  /** A null hint becomes the general one. */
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
