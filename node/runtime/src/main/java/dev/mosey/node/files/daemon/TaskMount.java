package dev.mosey.node.files.daemon;

import dev.mosey.node.files.wire.AttemptKey;
import dev.mosey.node.files.wire.Control;
import dev.mosey.node.files.wire.Outcome;
import dev.mosey.policy.files.WaitShare;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Function;

/** One attempt's use of a mount, from its start until it is released. Thread-safe. */
public final class TaskMount {
  /**
   * The final state of the attempt's file access.
   *
   * @param reason explains an outcome other than {@code DELIVERED}
   * @param hiddenPath a hidden path that the attempt has looked up, or ""
   */
  public record Result(Outcome outcome, String reason, String hiddenPath) {}

  /**
   * The attempt's file traffic and waiting time so far.
   *
   * @param bytes read from and written to the home
   * @param waitedMillis the time of all requests that had to wait for the home
   * @param blockedMillis the age of its oldest unanswered request, or 0
   * @param longWait null unless a request has waited for a second
   * @param waits null for a mount of an older version
   */
  public record Usage(
      long bytes, long waitedMillis, long blockedMillis, Wait longWait, Waits waits) {}

  /**
   * The requests that had to wait for the home.
   *
   * @param slowDirectory a directory that {@code --stable} would make much faster, or ""
   */
  public record Waits(long count, String slowDirectory) {}

  /** The file or directory for which an attempt waits. */
  public record Wait(String path, boolean forLock) {}

  private final HostMount mount;
  private final AttemptKey key;
  private final Runnable onLost;
  private final AtomicBoolean isLossReported = new AtomicBoolean();
  private final AtomicReference<CompletableFuture<Result>> pendingFinish = new AtomicReference<>();
  private final WaitShare waits = new WaitShare();
  private volatile boolean isMostlyWaiting;
  private volatile Consumer<String> skipListener = _ -> {};
  private volatile Result loss;
  private volatile Usage usage = new Usage(0, 0, 0, /* longWait= */ null, /* waits= */ null);

  TaskMount(HostMount mount, AttemptKey key, Runnable onLost) {
    this.mount = mount;
    this.key = key;
    this.onLost = onLost;
  }

  /** Returns the mount that the attempt uses. */
  public HostMount mount() {
    return mount;
  }

  /** Returns the attempt's key. */
  public AttemptKey key() {
    return key;
  }

  /** Returns the statistics from the mount's last report, which is at most a second old. */
  public Usage usage() {
    return usage;
  }

  /** Returns whether the task would run faster on its home, because it mostly waits for files. */
  public boolean isMostlyWaiting() {
    return isMostlyWaiting;
  }

  /** Completes when all writes of the exited processes have reached the home. Never fails. */
  public CompletableFuture<Result> finish() {
    CompletableFuture<Result> result = expectFinish();
    if (!result.isDone()) {
      sendFinishIfPending();
    }
    // The mount's connection must not run the caller's next steps.
    return result.thenApplyAsync(Function.identity());
  }

  CompletableFuture<Result> expectFinish() {
    CompletableFuture<Result> result = new CompletableFuture<>();
    pendingFinish.set(result);
    if (loss != null) {
      result.complete(loss);
    }
    return result;
  }

  /** Unregisters the attempt. Pending file requests of its processes fail. */
  public void release() {
    mount.release(List.of(this));
    isLossReported.set(true);
    markLost("the task was killed before its writes reached the home node");
  }

  /** Sets the receiver of the paths that the task goes without, because its copy lacks them. */
  public void listenForSkips(Consumer<String> listener) {
    skipListener = listener;
  }

  void onSkipped(String path) {
    skipListener.accept(path);
  }

  void sendFinishIfPending() {
    if (pendingFinish.get() != null) {
      mount.send(Control.FINISH, List.of(key.toString()));
    }
  }

  void onFinished(Result result) {
    CompletableFuture<Result> future = pendingFinish.getAndSet(null);
    if (future != null) {
      future.complete(result);
    }
  }

  void onStatus(Usage currentUsage, boolean isLost) {
    usage = currentUsage;
    waits.add(
        currentUsage.waitedMillis(), currentUsage.blockedMillis(), System.nanoTime() / 1_000_000);
    isMostlyWaiting = waits.isMostlyWaiting();
    if (isLost) {
      reportLoss();
    }
  }

  void markLost(String reason) {
    loss = new Result(Outcome.LOST, reason, "");
    onFinished(loss);
    reportLoss();
  }

  /** The listener takes its own lock, so it must not run under the mount's. */
  private void reportLoss() {
    if (isLossReported.compareAndSet(false, true)) {
      CompletableFuture.runAsync(onLost);
    }
  }
}
