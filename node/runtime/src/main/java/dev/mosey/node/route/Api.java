package dev.mosey.node.route;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Function;
import org.jspecify.annotations.NullUnmarked;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The route table for {@code /mosey/v1}, which maps a method and a path pattern to a handler. HTTP
 * requests and calls from other nodes use the same table.
 */
@NullUnmarked
public final class Api {
  private static final Logger LOG = LoggerFactory.getLogger(Api.class);

  private final List<Route> routes = new ArrayList<>();
  private final Map<String, Long> requestCounts = new HashMap<>();
  private Function<ApiRequest, CompletableFuture<ApiRequest>> idResolver =
      CompletableFuture::completedFuture;

  /** Sets the function that rewrites each request before routing, to resolve job numbers to IDs. */
  public void setIdResolver(Function<ApiRequest, CompletableFuture<ApiRequest>> resolver) {
    idResolver = resolver;
  }

  public Api add(Route.Builder route) {
    return add(route.build());
  }

  /**
   * Adds a route. The first match wins, so {@code jobs/last} must precede {@code jobs/{id}}.
   *
   * @throws IllegalArgumentException if an earlier route would receive all of this route's requests
   */
  public Api add(Route route) {
    for (Route earlier : routes) {
      if (earlier.pattern().covers(route.pattern())) {
        throw new IllegalArgumentException(route.name() + " is shadowed by " + earlier.name());
      }
    }
    routes.add(route);
    return this;
  }

  /**
   * Rejects unknown query parameters, so that a typo is not silently ignored. Calls from other
   * nodes are not checked, because those nodes may run a newer version.
   *
   * @throws ApiException 400 for an unknown parameter
   */
  public void checkQuery(ApiRequest request) {
    Route route = findRoute(request).orElse(null);
    if (route == null) {
      return;
    }
    for (String name : request.query().keySet()) {
      if (!route.parameters().contains(name)) {
        throw ApiException.badRequest(
            "unknown query parameter '" + name + "'",
            route.parameters().isEmpty()
                ? "this route takes no parameters"
                : "valid parameters: " + String.join(", ", route.parameters()));
      }
    }
  }

  /** Returns the route that matches the request, if any. */
  public Optional<Route> findRoute(ApiRequest request) {
    return findRoute(request.method(), request.path());
  }

  public Optional<Route> findRoute(String method, List<String> path) {
    for (Route route : routes) {
      if (route.pattern().matches(method, path)) {
        return Optional.of(route);
      }
    }
    return Optional.empty();
  }

  /** Handles a request. The future never fails, because errors are converted to responses. */
  public CompletableFuture<ApiResponse> handle(ApiRequest request) {
    return handle(request, CompletableFuture::completedFuture);
  }

  /** Handles a request after passing it through {@code filter}, which may reject or modify it. */
  public CompletableFuture<ApiResponse> handle(
      ApiRequest request, Function<ApiRequest, CompletableFuture<ApiRequest>> filter) {
    CompletableFuture<ApiResponse> response;
    try {
      response = idResolver.apply(request).thenCompose(filter).thenCompose(this::dispatch);
    } catch (RuntimeException e) {
      response = CompletableFuture.failedFuture(e);
    }
    return response.exceptionally(failure -> errorResponse(request, failure));
  }

  private CompletableFuture<ApiResponse> dispatch(ApiRequest request) {
    TreeSet<String> allowedMethods = new TreeSet<>();
    for (Route route : routes) {
      RoutePattern pattern = route.pattern();
      if (!pattern.matchesPath(request.path())) {
        continue;
      }
      if (pattern.method().equals(request.method())) {
        countRequest(route);
        return route.handler().handle(request, pattern.captures(request.path()));
      }
      allowedMethods.add(pattern.method());
    }
    String path = "/mosey/v1/" + String.join("/", request.path());
    if (allowedMethods.isEmpty()) {
      throw ApiException.notFound(
          "no such route: " + path, "see GET /mosey/v1/openapi.json for the list of routes");
    }
    throw ApiException.methodNotAllowed(path, request.method(), allowedMethods);
  }

  private synchronized void countRequest(Route route) {
    requestCounts.merge(route.name(), 1L, Long::sum);
  }

  /** Returns the number of requests per route, for metrics. */
  public synchronized Map<String, Long> requestCounts() {
    return Map.copyOf(requestCounts);
  }

  /** Returns the routes in matching order. */
  public List<Route> routes() {
    return List.copyOf(routes);
  }

  private static ApiResponse errorResponse(ApiRequest request, Throwable failure) {
    Throwable cause =
        failure instanceof CompletionException && failure.getCause() != null
            ? failure.getCause()
            : failure;
    ApiException apiError = ApiException.expected(cause);
    if (apiError != null) {
      return ApiResponse.of(apiError);
    }
    if (cause instanceof IllegalArgumentException invalidArgument) {
      return ApiResponse.of(ApiException.badRequest(invalidArgument.getMessage()).problem());
    }
    if (cause instanceof java.util.concurrent.TimeoutException) {
      return ApiResponse.of(timedOut(request).problem());
    }
    LOG.error("event=request-failed method={} path={}", request.method(), request.path(), cause);
    return ApiResponse.of(
        new ApiException(
                500, "internal", "internal error on the node; see its log for details", null)
            .problem());
  }

  /** A change stays queued after its timeout, for example until the database returns. */
  private static ApiException timedOut(ApiRequest request) {
    return request.method().equals("GET")
        ? ApiException.busy("the request timed out: the node is too busy", "try again later")
        : ApiException.busy(
            "the request timed out, but may still take effect: the node is too busy",
            "wait until the node responds, and check the result before you repeat the request");
  }
}
