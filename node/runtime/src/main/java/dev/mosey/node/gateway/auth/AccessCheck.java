package dev.mosey.node.gateway.auth;

import static dev.mosey.policy.right.Permission.ADMINISTRATOR;
import static dev.mosey.policy.right.Permission.AUTHENTICATED;
import static dev.mosey.policy.right.Permission.OWNER;
import static dev.mosey.policy.right.Permission.SELF;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.mosey.node.gateway.jobs.JobsApi;
import dev.mosey.node.gateway.query.ClusterQueries;
import dev.mosey.node.gateway.query.TaskSelection;
import dev.mosey.node.gateway.route.Api;
import dev.mosey.node.gateway.route.ApiException;
import dev.mosey.node.gateway.route.ApiRequest;
import dev.mosey.node.gateway.route.ApiResponse;
import dev.mosey.node.gateway.route.Requester;
import dev.mosey.policy.right.AccessPolicy;
import dev.mosey.policy.right.Permission;
import dev.mosey.policy.right.Principal;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.SubmitRequest;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.json.Json;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * Authorizes API requests in a multi-user cluster. This class looks up the owner of the job or
 * machine, and {@link AccessPolicy} decides. A request is checked once, on the node that receives
 * it; calls between nodes are already authorized.
 */
public final class AccessCheck {
  /** The permission that each route requires. Routes that are not listed are denied. */
  public static final Map<String, Permission> REQUIRED_PERMISSIONS =
      Map.ofEntries(
          Map.entry("GET jobs", AUTHENTICATED),
          Map.entry("GET jobs/last", AUTHENTICATED),
          Map.entry("GET jobs/*", AUTHENTICATED),
          Map.entry("GET jobs/*/wait", AUTHENTICATED),
          Map.entry("GET jobs/*/elements", AUTHENTICATED),
          Map.entry("GET jobs/*/usage", AUTHENTICATED),
          Map.entry("GET jobs/*/why", AUTHENTICATED),
          Map.entry("GET history", AUTHENTICATED),
          Map.entry("GET processes", AUTHENTICATED),
          Map.entry("GET processes/*/prospects", AUTHENTICATED),
          Map.entry("GET why", AUTHENTICATED),
          Map.entry("GET moves", AUTHENTICATED),
          Map.entry("GET shares", AUTHENTICATED),
          Map.entry("GET nodes", AUTHENTICATED),
          Map.entry("GET nodes/best", AUTHENTICATED),
          Map.entry("GET nodes/*", AUTHENTICATED),
          Map.entry("GET status", AUTHENTICATED),
          Map.entry("GET curves", AUTHENTICATED),
          Map.entry("GET features", AUTHENTICATED),
          Map.entry("GET links", AUTHENTICATED),
          Map.entry("GET tunes", AUTHENTICATED),
          Map.entry("GET partners", AUTHENTICATED),
          Map.entry("GET events", AUTHENTICATED),
          Map.entry("GET openapi.json", AUTHENTICATED),
          Map.entry("POST jobs", AUTHENTICATED),
          Map.entry("DELETE jobs/*", OWNER),
          Map.entry("POST jobs/*/cancel", OWNER),
          Map.entry("POST jobs/*/hold", OWNER),
          Map.entry("POST jobs/*/release", OWNER),
          Map.entry("POST jobs/*/advance", OWNER),
          Map.entry("POST jobs/*/retard", OWNER),
          Map.entry("POST jobs/*/priority", OWNER),
          Map.entry("POST jobs/*/retry", OWNER),
          Map.entry("POST jobs/*/signal", OWNER),
          Map.entry("POST processes/*/migrate", OWNER),
          Map.entry("GET jobs/*/output", OWNER),
          Map.entry("GET jobs/*/files", OWNER),
          Map.entry("GET jobs/*/file", OWNER),
          Map.entry("GET jobs/*/finished", OWNER),
          Map.entry("GET jobs/*/attached", OWNER),
          Map.entry("POST jobs/*/input", SELF),
          Map.entry("POST jobs/*/run", ADMINISTRATOR),
          Map.entry("POST nodes/*/*", ADMINISTRATOR),
          Map.entry("POST nodes/*/forget", ADMINISTRATOR),
          Map.entry("POST links", ADMINISTRATOR),
          Map.entry("PATCH tunes", ADMINISTRATOR),
          Map.entry("PUT partners/*", ADMINISTRATOR),
          Map.entry("DELETE partners/*", ADMINISTRATOR),
          Map.entry("POST key/rotate", ADMINISTRATOR),
          Map.entry("GET audit", ADMINISTRATOR));

  /** Routes whose responses contain jobs, which are redacted for users other than the owner. */
  private static final Set<String> ROUTES_WITH_JOBS =
      Set.of(
          "GET jobs",
          "GET jobs/last",
          "GET jobs/*",
          "GET jobs/*/wait",
          "GET history",
          "GET processes");

  /**
   * Job fields hidden from other users. In addition, the command is reduced to the program name.
   */
  private static final List<String> PRIVATE_FIELDS =
      List.of("cwd", "progress", "files", "notify", "out");

  /** Node actions that the owner of a machine may always perform on it. */
  private static final Set<String> MACHINE_OWNER_ACTIONS = Set.of("block", "noblock", "expel");

  private static final Set<String> EVICTION_TARGETS = Set.of("freeze", "home", "out");

  /** How many of a user's newest jobs are searched for the last submitted one. */
  private static final String RECENT_JOBS_LIMIT = "100";

  private final Api api;
  private final ClusterQueries clusterQueries;
  private final Function<ProcessId, CompletableFuture<Optional<JobView>>> jobLookup;
  private final String machineOwner;
  private final AuditLog audit;

  /**
   * Creates an access check for the routes of {@code api}.
   *
   * @param jobLookup looks up a job at its home
   * @param machineOwner the user who owns this machine, or empty for none
   * @param audit records changes and denied requests
   */
  public AccessCheck(
      Api api,
      ClusterQueries clusterQueries,
      Function<ProcessId, CompletableFuture<Optional<JobView>>> jobLookup,
      String machineOwner,
      AuditLog audit) {
    this.api = api;
    this.clusterQueries = clusterQueries;
    this.jobLookup = jobLookup;
    this.machineOwner = machineOwner;
    this.audit = audit;
  }

  /** Registers the route through which other nodes query this machine's owner. */
  public void register() {
    api.route(
        "GET",
        "local/machine-owner",
        (request, captures) -> CompletableFuture.completedFuture(ApiResponse.ok(machineOwner)));
  }

  /** Authorizes, handles and audits a request, and redacts the response for the requester. */
  public CompletableFuture<ApiResponse> handle(Requester requester, ApiRequest request) {
    if (requester.principal().hasClusterKey()) {
      return api.handle(request)
          .thenCompose(response -> audit.logIfRelevant(requester, request, response));
    }
    if (request.method().equals("GET") && request.path().equals(List.of("jobs", "last"))) {
      return findLastJob(requester.principal(), request);
    }
    return api.handle(request, resolvedRequest -> authorize(requester, resolvedRequest))
        .thenCompose(response -> audit.logIfRelevant(requester, request, response))
        .thenApply(response -> redactResponse(requester.principal(), request, response));
  }

  /**
   * Authorizes and audits a streaming request, which the caller then serves. Returns the authorized
   * request.
   */
  public CompletableFuture<ApiRequest> authorizeStream(Requester requester, ApiRequest request) {
    return CompletableFuture.completedFuture(request)
        .thenCompose(streamRequest -> authorize(requester, streamRequest))
        .handle(
            (authorizedRequest, failure) -> {
              ApiException apiError =
                  failure != null && failure.getCause() instanceof ApiException cause
                      ? cause
                      : null;
              ApiResponse response =
                  apiError == null ? ApiResponse.ok(Map.of()) : ApiResponse.of(apiError);
              return audit
                  .logIfRelevant(requester, request, response)
                  .thenCompose(
                      ignored ->
                          failure == null
                              ? CompletableFuture.completedFuture(authorizedRequest)
                              : CompletableFuture.<ApiRequest>failedFuture(failure));
            })
        .thenCompose(Function.identity());
  }

  /**
   * Checks permissions and returns the request to execute, which may have been modified.
   *
   * @param request a request whose job numbers have been resolved to IDs
   */
  private CompletableFuture<ApiRequest> authorize(Requester requester, ApiRequest request) {
    Principal principal = requester.principal();
    Optional<Api.RouteMatch> match = api.findRoute(request);
    if (principal.hasClusterKey() || match.isEmpty()) {
      return CompletableFuture.completedFuture(request); // Dispatch reports unknown routes.
    }
    String route = match.get().name();
    List<String> captures = match.get().captures();
    Permission permission = REQUIRED_PERMISSIONS.get(route);
    if (permission == null) {
      throw accessDenied("this request is not available to users of a shared cluster");
    }
    return switch (route) {
      case "POST jobs" -> authorizeSubmit(principal, request);
      case "POST nodes/*/*" -> authorizeNodeAction(principal, request, captures);
      default ->
          permission == OWNER || permission == SELF
              ? authorizeJobRequest(requester, permission, request, captures.getFirst())
              : requirePermission(principal, permission, request, "", List.of());
    };
  }

  private static CompletableFuture<ApiRequest> requirePermission(
      Principal principal,
      Permission permission,
      ApiRequest request,
      String resource,
      List<String> owners) {
    AccessPolicy.checkPermission(principal, permission, resource, owners)
        .ifPresent(AccessCheck::deny);
    return CompletableFuture.completedFuture(request);
  }

  private CompletableFuture<ApiRequest> authorizeJobRequest(
      Requester requester, Permission permission, ApiRequest request, String id) {
    Principal principal = requester.principal();
    if (request.path().getLast().equals("priority")) {
      Integer priority = request.parseBody(JobsApi.RequestBody.Priority.class).priority();
      AccessPolicy.checkPriority(principal, priority).ifPresent(AccessCheck::deny);
    }
    return requireJob(id)
        .thenCompose(
            job -> {
              List<String> owners = AccessPolicy.owners(job.user());
              boolean isMigrationFromHost =
                  request.path().getLast().equals("migrate") && job.host() != null;
              boolean isAllowed =
                  AccessPolicy.checkPermission(principal, permission, id, owners).isEmpty();
              if (isAllowed && startsReadingForeignJob(principal, request, owners)) {
                return audit
                    .write(requester, request, ApiResponse.ok(Map.of()))
                    .thenApply(ignored -> request);
              }
              if (isAllowed
                  || !isMigrationFromHost
                  || !EVICTION_TARGETS.contains(
                      request.parseBody(JsonNode.class).path("target").asText())) {
                return requirePermission(principal, permission, request, id, owners);
              }
              return ownerOf(NodeName.of(job.host()))
                  .thenCompose(
                      hostOwner ->
                          requirePermission(
                              principal,
                              permission,
                              request,
                              id,
                              AccessPolicy.owners(job.user(), hostOwner)));
            });
  }

  /** Returns true if the request starts reading the data of another user's job. */
  private static boolean startsReadingForeignJob(
      Principal principal, ApiRequest request, List<String> owners) {
    return request.method().equals("GET")
        && !owners.contains(principal.user())
        && request.text("offset").orElse("0").equals("0");
  }

  /**
   * Looks up a job, or fails with 404. A request for a missing job must not proceed, because
   * another user could be given that ID a moment later.
   */
  private CompletableFuture<JobView> requireJob(String id) {
    TaskSelection selection = TaskSelection.parse(id);
    return jobLookup
        .apply(selection.job().process(ProcessId.SINGLE))
        .thenApply(
            job ->
                job.orElseThrow(
                    () ->
                        ApiException.notFound(
                            "no such job: " + id,
                            "run 'mosq listall' to see active jobs, or 'mosq history' for finished"
                                + " ones")));
  }

  private CompletableFuture<ApiRequest> authorizeNodeAction(
      Principal principal, ApiRequest request, List<String> captures) {
    if (principal.isAdministrator() || !MACHINE_OWNER_ACTIONS.contains(captures.getLast())) {
      return requirePermission(principal, ADMINISTRATOR, request, "", List.of());
    }
    NodeName node = NodeName.of(captures.getFirst());
    return ownerOf(node)
        .thenCompose(
            owner ->
                requirePermission(
                    principal, OWNER, request, node.value(), AccessPolicy.owners(owner)));
  }

  private CompletableFuture<String> ownerOf(NodeName node) {
    if (clusterQueries.isSelf(node)) {
      return CompletableFuture.completedFuture(machineOwner);
    }
    ApiRequest request = ApiRequest.parse("GET", "/local/machine-owner", "", null, null);
    return clusterQueries
        .forward(node, request, Duration.ZERO)
        .thenApply(
            response -> response.status() == 200 ? Json.parse(response.body(), String.class) : "");
  }

  /**
   * Authorizes a submit and makes the principal the job's user. Only administrators may bypass the
   * queue with an immediate start. The idempotency key is prefixed with the user name, so that one
   * user cannot consume another's key.
   */
  private CompletableFuture<ApiRequest> authorizeSubmit(Principal principal, ApiRequest request) {
    SubmitRequest submitRequest = request.parseBody(SubmitRequest.class);
    AccessPolicy.checkSubmitUser(principal, submitRequest.user()).ifPresent(AccessCheck::deny);
    AccessPolicy.checkPriority(principal, submitRequest.priority()).ifPresent(AccessCheck::deny);
    ObjectNode body = request.parseBody(ObjectNode.class);
    body.remove("user");
    if (!principal.isAdministrator() && body.path("attached") instanceof ObjectNode attached) {
      attached.put("now", false);
    }
    ApiRequest authorizedRequest =
        new ApiRequest(
            request.method(),
            request.path(),
            request.query(),
            principal.user(),
            request.idempotencyKey() == null
                ? null
                : principal.user() + "/" + request.idempotencyKey(),
            Json.bytes(body));
    ProcessId targetTask =
        submitRequest.attached() == null ? null : submitRequest.attached().beside();
    return targetTask == null
        ? CompletableFuture.completedFuture(authorizedRequest)
        : requireJob(targetTask.toString())
            .thenCompose(
                job ->
                    requirePermission(
                        principal,
                        SELF,
                        authorizedRequest,
                        targetTask.toString(),
                        AccessPolicy.owners(job.user())));
  }

  /**
   * Returns the principal's own last job, because the last job across all users is rarely the
   * intended one.
   */
  private CompletableFuture<ApiResponse> findLastJob(Principal principal, ApiRequest request) {
    ApiRequest listRequest =
        request
            .withPath(List.of("jobs"))
            .withParameter("user", principal.user())
            .withParameter("ended", "true")
            .withParameter("order", "newest")
            .withParameter("limit", RECENT_JOBS_LIMIT);
    return api.handle(listRequest)
        .thenApply(
            response -> {
              if (response.status() != 200) {
                return response;
              }
              return JobsApi.JobPage.parse(response).items().stream()
                  .max(java.util.Comparator.comparing(JobView::submitted))
                  .map(ApiResponse::ok)
                  .orElseGet(
                      () ->
                          ApiResponse.of(
                              ApiException.notFound(
                                      "no recent job found for user " + principal.user(),
                                      "run 'mosq listall' to see the jobs of all users")
                                  .problem()));
            });
  }

  private ApiResponse redactResponse(
      Principal principal, ApiRequest request, ApiResponse response) {
    boolean hasJobs =
        response.status() == 200
            && api.findRoute(request)
                .filter(route -> ROUTES_WITH_JOBS.contains(route.name()))
                .isPresent();
    if (!hasJobs || principal.isAdministrator()) {
      return response;
    }
    JsonNode body = Json.parse(response.body(), JsonNode.class);
    if (body.has("items")) {
      body.path("items").forEach(job -> redactJob(principal, job));
    } else {
      redactJob(principal, body);
    }
    return ApiResponse.ok(body);
  }

  /** Removes the private fields of a job unless it belongs to the principal. */
  static void redactJob(Principal principal, JsonNode job) {
    if (!(job instanceof ObjectNode fields) || principal.user().equals(job.path("user").asText())) {
      return;
    }
    fields.remove(PRIVATE_FIELDS);
    String program = job.path("command").path(0).asText();
    if (!program.isEmpty()) {
      fields.putArray("command").add(program.substring(program.lastIndexOf('/') + 1));
    }
  }

  private static void deny(String reason) {
    throw accessDenied(reason);
  }

  private static ApiException accessDenied(String reason) {
    return new ApiException(403, "denied", reason, "ask the owner or an administrator to do this");
  }
}
