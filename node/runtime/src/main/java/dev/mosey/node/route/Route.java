package dev.mosey.node.route;

import dev.mosey.policy.right.Permission;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.NullUnmarked;

/**
 * Declares one route under {@code /mosey/v1}. Dispatch, authorization, metrics and the OpenAPI
 * document all read this declaration. A route either serves clients and has a permission, or is
 * under {@code local/} and serves only calls from other nodes.
 *
 * <pre>{@code
 * api.add(
 *     Route.get("jobs/{id}/why", AUTHENTICATED, this::explain)
 *         .query("node")
 *         .response(Schema.published("why")));
 * }</pre>
 *
 * @param permission the permission required in a multi-user cluster; null only for a local route
 * @param parameters the accepted query parameters, sorted
 * @param redactsJobs whether the response contains jobs, whose private fields are hidden from other
 *     users
 * @param isLongRunning whether requests wait by design, which excludes them from latency metrics
 */
@NullUnmarked
public record Route(
    RoutePattern pattern,
    Permission permission,
    Handler handler,
    List<String> parameters,
    AccessRule accessRule,
    Transfer transfer,
    boolean redactsJobs,
    boolean isLongRunning,
    Documentation documentation) {

  /** Handles the requests of one route. {@code captures} holds the path variables, in order. */
  @FunctionalInterface
  public interface Handler {
    CompletableFuture<ApiResponse> handle(ApiRequest request, List<String> captures);
  }

  /**
   * The parts of a route that only the OpenAPI document uses.
   *
   * @param description an explanation for clients, or null
   * @param request the schema of the request, or null if the route takes no JSON body
   * @param response the schema of a successful response, or null if there is none
   */
  public record Documentation(String description, Schema request, Schema response) {}

  public Route {
    if (pattern.isLocal() != (permission == null)) {
      throw new IllegalArgumentException(
          pattern.name() + " must either have a permission or be under local/");
    }
    if (!accessRule.enforces(permission)
        || (transfer == Transfer.EVENT_STREAM && permission != Permission.AUTHENTICATED)) {
      throw new IllegalArgumentException(
          pattern.name() + " would not enforce the permission " + permission);
    }
  }

  public static Builder get(String path, Permission permission, Handler handler) {
    return new Builder("GET", path, permission, handler);
  }

  public static Builder post(String path, Permission permission, Handler handler) {
    return new Builder("POST", path, permission, handler);
  }

  public static Builder put(String path, Permission permission, Handler handler) {
    return new Builder("PUT", path, permission, handler);
  }

  public static Builder patch(String path, Permission permission, Handler handler) {
    return new Builder("PATCH", path, permission, handler);
  }

  public static Builder delete(String path, Permission permission, Handler handler) {
    return new Builder("DELETE", path, permission, handler);
  }

  /** Declares a GET route for other nodes. The path must start with {@code local/}. */
  public static Builder localGet(String path, Handler handler) {
    return new Builder("GET", path, /* permission= */ null, handler);
  }

  /** Declares a POST route for other nodes. The path must start with {@code local/}. */
  public static Builder localPost(String path, Handler handler) {
    return new Builder("POST", path, /* permission= */ null, handler);
  }

  /** Returns the route's label in metrics, such as {@code GET jobs/*}. */
  public String name() {
    return pattern.name();
  }

  /** Returns true if only other nodes may call this route. */
  public boolean isLocal() {
    return pattern.isLocal();
  }

  /** Collects the optional parts of a route. */
  public static final class Builder {
    private final RoutePattern pattern;
    private final Permission permission;
    private final Handler handler;
    private final Set<String> parameters = new TreeSet<>();
    private AccessRule accessRule = AccessRule.NONE;
    private Transfer transfer = Transfer.JSON;
    private boolean redactsJobs;
    private boolean isLongRunning;
    private String description;
    private Schema request;
    private Schema response;

    private Builder(String method, String path, Permission permission, Handler handler) {
      this.pattern = new RoutePattern(method, path);
      this.permission = permission;
      this.handler = handler;
    }

    /** Adds accepted query parameters. */
    public Builder query(String... names) {
      parameters.addAll(List.of(names));
      return this;
    }

    public Builder request(Schema request) {
      this.request = request;
      return this;
    }

    public Builder response(Schema response) {
      this.response = response;
      return this;
    }

    public Builder description(String description) {
      this.description = description;
      return this;
    }

    public Builder accessRule(AccessRule accessRule) {
      this.accessRule = accessRule;
      return this;
    }

    public Builder transfer(Transfer transfer) {
      this.transfer = transfer;
      return this;
    }

    public Builder redactJobs() {
      redactsJobs = true;
      return this;
    }

    public Builder longRunning() {
      isLongRunning = true;
      return this;
    }

    Route build() {
      return new Route(
          pattern,
          permission,
          handler,
          List.copyOf(parameters),
          accessRule,
          transfer,
          redactsJobs,
          isLongRunning,
          new Documentation(description, request, response));
    }
  }
}
