package dev.mosey.node.gateway;

import static dev.mosey.policy.right.Permission.ADMINISTRATOR;
import static dev.mosey.policy.right.Permission.KNOWN;
import static dev.mosey.policy.right.Permission.OWNER;
import static dev.mosey.policy.right.Permission.SELF;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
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
final class AccessCheck {
  /** The permission that each route requires. Routes that are not listed are denied. */
  static final Map<String, Permission> NEEDED =
      Map.ofEntries(
          Map.entry("GET jobs", KNOWN),
          Map.entry("GET jobs/last", KNOWN),
          Map.entry("GET jobs/*", KNOWN),
          Map.entry("GET jobs/*/wait", KNOWN),
          Map.entry("GET jobs/*/elements", KNOWN),
          Map.entry("GET jobs/*/usage", KNOWN),
          Map.entry("GET jobs/*/why", KNOWN),
          Map.entry("GET history", KNOWN),
          Map.entry("GET processes", KNOWN),
          Map.entry("GET processes/*/prospects", KNOWN),
          Map.entry("GET why", KNOWN),
          Map.entry("GET moves", KNOWN),
          Map.entry("GET shares", KNOWN),
          Map.entry("GET nodes", KNOWN),
          Map.entry("GET nodes/best", KNOWN),
          Map.entry("GET nodes/*", KNOWN),
          Map.entry("GET status", KNOWN),
          Map.entry("GET curves", KNOWN),
          Map.entry("GET features", KNOWN),
          Map.entry("GET links", KNOWN),
          Map.entry("GET tunes", KNOWN),
          Map.entry("GET partners", KNOWN),
          Map.entry("GET events", KNOWN),
          Map.entry("GET openapi.json", KNOWN),
          Map.entry("POST jobs", KNOWN),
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
  private static final Set<String> WITH_JOBS =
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
  private static final List<String> PRIVATE = List.of("cwd", "progress", "files", "notify", "out");

  /** Node actions that the owner of a machine may always perform on it. */
  private static final Set<String> OWN_MACHINE = Set.of("block", "noblock", "expel");

  private static final Set<String> OFF_OWN_MACHINE = Set.of("freeze", "home", "out");

  /** How many of a user's newest jobs are searched for the last submitted one. */
  private static final String RECENT = "100";

  private final Api api;
  private final ClusterQueries everywhere;
  private final Function<ProcessId, CompletableFuture<Optional<JobView>>> jobs;
  private final String machineOwner;
  private final AuditLog audit;

  /**
   * Creates an access check for the routes of {@code api}.
   *
   * @param jobs looks up a job at its home
   * @param machineOwner the user who owns this machine, or empty for none
   * @param audit records changes and denied requests
   */
  AccessCheck(
      Api api,
      ClusterQueries everywhere,
      Function<ProcessId, CompletableFuture<Optional<JobView>>> jobs,
      String machineOwner,
      AuditLog audit) {
    this.api = api;
    this.everywhere = everywhere;
    this.jobs = jobs;
    this.machineOwner = machineOwner;
    this.audit = audit;
  }

  /** Registers the route through which other nodes query this machine's owner. */
  void register() {
    api.on(
        "GET",
        "local/machine-owner",
        (request, none) -> CompletableFuture.completedFuture(ApiResponse.ok(machineOwner)));
  }

  /** Authorizes, handles and audits a request, and redacts the response for the requester. */
  CompletableFuture<ApiResponse> handle(Requester who, ApiRequest request) {
    if (who.person().holdsKey()) {
      return api.handle(request).thenCompose(answer -> audit.written(who, request, answer));
    }
    if (request.method().equals("GET") && request.path().equals(List.of("jobs", "last"))) {
      return last(who.person(), request);
    }
    return api.handle(request, named -> admit(who, named))
        .thenCompose(answer -> audit.written(who, request, answer))
        .thenApply(answer -> seen(who.person(), request, answer));
  }

  /**
   * Authorizes and audits a streaming request, which the caller then serves. Returns the authorized
   * request.
   */
  CompletableFuture<ApiRequest> open(Requester who, ApiRequest request) {
    return CompletableFuture.completedFuture(request)
        .thenCompose(asked -> admit(who, asked))
        .handle(
            (passed, failure) -> {
              ApiException refused =
                  failure != null && failure.getCause() instanceof ApiException known
                      ? known
                      : null;
              ApiResponse answer =
                  refused == null ? ApiResponse.ok(Map.of()) : ApiResponse.of(refused);
              return audit
                  .written(who, request, answer)
                  .thenCompose(
                      written ->
                          failure == null
                              ? CompletableFuture.completedFuture(passed)
                              : CompletableFuture.<ApiRequest>failedFuture(failure));
            })
        .thenCompose(Function.identity());
  }

  /**
   * Checks permissions and returns the request to execute, which may have been modified.
   *
   * @param request a request whose job numbers have been resolved to IDs
   */
  private CompletableFuture<ApiRequest> admit(Requester asker, ApiRequest request) {
    Principal who = asker.person();
    Optional<Api.Entry> found = api.entry(request);
    if (who.holdsKey() || found.isEmpty()) {
      return CompletableFuture.completedFuture(request); // Dispatch reports unknown routes.
    }
    String entry = found.get().name();
    List<String> about = found.get().captures();
    Permission needed = NEEDED.get(entry);
    if (needed == null) {
      throw denied("this request is not available to users of a shared cluster");
    }
    return switch (entry) {
      case "POST jobs" -> submit(who, request);
      case "POST nodes/*/*" -> machine(who, request, about);
      default ->
          needed == OWNER || needed == SELF
              ? ofJob(asker, needed, request, about.getFirst())
              : allowed(who, needed, request, "", List.of());
    };
  }

  private static CompletableFuture<ApiRequest> allowed(
      Principal who, Permission needed, ApiRequest request, String what, List<String> owners) {
    AccessPolicy.refusal(who, needed, what, owners).ifPresent(AccessCheck::refuse);
    return CompletableFuture.completedFuture(request);
  }

  private CompletableFuture<ApiRequest> ofJob(
      Requester asker, Permission needed, ApiRequest request, String id) {
    Principal who = asker.person();
    if (request.path().getLast().equals("priority")) {
      Integer priority = request.json(JobsApi.Body.Priority.class).priority();
      AccessPolicy.refusedPriority(who, priority).ifPresent(AccessCheck::refuse);
    }
    return owned(id)
        .thenCompose(
            job -> {
              List<String> owner = AccessPolicy.owners(job.user());
              boolean isLeft = request.path().getLast().equals("migrate") && job.host() != null;
              boolean may = AccessPolicy.refusal(who, needed, id, owner).isEmpty();
              if (may && isLookedInto(who, request, owner)) {
                return audit
                    .write(asker, request, ApiResponse.ok(Map.of()))
                    .thenApply(done -> request);
              }
              if (may
                  || !isLeft
                  || !OFF_OWN_MACHINE.contains(
                      request.json(JsonNode.class).path("target").asText())) {
                return allowed(who, needed, request, id, owner);
              }
              return ownerOf(NodeName.of(job.host()))
                  .thenCompose(
                      host ->
                          allowed(who, needed, request, id, AccessPolicy.owners(job.user(), host)));
            });
  }

  /** Returns true if the request starts reading the data of another user's job. */
  private static boolean isLookedInto(Principal who, ApiRequest request, List<String> owner) {
    return request.method().equals("GET")
        && !owner.contains(who.user())
        && request.text("offset").orElse("0").equals("0");
  }

  /**
   * Looks up a job, or fails with 404. A request for a missing job must not proceed, because
   * another user could be given that ID a moment later.
   */
  private CompletableFuture<JobView> owned(String id) {
    TaskSelection selection = TaskSelection.parse(id);
    return jobs.apply(selection.job().process(ProcessId.SINGLE))
        .thenApply(
            found ->
                found.orElseThrow(
                    () ->
                        ApiException.notFound(
                            "no such job: " + id,
                            "run 'mosq listall' to see active jobs, or 'mosq history' for finished"
                                + " ones")));
  }

  private CompletableFuture<ApiRequest> machine(
      Principal who, ApiRequest request, List<String> about) {
    if (who.administrator() || !OWN_MACHINE.contains(about.getLast())) {
      return allowed(who, ADMINISTRATOR, request, "", List.of());
    }
    NodeName node = NodeName.of(about.getFirst());
    return ownerOf(node)
        .thenCompose(
            owner -> allowed(who, OWNER, request, node.value(), AccessPolicy.owners(owner)));
  }

  private CompletableFuture<String> ownerOf(NodeName node) {
    if (everywhere.isSelf(node)) {
      return CompletableFuture.completedFuture(machineOwner);
    }
    ApiRequest question = ApiRequest.parse("GET", "/local/machine-owner", "", null, null);
    return everywhere
        .pass(node, question, Duration.ZERO)
        .thenApply(answer -> answer.status() == 200 ? Json.parse(answer.body(), String.class) : "");
  }

  /**
   * Authorizes a submit and makes the principal the job's user. Only administrators may bypass the
   * queue with an immediate start. The idempotency key is prefixed with the user name, so that one
   * user cannot consume another's key.
   */
  private CompletableFuture<ApiRequest> submit(Principal who, ApiRequest request) {
    SubmitRequest wanted = request.json(SubmitRequest.class);
    AccessPolicy.refusedName(who, wanted.user()).ifPresent(AccessCheck::refuse);
    AccessPolicy.refusedPriority(who, wanted.priority()).ifPresent(AccessCheck::refuse);
    ObjectNode body = request.json(ObjectNode.class);
    body.remove("user");
    if (!who.administrator() && body.path("attached") instanceof ObjectNode attached) {
      attached.put("now", false);
    }
    ApiRequest own =
        new ApiRequest(
            request.method(),
            request.path(),
            request.query(),
            who.user(),
            request.key() == null ? null : who.user() + "/" + request.key(),
            Json.bytes(body));
    ProcessId beside = wanted.attached() == null ? null : wanted.attached().beside();
    return beside == null
        ? CompletableFuture.completedFuture(own)
        : owned(beside.toString())
            .thenCompose(
                job -> allowed(who, SELF, own, beside.toString(), AccessPolicy.owners(job.user())));
  }

  /**
   * Returns the principal's own last job, because the last job across all users is rarely the
   * intended one.
   */
  private CompletableFuture<ApiResponse> last(Principal who, ApiRequest request) {
    ApiRequest list =
        request
            .at(List.of("jobs"))
            .with("user", who.user())
            .with("ended", "true")
            .with("order", "newest")
            .with("limit", RECENT);
    return api.handle(list)
        .thenApply(
            answer -> {
              if (answer.status() != 200) {
                return answer;
              }
              return JobsApi.JobPage.parse(answer).items().stream()
                  .max(java.util.Comparator.comparing(JobView::submitted))
                  .map(ApiResponse::ok)
                  .orElseGet(
                      () ->
                          ApiResponse.of(
                              ApiException.notFound(
                                      "no recent job found for user " + who.user(),
                                      "run 'mosq listall' to see the jobs of all users")
                                  .problem()));
            });
  }

  private ApiResponse seen(Principal who, ApiRequest request, ApiResponse answer) {
    boolean hasJobs =
        answer.status() == 200
            && api.entry(request).filter(entry -> WITH_JOBS.contains(entry.name())).isPresent();
    if (!hasJobs || who.administrator()) {
      return answer;
    }
    JsonNode all = Json.parse(answer.body(), JsonNode.class);
    if (all.has("items")) {
      all.path("items").forEach(job -> cut(who, job));
    } else {
      cut(who, all);
    }
    return ApiResponse.ok(all);
  }

  /** Removes the private fields of a job unless it belongs to the principal. */
  static void cut(Principal who, JsonNode job) {
    if (!(job instanceof ObjectNode fields) || who.user().equals(job.path("user").asText())) {
      return;
    }
    fields.remove(PRIVATE);
    String program = job.path("command").path(0).asText();
    if (!program.isEmpty()) {
      fields.putArray("command").add(program.substring(program.lastIndexOf('/') + 1));
    }
  }

  private static void refuse(String why) {
    throw denied(why);
  }

  private static ApiException denied(String why) {
    return new ApiException(403, "denied", why, "ask the owner or an administrator to do this");
  }
}
