package dev.mosey.node.host.workload;

import dev.mosey.node.files.daemon.HostMount;
import dev.mosey.node.files.daemon.TaskMount;
import dev.mosey.node.files.wire.AttemptKey;
import dev.mosey.node.files.wire.Outcome;
import dev.mosey.policy.end.ExitClassifier;
import dev.mosey.policy.reason.ExitReasons;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.Exports;
import dev.mosey.protocol.job.OptionKey;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/** Runs a command in the mount of its home's files, and waits for its writes to reach the home. */
public final class MountedFiles {
  /** A killed task does not wait longer than this for a home that does not answer. */
  private static final long KILL_GRACE_MILLIS = 2_000;

  /** A shorter wait for the home is normal operation. */
  private static final long BLOCKED_MILLIS = 1_000;

  private static final int STATUS_TOOL_FAILED = 125;

  /**
   * The mount in which a command runs.
   *
   * @param joinedTask for {@code mosq exec}, the task that the command joins; otherwise null
   */
  public record MountRequest(HostMount mount, TaskMount joinedTask) {}

  private final WorkloadRequest request;
  private final TaskMount taskMount;
  private final boolean ownsTaskMount;

  /** Registers the attempt with its mount until {@link #release}. */
  public MountedFiles(WorkloadRequest request, Runnable onLost, Consumer<String> warnings) {
    this.request = request;
    this.ownsTaskMount = request.files().joinedTask() == null;
    AttemptKey key = new AttemptKey(request.id().toString(), request.incarnation());
    this.taskMount =
        ownsTaskMount ? request.files().mount().join(key, onLost) : request.files().joinedTask();
    if (ownsTaskMount) {
      taskMount.listenForSkips(path -> warnings.accept(skipWarning(path)));
    }
  }

  private String skipWarning(String path) {
    return "mosey: warning: going on without %s, which %s not copied from %s\n"
        .formatted(
            path.endsWith("/") ? "the entries of " + path : path,
            path.endsWith("/") ? "were" : "was",
            request.spec().options().get(OptionKey.COPIED_FROM).orElseThrow());
  }

  /**
   * Returns the command that enters the mount and a directory there, and runs the program.
   *
   * @param input the file on standard input, or null
   */
  public List<String> command(Path directory, Path input, boolean isLive, List<String> program) {
    Exports exports = ownsTaskMount ? request.spec().exports() : null;
    boolean isExported =
        exports != null && request.spec().staging() == null && exports.workingDirectory() != null;
    Path workingDirectory = isExported ? Path.of(exports.workingDirectory()) : directory;
    return taskMount
        .mount()
        .command(
            taskMount.key(),
            exports == null
                ? List.of()
                : HostMount.stableDeclarations(request.spec().options(), exports),
            workingDirectory,
            isLive ? input : null,
            isLive,
            program);
  }

  public TaskMount taskMount() {
    return taskMount;
  }

  public String mountId() {
    return ownsTaskMount ? taskMount.mount().id() : null;
  }

  public boolean isBlocked() {
    return taskMount.usage().blockedMillis() >= BLOCKED_MILLIS;
  }

  /** Completes when the writes of the exited processes have reached the home. Never fails. */
  public CompletableFuture<TaskMount.Result> finish() {
    return ownsTaskMount
        ? taskMount.finish()
        : CompletableFuture.completedFuture(new TaskMount.Result(Outcome.DELIVERED, "", ""));
  }

  /** Returns the task's final exit status, which is a failure if the home rejected a write. */
  public Exit finalExit(Exit exit, TaskMount.Result result) {
    boolean hasSucceeded = ExitClassifier.of(exit) == ExitClassifier.SUCCESS;
    if (result.outcome() == Outcome.CONFLICT) {
      return Exit.code(STATUS_TOOL_FAILED).withReason(ExitReasons.fileConflict(result.reason()));
    }
    if (result.outcome() == Outcome.WRITE_FAILED) {
      return (hasSucceeded ? Exit.code(STATUS_TOOL_FAILED) : exit)
          .withReason(ExitReasons.writeRejected(request.id().home(), result.reason()));
    }
    if (!hasSucceeded
        && exit.cause() == null
        && exit.code() != null
        && !result.hiddenPath().isEmpty()) {
      return exit.withReason(ExitReasons.notExported(result.hiddenPath()));
    }
    return exit;
  }

  public void releaseAfterGrace() {
    CompletableFuture.delayedExecutor(KILL_GRACE_MILLIS, TimeUnit.MILLISECONDS)
        .execute(this::release);
  }

  public void release() {
    if (ownsTaskMount) {
      taskMount.release();
    }
  }
}
