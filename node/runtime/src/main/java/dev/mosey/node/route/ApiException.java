package dev.mosey.node.route;

import dev.mosey.node.store.disk.StoreException;
import dev.mosey.policy.home.message.BooksReply;
import dev.mosey.protocol.api.Problem;
import java.io.UncheckedIOException;
import java.util.Collection;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.NullUnmarked;

/**
 * An expected request failure, with the one-line message and the hint for the client. Bugs are
 * signaled by other exceptions.
 */
@NullUnmarked
public class ApiException extends RuntimeException {
  private static final String DEFAULT_HINT =
      "see the command's --help, or GET /mosey/v1/openapi.json for the HTTP API";

  /** Names no command or route, because the web page's forms show it too. */
  private static final String REFUSAL_HINT = "correct the request and try again";

  private final transient Problem problem;
  private final String allowHeader;

  public ApiException(int status, String code, String title, String hint) {
    this(Problem.of(status, code, title, hint), null);
  }

  private ApiException(Problem problem, String allowHeader) {
    super(problem.title(), null, false, false);
    this.problem = problem;
    this.allowHeader = allowHeader;
  }

  /** Creates a 405 error for a path that exists but does not support the method. */
  public static ApiException methodNotAllowed(
      String path, String method, Collection<String> allowedMethods) {
    // Every GET route also supports HEAD.
    Set<String> methods = new TreeSet<>(allowedMethods);
    if (methods.contains("GET")) {
      methods.add("HEAD");
    }
    String header = String.join(", ", methods);
    return new ApiException(
        Problem.of(
            405,
            "method_not_allowed",
            "method " + method + " is not allowed for " + path,
            "use " + String.join(" or ", allowedMethods)),
        header);
  }

  /** Returns the value of the {@code Allow} header, or null unless this is a 405 error. */
  String allowHeader() {
    return allowHeader;
  }

  public Problem problem() {
    return problem;
  }

  /** Creates a 400 error with the default hint. */
  public static ApiException badRequest(String title) {
    return badRequest(title, DEFAULT_HINT);
  }

  /** Creates a 400 error. A null hint is replaced by the default hint. */
  public static ApiException badRequest(String title, String hint) {
    return new ApiException(400, "bad_request", title, hint == null ? DEFAULT_HINT : hint);
  }

  /** Creates a 422 error with the default hint. */
  public static ApiException refused(String title) {
    return refused(title, REFUSAL_HINT);
  }

  /** Creates a 422 error. A null hint is replaced by the default hint. */
  public static ApiException refused(String title, String hint) {
    return new ApiException(422, "refused", title, hint == null ? REFUSAL_HINT : hint);
  }

  public static ApiException notFound(String title, String hint) {
    return new ApiException(404, "not_found", title, hint);
  }

  public static ApiException unavailable(String title, String hint) {
    return new ApiException(503, "away", title, hint);
  }

  public static ApiException busy(String title, String hint) {
    return new ApiException(503, "busy", title, hint);
  }

  /** Converts a refusal by the home to an API error. */
  public static ApiException of(BooksReply.Refused refusal) {
    int status =
        switch (refusal.code()) {
          case "not-found" -> 404;
          case "bad-request" -> 400;
          case "ended", "not-running", "not-frozen", "not-pending", "conflict" -> 409;
          case "too-large" -> 413;
          case "deferred" -> 507;
          case "not-open", "closing", "busy", "too-many" -> 503;
          default -> 422;
        };
    return new ApiException(
        status, refusal.code().replace('-', '_'), refusal.message(), refusal.hint());
  }

  /** Returns the error for the client if the failure is expected, or null if it is a bug. */
  public static ApiException expected(Throwable failure) {
    if (failure instanceof ApiException apiError) {
      return apiError;
    }
    if (failure instanceof StoreException e && e.kind() == StoreException.Kind.UNAVAILABLE) {
      return busy(e.getMessage(), e.hint());
    }
    boolean isStorageError =
        failure instanceof StoreException || failure instanceof UncheckedIOException;
    return isStorageError && StoreException.isDiskFull(failure)
        ? new ApiException(
            507,
            "no_space",
            "the node's disk is full",
            "free disk space on that node, then try again")
        : null;
  }
}
