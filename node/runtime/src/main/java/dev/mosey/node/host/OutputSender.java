package dev.mosey.node.host;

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
  private final GuestProcess.Shared shared;
  private final NodeName home;
  private final Outbox outbox;
  private final TimerScheduler<ProcessCommand> timers;
  private final ProcessCommand due;
  private final int windowBytes;
  private final int awayBytes;
  private boolean scheduled;

  /** Credit beyond the window that was borrowed from the buffer pool and not yet returned. */
  private int lent;

  /**
   * Creates a sender.
   *
   * @param due the timer message on which the actor must call {@link #sendAgain}
   */
  OutputSender(
      GuestProcess.Shared shared,
      NodeName home,
      JobSpec spec,
      Outbox outbox,
      TimerScheduler<ProcessCommand> timers,
      ProcessCommand due) {
    this.shared = shared;
    this.home = home;
    this.outbox = outbox;
    this.timers = timers;
    this.due = due;
    this.windowBytes = shared.settings().outputWindowBytes();
    // An attached task gets no extra credit, because its client has a window of its own.
    boolean attached = spec != null && spec.attached() != null;
    this.awayBytes = attached ? windowBytes : shared.settings().outputAwayBytes();
  }

  /**
   * Resumes sending after a handover, and accounts for extra credit that the previous daemon
   * granted.
   */
  void adopt() {
    lent = Math.max(0, outbox.bytes() - windowBytes);
    shared.room().taken(lent);
    send();
  }

  /** Sends the chunks that fit into the window, and schedules the resend timer. */
  void send() {
    for (Output message : outbox.toSend(millis())) {
      shared.post().send(home, message);
    }
    long at = outbox.dueMillis();
    if (scheduled || at == Long.MAX_VALUE) {
      return;
    }
    scheduled = true;
    timers.startSingleTimer(due, Duration.ofMillis(Math.max(at - millis(), 1)));
  }

  /** Like {@link #send}, for use after the timer has fired or been cancelled. */
  void sendAgain() {
    scheduled = false;
    send();
  }

  /** Returns extra credit in bytes if the home is not responding and the task has none left. */
  int more() {
    if (!outbox.isUnanswered() || outbox.bytes() < windowBytes + lent) {
      return 0;
    }
    int more = shared.room().take(Math.min(windowBytes, awayBytes - windowBytes - lent));
    lent += more;
    return more;
  }

  /** Processes an acknowledgement, and returns the credit to grant to the task. */
  int taken(OutputTaken taken) {
    boolean refused = taken.refused() != null;
    int freed = outbox.taken(taken.stream(), taken.upTo(), refused, millis());
    int more = freed - payBack(freed);
    send();
    return more;
  }

  /** Returns the borrowed buffer space when the remaining output is discarded. */
  void forget() {
    payBack(lent);
  }

  private int payBack(int bytes) {
    int back = Math.min(bytes, lent);
    lent -= back;
    shared.room().giveBack(back);
    return back;
  }

  private static long millis() {
    return System.nanoTime() / 1_000_000;
  }
}
