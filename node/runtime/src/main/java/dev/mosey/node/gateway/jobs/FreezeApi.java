package dev.mosey.node.gateway.jobs;

import dev.mosey.node.home.Home;
import dev.mosey.node.query.ActorQueries;
import dev.mosey.node.query.JobReader;
import dev.mosey.node.query.ProcessFollower;
import dev.mosey.node.query.TaskSelection;
import dev.mosey.node.route.ApiException;
import dev.mosey.node.route.ApiResponse;
import dev.mosey.policy.eligibility.LiveDefault;
import dev.mosey.policy.home.message.BooksCommand;
import dev.mosey.policy.home.message.BooksReply;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.MigrateResult;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.option.TimeFactor;
import dev.mosey.protocol.wire.Report.CheckpointFailure;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * Handles the manual actions that need no target node: freeze, resume and checkpoint. The task's
 * home serves the request and can delay the response until the action completes.
 */
final class FreezeApi {
  /** The {@code migrate} targets that this class handles. */
  static final Set<String> ACTIONS =
      Set.of("freeze", "continue", "checkpoint", "chkstop", "chkexit");

  /** Covers the grace period in which a program must reach a safe point, 30 s by default. */
  private static final Duration CHECKPOINT_TIMEOUT = TimeFactor.scale(Duration.ofSeconds(60));

  /**
   * How long to wait for a resumed task to start before reporting that it is waiting for capacity.
   */
  private static final Duration START_TIMEOUT = TimeFactor.scale(Duration.ofSeconds(5));

  private static final int CONFLICT = 409;
  private static final double MIB = 1 << 20;

  private final ActorQueries queries;
  private final JobReader reader;
  private final ProcessFollower follower;

  FreezeApi(ActorQueries queries, JobReader reader) {
    this.queries = queries;
    this.reader = reader;
    this.follower = new ProcessFollower(queries);
  }

  /** A requested action, its task, and the task's state before the request. */
  private record ActionRequest(
      String action,
      TaskSelection id,
      String idText,
      List<Run> tasks,
      boolean shouldWait,
      JobView initialJob,
      Optional<CheckpointFailure> previousFailure,
      long startNanos) {
    double elapsedMillis() {
      return (System.nanoTime() - startNanos) / 1e6;
    }

    boolean isNew(JobView.Checkpoint checkpoint) {
      return checkpoint != null && !checkpoint.equals(initialJob.checkpoint());
    }
  }

  /** Executes one of {@link #ACTIONS}. Must be called on the task's home. */
  CompletableFuture<ApiResponse> execute(
      String action, TaskSelection id, String idText, boolean shouldWait) {
    long startNanos = System.nanoTime();
    return reader
        .findArraySpec(id.job())
        .thenCompose(array -> {
          List<Run> tasks = id.positions(array.orElse(null));
          if (id.isWholeJob() && array.isPresent() || id.first() != id.last()) {
            throw ApiException.badRequest(
                idText + " refers to more than one task",
                "specify one array task, such as " + id.job() + "." + array.get().indexAt(0));
          }

          return findTask(id, idText)
              .thenCombine(
                  lastCheckpointFailure(id),
                  (job, lastFailure) ->
                      new ActionRequest(
                          action, id, idText, tasks, shouldWait, job, lastFailure, startNanos))
              .thenCompose(this::execute);
        })
        .thenApply(ApiResponse::ok);
  }

  private CompletableFuture<MigrateResult> execute(ActionRequest request) {
    long jobNumber = request.id().job().number();
    return switch (request.action()) {
      case "continue" ->
          sendAndAwait(
              new BooksCommand.Thaw(jobNumber, request.tasks()), request, this::awaitResumed);
      case "checkpoint" -> {
        String requestId = UUID.randomUUID().toString();
        yield sendAndAwait(
            new BooksCommand.Checkpoint(jobNumber, request.tasks(), requestId),
            request,
            this::awaitNewCheckpoint);
      }
      case "freeze" -> freeze(request, jobNumber);
      default -> {
        if (!"checkpoint".equals(request.initialJob().move())
            && !"live".equals(request.initialJob().move())) {
          throw ApiException.refused(
              "cannot checkpoint "
                  + request.idText()
                  + ": "
                  + Objects.requireNonNullElse(
                      LiveDefault.obstacle(request.initialJob()),
                      "it was not submitted with --move transparent or --move checkpoint"),
              "run 'migrate " + request.idText() + " freeze' to suspend it on its host");
        }
        yield freeze(request, jobNumber);
      }
    };
  }

  private CompletableFuture<MigrateResult> freeze(ActionRequest request, long jobNumber) {
    return sendAndAwait(
        new BooksCommand.Freeze(jobNumber, request.tasks()), request, this::awaitFrozen);
  }

  private interface ResultWaiter {
    CompletableFuture<MigrateResult> await(ActionRequest request);
  }

  private CompletableFuture<MigrateResult> sendAndAwait(
      BooksCommand command, ActionRequest request, ResultWaiter waiter) {
    return send(command)
        .thenCompose(reply -> {
          if (reply instanceof BooksReply.Refused refusal) {
            throw ApiException.of(refusal);
          }
          return request.shouldWait()
              ? waiter.await(request)
              : CompletableFuture.completedFuture(
                  result(request, request.initialJob(), "was asked to " + request.action()));
        });
  }

  private CompletableFuture<JobView> findTask(TaskSelection id, String idText) {
    return reader
        .find(id.job(), id.first())
        .thenApply(task ->
            task.orElseThrow(() ->
                ApiException.notFound(
                    "no such job: " + idText, "run 'mosps' to list running tasks")));
  }

  private CompletableFuture<JobView> awaitState(
      ActionRequest request, Duration timeout, Predicate<JobView> isDone) {
    return follower.await(
        request.id().processId(),
        () -> findTask(request.id(), request.idText()),
        job -> isFinished(job) || isDone.test(job),
        System.nanoTime() + timeout.toNanos());
  }

  private CompletableFuture<Optional<CheckpointFailure>> lastCheckpointFailure(TaskSelection id) {
    return queries.queryHome(view -> view.checkpointFailure(id.job().number(), id.first()));
  }

  /** The job, and the reason if a checkpoint has failed since the request. */
  private record Progress(JobView job, Optional<String> failure) {}

  /** Waits like {@link #awaitState}, but fails as soon as the host reports a failed checkpoint. */
  private CompletableFuture<JobView> awaitCheckpoint(
      ActionRequest request, Predicate<JobView> isDone, Supplier<CompletableFuture<?>> undo) {
    return follower
        .await(
            request.id().processId(),
            () ->
                findTask(request.id(), request.idText())
                    .thenCombine(
                        lastCheckpointFailure(request.id()),
                        (job, lastFailure) ->
                            new Progress(
                                job,
                                lastFailure
                                    .filter(
                                        failure -> !lastFailure.equals(request.previousFailure()))
                                    .map(CheckpointFailure::why))),
            current ->
                isFinished(current.job())
                    || isDone.test(current.job())
                    || current.failure().isPresent(),
            System.nanoTime() + CHECKPOINT_TIMEOUT.toNanos())
        .thenCompose(progress -> {
          if (progress.failure().isEmpty()
              || isFinished(progress.job())
              || isDone.test(progress.job())) {
            return CompletableFuture.completedFuture(progress.job());
          }
          ApiException refusal =
              ApiException.refused(
                  request.idText()
                      + " cannot be checkpointed and keeps running: "
                      + progress.failure().get(),
                  "run 'mosq why " + request.idText() + "' for details");
          return undo.get()
              .thenCompose(ignored -> CompletableFuture.<JobView>failedFuture(refusal));
        });
  }

  private CompletableFuture<BooksReply> send(BooksCommand command) {
    return queries.<Home.Command, BooksReply>ask(
        queries.actors().home(), replyTo -> new Home.Request(command, replyTo));
  }

  private static boolean isFinished(JobView job) {
    return JobView.State.of(job.state()).isEnd();
  }

  private static boolean isRestoring(JobView job) {
    return MigrateApi.IN_TRANSIT_STATES.contains(job.state());
  }

  private static boolean isFrozen(JobView job) {
    return "frozen".equals(job.state());
  }

  /**
   * Waits until the task is frozen. A task that has left its host counts as frozen only once the
   * home has its image.
   */
  private CompletableFuture<MigrateResult> awaitFrozen(ActionRequest request) {
    boolean wasFrozen = isFrozen(request.initialJob());
    return awaitCheckpoint(
            request,
            job ->
                isFrozen(job)
                    && (wasFrozen || job.host() != null || request.isNew(job.checkpoint())),
            () -> send(new BooksCommand.Thaw(request.id().job().number(), request.tasks())))
        .thenApply(job -> {
          if (isFinished(job)) {
            throw alreadyFinished(request, job);
          }
          if (!isFrozen(job)) {
            throw notSettled(
                request,
                describeDelay(job),
                "the job will be frozen once it is checkpointed; run 'migrate "
                    + request.idText()
                    + " continue' to cancel the request");
          }
          return job.host() == null
              ? checkpointResult(request, job, "was frozen")
              : result(
                  request,
                  job,
                  "is suspended on "
                      + job.host()
                      + ": it cannot be checkpointed, so it keeps its slot and memory");
        });
  }

  private CompletableFuture<MigrateResult> awaitNewCheckpoint(ActionRequest request) {
    return awaitCheckpoint(
            request,
            job -> request.isNew(job.checkpoint()),
            () -> CompletableFuture.completedFuture(null))
        .thenApply(job -> {
          if (isFinished(job)) {
            throw alreadyFinished(request, job);
          }
          if (!request.isNew(job.checkpoint())) {
            throw notSettled(
                request,
                describeDelay(job),
                "the request stays in effect; run 'mosq show " + request.idText() + "' later");
          }
          return checkpointResult(request, job, "was checkpointed");
        });
  }

  private CompletableFuture<MigrateResult> awaitResumed(ActionRequest request) {
    return awaitState(request, START_TIMEOUT, job -> "running".equals(job.state()))
        .thenCompose(_ -> awaitState(request, CHECKPOINT_TIMEOUT, job -> !isRestoring(job)))
        .thenApply(job -> {
          if (isFinished(job)) {
            // The task was resumed and finished almost immediately.
            return result(
                request, job, "resumed and has already finished (state: " + job.state() + ")");
          }
          if (isRestoring(job)) {
            return result(request, job, "is being restored on " + job.host());
          }
          boolean isRunning = "running".equals(job.state());
          return result(
              request,
              job,
              isRunning
                  ? String.format(
                      Locale.ROOT,
                      "resumed on %s after %.0f ms",
                      job.host(),
                      request.elapsedMillis())
                  : "will resume as soon as a suitable node has capacity",
              isRunning ? request.elapsedMillis() / 1000 : null,
              null);
        });
  }

  private static MigrateResult checkpointResult(
      ActionRequest request, JobView job, String description) {
    JobView.Checkpoint checkpoint = job.checkpoint();
    String size =
        checkpoint == null
            ? "no checkpoint was saved, so it will restart from the beginning"
            : formatSize(checkpoint.bytes()) + " saved on its home node";
    String message =
        String.format(Locale.ROOT, "%s in %.0f ms: %s", description, request.elapsedMillis(), size);
    return result(
        request,
        job,
        message,
        request.elapsedMillis() / 1000,
        checkpoint == null ? null : checkpoint.bytes());
  }

  private static MigrateResult result(ActionRequest request, JobView job, String message) {
    return result(request, job, message, /* seconds= */ null, /* bytes= */ null);
  }

  private static MigrateResult result(
      ActionRequest request, JobView job, String message, Double seconds, Long bytes) {
    return new MigrateResult(
        job.id(),
        request.initialJob().host(),
        job.host(),
        true,
        seconds,
        job.id() + " " + message,
        bytes);
  }

  private static ApiException alreadyFinished(ActionRequest request, JobView job) {
    return new ApiException(
        CONFLICT,
        "ended",
        request.idText() + " has already finished (state: " + job.state() + ")",
        "run 'mosq show " + request.idText() + "' for details");
  }

  /** Mosey can dump a live command at any time, but a large one takes minutes. */
  private static String describeDelay(JobView job) {
    return "live".equals(job.move()) && job.className() == null
        ? "is still being checkpointed"
        : "has not reached a safe point to checkpoint yet";
  }

  private static ApiException notSettled(ActionRequest request, String description, String hint) {
    return new ApiException(CONFLICT, "not_settled", request.idText() + " " + description, hint);
  }

  private static String formatSize(long bytes) {
    return bytes < MIB / 10
        ? bytes + " bytes"
        : String.format(Locale.ROOT, "%.1f MiB", bytes / MIB);
  }
}
