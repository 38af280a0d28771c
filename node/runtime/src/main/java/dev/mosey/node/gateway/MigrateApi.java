package dev.mosey.node.gateway;

import com.fasterxml.jackson.annotation.JsonProperty;
import dev.mosey.node.host.ProcessHost;
import dev.mosey.node.schedule.Scheduler;
import dev.mosey.policy.balance.StayReason;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.MigrateResult;
import dev.mosey.protocol.api.Problem;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.json.Json;
import java.time.Duration;
import java.time.InstantSource;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Predicate;

/**
 * Serves manual migrations, and passes the other {@code migrate} actions to {@link FreezeApi}. The
 * home validates a request and forwards it to the task's host, whose scheduler owns all outgoing
 * migrations. The response waits until the task runs on its new host, so that the caller can rely
 * on the new location.
 */
final class MigrateApi {
  private static final Duration MOVE_PATIENCE = Duration.ofSeconds(60);

  /** How long to wait for a task that is starting or migrating to settle on a host. */
  private static final Duration SETTLE_PATIENCE = Duration.ofSeconds(6);

  private static final int CONFLICT = 409;
  private static final String NOT_SETTLED = "not_settled";

  /** Refusals that are worth retrying, because load reports lag by a few seconds. */
  private static final Set<StayReason> PASSING =
      EnumSet.of(StayReason.NOT_SETTLED, StayReason.NO_ROOM, StayReason.NO_FRESH_PEER);

  private static final Set<String> ON_ITS_WAY = Set.of("starting", "moving");

  /** The request body. {@code wait} has no effect on a migration, which is always awaited. */
  private record Wish(String target, @JsonProperty("wait") Boolean waits) {}

  /** The response to one migration request, and the attempt number of the task when it was sent. */
  private record Attempt(ApiResponse answer, int incarnation) {}

  private final ActorQueries asking;
  private final NodeName self;
  private final JobReader reader;
  private final ClusterQueries everywhere;
  private final InstantSource clock;
  private final ProcessFollower changes;
  private final FreezeApi freezing;

  MigrateApi(
      ActorQueries asking,
      NodeName self,
      JobReader reader,
      ClusterQueries everywhere,
      InstantSource clock) {
    this.asking = asking.within(MOVE_PATIENCE);
    this.self = self;
    this.reader = reader;
    this.everywhere = everywhere;
    this.clock = clock;
    this.changes = new ProcessFollower(asking);
    this.freezing = new FreezeApi(asking, reader);
  }

  void register(Api api) {
    api.on("POST", "processes/*/migrate", (request, id) -> migrate(request, id.getFirst()))
        .on(
            "POST",
            "local/processes/*/migrate",
            (request, id) -> migrateHere(request, ProcessId.parse(id.getFirst())));
  }

  private CompletableFuture<ApiResponse> migrate(ApiRequest request, String text) {
    TaskSelection id = TaskSelection.parse(text);
    Wish wish = request.json(Wish.class);
    check(wish);
    if (!everywhere.isSelf(id.job().home())) {
      return everywhere.pass(
          id.job().home(), request, MOVE_PATIENCE.plus(SETTLE_PATIENCE.multipliedBy(2)));
    }
    if (FreezeApi.WORDS.contains(wish.target())) {
      return freezing.carryOut(wish.target(), id, text, !Boolean.FALSE.equals(wish.waits()));
    }
    return changes
        .until(
            id.process(),
            () -> attempt(request, id, text),
            tried ->
                tried.answer().status() != CONFLICT
                    || !NOT_SETTLED.equals(Json.parse(tried.answer().body(), Problem.class).code()),
            System.nanoTime() + SETTLE_PATIENCE.toNanos())
        .thenCompose(
            tried ->
                tried.answer().status() >= 400
                    ? CompletableFuture.completedFuture(tried.answer())
                    : arrived(id, text, tried));
  }

  /**
   * After the source has handed the task over, waits for the task to run again and returns the
   * final response.
   */
  private CompletableFuture<ApiResponse> arrived(TaskSelection id, String text, Attempt moved) {
    String to = Json.parse(moved.answer().body(), MigrateResult.class).to();
    return settled(
            id,
            text,
            job ->
                !"waiting".equals(job.state())
                    && (!"running".equals(job.state()) || job.incarnation() > moved.incarnation()))
        .thenApply(
            job -> {
              boolean isBack = job.reason() != null && !to.equals(job.host());
              return isBack
                  ? ApiResponse.of(
                      ApiException.refused(
                              text + " did not migrate: " + job.reason(),
                              "run 'mosq why " + text + "' for details")
                          .problem())
                  : moved.answer();
            });
  }

  /** Sends one migration request to the task's current host. */
  private CompletableFuture<Attempt> attempt(ApiRequest request, TaskSelection id, String text) {
    return settled(id, text, job -> !mayBeginInAMoment(job))
        .thenCompose(
            job -> {
              if (!"running".equals(job.state())) {
                throw new ApiException(
                    CONFLICT,
                    "not_running",
                    "cannot migrate " + text + ": it is " + job.state() + ", not running",
                    "frozen".equals(job.state())
                        ? "run 'migrate " + text + " continue' to resume it"
                        : "only running tasks can migrate");
              }
              if ("never".equals(job.move())) {
                throw neverMoves(text, job);
              }
              String lost = "restart".equals(job.move()) ? lostBy(job) : null;
              return moved(request, text, NodeName.of(job.host()))
                  .thenApply(answer -> lost == null ? answer : beginsAgain(answer, lost))
                  .thenApply(answer -> new Attempt(answer, job.incarnation()));
            })
        .exceptionally(failure -> new Attempt(refusal(failure), 0));
  }

  /**
   * Returns true for a pending job that was just submitted. A submit returns before placement, and
   * a script may request a migration right away.
   */
  private boolean mayBeginInAMoment(JobView job) {
    return "waiting".equals(job.state())
        && job.submitted().plus(SETTLE_PATIENCE).isAfter(clock.instant());
  }

  /**
   * Builds the error for a job with migration disabled, including the work that a restart would
   * lose.
   */
  private ApiException neverMoves(String text, JobView job) {
    return ApiException.refused(
        "migration is off for "
            + text
            + ": on another node it would restart from the beginning"
            + lostBy(job),
        "submit it with --move live to migrate it while it runs; --move checkpoint is for programs"
            + " that save their own state, and --move restart starts it over");
  }

  /** Returns a message suffix with the run time that a restart would lose. */
  private String lostBy(JobView job) {
    return job.started() == null
        ? ""
        : ", losing " + Duration.between(job.started(), clock.instant()).toSeconds() + " s of work";
  }

  /** Adds the cost of restarting to a successful migration response. */
  static ApiResponse beginsAgain(ApiResponse answer, String lost) {
    if (answer.status() >= 400) {
      return answer;
    }
    MigrateResult moved = Json.parse(answer.body(), MigrateResult.class);
    return ApiResponse.ok(
        new MigrateResult(
            moved.id(),
            moved.from(),
            moved.to(),
            moved.moved(),
            moved.pauseSeconds(),
            moved.message() + "; it restarts from the beginning" + lost,
            moved.bytes()));
  }

  private static ApiResponse refusal(Throwable failure) {
    Throwable cause = failure.getCause() == null ? failure : failure.getCause();
    if (cause instanceof ApiException refused) {
      return ApiResponse.of(refused.problem());
    }
    throw new CompletionException(cause);
  }

  private void check(Wish wish) {
    switch (wish.target() == null ? "" : wish.target()) {
      case "" ->
          throw ApiException.badRequest(
              "no migration target given", "specify a node name, 'home' or 'out'");
      case "home", "out", "freeze", "continue", "checkpoint", "chkstop", "chkexit" -> {}
      default -> everywhere.node(NodeName.of(wish.target()));
    }
  }

  /**
   * Waits until the task is neither starting nor migrating and satisfies the condition, or until
   * the timeout.
   */
  private CompletableFuture<JobView> settled(
      TaskSelection id, String text, Predicate<JobView> wanted) {
    return changes.until(
        id.process(),
        () ->
            reader
                .find(id.job(), id.first())
                .thenApply(
                    found ->
                        found.orElseThrow(
                            () -> ApiException.notFound("no such job: " + text, null))),
        job -> !ON_ITS_WAY.contains(job.state()) && wanted.test(job),
        System.nanoTime() + SETTLE_PATIENCE.toNanos());
  }

  private CompletableFuture<ApiResponse> moved(ApiRequest request, String text, NodeName host) {
    ApiRequest onward =
        new ApiRequest(
            "POST",
            List.of("local", "processes", text, "migrate"),
            Map.of("home", self.value()),
            request.user(),
            null,
            request.body());
    return everywhere.isSelf(host)
        ? migrateHere(onward, ProcessId.parse(text))
        : everywhere.pass(host, onward, MOVE_PATIENCE);
  }

  private CompletableFuture<ApiResponse> migrateHere(ApiRequest request, ProcessId id) {
    String word = Json.parse(request.body(), Wish.class).target();
    NodeName target =
        switch (word) {
          case "home" -> id.home();
          case "out" -> null;
          default -> NodeName.of(word);
        };
    return asking
        .<Scheduler.Command, ProcessHost.MoveOutcome>ask(
            asking.actors().scheduler(), replyTo -> new Scheduler.Move(id, target, "hand", replyTo))
        .thenApply(this::answer);
  }

  private ApiResponse answer(ProcessHost.MoveOutcome outcome) {
    if (PASSING.contains(outcome.stays())) {
      throw new ApiException(
          CONFLICT,
          NOT_SETTLED,
          outcome.id() + " stays on " + self + ": " + outcome.failed(),
          "run 'mosq why " + outcome.id() + "' for details");
    }
    if (outcome.failed() != null) {
      throw ApiException.refused(
          outcome.id() + " stays on " + self + ": " + outcome.failed(),
          "run 'mosq why " + outcome.id() + "' for details");
    }
    String to = outcome.target().node().value();
    String message =
        String.format(
            Locale.ROOT,
            "%s migrated from %s to %s in %.0f ms",
            outcome.id(),
            self,
            to,
            outcome.pauseMillis());
    return ApiResponse.ok(
        new MigrateResult(
            outcome.id().toString(),
            self.value(),
            to,
            true,
            outcome.pauseMillis() / 1000,
            message));
  }
}
