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
 * Moves by hand, and what else {@code migrate} does ({@link FreezeApi}). The home looks at what is
 * asked and passes it to the host, whose scheduler owns all moves from there; the answer waits
 * until the process runs at its new place, so that whoever has it can go on from there.
 */
final class MigrateApi {
  private static final Duration MOVE_PATIENCE = Duration.ofSeconds(60);

  /** What is on its way to a host gets there, or not, within this time. */
  private static final Duration SETTLE_PATIENCE = Duration.ofSeconds(6);

  private static final int CONFLICT = 409;
  private static final String NOT_SETTLED = "not_settled";

  /** Refusals that may be over in a moment: loads are known some seconds late. */
  private static final Set<StayReason> PASSING =
      EnumSet.of(StayReason.NOT_SETTLED, StayReason.NO_ROOM, StayReason.NO_FRESH_PEER);

  private static final Set<String> ON_ITS_WAY = Set.of("starting", "moving");

  /** The answer to a move comes when it has moved, whatever the body says of waiting. */
  private record Wish(String target, @JsonProperty("wait") Boolean waits) {}

  /** What came of a try, and which incarnation was to move. */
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

  /** Adds the entries of the table. */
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

  /** The answer to a move that its host has handed over, once the process runs again. */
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

  /** One try, where it is now. */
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

  /** A submit is answered before the job has a place, and a script goes on at once. */
  private boolean mayBeginInAMoment(JobView job) {
    return "waiting".equals(job.state())
        && job.submitted().plus(SETTLE_PATIENCE).isAfter(clock.instant());
  }

  /** What it would cost, for whoever submits it the next time. */
  private ApiException neverMoves(String text, JobView job) {
    return ApiException.refused(
        "migration is off for "
            + text
            + ": on another node it would restart from the beginning"
            + lostBy(job),
        "submit it with --move live to migrate it while it runs; --move checkpoint is for programs"
            + " that save their own state, and --move restart starts it over");
  }

  /** What a process has done so far that is done again when it begins again. */
  private String lostBy(JobView job) {
    return job.started() == null
        ? ""
        : ", losing " + Duration.between(job.started(), clock.instant()).toSeconds() + " s of work";
  }

  /** The answer to a move, which also says what that has cost. */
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

  /** The process once it is not on its way any more, and as wanted. */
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
