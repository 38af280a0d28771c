package dev.mosey.node.host;

import dev.mosey.node.files.daemon.HostMount;
import dev.mosey.node.files.daemon.TaskMount;
import dev.mosey.node.files.wire.AttemptKey;
import dev.mosey.node.files.wire.Outcome;
import dev.mosey.policy.end.ExitClassifier;
import dev.mosey.policy.reason.ExitReasons;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Exports;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** A command's use of the mount of its home's files. */
final class MountedFiles {
  /** A killed task does not wait longer than this for a home that does not answer. */
  private static final long KILL_GRACE_MILLIS = 2_000;

  /** A shorter wait for the home is normal operation. */
  private static final long BLOCKED_MILLIS = 1_000;

  private static final int OWN_FAILURE = 125;

  /**
   * The mount in which a command runs.
   *
   * @param beside for {@code mosq exec}, the task that the command joins; otherwise null
   */
  record Order(HostMount mount, TaskMount beside) {}

  private final WorkloadRequest order;
  private final TaskMount task;
  private final boolean isOwn;

  /** Registers the attempt with its mount until {@link #release}. */
  MountedFiles(WorkloadRequest order, Runnable onLost) {
    this.order = order;
    this.isOwn = order.files().beside() == null;
    AttemptKey key = new AttemptKey(order.id().toString(), order.incarnation());
    this.task = isOwn ? order.files().mount().join(key, onLost) : order.files().beside();
  }

  /**
   * Returns the command that enters the mount and a directory there, and runs the program.
   *
   * @param input the file on standard input, or null
   */
  List<String> command(Path directory, Path input, boolean isLive, List<String> program) {
    Exports exports = isOwn ? order.spec().exports() : null;
    boolean isExported =
        exports != null && order.spec().staging() == null && exports.workingDirectory() != null;
    Path inside = isExported ? Path.of(exports.workingDirectory()) : directory;
    return task.mount().command(task.key(), inside, isLive ? input : null, isLive, program);
  }

  String mountId() {
    return isOwn ? task.mount().id() : null;
  }

  boolean isBlocked() {
    return task.usage().blockedMillis() >= BLOCKED_MILLIS;
  }

  /** Completes when the writes of the exited processes have reached the home. Never fails. */
  CompletableFuture<TaskMount.Result> finish() {
    return isOwn
        ? task.finish()
        : CompletableFuture.completedFuture(new TaskMount.Result(Outcome.DELIVERED, "", ""));
  }

  /** Returns the task's final exit status, which is a failure if the home rejected a write. */
  Exit judge(Exit exit, TaskMount.Result result) {
    boolean hasSucceeded = ExitClassifier.of(exit) == ExitClassifier.GOOD;
    if (result.outcome() == Outcome.WRITE_FAILED) {
      return (hasSucceeded ? Exit.code(OWN_FAILURE) : exit)
          .withReason(ExitReasons.writeRejected(order.id().home(), result.reason()));
    }
    if (!hasSucceeded
        && exit.cause() == null
        && exit.code() != null
        && !result.hiddenPath().isEmpty()) {
      return exit.withReason(ExitReasons.notExported(result.hiddenPath()));
    }
    return exit;
  }

  void releaseAfterGrace() {
    CompletableFuture.delayedExecutor(KILL_GRACE_MILLIS, TimeUnit.MILLISECONDS)
        .execute(this::release);
  }

  void release() {
    if (isOwn) {
      task.release();
    }
  }
}
