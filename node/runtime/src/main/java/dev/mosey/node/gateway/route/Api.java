package dev.mosey.node.gateway.route;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The route table for {@code /mosey/v1}, which maps a method and a path pattern to a handler. HTTP
 * requests and calls from other nodes use the same table.
 */
public final class Api {
  private static final Logger LOG = LoggerFactory.getLogger(Api.class);

  /**
   * Handles the requests of one route. {@code captures} holds the path's wildcard segments, in
   * order.
   */
  @FunctionalInterface
  public interface Handler {
    CompletableFuture<ApiResponse> handle(ApiRequest request, List<String> captures);
  }

  /** A matched route, such as {@code GET jobs/*}, and the values of its wildcard segments. */
  public record RouteMatch(String name, List<String> captures) {}

  private record Route(
      String method, List<String> pattern, Handler handler, Set<String> parameters) {
    String name() {
      return method + " " + String.join("/", pattern);
    }

    /** Returns the captured segments, or null if the path does not match. */
    List<String> match(List<String> path) {
      if (path.size() != pattern.size()) {
        return null;
      }
      List<String> captures = new ArrayList<>();
      for (int i = 0; i < path.size(); i++) {
        if (pattern.get(i).equals("*")) {
          captures.add(path.get(i));
        } else if (!pattern.get(i).equals(path.get(i))) {
          return null;
        }
      }
      return captures;
    }
  }

  private final List<Route> routes = new ArrayList<>();
  private final Map<String, Long> requestCounts = new HashMap<>();
  private Function<ApiRequest, CompletableFuture<ApiRequest>> idResolver =
      CompletableFuture::completedFuture;

  /** Sets the function that rewrites each request before routing, to resolve job numbers to IDs. */
  public void setIdResolver(Function<ApiRequest, CompletableFuture<ApiRequest>> resolver) {
    idResolver = resolver;
  }

  /**
   * Adds a route with a {@code pattern} such as {@code jobs/*}{@code /cancel} and the query {@code
   * parameters} that it accepts. Routes with literal segments must be added before overlapping
   * wildcard routes.
   */
  public Api route(String method, String pattern, Handler handler, String... parameters) {
    routes.add(new Route(method, List.of(pattern.split("/")), handler, Set.of(parameters)));
    return this;
  }

  /**
   * Rejects unknown query parameters, so that a typo is not silently ignored. Calls from other
   * nodes are not checked, because those nodes may run a newer version.
   *
   * @throws ApiException 400 for an unknown parameter
   */
  public void checkQuery(ApiRequest request) {
    for (Route route : routes) {
      if (!route.method().equals(request.method()) || route.match(request.path()) == null) {
        continue;
      }
      for (String name : request.query().keySet()) {
        if (!route.parameters().contains(name)) {
          throw ApiException.badRequest(
              "unknown query parameter '" + name + "'",
              route.parameters().isEmpty()
                  ? "this route takes no parameters"
                  : "valid parameters: " + String.join(", ", new TreeSet<>(route.parameters())));
        }
      }
      return;
    }
  }

  /** Returns the sorted query parameters of a route, which is named as in {@link #routeNames}. */
  public Set<String> parameters(String routeName) {
    return routes.stream()
        .filter(route -> route.name().equals(routeName))
        .findFirst()
        .map(route -> new TreeSet<>(route.parameters()))
        .orElseGet(TreeSet::new);
  }

  /** Returns the route that matches the request, if any. */
  public Optional<RouteMatch> findRoute(ApiRequest request) {
    for (Route route : routes) {
      List<String> captures =
          route.method().equals(request.method()) ? route.match(request.path()) : null;
      if (captures != null) {
        return Optional.of(new RouteMatch(route.name(), captures));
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
      List<String> captures = route.match(request.path());
      if (captures == null) {
        continue;
      }
      if (route.method().equals(request.method())) {
        countRequest(route);
        return route.handler().handle(request, captures);
      }
      allowedMethods.add(route.method());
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

  /** Returns the route names, such as {@code GET jobs/*}, in registration order. */
  public List<String> routeNames() {
    return routes.stream().map(Route::name).toList();
  }

  private static ApiResponse errorResponse(ApiRequest request, Throwable failure) {
    Throwable cause =
        failure instanceof CompletionException && failure.getCause() != null
            ? failure.getCause()
            : failure;
    if (cause instanceof ApiException apiError) {
      return ApiResponse.of(apiError);
    }
    if (cause instanceof IllegalArgumentException invalidArgument) {
      return ApiResponse.of(ApiException.badRequest(invalidArgument.getMessage(), null).problem());
    }
    if (cause instanceof java.util.concurrent.TimeoutException) {
      return ApiResponse.of(
          ApiException.busy("the request timed out: the node is too busy", "try again later")
              .problem());
    }
    LOG.error("event=request-failed method={} path={}", request.method(), request.path(), cause);
    return ApiResponse.of(
        new ApiException(
                500, "internal", "internal error on the node; see its log for details", null)
            .problem());
  }
}
