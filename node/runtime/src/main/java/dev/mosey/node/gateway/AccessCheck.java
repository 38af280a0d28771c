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
 * Lets what people ask pass, or says why not, in a cluster that several share. {@link AccessPolicy}
 * decides; here is found out whose a job or a machine is. That is done once, where a request comes
 * in: what nodes ask each other has passed already.
 */
final class AccessCheck {
  /** What each entry of the interface needs; one that is not here is refused. */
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

  /** Their answers have jobs, of which others see less than the owner. */
  private static final Set<String> WITH_JOBS =
      Set.of(
          "GET jobs",
          "GET jobs/last",
          "GET jobs/*",
          "GET jobs/*/wait",
          "GET history",
          "GET processes");

  /** What others don't see of a job; of its command they see the program's name. */
  private static final List<String> PRIVATE = List.of("cwd", "progress", "files", "notify", "out");

  /** What the owner of a machine may always do with it, and with what runs there. */
  private static final Set<String> OWN_MACHINE = Set.of("block", "noblock", "expel");

  private static final Set<String> OFF_OWN_MACHINE = Set.of("freeze", "home", "out");

  /** Among so many of somebody's jobs the last one is looked for. */
  private static final String RECENT = "100";

  private final Api api;
  private final ClusterQueries everywhere;
  private final Function<ProcessId, CompletableFuture<Optional<JobView>>> jobs;
  private final String machineOwner;
  private final AuditLog audit;

  /**
   * Of the requests to this table.
   *
   * @param jobs finds a job at its home
   * @param machineOwner the user whose machine this is; empty = nobody's
   * @param audit where it is written down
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

  /** Adds the entry of the table that other nodes ask. */
  void register() {
    api.on(
        "GET",
        "local/machine-owner",
        (request, none) -> CompletableFuture.completedFuture(ApiResponse.ok(machineOwner)));
  }

  /** Answers what somebody asks, as far as they may know it. */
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

  /** The same for a stream, which is served elsewhere: the request as it may go on. */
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
   * The request as it may go on.
   *
   * @param request with ids, not numbers
   */
  private CompletableFuture<ApiRequest> admit(Requester asker, ApiRequest request) {
    Principal who = asker.person();
    Optional<Api.Entry> found = api.entry(request);
    if (who.holdsKey() || found.isEmpty()) {
      return CompletableFuture.completedFuture(request); // where nothing is, that is said later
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

  /** Whether somebody begins to read what is another's. */
  private static boolean isLookedInto(Principal who, ApiRequest request, List<String> owner) {
    return request.method().equals("GET")
        && !owner.contains(who.user())
        && request.text("offset").orElse("0").equals("0");
  }

  /** What is not there now may be somebody's in a moment: nothing about it goes on. */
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
   * A job is its submitter's, whatever the request says. What would start at once waits for its
   * turn, unless an administrator wants it; and the key by which a repeated request is known is
   * each one's own, so that nobody can use up another's.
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

  /** The last job of everybody together would hardly ever be the one that is meant. */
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

  /** Leaves out what a job has that is private, unless it is this one's own. */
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
