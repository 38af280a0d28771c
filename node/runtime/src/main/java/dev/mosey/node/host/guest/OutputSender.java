package dev.mosey.node.host.guest;

import dev.mosey.node.host.output.Outbox;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.wire.Output;
import dev.mosey.protocol.wire.OutputTaken;
import java.time.Duration;
import org.apache.pekko.actor.typed.javadsl.TimerScheduler;

/**
 * Sends a task's output to its home and computes the task's output credit: one window, plus pooled
 * buffer space while the home is unreachable. Called only by its {@link GuestProcess}.
 */
final class OutputSender {
  private final GuestProcess.Dependencies dependencies;
  private final NodeName home;
  private final Outbox outbox;
  private final TimerScheduler<ProcessCommand> timers;
  private final ProcessCommand resendMessage;
  private final int windowBytes;
  private final int bufferBytesMax;
  private boolean isResendScheduled;

  /** Credit beyond the window that was borrowed from the buffer pool and not yet returned. */
  private int borrowedBytes;

  /**
   * Creates a sender.
   *
   * @param resendMessage the timer message on which the actor must call {@link #resend}
   */
  OutputSender(
      GuestProcess.Dependencies dependencies,
      NodeName home,
      JobSpec spec,
      Outbox outbox,
      TimerScheduler<ProcessCommand> timers,
      ProcessCommand resendMessage) {
    this.dependencies = dependencies;
    this.home = home;
    this.outbox = outbox;
    this.timers = timers;
    this.resendMessage = resendMessage;
    this.windowBytes = dependencies.settings().outputWindowBytes();
    // An attached task gets no extra credit, because its client has a window of its own.
    boolean isAttached = spec != null && spec.attached() != null;
    this.bufferBytesMax = isAttached ? windowBytes : dependencies.settings().outputSpoolBytes();
  }

  /**
   * Resumes sending after a handover, and accounts for extra credit that the previous daemon
   * granted.
   */
  void adopt() {
    borrowedBytes = Math.max(0, outbox.unackedBytes() - windowBytes);
    dependencies.bufferPool().forceReserve(borrowedBytes);
    send();
  }

  /** Sends the chunks that fit into the window, and schedules the resend timer. */
  void send() {
    for (Output message : outbox.pollMessages(monotonicMillis())) {
      dependencies.transport().send(home, message);
    }
    long resendAtMillis = outbox.resendAtMillis();
    if (isResendScheduled || resendAtMillis == Long.MAX_VALUE) {
      return;
    }
    isResendScheduled = true;
    timers.startSingleTimer(
        resendMessage, Duration.ofMillis(Math.max(resendAtMillis - monotonicMillis(), 1)));
  }

  /** Like {@link #send}, for use after the timer has fired or been cancelled. */
  void resend() {
    isResendScheduled = false;
    send();
  }

  /** Returns extra credit in bytes if the home is not responding and the task has none left. */
  int borrowCredit() {
    if (!isBlocked()) {
      return 0;
    }
    int credit =
        dependencies
            .bufferPool()
            .reserve(Math.min(windowBytes, bufferBytesMax - windowBytes - borrowedBytes));
    borrowedBytes += credit;
    return credit;
  }

  /** Returns true if the home is not responding and the task has used all its credit. */
  boolean isBlocked() {
    return outbox.isAckOverdue() && outbox.unackedBytes() >= windowBytes + borrowedBytes;
  }

  /** Processes an acknowledgement, and returns the credit to grant to the task. */
  int onAck(OutputTaken ack) {
    boolean isRefused = ack.refused() != null;
    int freedBytes = outbox.acknowledge(ack.stream(), ack.upTo(), isRefused, monotonicMillis());
    int credit = freedBytes - returnToPool(freedBytes);
    send();
    return credit;
  }

  /** Returns the borrowed buffer space when the remaining output is discarded. */
  void discard() {
    returnToPool(borrowedBytes);
  }

  private int returnToPool(int bytes) {
    int returnedBytes = Math.min(bytes, borrowedBytes);
    borrowedBytes -= returnedBytes;
    dependencies.bufferPool().release(returnedBytes);
    return returnedBytes;
  }

  private static long monotonicMillis() {
    return System.nanoTime() / 1_000_000;
  }
}
