package dev.mosey.node.host.command;

import dev.mosey.node.keeper.KeeperWorkload;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.NullMarked;

/**
 * Keeps a command's processes frozen while it is paused or suspended. The workload's lock guards
 * this class.
 */
@NullMarked
final class CommandFreezer {
  private static final long BRIEF_RESUMPTION_SECONDS = 5;

  private final CommandWorkload workload;
  private final Executor executor;

  /** True while the task is suspended because the machine's owner is active. */
  private boolean isSuspended;

  /** The number of freeze requests that the keeper has not confirmed yet. */
  private int pendingFreezes;

  CommandFreezer(CommandWorkload workload, Executor executor) {
    this.workload = workload;
    this.executor = executor;
  }

  boolean isSuspended() {
    return isSuspended;
  }

  /** Takes effect at the next {@link #update}. */
  void setSuspended(boolean suspended) {
    isSuspended = suspended;
  }

  /** Freezes the processes if the task is paused or suspended, and thaws them otherwise. */
  void update() {
    KeeperWorkload processes = workload.processes();
    if (processes == null) {
      return;
    }
    if (workload.pause.keepsFrozen() || isSuspended) {
      pendingFreezes++;
      processes.freeze();
    } else {
      processes.thaw();
    }
  }

  /** Freezes a suspended task again after it has run for a checkpoint. */
  void restoreSuspension() {
    if (isSuspended) {
      update();
    }
  }

  /** Returns true for the reply to the latest freeze. Earlier ones may have been thawed. */
  boolean onFrozen() {
    return --pendingFreezes <= 0;
  }

  /** Lets a suspended program handle a signal. If it does not exit, it is suspended again. */
  void resumeBriefly() {
    synchronized (workload) {
      if (isSuspendedWithoutPause()) {
        workload.processes().thaw();
        CompletableFuture.delayedExecutor(BRIEF_RESUMPTION_SECONDS, TimeUnit.SECONDS, executor)
            .execute(this::suspendAgain);
      }
    }
  }

  private void suspendAgain() {
    synchronized (workload) {
      if (isSuspendedWithoutPause()) {
        update();
      }
    }
  }

  private boolean isSuspendedWithoutPause() {
    return isSuspended
        && workload.hasActiveProgram()
        && !workload.pause.isPending()
        && !workload.pause.keepsFrozen();
  }
}
