package dev.mosey.node.gateway.auth;

import static dev.mosey.policy.right.Permission.ADMINISTRATOR;
import static dev.mosey.policy.right.Permission.OWNER;
import static dev.mosey.policy.right.Permission.SELF;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.mosey.node.gateway.jobs.JobsApi;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.query.TaskSelection;
import dev.mosey.node.route.AccessRule;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Requester;
import dev.mosey.node.route.Route;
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
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;

/**
 * Authorizes API requests in a multi-user cluster. This class looks up the owner of the job or
 * machine, and {@link AccessPolicy} decides. A request is checked once, on the node that receives
 * it; calls between nodes are already authorized.
 */
public final class AccessCheck {

  /** Node actions that the owner of a machine may always perform on it. */
  private static final Set<String> MACHINE_OWNER_ACTIONS = Set.of("block", "noblock", "expel");

  private static final Set<String> EVICTION_TARGETS = Set.of("freeze", "home", "out");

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
    api.add(
        Route.localGet(
            "local/machine-owner",
            (request, captures) ->
                CompletableFuture.completedFuture(ApiResponse.ok(machineOwner))));
  }

  /** Authorizes, handles and audits a request, and redacts the response for the requester. */
  public CompletableFuture<ApiResponse> handle(Requester requester, ApiRequest request) {
    Principal principal = requester.principal();
    if (principal.hasClusterKey() && !audit.isEnabled()) {
      return api.handle(request);
    }
    Route route = api.findRoute(request).orElse(null);
    if (route != null
        && route.accessRule() == AccessRule.OWN_LAST_JOB
        && !principal.hasClusterKey()) {
      return new LastJobLookup(api::handle, request, principal.user()).find();
    }
    AtomicReference<ApiRequest> resolved = new AtomicReference<>(request);
    return api.handle(
            request,
            resolvedRequest -> {
              resolved.set(resolvedRequest);
              return authorize(requester, resolvedRequest);
            })
        .thenCompose(response -> audit(requester, route, resolved.get(), response))
        .thenCompose(response ->
            route == null || principal.isAdministrator()
                ? CompletableFuture.completedFuture(response)
                : new ResponseRedactor(principal.user(), jobLookup)
                    .redact(route, resolved.get(), response));
  }

  /**
   * Logs changes, denials and reads of other users' private data. The route is null if there is
   * none.
   */
  private CompletableFuture<ApiResponse> audit(
      Requester requester, Route route, ApiRequest request, ApiResponse response) {
    if (!audit.isEnabled()) {
      return CompletableFuture.completedFuture(response);
    }
    if (!request.method().equals("GET") || response.status() == 403) {
      return audit.write(requester, request, response).thenApply(ignored -> response);
    }
    if (route == null
        || response.status() != 200
        || !requester.principal().isAdministrator()
        || audit.hasLoggedRead(requester, request)) {
      return CompletableFuture.completedFuture(response);
    }
    return readsForeignJob(requester.principal().user(), route, request, response)
        .thenCompose(isForeign ->
            isForeign
                ? audit.writeRead(requester, request)
                : CompletableFuture.completedFuture(null))
        .thenApply(ignored -> response);
  }

  private CompletableFuture<Boolean> readsForeignJob(
      String user, Route route, ApiRequest request, ApiResponse response) {
    if (route.redactsJobs()) {
      return CompletableFuture.completedFuture(
          !ResponseRedactor.foreignJobs(user, Json.parse(response.body(), JsonNode.class))
              .isEmpty());
    }
    if (route.permission() != OWNER && !route.name().equals("GET jobs/*/why")) {
      return CompletableFuture.completedFuture(false);
    }
    return CompletableFuture.completedFuture(request.path().get(1))
        .thenCompose(this::requireJob)
        .handle((job, failure) -> job == null || !user.equals(job.user()));
  }

  /**
   * Authorizes and audits a streaming request, which the caller then serves. Returns the authorized
   * request.
   */
  public CompletableFuture<ApiRequest> authorizeStream(Requester requester, ApiRequest request) {
    return CompletableFuture.completedFuture(request)
        .thenCompose(streamRequest -> authorize(requester, streamRequest))
        .handle((authorizedRequest, failure) -> {
          ApiException apiError =
              failure != null && failure.getCause() instanceof ApiException cause ? cause : null;
          ApiResponse response =
              apiError == null ? ApiResponse.ok(Map.of()) : ApiResponse.of(apiError);
          return audit(requester, api.findRoute(request).orElse(null), request, response)
              .thenCompose(ignored ->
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
    Optional<Route> match = api.findRoute(request);
    if (principal.hasClusterKey() || match.isEmpty()) {
      return CompletableFuture.completedFuture(request); // Dispatch reports unknown routes.
    }
    Route route = match.get();
    if (route.isLocal()) {
      throw accessDenied("this request is not available to users of a shared cluster");
    }
    Permission permission = route.permission();
    List<String> captures = route.pattern().captures(request.path());
    return switch (route.accessRule()) {
      case SUBMIT -> authorizeSubmit(principal, request);
      case NODE_ACTION -> authorizeNodeAction(principal, request, captures);
      case NONE, OWN_LAST_JOB, PRIORITY, MIGRATION ->
          permission == OWNER || permission == SELF
              ? authorizeJobRequest(requester, route, request, captures.getFirst())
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
      Requester requester, Route route, ApiRequest request, String id) {
    Principal principal = requester.principal();
    Permission permission = route.permission();
    if (route.accessRule() == AccessRule.PRIORITY && request.body().length > 0) {
      Integer priority = request.parseBody(JobsApi.RequestBody.Priority.class).priority();
      AccessPolicy.checkPriority(principal, priority).ifPresent(AccessCheck::deny);
    }
    return requireJob(id)
        .thenCompose(job -> {
          List<String> owners = AccessPolicy.owners(job.user());
          boolean isMigrationFromHost =
              route.accessRule() == AccessRule.MIGRATION && job.host() != null;
          boolean isAllowed =
              AccessPolicy.checkPermission(principal, permission, id, owners).isEmpty();

          if (isAllowed
              || !isMigrationFromHost
              || !EVICTION_TARGETS.contains(
                  request.parseBody(JsonNode.class).path("target").asText())) {
            return requirePermission(principal, permission, request, id, owners);
          }
          return ownerOf(NodeName.of(job.host()))
              .thenCompose(hostOwner ->
                  requirePermission(
                      principal,
                      permission,
                      request,
                      id,
                      AccessPolicy.owners(job.user(), hostOwner)));
        });
  }

  /**
   * Looks up a job, or fails with 404. A request for a missing job must not proceed, because
   * another user could be given that ID a moment later.
   */
  private CompletableFuture<JobView> requireJob(String id) {
    TaskSelection selection = TaskSelection.parse(id);
    return jobLookup
        .apply(selection.job().process(ProcessId.SINGLE))
        .thenApply(job ->
            job.orElseThrow(() ->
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
        .thenCompose(owner ->
            requirePermission(principal, OWNER, request, node.value(), AccessPolicy.owners(owner)));
  }

  private CompletableFuture<String> ownerOf(NodeName node) {
    if (clusterQueries.isSelf(node)) {
      return CompletableFuture.completedFuture(machineOwner);
    }
    ApiRequest request = ApiRequest.get("/local/machine-owner");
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
            .thenCompose(job ->
                requirePermission(
                    principal,
                    SELF,
                    authorizedRequest,
                    targetTask.toString(),
                    AccessPolicy.owners(job.user())));
  }

  private static void deny(String reason) {
    throw accessDenied(reason);
  }

  private static ApiException accessDenied(String reason) {
    return new ApiException(403, "denied", reason, "ask the owner or an administrator to do this");
  }
}
