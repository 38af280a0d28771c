package dev.mosey.node.host.command;

import dev.mosey.node.host.checkpoint.SignalHandling;
import dev.mosey.node.host.workload.TaskSignal;
import dev.mosey.node.keeper.JobProcesses;
import dev.mosey.node.keeper.KeeperWorkload;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.SignalTarget;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.locks.LockSupport;

/**
 * Delivers a command's signals in order, and holds them from the start of a checkpoint until the
 * program runs again. Has its own lock, because an attached client sends signals under the
 * attachment's lock.
 */
final class CommandSignals {
  private static final int SIGKILL = 9;
  private static final int SIGCONT = 18;
  private static final int SIGSTOP = 19;

  /** The time that a restarted program gets to install its handlers again. */
  private static final long HANDLER_TIMEOUT_NANOS = 5_000_000_000L;

  private static final long POLL_NANOS = 10_000_000;

  private record Recipient(KeeperWorkload processes, long pid, long readyNanos) {}

  private final JobSpec spec;
  private final Executor blockingExecutor;
  private final List<TaskSignal> held = new ArrayList<>();

  /** Null while no program runs. */
  private Recipient recipient;

  private boolean isSaving;

  /** True from a SIGSTOP until the next SIGCONT. */
  private boolean isStopped;

  private CompletableFuture<Void> lastDelivery = CompletableFuture.completedFuture(null);

  CommandSignals(JobSpec spec, Executor blockingExecutor) {
    this.spec = spec;
    this.blockingExecutor = blockingExecutor;
  }

  /**
   * Delivers the held signals, and later ones, to a program that runs.
   *
   * @param isRestart true if the program has lost the handlers that the sender may rely on
   */
  synchronized void connect(KeeperWorkload processes, long pid, boolean isRestart) {
    recipient =
        new Recipient(processes, pid, System.nanoTime() + (isRestart ? HANDLER_TIMEOUT_NANOS : 0));
    endSave();
  }

  synchronized void disconnect() {
    recipient = null;
  }

  /** Starts to hold signals. Returns false instead while a signal is still being delivered. */
  synchronized boolean tryBeginSave() {
    isSaving |= recipient != null && lastDelivery.isDone();
    return isSaving && recipient != null;
  }

  synchronized void endSave() {
    isSaving = false;
    List<TaskSignal> signals = held();
    held.clear();
    signals.forEach(this::send);
  }

  synchronized boolean isHolding() {
    return recipient == null || isSaving;
  }

  synchronized List<TaskSignal> held() {
    return List.copyOf(held);
  }

  /** Adds the signals from an image, which precede all others. */
  synchronized void restore(List<TaskSignal> signals) {
    held.addAll(0, signals);
  }

  synchronized void send(TaskSignal signal) {
    // A stopped program cannot complete its save.
    boolean isUrgent = signal.number() == SIGKILL || (signal.number() == SIGCONT && isStopped);
    if (recipient == null || (isSaving && !isUrgent)) {
      held.add(signal);
      return;
    }
    isStopped = signal.number() == SIGSTOP || (isStopped && signal.number() != SIGCONT);
    Recipient current = recipient;
    if (signal.target() == SignalTarget.ALL
        && lastDelivery.isDone()
        && !mayLackHandler(signal, current)) {
      signalAll(signal.number(), current);
    } else {
      lastDelivery =
          lastDelivery.whenCompleteAsync((_, _) -> deliver(signal, current), blockingExecutor);
    }
  }

  private static boolean mayLackHandler(TaskSignal signal, Recipient to) {
    return System.nanoTime() - to.readyNanos() < 0
        && signal.number() != SIGKILL
        && signal.number() != SIGSTOP
        && signal.number() != SIGCONT;
  }

  private void deliver(TaskSignal signal, Recipient to) {
    int number = signal.number();
    while (mayLackHandler(signal, to)
        && SignalHandling.of(to.pid(), number) != SignalHandling.HANDLED) {
      LockSupport.parkNanos(POLL_NANOS);
    }
    switch (signal.target()) {
      case ALL -> signalAll(number, to);
      case BATCH -> new JobProcesses(to.pid()).signalScript(number);
      case STEPS -> new JobProcesses(to.pid()).signalSteps(number, signal.step());
      case UNKNOWN -> {}
    }
  }

  private void signalAll(int number, Recipient to) {
    to.processes().signal(number, SignalScopes.of(spec, number));
  }
}
