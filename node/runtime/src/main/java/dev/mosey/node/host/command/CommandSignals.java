package dev.mosey.node.host.command;

import dev.mosey.node.host.checkpoint.SignalHandling;
import dev.mosey.node.host.live.CriuCheckpointer;
import dev.mosey.node.host.workload.TaskSignal;
import dev.mosey.node.keeper.JobProcesses;
import dev.mosey.node.keeper.KeeperWorkload;
import dev.mosey.node.keeper.KeeperWorkload.Scope;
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
  private static final int SIGTERM = 15;
  private static final int SIGCONT = 18;
  private static final int SIGSTOP = 19;

  /** The time that a restarted program gets to install its handlers again. */
  private static final long HANDLER_TIMEOUT_NANOS = 5_000_000_000L;

  private static final long POLL_NANOS = 10_000_000;

  /** How signals reach a program. */
  enum Route {
    DIRECT,
    /** The program has restarted, and so has lost the handlers that the sender may rely on. */
    AFTER_HANDLER,
    /**
     * {@code mosd-live} delivers the signals, in order with its dumps, or {@code mosd-lane} does.
     */
    LIVE_HELPER
  }

  private record Recipient(KeeperWorkload processes, long pid, Route route, long sinceNanos) {}

  private final JobSpec spec;
  private final Executor blockingExecutor;
  private final List<TaskSignal> held = new ArrayList<>();

  /** Null while no program runs. */
  private Recipient recipient;

  private boolean isSaving;
  private volatile boolean isTerminating;

  /** True from a SIGSTOP until the next SIGCONT. */
  private boolean isStopped;

  private boolean isSuspended;

  /** A SIGCONT that waits for the end of the suspension, or null. */
  private Runnable deferredContinue;

  /** Lets the suspended program run briefly; null once it has been used in this suspension. */
  private Runnable briefResumption;

  private CompletableFuture<Void> lastDelivery = CompletableFuture.completedFuture(null);

  CommandSignals(JobSpec spec, Executor blockingExecutor) {
    this.spec = spec;
    this.blockingExecutor = blockingExecutor;
  }

  /** Delivers the held signals, and later ones, to a program that runs. */
  synchronized void connect(KeeperWorkload processes, long pid, Route route) {
    recipient = new Recipient(processes, pid, route, System.nanoTime());
    endSave();
  }

  /**
   * Starts a suspension, which no sender of SIGCONT may end.
   *
   * @param resumeBriefly lets the program act on a request to exit; must not block
   */
  synchronized void suspend(Runnable resumeBriefly) {
    isSuspended = true;
    briefResumption = resumeBriefly;
  }

  synchronized void resume() {
    Runnable delivery = deferredContinue;
    isSuspended = false;
    briefResumption = null;
    deferredContinue = null;
    if (delivery != null) {
      delivery.run();
    }
  }

  /** Runs the delivery of a user's signal, unless it is a SIGCONT that must wait. */
  synchronized void unlessSuspended(int number, Runnable delivery) {
    if (isSuspended && number == SIGCONT) {
      deferredContinue = delivery;
    } else {
      deferredContinue = number == SIGSTOP ? null : deferredContinue;
      delivery.run();
    }
  }

  /** Lets a suspended program see that its client wants it to exit. */
  synchronized void onExitRequested() {
    if (briefResumption != null) {
      blockingExecutor.execute(briefResumption);
      briefResumption = null;
    }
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

  /** Whether a signal that an attached client forwards must spare the program's children. */
  boolean isForProgramOnly(int number) {
    return SignalScopes.isForProgramOnly(spec, number);
  }

  /** Sends SIGTERM through the keeper, which records whether it has preceded the exit. */
  void terminate() {
    isTerminating = true;
    send(TaskSignal.toAll(SIGTERM));
  }

  synchronized void send(TaskSignal signal) {
    // A save cannot complete while the process that performs it is stopped.
    boolean isUrgent =
        signal.number() == SIGKILL
            || (signal.number() == SIGCONT && isStopped && !usesHelper(SIGCONT, recipient));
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
    return to.route() == Route.AFTER_HANDLER
        && System.nanoTime() - to.sinceNanos() < HANDLER_TIMEOUT_NANOS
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
    if (usesHelper(number, to)) {
      CriuCheckpointer.sendSignal(to.processes(), number);
    } else {
      to.processes().signal(number, SignalScopes.of(spec, number));
    }
  }

  private boolean usesHelper(int number, Recipient to) {
    return to != null
        && to.route() == Route.LIVE_HELPER
        && !isTerminating
        && number != SIGKILL
        && SignalScopes.of(spec, number) == Scope.GROUP;
  }
}
