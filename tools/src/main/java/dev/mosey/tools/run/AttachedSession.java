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
 * The client's side of one attached program, from its submit to its end. When the node that it
 * talks to is lost it goes on over the next that was named or was met since, and nothing is lost or
 * repeated.
 */
final class AttachedSession {
  private static final Duration SILENCE = Duration.ofSeconds(30);
  private static final long ALIVE_SECONDS = 5;

  /** Who else is there is asked so soon, which costs nothing where a program has ended before. */
  private static final long LOOK_SECONDS = 1;

  private static final long LOOK_AGAIN_SECONDS = 60;

  /** What starts at once has begun by then, also where nodes are slow. */
  private static final long LATE_SECONDS = 3;

  private static final long PATIENCE_NANOS = Duration.ofSeconds(60).toNanos();
  private static final long PAUSE_MILLIS = 200;
  private static final int BY_SIGNAL = 128;

  /** So much output is written before its host is told that it may forget it. */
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

  /**
   * How often the program has stopped, as far as this process has done the same; -1 = not known.
   */
  private long stops;

  /** When a sign of life came last; what waits for its turn gives them too. */
  private volatile long lastHeard;

  /** What could not be written, by what is told then. */
  private final Set<Integer> unread = ConcurrentHashMap.newKeySet();

  /** Output that somebody would have read could not be written. */
  private boolean lost;

  private volatile boolean begun;
  private volatile int signalled;
  private volatile boolean borrowed;

  /**
   * A session that has not begun.
   *
   * @param client used by nobody else from now on
   * @param id the process
   * @param in its standard input, or null for none
   * @param caller gets its output, and the signals are of the caller's process
   * @param detached whether the program goes on when this process is gone
   * @param joins whether somebody was attached to it before
   * @param terminal to be lent to a program that has one; null when there is none here
   * @param nanoTime tells how long nothing was heard of it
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

  /** What became of the program, and why if Mosey had to do with it. */
  record End(Integer code, Integer signal, String why) {}

  /** Stays until the program has ended. */
  End attend() {
    return attend(() -> {});
  }

  /**
   * Stays until the program has ended.
   *
   * @param late done once, on a thread of its own, when it has not begun after a moment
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
      // sleeps because a node that is lost is not to be asked without pause
      Thread.sleep(PAUSE_MILLIS);
    } catch (InterruptedException interrupted) {
      Thread.currentThread().interrupt();
      throw new Failure(Failure.OWN, "interrupted", "interrupted", null);
    }
  }

  /** On a thread of its own: a node that is slow to answer must not hold up the signs of life. */
  private void look() {
    Thread.ofPlatform().daemon().name("others").start(client::meetOthers);
  }

  /** Whether the program has begun, as far as is known here. */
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
      // The next time, or when the other direction is there again.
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

  /** A terminal that was lent has no end but its user's going away. */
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
        // Not before: what is typed until then may be meant for the shell.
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
        // A sign of life, or what only a newer version knows.
      }
    }
  }

  /** The program has a terminal: it is this one. */
  private void borrow() {
    if (terminal != null) {
      borrowed = true;
      terminal.lend();
      uplink.send(AttachFrame.WINDOW, terminal.size().packed());
    }
  }

  /** The program has stopped so often, by Ctrl-Z or by itself: then so has the user's job. */
  private void suspend(long often) {
    if (terminal != null && often > stops) {
      stops = often;
      stayWithout();
      terminal.suspend();
    }
  }

  /** A process that is stopped gives no sign of life. */
  private void stayWithout() {
    if (caller.signals().isOwn()) {
      uplink.send(AttachFrame.DETACH, 0);
    }
  }

  /** Its host may have given the connection up while this process stood still. */
  private void comeBack() {
    lastHeard = nanoTime.getAsLong();
    uplink.reset();
    try {
      uplink.open();
    } catch (IOException notYet) {
      // With the next sign of life.
    }
  }

  /** What nobody reads is taken all the same: the program learns it, and says how it ends. */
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

  /** Whoever read it has gone; else it was closed, or its disk is full. */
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

  /** Whether nobody reads a part of its output any more. */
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

  /** For {@link #signal}: asks the node over which this session goes on now. */
  Client another() {
    return client.another();
  }

  /** This process was sent a signal: it is the program's; what waits for its turn is cancelled. */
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
          // The user has gone, and has said that the program stays.
          caller.signals().end(BY_SIGNAL + number);
          return;
        }
      }
      case Signals.TSTP -> {
        // With a terminal it may know what to do first; should it stop, its host says so.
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
        // First the terminal: until it is lent a Ctrl-D would be the end of all input.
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
        // The program's alone.
      }
    }
    uplink.signal(number);
  }
}
