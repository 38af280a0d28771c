package dev.mosey.tools.run;

import dev.mosey.protocol.attach.AttachFrame;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.Caller;
import dev.mosey.tools.Signals;
import dev.mosey.tools.Tty;
import dev.mosey.tools.client.Client;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.json.JsonText;
import dev.mosey.tools.json.JsonValue;
import java.io.DataInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * The client side of an attached program: relays its standard streams and signals until it exits.
 * If the connected node fails, the session reconnects through another node without losing or
 * repeating data.
 */
final class AttachedSession {
  private static final Duration SILENCE = Duration.ofSeconds(30);
  private static final long ALIVE_SECONDS = 5;

  /** Fallback nodes are discovered after this delay, so short programs avoid the cost. */
  private static final long LOOK_SECONDS = 1;

  private static final long LOOK_AGAIN_SECONDS = 60;

  /** A program that does not have to wait starts within this time, even on slow nodes. */
  private static final long LATE_SECONDS = 3;

  private static final long PATIENCE_NANOS = Duration.ofSeconds(60).toNanos();
  private static final long PAUSE_MILLIS = 200;
  private static final int BY_SIGNAL = 128;

  /** Output is acknowledged after this many bytes, which lets the host discard it. */
  private static final long TELL_BYTES = 256 * 1024;

  private static final Set<String> PASSING = Set.of("away", "busy", "unreached");

  private final Client client;
  private final String id;
  private final Caller caller;
  private final InputSender uplink;
  private final boolean joins;
  private final Tty terminal;
  private final boolean detached;
  private final LongSupplier nanoTime;
  private InputStream in;
  private long stdout;
  private long stderr;
  private long told;

  /** How many of the program's suspensions this process has mirrored, or -1 if unknown. */
  private long stops;

  /** When the last frame arrived. A pending job receives heartbeats too. */
  private volatile long lastHeard;

  /** The output streams that can no longer be written, identified by their closed-pipe signal. */
  private final Set<Integer> unread = ConcurrentHashMap.newKeySet();

  /** True if stdout failed for a reason other than a closed pipe. */
  private boolean lost;

  private volatile boolean begun;
  private volatile int signalled;
  private volatile boolean borrowed;

  /**
   * Creates a session without connecting.
   *
   * @param client a client for the exclusive use of this session
   * @param id the task id
   * @param in the program's standard input, or null for none
   * @param caller receives the output and supplies the signals
   * @param detached true if the program keeps running after this process exits
   * @param joins true when reattaching to a program that had another client
   * @param terminal the local terminal, used if the program has one too; or null
   * @param nanoTime the clock for the reconnect timeout
   */
  AttachedSession(
      Client client,
      String id,
      InputStream in,
      Caller caller,
      boolean detached,
      boolean joins,
      Tty terminal,
      LongSupplier nanoTime) {
    this.terminal = terminal;
    this.nanoTime = nanoTime;
    this.lastHeard = nanoTime.getAsLong();
    this.client = client;
    this.id = id;
    this.in = in;
    this.caller = caller;
    this.detached = detached;
    this.joins = joins;
    this.stdout = joins ? -1 : 0;
    this.stderr = joins ? -1 : 0;
    this.stops = joins ? -1 : 0;
    this.uplink =
        new InputSender(
            () -> client.send(Request.send("POST", "/jobs/" + id + "/input", "").streamed()),
            detached);
  }

  /** The program's exit code or signal, with a reason if Mosey was involved. */
  record End(Integer code, Integer signal, String why) {}

  /** Relays the streams until the program exits. */
  End attend() {
    return attend(() -> {});
  }

  /**
   * Relays the streams until the program exits.
   *
   * @param late runs once, on its own thread, if the program has not started after a few seconds
   */
  End attend(Runnable late) {
    ScheduledExecutorService alive =
        Executors.newSingleThreadScheduledExecutor(
            Thread.ofPlatform().daemon().name("alive").factory());
    alive.scheduleWithFixedDelay(this::sayAlive, ALIVE_SECONDS, ALIVE_SECONDS, TimeUnit.SECONDS);
    alive.scheduleWithFixedDelay(this::look, LOOK_SECONDS, LOOK_AGAIN_SECONDS, TimeUnit.SECONDS);
    alive.schedule(() -> unlessBegun(late), LATE_SECONDS, TimeUnit.SECONDS);
    try {
      while (true) {
        try {
          return follow();
        } catch (IOException broken) {
          giveUpInTime(broken.getMessage());
        } catch (Failure failure) {
          if (!PASSING.contains(failure.code())) {
            throw failure;
          }
          giveUpInTime(failure.getMessage());
        }
        uplink.reset();
        client.next();
        pause();
      }
    } finally {
      alive.shutdownNow();
      uplink.close();
      if (terminal != null) {
        terminal.giveBack();
      }
    }
  }

  private void giveUpInTime(String why) {
    if (nanoTime.getAsLong() - lastHeard > PATIENCE_NANOS) {
      uplink.reset();
      throw new Failure(
          Failure.OWN,
          "unreached",
          "lost contact with " + id + " and cannot reconnect through any node (" + why + ")",
          "run 'mosq show "
              + id
              + "' to check the job, or 'mosrun --attach "
              + id
              + "' to reattach");
    }
  }

  private static void pause() {
    try {
      // sleeps because reconnecting to a failed node must not be a busy loop
      Thread.sleep(PAUSE_MILLIS);
    } catch (InterruptedException interrupted) {
      Thread.currentThread().interrupt();
      throw new Failure(Failure.OWN, "interrupted", "interrupted", null);
    }
  }

  /** Uses its own thread so that a slow node cannot delay the heartbeats. */
  private void look() {
    Thread.ofPlatform().daemon().name("others").start(client::meetOthers);
  }

  /** True once the host has reported that the program started. */
  boolean hasBegun() {
    return begun;
  }

  private void unlessBegun(Runnable late) {
    if (!begun) {
      Thread.ofPlatform().daemon().name("late").start(late);
    }
  }

  private void sayAlive() {
    try {
      uplink.open();
      uplink.send(AttachFrame.ALIVE, 0);
      tellTaken();
    } catch (IOException notYet) {
      // Retried with the next heartbeat, or when the output stream reconnects.
    }
  }

  private End follow() throws IOException {
    String path = "/jobs/" + id + "/attached?stdout=" + stdout + "&stderr=" + stderr;
    if (!joins) {
      uplink.open();
    }
    try (DataInputStream frames = new DataInputStream(client.receive(Request.get(path), SILENCE))) {
      while (true) {
        AttachFrame frame = AttachFrame.read(frames);
        if (frame == null) {
          throw new EOFException("the node closed the connection");
        }
        lastHeard = nanoTime.getAsLong();
        if (frame.kind() == AttachFrame.EXIT) {
          tellTaken();
          return end(new String(frame.bytes(), StandardCharsets.UTF_8));
        }
        take(frame);
        if (told >= TELL_BYTES) {
          told = 0;
          tellTaken();
        }
      }
    }
  }

  private void pumpInput() {
    InputStream source = in;
    in = null;
    if (source != null) {
      Thread.ofPlatform().daemon().name("stdin").start(() -> uplink.pump(source, this::isLeft));
    }
  }

  /**
   * End of file on a raw terminal means a hangup, which must not close a detached program's input.
   */
  private boolean isLeft() {
    return borrowed && detached;
  }

  private void take(AttachFrame frame) throws IOException {
    switch (frame.kind()) {
      case AttachFrame.INPUT_AT -> {
        begun = true;
        if (joins && in != null) {
          uplink.beginsAt(frame.number());
        }
        if (joins) {
          uplink.open();
          uplink.signal(Signals.CONT);
        }
        // Do not read stdin earlier: keys typed until now may be meant for the shell.
        if (frame.number() >= 0) {
          pumpInput();
        }
      }
      case AttachFrame.TERMINAL -> {
        borrow();
        stops = stops < 0 ? frame.number() : stops;
        suspend(frame.number());
      }
      case AttachFrame.STOPPED -> suspend(frame.number());
      case AttachFrame.INPUT_TAKEN -> uplink.taken(frame.number());
      case AttachFrame.STDOUT -> stdout = write(frame, stdout, caller.out(), Signals.PIPE);
      case AttachFrame.STDERR -> stderr = write(frame, stderr, caller.err(), Signals.ERROR_PIPE);
      default -> {
        // A heartbeat, or a frame type from a newer version.
      }
    }
  }

  /** Connects the local terminal to the program's: enters raw mode and sends the window size. */
  private void borrow() {
    if (terminal != null) {
      borrowed = true;
      terminal.lend();
      uplink.send(AttachFrame.WINDOW, terminal.size().packed());
    }
  }

  /** Suspends the user's shell job if the program's stop count has increased. */
  private void suspend(long often) {
    if (terminal != null && often > stops) {
      stops = often;
      stayWithout();
      terminal.suspend();
    }
  }

  /** Detaches if this JVM is about to be stopped, because it cannot send heartbeats then. */
  private void stayWithout() {
    if (caller.signals().isOwn()) {
      uplink.send(AttachFrame.DETACH, 0);
    }
  }

  /**
   * Reconnects, because the host may have dropped the connection while this process was stopped.
   */
  private void comeBack() {
    lastHeard = nanoTime.getAsLong();
    uplink.reset();
    try {
      uplink.open();
    } catch (IOException notYet) {
      // Retried with the next heartbeat.
    }
  }

  /**
   * Writes the new part of a frame and returns the next offset. Output for a closed stream is still
   * consumed; the program is notified and determines the exit status.
   */
  private long write(AttachFrame frame, long have, PrintStream to, int broken) throws IOException {
    int length = frame.bytes().length;
    long at = have < 0 ? frame.number() : have;
    if (frame.number() > at) {
      throw new EOFException("part of the output is missing");
    }
    int skip = (int) Math.min(at - frame.number(), length);
    if (!unread.contains(broken)) {
      to.write(frame.bytes(), skip, length - skip);
      to.flush();
      if (to.checkError()) {
        leaveUnread(broken);
        lost |= broken == Signals.PIPE && caller.signals().isOwn() && !isPipe();
      }
    }
    told += length - skip;
    return at + length - skip;
  }

  /** Distinguishes a reader that has exited from a closed descriptor or a full disk. */
  private static boolean isPipe() {
    try {
      String what = Files.readSymbolicLink(Path.of("/proc/self/fd/1")).toString();
      return what.startsWith("pipe:") || what.startsWith("socket:");
    } catch (IOException closed) {
      return false;
    }
  }

  private void leaveUnread(int broken) {
    if (unread.add(broken)) {
      uplink.leaveUnread(broken == Signals.PIPE ? 1 : 2);
    }
  }

  /** True if stdout or stderr can no longer be written. */
  boolean isUnread() {
    return !unread.isEmpty();
  }

  private void tellTaken() {
    uplink.sendTaken(Math.max(stdout, 0), Math.max(stderr, 0));
  }

  private End end(String json) {
    JsonValue exit = JsonText.parse(json);
    Integer code = exit.has("code") ? (int) exit.number("code") : null;
    Integer signal = exit.has("signal") ? (int) exit.number("signal") : null;
    if (code == null && signal == null && signalled != 0) {
      signal = signalled;
    }
    return lost && code != null && code == 0
        ? new End(Failure.OWN, null, "cannot write the program's output to stdout")
        : new End(code, signal, why(exit));
  }

  private static String why(JsonValue exit) {
    return exit.has("ended_with_it")
        ? Exit.wereEndedWithIt((int) exit.number("ended_with_it"))
        : exit.text("why");
  }

  /** Returns a separate client for {@link #signal} that targets the session's current node. */
  Client another() {
    return client.another();
  }

  /** Forwards a signal to the program. A terminating signal cancels a job that is still pending. */
  void signal(int number, Client other) {
    if (number == Signals.PIPE || number == Signals.ERROR_PIPE) {
      leaveUnread(number);
      return;
    }
    if (!begun
        && Signals.ends(number)
        && other.ask(Request.get("/jobs/" + id)).json().text("host") == null) {
      signalled = number;
      other.ask(Request.send("POST", "/jobs/" + id + "/cancel", null));
      return;
    }
    switch (number) {
      case Signals.HUP -> {
        if (detached) {
          // The user hung up, and a detached program must keep running.
          caller.signals().end(BY_SIGNAL + number);
          return;
        }
      }
      case Signals.TSTP -> {
        // A program with a terminal may handle the signal. Its host reports if it stops.
        if (!borrowed) {
          stayWithout();
          if (begun) {
            uplink.signal(number);
          }
          caller.signals().stop();
          return;
        }
      }
      case Signals.CONT -> {
        // Enter raw mode first. Until then, Ctrl-D would close the program's input.
        if (borrowed) {
          terminal.lend();
        }
        comeBack();
        if (borrowed) {
          borrow();
        }
      }
      case Signals.WINCH -> {
        if (borrowed) {
          uplink.send(AttachFrame.WINDOW, terminal.size().packed());
          return;
        }
      }
      default -> {
        // Other signals are only forwarded.
      }
    }
    uplink.signal(number);
  }
}
