package dev.mosey.node.power;

import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.NullMarked;

/** The facts that the node's actors and its power threads share. Thread-safe. */
@NullMarked
public final class PowerState {
  private volatile boolean hasGuests;
  private volatile boolean hasRemoteTasks;
  private volatile boolean hasQueue;
  private volatile boolean isBlockDenied;
  private final AtomicBoolean hasResumed = new AtomicBoolean();

  public void setHasGuests(boolean isRunningTasks) {
    hasGuests = isRunningTasks;
  }

  /** Reports whether the local home has running tasks, and tasks that could start. */
  public void setQueue(boolean hasRunningTasks, boolean hasEligibleTasks) {
    hasRemoteTasks = hasRunningTasks;
    hasQueue = hasEligibleTasks;
  }

  /** Reports that the machine has woken up. */
  public void onResumed() {
    hasResumed.set(true);
  }

  /** True if logind does not let this node keep the machine awake. */
  public boolean isBlockDenied() {
    return isBlockDenied;
  }

  void setBlockDenied(boolean isDenied) {
    isBlockDenied = isDenied;
  }

  boolean hasTasks() {
    return hasGuests || hasRemoteTasks;
  }

  boolean hasQueue() {
    return hasQueue;
  }

  boolean takeResumed() {
    return hasResumed.getAndSet(false);
  }
}
