package dev.mosey.node.gateway;

import dev.mosey.node.home.Home;
import dev.mosey.policy.home.BooksCommand;
import dev.mosey.policy.home.BooksReply;
import dev.mosey.protocol.api.JobView;
import dev.mosey.protocol.api.MigrateResult;
import dev.mosey.protocol.event.BooksEvent.Run;
import dev.mosey.protocol.wire.Report.CheckpointFailure;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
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
  static final Set<String> WORDS = Set.of("freeze", "continue", "checkpoint", "chkstop", "chkexit");

  /** Covers the grace period in which a program must reach a safe point, 30 s by default. */
  private static final Duration PATIENCE = Duration.ofSeconds(60);

  /**
   * How long to wait for a resumed task to start before reporting that it is waiting for capacity.
   */
  private static final Duration START_PATIENCE = Duration.ofSeconds(5);

  private static final int NOT_YET = 409;
  private static final double MIB = 1 << 20;

  private final ActorQueries asking;
  private final JobReader reader;
  private final ProcessFollower changes;

  FreezeApi(ActorQueries asking, JobReader reader) {
    this.asking = asking;
    this.reader = reader;
    this.changes = new ProcessFollower(asking);
  }

  /** A requested action, its task, and the task's state before the request. */
  private record Wish(
      String word,
      TaskSelection id,
      String text,
      List<Run> tasks,
      boolean waits,
      JobView before,
      Optional<CheckpointFailure> failedBefore,
      long begun) {
    double millis() {
      return (System.nanoTime() - begun) / 1e6;
    }

    boolean isNew(JobView.Checkpoint checkpoint) {
      return checkpoint != null && !checkpoint.equals(before.checkpoint());
    }
  }

  /** Executes one of {@link #WORDS}. Must be called on the task's home. */
  CompletableFuture<ApiResponse> carryOut(
      String word, TaskSelection id, String text, boolean waits) {
    long begun = System.nanoTime();
    return reader
        .array(id.job())
        .thenCompose(
            array -> {
              if (id.isWholeJob() && array.isPresent() || id.first() != id.last()) {
                throw ApiException.badRequest(
                    text + " refers to more than one task",
                    "specify one array task, such as " + id.job() + "." + array.get().indexAt(0));
              }
              List<Run> tasks = id.positions(array.orElse(null));
              return look(id, text)
                  .thenCombine(
                      failure(id),
                      (job, failed) -> new Wish(word, id, text, tasks, waits, job, failed, begun))
                  .thenCompose(this::carryOut);
            })
        .thenApply(ApiResponse::ok);
  }

  private CompletableFuture<MigrateResult> carryOut(Wish wish) {
    long number = wish.id().job().number();
    return switch (wish.word()) {
      case "continue" -> ask(new BooksCommand.Thaw(number, wish.tasks()), wish, this::goesOn);
      case "checkpoint" -> {
        String unique = UUID.randomUUID().toString();
        yield ask(new BooksCommand.Save(number, wish.tasks(), unique), wish, this::saved);
      }
      case "freeze" -> freeze(wish, number);
      default -> {
        if (!"checkpoint".equals(wish.before().move()) && !"live".equals(wish.before().move())) {
          throw ApiException.refused(
              "cannot checkpoint "
                  + wish.text()
                  + ": it was not submitted with --move live or --move checkpoint",
              "run 'migrate " + wish.text() + " freeze' to suspend it on its host");
        }
        yield freeze(wish, number);
      }
    };
  }

  private CompletableFuture<MigrateResult> freeze(Wish wish, long number) {
    return ask(new BooksCommand.Freeze(number, wish.tasks()), wish, this::frozen);
  }

  private interface Outcome {
    CompletableFuture<MigrateResult> of(Wish wish);
  }

  private CompletableFuture<MigrateResult> ask(BooksCommand command, Wish wish, Outcome outcome) {
    return send(command)
        .thenCompose(
            reply -> {
              if (reply instanceof BooksReply.Refused refused) {
                throw JobsApi.refusal(refused);
              }
              return wish.waits()
                  ? outcome.of(wish)
                  : CompletableFuture.completedFuture(
                      result(wish, wish.before(), "was asked to " + wish.word(), null, null));
            });
  }

  private CompletableFuture<JobView> look(TaskSelection id, String text) {
    return reader
        .find(id.job(), id.first())
        .thenApply(
            found ->
                found.orElseThrow(
                    () ->
                        ApiException.notFound(
                            "no such job: " + text, "run 'mosps' to list running tasks")));
  }

  private CompletableFuture<JobView> until(Wish wish, Duration patience, Predicate<JobView> done) {
    return changes.until(
        wish.id().process(),
        () -> look(wish.id(), wish.text()),
        job -> hasEnded(job) || done.test(job),
        System.nanoTime() + patience.toNanos());
  }

  private CompletableFuture<Optional<CheckpointFailure>> failure(TaskSelection id) {
    return asking.home(view -> view.checkpointFailure(id.job().number(), id.first()));
  }

  /** The job, and the reason if a checkpoint has failed since the request. */
  private record Progress(JobView job, Optional<String> failure) {}

  /** Waits like {@link #until}, but fails as soon as the host reports a failed checkpoint. */
  private CompletableFuture<JobView> untilSaved(
      Wish wish, Predicate<JobView> done, Supplier<CompletableFuture<?>> undo) {
    return changes
        .until(
            wish.id().process(),
            () ->
                look(wish.id(), wish.text())
                    .thenCombine(
                        failure(wish.id()),
                        (job, failed) ->
                            new Progress(
                                job,
                                failed
                                    .filter(last -> !failed.equals(wish.failedBefore()))
                                    .map(CheckpointFailure::why))),
            now -> hasEnded(now.job()) || done.test(now.job()) || now.failure().isPresent(),
            System.nanoTime() + PATIENCE.toNanos())
        .thenCompose(
            last -> {
              if (last.failure().isEmpty() || hasEnded(last.job()) || done.test(last.job())) {
                return CompletableFuture.completedFuture(last.job());
              }
              ApiException refused =
                  ApiException.refused(
                      wish.text()
                          + " cannot be checkpointed and keeps running: "
                          + last.failure().get(),
                      "run 'mosq why " + wish.text() + "' for details");
              return undo.get()
                  .thenCompose(undone -> CompletableFuture.<JobView>failedFuture(refused));
            });
  }

  private CompletableFuture<BooksReply> send(BooksCommand command) {
    return asking.<Home.Command, BooksReply>ask(
        asking.actors().home(), replyTo -> new Home.Ask(command, replyTo));
  }

  private static boolean hasEnded(JobView job) {
    return JobView.State.of(job.state()).isEnd();
  }

  private static boolean isFrozen(JobView job) {
    return "frozen".equals(job.state());
  }

  /**
   * Waits until the task is frozen. A task that has left its host counts as frozen only once the
   * home has its image.
   */
  private CompletableFuture<MigrateResult> frozen(Wish wish) {
    boolean already = isFrozen(wish.before());
    return untilSaved(
            wish,
            job -> isFrozen(job) && (already || job.host() != null || wish.isNew(job.checkpoint())),
            () -> send(new BooksCommand.Thaw(wish.id().job().number(), wish.tasks())))
        .thenApply(
            job -> {
              if (hasEnded(job)) {
                throw ended(wish, job);
              }
              if (!isFrozen(job)) {
                throw notYet(
                    wish,
                    "has not reached a safe point to checkpoint yet",
                    "the job will be frozen when it reaches one; run 'migrate "
                        + wish.text()
                        + " continue' to cancel the request");
              }
              return job.host() == null
                  ? packed(wish, job, "was frozen")
                  : result(
                      wish,
                      job,
                      "is suspended on "
                          + job.host()
                          + ": it cannot be checkpointed, so it keeps its slot and memory",
                      null,
                      null);
            });
  }

  private CompletableFuture<MigrateResult> saved(Wish wish) {
    return untilSaved(
            wish,
            job -> wish.isNew(job.checkpoint()),
            () -> CompletableFuture.completedFuture(null))
        .thenApply(
            job -> {
              if (hasEnded(job)) {
                throw ended(wish, job);
              }
              if (!wish.isNew(job.checkpoint())) {
                throw notYet(
                    wish,
                    "has not reached a safe point to checkpoint yet",
                    "the checkpoint will be taken when the job reaches one");
              }
              return packed(wish, job, "was checkpointed");
            });
  }

  private CompletableFuture<MigrateResult> goesOn(Wish wish) {
    return until(wish, START_PATIENCE, job -> "running".equals(job.state()))
        .thenApply(
            job -> {
              if (hasEnded(job)) {
                // The task was resumed and finished almost immediately.
                return result(
                    wish,
                    job,
                    "resumed and has already finished (state: " + job.state() + ")",
                    null,
                    null);
              }
              boolean runs = "running".equals(job.state());
              return result(
                  wish,
                  job,
                  runs
                      ? String.format(
                          Locale.ROOT, "resumed on %s after %.0f ms", job.host(), wish.millis())
                      : "will resume as soon as a node has capacity",
                  runs ? wish.millis() / 1000 : null,
                  null);
            });
  }

  private static MigrateResult packed(Wish wish, JobView job, String what) {
    JobView.Checkpoint kept = job.checkpoint();
    String size =
        kept == null
            ? "no checkpoint was saved, so it will restart from the beginning"
            : size(kept.bytes()) + " saved on its home node";
    String line = String.format(Locale.ROOT, "%s in %.0f ms: %s", what, wish.millis(), size);
    return result(wish, job, line, wish.millis() / 1000, kept == null ? null : kept.bytes());
  }

  private static MigrateResult result(
      Wish wish, JobView job, String line, Double seconds, Long bytes) {
    return new MigrateResult(
        job.id(), wish.before().host(), job.host(), true, seconds, job.id() + " " + line, bytes);
  }

  private static ApiException ended(Wish wish, JobView job) {
    return new ApiException(
        NOT_YET,
        "ended",
        wish.text() + " has already finished (state: " + job.state() + ")",
        "run 'mosq show " + wish.text() + "' for details");
  }

  private static ApiException notYet(Wish wish, String what, String hint) {
    return new ApiException(NOT_YET, "not_settled", wish.text() + " " + what, hint);
  }

  private static String size(long bytes) {
    return bytes < MIB / 10
        ? bytes + " bytes"
        : String.format(Locale.ROOT, "%.1f MiB", bytes / MIB);
  }
}
