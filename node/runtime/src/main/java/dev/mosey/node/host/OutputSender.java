package dev.mosey.node.host;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.wire.Output;
import dev.mosey.protocol.wire.OutputTaken;
import java.time.Duration;
import org.apache.pekko.actor.typed.javadsl.TimerScheduler;

/**
 * Sends the output of a process to its home, and says how far the process may write ahead: a
 * window, and further while its home is silent. Called by one {@link GuestProcess} only.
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

  /** How much beyond its window the process was let write, and has not been paid back. */
  private int lent;

  /**
   * Nothing is sent yet.
   *
   * @param due told when {@link #sendAgain} is to be called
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
    // What goes to a client as well has a window of its own.
    boolean attached = spec != null && spec.attached() != null;
    this.awayBytes = attached ? windowBytes : shared.settings().outputAwayBytes();
  }

  /** Goes on with a process that an earlier daemon has let write ahead. */
  void adopt() {
    lent = Math.max(0, outbox.bytes() - windowBytes);
    shared.room().taken(lent);
    send();
  }

  /** Sends what may be under way. */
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

  /** The same once no timer runs any more. */
  void sendAgain() {
    scheduled = false;
    send();
  }

  /** How much more the process may write because its home is silent: it has used up all it had. */
  int more() {
    if (!outbox.isUnanswered() || outbox.bytes() < windowBytes + lent) {
      return 0;
    }
    int more = shared.room().take(Math.min(windowBytes, awayBytes - windowBytes - lent));
    lent += more;
    return more;
  }

  /** The home has taken some; how much more the process may write for that. */
  int taken(OutputTaken taken) {
    boolean refused = taken.refused() != null;
    int freed = outbox.taken(taken.stream(), taken.upTo(), refused, millis());
    int more = freed - payBack(freed);
    send();
    return more;
  }

  /** What the home has not taken is of no use any more. */
  void forget() {
    payBack(lent);
  }

  private int payBack(int bytes) {
    int back = Math.min(bytes, lent);
    lent -= back;
    shared.room().giveBack(back);
    return back;
  }

  /** For time-outs: never set back. */
  private static long millis() {
    return System.nanoTime() / 1_000_000;
  }
}
