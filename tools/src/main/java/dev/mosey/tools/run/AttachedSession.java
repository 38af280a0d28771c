package dev.mosey.tools.run;

import dev.mosey.protocol.attach.AttachFrame;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.TimeFactor;
import dev.mosey.protocol.text.StandardOutput;
import dev.mosey.tools.caller.Caller;
import dev.mosey.tools.caller.FatalSignal;
import dev.mosey.tools.caller.Signals;
import dev.mosey.tools.caller.Tty;
import dev.mosey.tools.client.Client;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.json.ExitKey;
import dev.mosey.tools.json.JobKey;
import dev.mosey.tools.json.JsonText;
import dev.mosey.tools.json.JsonValue;
import java.io.DataInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.net.SocketTimeoutException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;

/**
 * The client side of an attached program: relays its standard streams and signals until it exits.
 * If the connected node fails, the session reconnects through another node without losing or
 * repeating data.
 */
final class AttachedSession {
  /** Three missed heartbeats. A connection from a vanished address reports no error. */
  private static final Duration IDLE_TIMEOUT = TimeFactor.scale(Duration.ofSeconds(15));

  private static final long HEARTBEAT_SECONDS = 5;

  /** Fallback nodes are discovered after this delay, so short programs avoid the cost. */
  private static final long DISCOVERY_DELAY_SECONDS = 1;

  private static final long DISCOVERY_INTERVAL_SECONDS = 60;

  /** A program that does not have to wait starts within this time, even on slow nodes. */
  private static final long SLOW_START_SECONDS = 3;

  private static final long RECONNECT_TIMEOUT_NANOS =
      TimeFactor.scale(Duration.ofSeconds(60).toNanos());

  /** Well below the time for which a host keeps a program without a client. */
  private static final long SAME_NODE_RETRY_NANOS = Duration.ofSeconds(3).toNanos();

  private static final long RECONNECT_DELAY_MILLIS = 200;

  /**
   * The caller of a killed mosrun assumes that the program is gone, so the grace period is short.
   */
  private static final Executor AFTER_HANGUP_GRACE = after(2);

  private static final Executor AFTER_LINE_TIMEOUT = after(1);

  /** Longer than the interval between a host's heartbeats. */
  static final Executor AFTER_SIGNAL_TIMEOUT = after(8);

  /** These signals end the session even if the host cannot be reached. */
  private static final Set<Integer> EXIT_REQUESTS =
      Set.of(Signals.HUP, Signals.INT, Signals.QUIT, Signals.KILL, Signals.TERM);

  private static final Set<String> TRANSIENT_ERRORS = Set.of("away", "busy", "unreached");

  private final Client client;
  private final String id;
  private final Caller caller;
  private final InputSender inputSender;
  private final LineWriter stdoutLines;
  private final LineWriter stderrLines;
  private final boolean isReattach;
  private final Tty terminal;
  private final boolean detached;
  private final LongSupplier nanoTime;
  private Runnable startListener = () -> {};
  private InputStream in;
  private long stdoutOffset;
  private long stderrOffset;

  /** The initial value is for older hosts, which do not announce their window. */
  private long windowBytes = 1 << 20;

  /** Null unless input is read from a terminal. */
  private TypedSignals typedSignals;

  /** True if the host of the current connection has shown that it acknowledges signals. */
  private boolean hasSignalAcks;

  /** How many of the program's suspensions this process has mirrored, or -1 if unknown. */
  private long stopCount;

  /** When the last frame arrived. A pending job receives heartbeats too. */
  private volatile long lastFrameNanos;

  /** The output streams that can no longer be written, identified by their closed-pipe signal. */
  private final Set<Integer> closedOutputs = ConcurrentHashMap.newKeySet();

  /**
   * True if a node accepted the latest request for the output, whether or not it reached the host.
   */
  private boolean isNodeAnswering;

  private long lastAnswerNanos = Long.MIN_VALUE;
  private long hostLostNanos;
  private boolean isWaitReported;

  // The fields below are shared with the thread that delivers signals.
  private volatile boolean hasStarted;

  /** Counts the frames from the program's host, as opposed to a relaying node. */
  private final AtomicLong hostFrameCount = new AtomicLong();

  /** True while no frames are read, because this process is writing output or has finished. */
  private volatile boolean isReaderBusy;

  /** The signal that cancelled the job while it was pending or out of reach, or 0. */
  private volatile int cancelSignal;

  /** Keeps the exit that a cancellation causes from overtaking the explanation. */
  private final Object abandonLock = new Object();

  /** The last terminating signal that the caller received, or 0. */
  private volatile int receivedSignal;

  /** True once the local terminal is connected to the program's. */
  private volatile boolean usesTerminal;

  /**
   * How the program is connected to the caller.
   *
   * @param in the program's standard input, or null for none
   * @param terminal the local terminal, used if the program has one too; or null
   * @param detached true if the program keeps running after this process exits
   * @param isReattach true when reattaching to a program that had another client
   */
  record Options(InputStream in, Tty terminal, boolean detached, boolean isReattach) {
    /** Returns the options for a new program that has no terminal and ends with its client. */
    static Options piped(InputStream in) {
      return new Options(in, /* terminal= */ null, /* detached= */ false, /* isReattach= */ false);
    }
  }

  /**
   * Creates a session without connecting.
   *
   * @param client a client for the exclusive use of this session
   * @param id the task id
   * @param caller receives the output and supplies the signals
   * @param nanoTime the clock for the reconnect timeout
   */
  AttachedSession(Client client, String id, Caller caller, Options options, LongSupplier nanoTime) {
    this.terminal = options.terminal();
    this.nanoTime = nanoTime;
    this.lastFrameNanos = nanoTime.getAsLong();
    this.client = client;
    this.id = id;
    this.in = options.in();
    this.caller = caller;
    this.detached = options.detached();
    this.isReattach = options.isReattach();
    this.stdoutOffset = isReattach ? -1 : 0;
    this.stderrOffset = isReattach ? -1 : 0;
    this.stopCount = isReattach ? -1 : 0;
    this.inputSender =
        new InputSender(
            () -> client.openRequestStream(Request.post("/jobs/" + id + "/input").streamed()),
            detached);
    this.stdoutLines = lineWriter(caller.out(), 1);
    this.stderrLines = lineWriter(caller.err(), 2);
  }

  private LineWriter lineWriter(PrintStream out, int descriptor) {
    boolean isFile =
        Files.isRegularFile(Path.of("/proc/" + caller.signals().pid() + "/fd/" + descriptor));
    return new LineWriter(
        out, isFile ? AttachFrame.BYTES_MAX : LineWriter.PIPE_BUF, AFTER_LINE_TIMEOUT);
  }

  /** Each task gets its own thread, because it may block on a pipe or a node. */
  private static Executor after(long seconds) {
    return CompletableFuture.delayedExecutor(
        seconds, TimeUnit.SECONDS, task -> Thread.ofPlatform().daemon().start(task));
  }

  /** The program's exit code or signal, with a reason if Mosey was involved. */
  record ProgramExit(Integer code, Integer signal, String reason) {}

  /** Relays the streams until the program exits. */
  ProgramExit runUntilExit() {
    return runUntilExit(() -> {});
  }

  /**
   * Relays the streams until the program exits.
   *
   * @param onSlowStart runs once, on its own thread, if the program has not started after a few
   *     seconds
   */
  ProgramExit runUntilExit(Runnable onSlowStart) {
    ScheduledExecutorService scheduler =
        Executors.newSingleThreadScheduledExecutor(
            Thread.ofPlatform().daemon().name("alive").factory());
    scheduler.scheduleWithFixedDelay(
        this::sendHeartbeat, HEARTBEAT_SECONDS, HEARTBEAT_SECONDS, TimeUnit.SECONDS);
    scheduler.scheduleWithFixedDelay(
        this::startDiscovery,
        DISCOVERY_DELAY_SECONDS,
        DISCOVERY_INTERVAL_SECONDS,
        TimeUnit.SECONDS);
    scheduler.schedule(() -> runUnlessStarted(onSlowStart), SLOW_START_SECONDS, TimeUnit.SECONDS);
    try {
      while (true) {
        long frameCount = hostFrameCount.get();
        boolean retriesSameNode = false;
        try {
          isNodeAnswering = false;
          return receiveFrames();
        } catch (IOException e) {
          retriesSameNode = shouldRetrySameNode(e, hostFrameCount.get() > frameCount);
          checkReconnectTimeout(e.getMessage());
        } catch (Failure failure) {
          if (!isTransient(failure)) {
            throw failure;
          }
          checkReconnectTimeout(failure.getMessage());
        }
        inputSender.reset();
        if (!retriesSameNode) {
          client.failOver();
        }
        pause();
      }
    } finally {
      isReaderBusy = true;
      flushLines();
      scheduler.shutdownNow();
      inputSender.close();
      if (terminal != null) {
        terminal.restore();
      }
    }
  }

  /**
   * A node that still answers has lost only its own connection, for example in an address change.
   * It is usually the local node, and a connection to any other would hang at the next change.
   */
  private boolean shouldRetrySameNode(IOException failure, boolean hasReachedHost) {
    long now = nanoTime.getAsLong();
    if (hasReachedHost) {
      hostLostNanos = now;
    }
    return hasStarted
        && isNodeAnswering
        && !(failure instanceof SocketTimeoutException)
        && now - hostLostNanos < SAME_NODE_RETRY_NANOS;
  }

  /** A started program outlives a network outage, so the session waits while any node answers. */
  private void checkReconnectTimeout(String reason) {
    long now = nanoTime.getAsLong();
    if ((hasStarted && isNodeAnswering) || client.isRestarting()) {
      lastAnswerNanos = now;
      if (!isWaitReported && now - lastFrameNanos > RECONNECT_TIMEOUT_NANOS) {
        isWaitReported = true;
        printNote("lost contact with " + id + "; waiting for its host (Ctrl-C to give up)");
      }
    } else if (now - Math.max(lastFrameNanos, lastAnswerNanos) > RECONNECT_TIMEOUT_NANOS) {
      inputSender.reset();
      throw new Failure(
          Failure.OWN,
          "unreached",
          "lost contact with " + id + " and cannot reconnect through any node (" + reason + ")",
          "run 'mosq show "
              + id
              + "' to check the job, or 'mosrun --attach "
              + id
              + "' to reattach");
    }
  }

  /** Leaves raw mode until the next connection, so that Ctrl-C raises a signal. */
  private void printNote(String text) {
    if (terminal != null) {
      terminal.restore();
    }
    caller.err().println("mosrun: " + text);
    caller.err().flush();
  }

  /** Exits if the program's host stays silent after a terminating signal. */
  private void exitUnlessHostAnswers(int signalNumber) {
    long frameCount = hostFrameCount.get();
    AFTER_SIGNAL_TIMEOUT.execute(() -> {
      if (hostFrameCount.get() == frameCount && !isReaderBusy) {
        abandon(signalNumber);
      }
    });
  }

  private void abandon(int signalNumber) {
    synchronized (abandonLock) {
      cancelSignal = signalNumber;
      cancelAndExplain();
    }
    caller.signals().dieBy(signalNumber);
  }

  private void cancelAndExplain() {
    String reason = "cannot reach the host of " + id + " to deliver the signal";
    String outcome = "the job was cancelled";
    try (Client controlClient = copyClient()) {
      String state = controlClient.execute(Request.get("/jobs/" + id)).json().text(JobKey.STATE);
      if ("frozen".equals(state)) {
        reason = id + " is frozen and cannot handle the signal";
      }
      controlClient.execute(Request.post("/jobs/" + id + "/cancel"));
    } catch (Failure failure) {
      outcome = "run 'mosq cancel " + id + "' to cancel the job";
    }
    printNote(reason + "; " + outcome);
  }

  private static void pause() {
    try {
      // sleeps because reconnecting to a failed node must not be a busy loop
      Thread.sleep(RECONNECT_DELAY_MILLIS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new Failure(Failure.OWN, "interrupted", "interrupted", /* hint= */ null);
    }
  }

  /** Uses its own thread so that a slow node cannot delay the heartbeats. */
  private void startDiscovery() {
    Thread.ofPlatform().daemon().name("others").start(client::discoverFallbackNodes);
  }

  /** True once the host has reported that the program started. */
  boolean hasStarted() {
    return hasStarted;
  }

  /** Sets a listener that runs once, before the local terminal enters raw mode. */
  void setStartListener(Runnable listener) {
    startListener = listener;
  }

  private void markStarted() {
    if (!hasStarted) {
      hasStarted = true;
      startListener.run();
    }
  }

  private void runUnlessStarted(Runnable onSlowStart) {
    if (!hasStarted) {
      Thread.ofPlatform().daemon().name("late").start(onSlowStart);
    }
  }

  private void sendHeartbeat() {
    try {
      // Only the second write to a closed connection fails.
      inputSender.send(AttachFrame.ALIVE, 0);
      inputSender.acknowledgeOutput();
      inputSender.open();
    } catch (IOException e) {
      // Retried with the next heartbeat, or when the output stream reconnects.
    }
  }

  private ProgramExit receiveFrames() throws IOException {
    String path = "/jobs/" + id + "/attached?stdout=" + stdoutOffset + "&stderr=" + stderrOffset;
    if (!isReattach) {
      inputSender.open();
    }
    try (DataInputStream frames =
        new DataInputStream(client.openResponseStream(Request.get(path), IDLE_TIMEOUT))) {
      isNodeAnswering = true;
      boolean isFromHost = false;
      while (true) {
        AttachFrame frame = AttachFrame.read(frames);
        if (frame == null) {
          throw new EOFException("the node closed the connection");
        }
        lastFrameNanos = nanoTime.getAsLong();
        if (frame.kind() == AttachFrame.EXIT) {
          flushLines();
          inputSender.acknowledgeOutput();
          return parseExit(new String(frame.bytes(), StandardCharsets.UTF_8));
        }
        isFromHost |= frame.kind() == AttachFrame.INPUT_AT;
        hostFrameCount.addAndGet(isFromHost ? 1 : 0);
        isReaderBusy = true;
        try {
          onFrame(frame);
        } finally {
          isReaderBusy = false;
        }
        inputSender.onOutputWritten(stdoutOffset, stderrOffset);
      }
    }
  }

  private void flushLines() {
    stdoutLines.flush();
    stderrLines.flush();
  }

  private void startInputPump() {
    if (in != null && terminal != null) {
      typedSignals = new TypedSignals(in);
      in = typedSignals;
    }
    InputStream source = in;
    in = null;
    if (source != null) {
      Thread.ofPlatform()
          .daemon()
          .name("stdin")
          .start(() -> inputSender.pump(source, this::shouldKeepInputOpen));
    }
  }

  /**
   * End of file on a raw terminal means a hangup, which must not close a detached program's input.
   * Nor may the program of a killed caller take its partial input for the whole.
   */
  private boolean shouldKeepInputOpen() {
    return (usesTerminal && detached) || receivedSignal == Signals.KILL;
  }

  private void onFrame(AttachFrame frame) throws IOException {
    switch (frame.kind()) {
      case AttachFrame.INPUT_AT -> {
        isWaitReported = false;
        hasSignalAcks = false;
        markStarted();
        if (isReattach && in != null) {
          inputSender.startAt(frame.number());
        }
        if (isReattach) {
          inputSender.open();
          inputSender.sendSignal(Signals.CONT);
        }
        // Do not read stdin earlier: keys typed until now may be meant for the shell.
        if (frame.number() >= 0) {
          startInputPump();
        }
      }
      case AttachFrame.TERMINAL -> {
        markStarted();
        attachTerminal();
        stopCount = stopCount < 0 ? frame.number() : stopCount;
        onStopCount(frame.number());
      }
      case AttachFrame.OUTPUT_WINDOW -> {
        windowBytes = frame.number();
        inputSender.setOutputWindow(windowBytes);
      }
      case AttachFrame.STOPPED -> onStopCount(frame.number());
      case AttachFrame.INPUT_TAKEN -> {
        inputSender.pendingSignals().setHostOlder(!hasSignalAcks);
        inputSender.onInputAck(frame.number());
      }
      case AttachFrame.SIGNAL_TAKEN -> {
        hasSignalAcks = true;
        inputSender.pendingSignals().acknowledge(frame.number());
      }
      case AttachFrame.STDOUT ->
          stdoutOffset = write(frame, stdoutOffset, caller.out(), Signals.PIPE);
      case AttachFrame.STDERR ->
          stderrOffset = write(frame, stderrOffset, caller.err(), Signals.STDERR_CLOSED);
      default -> {
        // A heartbeat, or a frame type from a newer version.
      }
    }
  }

  /** Connects the local terminal to the program's: enters raw mode and sends the window size. */
  private void attachTerminal() {
    if (terminal != null) {
      usesTerminal = true;
      terminal.enterRawMode();
      inputSender.send(AttachFrame.WINDOW, terminal.size().encode());
    }
  }

  /** Suspends the user's shell job if the program's stop count has increased. */
  private void onStopCount(long reportedStopCount) {
    if (terminal != null && reportedStopCount > stopCount) {
      stopCount = reportedStopCount;
      detachBeforeStop();
      terminal.suspend();
    }
  }

  /** Detaches if this JVM is about to be stopped, because it cannot send heartbeats then. */
  private void detachBeforeStop() {
    if (caller.signals().isCurrentProcess()) {
      inputSender.send(AttachFrame.DETACH, 0);
    }
  }

  /** Reconnects, because the host may have dropped the connection while this JVM was stopped. */
  private void reconnectInput() {
    lastFrameNanos = nanoTime.getAsLong();
    inputSender.reset();
    try {
      inputSender.open();
    } catch (IOException e) {
      // Retried with the next heartbeat.
    }
  }

  /**
   * Writes the new part of a frame and returns the next offset. Output for a closed stream is still
   * consumed; the program is notified and determines the exit status.
   */
  private long write(AttachFrame frame, long knownOffset, PrintStream out, int pipeSignal)
      throws IOException {
    int length = frame.bytes().length;
    long offset = knownOffset < 0 ? frame.number() : knownOffset;
    if (frame.number() > offset) {
      throw new EOFException("part of the output is missing");
    }
    int duplicateBytes = (int) Math.min(offset - frame.number(), length);
    if (!closedOutputs.contains(pipeSignal)) {
      LineWriter lines = pipeSignal == Signals.PIPE ? stdoutLines : stderrLines;
      lines.write(frame.bytes(), duplicateBytes, windowBytes);
      if (usesTerminal) {
        lines.flush();
      }
      // Most local programs survive a full disk under their stderr.
      if (out.checkError() && (pipeSignal == Signals.PIPE || !hasWriteError(out))) {
        onOutputClosed(pipeSignal);
      }
    }
    return offset + length - duplicateBytes;
  }

  private static boolean hasWriteError(PrintStream stream) {
    return stream instanceof StandardOutput output && output.writeError() != null;
  }

  private void onOutputClosed(int pipeSignal) {
    if (closedOutputs.add(pipeSignal) && receivedSignal != Signals.KILL) {
      inputSender.reportOutputClosed(pipeSignal == Signals.PIPE ? 1 : 2);
    }
  }

  /** True if stdout or stderr can no longer be written. */
  boolean hasClosedOutput() {
    return !closedOutputs.isEmpty();
  }

  private ProgramExit parseExit(String json) {
    JsonValue exit = JsonText.parse(json);
    Integer code = exit.has(ExitKey.CODE) ? (int) exit.number(ExitKey.CODE) : null;
    Integer signal = exit.has(ExitKey.SIGNAL) ? (int) exit.number(ExitKey.SIGNAL) : null;
    synchronized (abandonLock) {
      if (code == null && signal == null && cancelSignal != 0) {
        signal = cancelSignal;
      }
    }
    if (code != null && code == 0 && (hasWriteError(caller.out()) || hasWriteError(caller.err()))) {
      code = Failure.OWN; // Main prints the error once, even if several programs share stdout.
    }
    return new ProgramExit(code, signal, exitReason(exit));
  }

  private static String exitReason(JsonValue exit) {
    String reason =
        exit.has(ExitKey.ENDED_WITH_IT)
            ? Exit.wereEndedWithIt((int) exit.number(ExitKey.ENDED_WITH_IT))
            : exit.text(ExitKey.WHY);
    String note = exit.text(ExitKey.NOTE);
    return note == null ? reason : reason == null ? note : reason + "; " + note;
  }

  /** Returns a separate client for {@link #onSignal} that targets the session's current node. */
  Client copyClient() {
    return client.copy();
  }

  /** Forwards a signal to the program. A terminating signal cancels a job that is still pending. */
  void onSignal(int signalNumber, Client controlClient) {
    if (signalNumber == Signals.PIPE || signalNumber == Signals.STDERR_CLOSED) {
      onOutputClosed(signalNumber);
      return;
    }
    if (Signals.isTerminating(signalNumber) && !onTerminatingSignal(signalNumber, controlClient)) {
      return;
    }
    switch (signalNumber) {
      case Signals.KILL -> {
        inputSender.sendSignal(Signals.HUP);
        inputSender.sendSignal(Signals.CONT);
        AFTER_HANGUP_GRACE.execute(() -> inputSender.sendSignal(Signals.KILL));
        return;
      }
      case Signals.TSTP -> {
        // A program with a terminal may handle the signal. Its host reports if it stops.
        if (!usesTerminal) {
          stopProgram();
          caller.signals().stop();
          return;
        }
      }
      case Signals.CONT -> {
        // Enter raw mode first. Until then, Ctrl-D would close the program's input.
        if (usesTerminal) {
          terminal.enterRawMode();
        }
        if (caller.signals().isCurrentProcess()) {
          reconnectInput();
        }
        if (usesTerminal) {
          attachTerminal();
        }
      }
      case Signals.WINCH -> {
        if (usesTerminal) {
          inputSender.send(AttachFrame.WINDOW, terminal.size().encode());
          return;
        }
      }
      default -> {
        // Other signals are only forwarded.
      }
    }
    inputSender.sendSignal(signalNumber);
  }

  /** Returns true if the signal is to be forwarded. */
  private boolean onTerminatingSignal(int signalNumber, Client controlClient) {
    receivedSignal = signalNumber;
    boolean isKill = signalNumber == Signals.KILL;
    boolean isDetaching = detached && (isKill || signalNumber == Signals.HUP);
    if (isKill && (detached || (isReattach && !hasStarted))) {
      caller.signals().dieBy(signalNumber);
      return false;
    }
    if (EXIT_REQUESTS.contains(signalNumber) && !isDetaching) {
      exitUnlessHostAnswers(signalNumber);
    }
    if (!hasStarted && cancelIfPending(signalNumber, controlClient)) {
      return false;
    }
    if (isDetaching) {
      caller.signals().dieBy(signalNumber);
    }
    return !isDetaching;
  }

  private boolean cancelIfPending(int signalNumber, Client controlClient) {
    if (cancelSignal != 0) {
      return true;
    }
    try {
      if (controlClient.execute(Request.get("/jobs/" + id)).json().text(JobKey.HOST) != null) {
        return false;
      }
      cancelSignal = signalNumber;
      controlClient.execute(Request.post("/jobs/" + id + "/cancel"));
      return true;
    } catch (Failure failure) {
      cancelSignal = 0;
      printNote(failure.getMessage());
      return false;
    }
  }

  /** Stops a program without a terminal, before the caller stops too. */
  void stopProgram() {
    detachBeforeStop();
    if (hasStarted) {
      inputSender.sendSignal(Signals.TSTP);
    }
  }

  /** Returns the signal that the user last typed or sent to the caller, or null. */
  FatalSignal callerSignal() {
    if (usesTerminal && typedSignals != null && typedSignals.lastSignal() != 0) {
      return new FatalSignal(typedSignals.lastSignal(), /* isForGroup= */ true);
    }
    return receivedSignal == 0 ? null : FatalSignal.of(receivedSignal);
  }

  static boolean isTransient(Failure failure) {
    return TRANSIENT_ERRORS.contains(failure.code());
  }
}
