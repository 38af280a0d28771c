package dev.mosey.node.gateway.jobs;

import static dev.mosey.policy.right.Permission.OWNER;

import com.fasterxml.jackson.annotation.JsonProperty;
import dev.mosey.node.host.MoveOutcome;
import dev.mosey.node.query.ActorQueries;
import dev.mosey.node.query.ClusterQueries;
import dev.mosey.node.query.JobReader;
import dev.mosey.node.query.ProcessFollower;
import dev.mosey.node.query.TaskSelection;
import dev.mosey.node.route.AccessRule;
import dev.mosey.node.route.Api;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiRequest;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.node.route.Route;
import dev.mosey.node.route.Schema;
import dev.mosey.node.schedule.Scheduler;
import dev.mosey.policy.balance.StayReason;
import dev.mosey.policy.eligibility.LiveDefault;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.MigrateResult;
import dev.mosey.protocol.api.Problem;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.json.Json;
import dev.mosey.protocol.option.TimeFactor;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;

/**
 * Serves manual migrations, and passes the other {@code migrate} actions to {@link FreezeApi}. The
 * home validates a request and forwards it to the task's host, whose scheduler owns all outgoing
 * migrations. The response waits until the task runs on its new host, so that the caller can rely
 * on the new location.
 */
public final class MigrateApi {
  private static final Duration MOVE_TIMEOUT = TimeFactor.scale(Duration.ofSeconds(60));

  /** How long to wait for a task that is starting or migrating to settle on a host. */
  private static final Duration SETTLE_TIMEOUT = TimeFactor.scale(Duration.ofSeconds(6));

  private static final int CONFLICT = 409;
  private static final String NOT_SETTLED = "not_settled";

  /** Refusals that are worth retrying, because load reports lag by a few seconds. */
  private static final Set<StayReason> TRANSIENT_REASONS =
      EnumSet.of(StayReason.NOT_SETTLED, StayReason.NO_ROOM, StayReason.NO_FRESH_PEER);

  static final Set<String> IN_TRANSIT_STATES = Set.of("starting", "moving");

  private static final Schema MIGRATE_REQUEST =
      new Schema(
          """
          {"type": "object",
           "properties": {
             "target": {
               "description": "A node name, or one of home, out, freeze, continue, checkpoint, \
          chkstop, chkexit",
               "type": "string"},
             "wait": {
               "description": "Wait until the task is frozen, checkpointed or resumed; a \
          migration request always waits",
               "type": "boolean"}},
           "required": ["target"],
           "additionalProperties": false}
          """);

  /** The request body. {@code waits} has no effect on a migration, which is always awaited. */
  private record MigrateRequest(String target, @JsonProperty("wait") Boolean waits) {}

  /** The response to one migration request, and the attempt number of the task when it was sent. */
  private record Attempt(ApiResponse response, int incarnation) {}

  private final ActorQueries queries;
  private final NodeName self;
  private final JobReader reader;
  private final ClusterQueries clusterQueries;
  private final InstantSource clock;
  private final ProcessFollower follower;
  private final FreezeApi freezeApi;

  public MigrateApi(
      ActorQueries queries,
      NodeName self,
      JobReader reader,
      ClusterQueries clusterQueries,
      InstantSource clock) {
    this.queries = queries.withTimeout(MOVE_TIMEOUT);
    this.self = self;
    this.reader = reader;
    this.clusterQueries = clusterQueries;
    this.clock = clock;
    this.follower = new ProcessFollower(queries);
    this.freezeApi = new FreezeApi(queries, reader);
  }

  public void register(Api api) {
    api.add(
        Route.post(
                "processes/{id}/migrate",
                OWNER,
                (request, captures) -> migrate(request, captures.getFirst()))
            .request(MIGRATE_REQUEST)
            .response(Schema.published("migrated"))
            .accessRule(AccessRule.MIGRATION)
            .longRunning());
    api.add(
        Route.localPost(
            "local/processes/{id}/migrate",
            (request, captures) ->
                migrateLocalTask(request, ProcessId.parse(captures.getFirst()))));
  }

  private CompletableFuture<ApiResponse> migrate(ApiRequest request, String idText) {
    TaskSelection id = TaskSelection.parse(idText);
    MigrateRequest migrateRequest = request.parseBody(MigrateRequest.class);
    validateTarget(migrateRequest);
    if (!clusterQueries.isSelf(id.job().home())) {
      // The lookup has a short timeout, so a home that has just died does not cost the long one.
      return clusterQueries
          .find(id.job().home(), idText, request.user())
          .thenCompose(job ->
              clusterQueries.forward(
                  id.job().home(), request, MOVE_TIMEOUT.plus(SETTLE_TIMEOUT.multipliedBy(2))));
    }
    if (FreezeApi.ACTIONS.contains(migrateRequest.target())) {
      return freezeApi.execute(
          migrateRequest.target(), id, idText, !Boolean.FALSE.equals(migrateRequest.waits()));
    }
    return follower
        .await(
            id.processId(),
            () -> tryMigrate(request, id, idText),
            attempt ->
                attempt.response().status() != CONFLICT
                    || !NOT_SETTLED.equals(
                        Json.parse(attempt.response().body(), Problem.class).code()),
            System.nanoTime() + SETTLE_TIMEOUT.toNanos())
        .thenCompose(attempt ->
            attempt.response().status() >= 400
                ? CompletableFuture.completedFuture(attempt.response())
                : awaitArrival(id, idText, attempt));
  }

  /**
   * After the source has handed the task over, waits for the task to run again and returns the
   * final response.
   */
  private CompletableFuture<ApiResponse> awaitArrival(
      TaskSelection id, String idText, Attempt attempt) {
    String targetName = Json.parse(attempt.response().body(), MigrateResult.class).to();
    return awaitSettled(
            id,
            idText,
            job ->
                !"waiting".equals(job.state())
                    && (!"running".equals(job.state())
                        || job.incarnation() > attempt.incarnation()))
        .thenApply(job -> {
          String reason = failureReason(job, attempt);
          boolean hasFailed = reason != null && !targetName.equals(job.host());
          return hasFailed
              ? ApiResponse.of(
                  ApiException.refused(
                          idText + " did not migrate: " + reason,
                          "run 'mosq why " + idText + "' for details")
                      .problem())
              : attempt.response();
        });
  }

  /** A task that has been placed again keeps the reason only in its list of attempts. */
  private static String failureReason(JobView job, Attempt attempt) {
    if (job.reason() != null || job.attempts() == null) {
      return job.reason();
    }
    return job.attempts().stream()
        .filter(past -> past.incarnation() >= attempt.incarnation())
        .findFirst()
        .map(JobView.Attempt::reason)
        .orElse(null);
  }

  /** Sends one migration request to the task's current host. */
  private CompletableFuture<Attempt> tryMigrate(
      ApiRequest request, TaskSelection id, String idText) {
    return awaitSettled(id, idText, job -> !mayStartSoon(job, clock.instant()))
        .thenCompose(job -> {
          if (!"running".equals(job.state())) {
            throw new ApiException(
                CONFLICT,
                "not_running",
                "cannot migrate " + idText + ": it is " + job.state() + ", not running",
                "frozen".equals(job.state())
                    ? "run 'migrate " + idText + " continue' to resume it"
                    : IN_TRANSIT_STATES.contains(job.state())
                        ? "try again once it runs"
                        : "only running tasks can migrate");
          }
          if ("never".equals(job.move())) {
            throw migrationDisabled(idText, job);
          }
          if (job.host() == null) {
            throw new ApiException(
                CONFLICT,
                "not_running",
                "cannot migrate " + idText + ": it is an array",
                "name one of its tasks, or migrate them all with 'migrate -j'");
          }
          String lostWork = "restart".equals(job.move()) ? describeLostWork(job) : null;
          return sendToHost(request, idText, NodeName.of(job.host()))
              .thenApply(
                  response -> lostWork == null ? response : withRestartNote(response, lostWork))
              .thenApply(response -> new Attempt(response, job.incarnation()));
        })
        .exceptionally(failure -> new Attempt(errorResponse(failure), 0));
  }

  /**
   * Returns true for a pending job that was just submitted or requeued. A submit or a withdrawn
   * freeze returns before placement, and a script may request a migration right away.
   */
  static boolean mayStartSoon(JobView job, Instant now) {
    boolean wasRequeued = job.attempts() != null && !job.attempts().isEmpty();
    Instant queued = wasRequeued ? job.attempts().getLast().ended() : job.submitted();
    return "waiting".equals(job.state()) && queued.plus(SETTLE_TIMEOUT).isAfter(now);
  }

  /**
   * Builds the error for a job with migration disabled, including the work that a restart would
   * lose.
   */
  private ApiException migrationDisabled(String idText, JobView job) {
    if (job.options().isSpread()) {
      return ApiException.refused(
          idText + " holds the slots of mosrun --spread, which cannot migrate",
          "cancel it, or drain the node, to send its processes home");
    }
    String obstacle = LiveDefault.obstacle(job);
    if (obstacle != null) {
      return ApiException.refused(
          idText + " cannot migrate: " + obstacle, "it keeps running on its node");
    }
    return ApiException.refused(
        "migration is off for "
            + idText
            + ": on another node it would restart from the beginning"
            + describeLostWork(job),
        "submit it with --move transparent to migrate it while it runs; --move checkpoint is for"
            + " programs that save their own state, and --move restart starts it over");
  }

  /** Returns a message suffix with the run time that a restart would lose. */
  private String describeLostWork(JobView job) {
    return job.started() == null
        ? ""
        : ", losing " + Duration.between(job.started(), clock.instant()).toSeconds() + " s of work";
  }

  /** Adds the cost of restarting to a successful migration response. */
  static ApiResponse withRestartNote(ApiResponse response, String lostWork) {
    if (response.status() >= 400) {
      return response;
    }
    MigrateResult result = Json.parse(response.body(), MigrateResult.class);
    return ApiResponse.ok(
        new MigrateResult(
            result.id(),
            result.from(),
            result.to(),
            result.moved(),
            result.pauseSeconds(),
            result.message() + "; it restarts from the beginning" + lostWork,
            result.bytes()));
  }

  private static ApiResponse errorResponse(Throwable failure) {
    Throwable cause = failure.getCause() == null ? failure : failure.getCause();
    if (cause instanceof ApiException apiError) {
      return ApiResponse.of(apiError.problem());
    }
    throw new CompletionException(cause);
  }

  private void validateTarget(MigrateRequest migrateRequest) {
    switch (migrateRequest.target() == null ? "" : migrateRequest.target()) {
      case "" ->
          throw ApiException.badRequest(
              "no migration target given", "specify a node name, 'home' or 'out'");
      case "home", "out", "freeze", "continue", "checkpoint", "chkstop", "chkexit" -> {}
      default -> clusterQueries.node(NodeName.of(migrateRequest.target()));
    }
  }

  /**
   * Waits until the task is neither starting nor migrating and satisfies the condition, or until
   * the timeout.
   */
  private CompletableFuture<JobView> awaitSettled(
      TaskSelection id, String idText, Predicate<JobView> condition) {
    return follower.await(
        id.processId(),
        () ->
            reader
                .find(id.job(), id.first())
                .thenApply(task ->
                    task.orElseThrow(() -> ApiException.notFound("no such job: " + idText, null))),
        job -> !IN_TRANSIT_STATES.contains(job.state()) && condition.test(job),
        System.nanoTime() + SETTLE_TIMEOUT.toNanos());
  }

  private CompletableFuture<ApiResponse> sendToHost(
      ApiRequest request, String idText, NodeName host) {
    ApiRequest hostRequest =
        new ApiRequest(
            "POST",
            List.of("local", "processes", idText, "migrate"),
            Map.of("home", self.value()),
            request.user(),
            null,
            request.body());
    return clusterQueries.isSelf(host)
        ? migrateLocalTask(hostRequest, ProcessId.parse(idText))
        : clusterQueries.forward(host, hostRequest, MOVE_TIMEOUT.plus(SETTLE_TIMEOUT));
  }

  private CompletableFuture<ApiResponse> migrateLocalTask(ApiRequest request, ProcessId id) {
    String targetName = Json.parse(request.body(), MigrateRequest.class).target();
    NodeName target =
        switch (targetName) {
          case "home" -> id.home();
          case "out" -> null;
          default -> NodeName.of(targetName);
        };
    return queries
        .<Scheduler.Command, MoveOutcome>ask(
            queries.actors().scheduler(),
            replyTo -> new Scheduler.Move(id, target, "hand", replyTo))
        .thenApply(outcome -> toResponse(outcome, target))
        .completeOnTimeout(
            ApiResponse.of(
                new ApiException(
                        CONFLICT,
                        "still_migrating",
                        "the migration of " + id + " has not finished yet, and continues",
                        "run 'mosq why " + id + "' later for its result")
                    .problem()),
            MOVE_TIMEOUT.toSeconds() - 1,
            TimeUnit.SECONDS);
  }

  private ApiResponse toResponse(MoveOutcome outcome, NodeName requestedTarget) {
    String node =
        requestedTarget == null || requestedTarget.equals(self) ? "" : " " + requestedTarget;
    String hint = "run 'mosq why " + outcome.id() + node + "' for details";
    if (TRANSIENT_REASONS.contains(outcome.stayReason())) {
      throw new ApiException(
          CONFLICT, NOT_SETTLED, "cannot migrate " + outcome.id() + ": " + outcome.failure(), hint);
    }
    if (outcome.failure() != null) {
      throw ApiException.refused(outcome.id() + " did not migrate: " + outcome.failure(), hint);
    }
    String targetName = outcome.target().node().value();
    String message =
        String.format(
            Locale.ROOT,
            "%s migrated from %s to %s with a pause of %.0f ms",
            outcome.id(),
            self,
            targetName,
            outcome.pauseMillis());
    return ApiResponse.ok(
        new MigrateResult(
            outcome.id().toString(),
            self.value(),
            targetName,
            true,
            outcome.pauseMillis() / 1000,
            message));
  }
}
