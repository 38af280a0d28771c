package dev.mosey.node.stream;

import dev.mosey.protocol.attach.AttachFrame;
import dev.mosey.protocol.attach.TcpSocket;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.option.TimeFactor;
import java.io.IOException;
import java.io.OutputStream;
import java.util.Iterator;
import java.util.List;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;

/**
 * The host's side of an attached program's streams. Output is retained until the client
 * acknowledges it, so a reconnecting client misses nothing. A program that outpaces its client runs
 * out of credit and blocks. Duplicate input and signals are dropped.
 *
 * <p>If the client stays disconnected beyond the timeout, the program gets SIGHUP. Its output is
 * then discarded, because an exit is reported only after all output has been consumed. A client
 * normally runs on the job's home, so no timeout expires while the home is unreachable.
 */
public final class Attachment {
  /**
   * Controls the attached program. Methods are called with the attachment's lock held and must not
   * block.
   */
  public interface Program {
    /** Sends a signal to the program's process group. */
    void signal(int number);

    /** Returns true if the program's standard streams are a terminal. */
    boolean hasTerminal();

    /** Returns true if the program reads its client's stdin directly, so input is not forwarded. */
    boolean hasDirectStdin();

    /** Resizes the program's terminal, if it has one. */
    void resize(int rows, int columns);

    /** Grants credit for more output. */
    void grantOutput(int bytes);

    /** Returns how many bytes of input the program accepts now. */
    int inputCapacity();

    /** Writes at most {@link #inputCapacity} bytes to stdin. */
    void write(byte[] bytes);

    /** Returns the sockets on which the program and its children listen. Blocks. */
    default List<TcpSocket> listeningSockets() throws IOException {
      return List.of();
    }

    /** Signals EOF on stdin. */
    void closeInput();

    /** Closes stream 1 (stdout) or 2 (stderr), so that writers get SIGPIPE. */
    void closeOutput(int stream);

    /** Sends SIGHUP, because the client is gone. */
    void hangUp();

    /** Kills a program that has not exited after the hangup. */
    void kill();
  }

  /**
   * The timeouts of an attachment.
   *
   * @param clientTimeoutMillis how long a program keeps running without a client
   * @param graceMillis how long a program may take to exit after SIGHUP
   * @param retentionMillis how long an exit status is retained without a client
   * @param keepaliveMillis the interval between keepalive frames
   */
  record Timeouts(
      long clientTimeoutMillis, long graceMillis, long retentionMillis, long keepaliveMillis) {
    /** Clients and hosts consider a stream broken after several missed keepalives. */
    private static final long KEEPALIVE_MILLIS = 5_000;

    static Timeouts of(StreamSettings.Attached settings) {
      return new Timeouts(
          settings.clientTimeout().toMillis(),
          settings.grace().toMillis(),
          settings.retention().toMillis(),
          KEEPALIVE_MILLIS);
    }
  }

  /** The state of the streams, regardless of whether the program has exited. They never reopen. */
  private enum State {
    OPEN,
    CLOSED,
    /** Another daemon or host continues the streams, and the client must reconnect. */
    HANDED_OVER
  }

  private static final int STREAM_COUNT = 2;

  /** The minimum client timeout after a handover, since a restart can be slow on a busy node. */
  private static final long RECONNECT_TIMEOUT_MILLIS = TimeFactor.scale(60_000);

  private final Program program;
  private final Timeouts timeouts;
  private final int windowBytes;
  private final Runnable unregister;
  private final BooleanSupplier isHomeUnreachable;

  /** Unacknowledged output by sequence number. */
  private final TreeMap<Long, StreamHandoverState.Chunk> outputChunks = new TreeMap<>();

  private final long[] endOffsets = new long[STREAM_COUNT];
  private final long[] ackedOffsets = new long[STREAM_COUNT];
  private final StdinBuffer stdin;
  private State state = State.OPEN;
  private long nextSequence;
  private long stopCount;
  private long lastSignalId;

  /** Null unless a client is receiving the output. */
  private OutputCursor currentCursor;

  private int clientCount;

  /** True if the program may keep running without a client. */
  private boolean isDetached;

  /** True once the client has timed out. A client that connects later does not reset this. */
  private boolean isOutputDiscarded;

  private Exit exit;
  private boolean isExitSent;
  private long clientTimeoutMillis;

  Attachment(
      Program program,
      Timeouts timeouts,
      int windowBytes,
      Runnable unregister,
      BooleanSupplier isHomeUnreachable) {
    this.isHomeUnreachable = isHomeUnreachable;
    this.program = program;
    this.timeouts = timeouts;
    this.windowBytes = windowBytes;
    this.unregister = unregister;
    this.stdin = new StdinBuffer(program, this::onInputDelivered);
    this.clientTimeoutMillis = timeouts.clientTimeoutMillis();
  }

  /** Starts the thread that enforces the timeouts. */
  Attachment start() {
    Thread.ofVirtual().name("attachment-watch").start(this::enforceTimeouts);
    return this;
  }

  /** Restores the state from a previous daemon or host. */
  synchronized void restore(StreamHandoverState saved) {
    clientTimeoutMillis =
        saved.unread() ? 0 : Math.max(clientTimeoutMillis, RECONNECT_TIMEOUT_MILLIS);
    saved.output().forEach(chunk -> outputChunks.put(nextSequence++, chunk));
    endOffsets[0] = saved.stdout();
    endOffsets[1] = saved.stderr();
    stdin.restore(saved);
    stopCount = saved.stops();
    lastSignalId = saved.lastSignalId();
    isDetached = saved.detached();
    isOutputDiscarded = saved.unread();
    exit = saved.exit();
    stdin.deliver();
  }

  /**
   * Disconnects all clients and returns the state needed to resume the streams, or null if already
   * closed.
   */
  public synchronized StreamHandoverState handOver(ProcessId id) {
    if (!isOpen()) {
      return null;
    }
    state = State.HANDED_OVER;
    onStateChanged();
    return new StreamHandoverState(
        id,
        List.copyOf(outputChunks.values()),
        endOffsets[0],
        endOffsets[1],
        stdin.queuedChunks(),
        stdin.receivedBytes(),
        stdin.isEofReceived(),
        stdin.isEofDelivered(),
        program.hasTerminal(),
        program.hasDirectStdin(),
        stopCount,
        isDetached,
        isOutputDiscarded,
        exit,
        lastSignalId);
  }

  /** Buffers output that the program wrote to stream 1 (stdout) or 2 (stderr). */
  public synchronized void onOutput(int stream, byte[] bytes) {
    if (!isOpen()) {
      return;
    }
    if (isOutputDiscarded) {
      program.grantOutput(bytes.length);
      return;
    }
    outputChunks.put(
        nextSequence++, new StreamHandoverState.Chunk(stream - 1, endOffsets[stream - 1], bytes));
    endOffsets[stream - 1] += bytes.length;
    if (currentCursor != null) {
      currentCursor.onOutput(bytes.length);
    }
  }

  /** Called when the program can accept more input. */
  public synchronized void onInputConsumed() {
    stdin.deliver();
  }

  /**
   * Notifies the client that the program has stopped, for example by Ctrl-Z, so that it can restore
   * its terminal.
   */
  public synchronized void onStopped() {
    stopCount++;
    onStateChanged();
  }

  /** Records the exit. Must be called after the last output. */
  public synchronized void onExited(Exit status) {
    exit = status;
    stdin.onExited();
    onStateChanged();
  }

  /** Closes and unregisters the attachment without sending an exit status. */
  public synchronized void close() {
    markClosed();
    unregister.run();
    onStateChanged();
  }

  private boolean isOpen() {
    return state == State.OPEN;
  }

  private void markClosed() {
    if (isOpen()) {
      state = State.CLOSED;
    }
  }

  /**
   * Terminates the program if its client stays disconnected, and closes the attachment once the
   * exit is delivered or its retention expires.
   */
  private synchronized void enforceTimeouts() {
    try {
      boolean sentHangup = false;
      while (exit == null && isOpen()) {
        if (!sentHangup && (clientCount > 0 || isDetached)) {
          wait();
        } else if (sentHangup || awaitClientTimeout(clientTimeoutMillis)) {
          if (sentHangup) {
            program.kill();
          } else {
            program.hangUp();
          }
          dropOutput();
          awaitExit(sentHangup ? Long.MAX_VALUE / 2_000_000 : timeouts.graceMillis());
          sentHangup = true;
        }
      }
      awaitExitDelivered();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    close();
  }

  /** A connected client may take any time to read the last output, for example into a pager. */
  private void awaitExitDelivered() throws InterruptedException {
    BooleanSupplier isDelivered = () -> isExitSent && outputChunks.isEmpty();
    while (isOpen() && !isDelivered.getAsBoolean()) {
      if (clientCount > 0) {
        wait();
      } else if (awaitClient(
          timeouts.retentionMillis(), () -> clientCount > 0 || isDelivered.getAsBoolean())) {
        return;
      }
    }
  }

  /** Discards all buffered and future output, because the client will not return. */
  private void dropOutput() {
    isOutputDiscarded = true;
    int bufferedBytes =
        outputChunks.values().stream().mapToInt(chunk -> chunk.bytes().length).sum();
    outputChunks.clear();
    if (bufferedBytes > 0 && exit == null) {
      program.grantOutput(bufferedBytes);
    }
  }

  private void awaitExit(long millis) throws InterruptedException {
    long deadlineNanos = System.nanoTime() + millis * 1_000_000;
    while (exit == null && isOpen()) {
      long remainingMillis = (deadlineNanos - System.nanoTime()) / 1_000_000;
      if (remainingMillis <= 0) {
        return;
      }
      wait(remainingMillis);
    }
  }

  private boolean awaitClientTimeout(long millis) throws InterruptedException {
    return awaitClient(millis, () -> clientCount > 0 || isDetached || exit != null);
  }

  /** Waits until the condition holds or the streams close. Returns true on timeout. */
  private boolean awaitClient(long millis, BooleanSupplier isDone) throws InterruptedException {
    long deadlineNanos = System.nanoTime() + millis * 1_000_000;
    while (isOpen() && !isDone.getAsBoolean()) {
      if (!isOutputDiscarded && isHomeUnreachable.getAsBoolean()) {
        deadlineNanos = System.nanoTime() + Math.max(millis, RECONNECT_TIMEOUT_MILLIS) * 1_000_000;
      }
      long remainingMillis = (deadlineNanos - System.nanoTime()) / 1_000_000;
      if (remainingMillis <= 0) {
        return true;
      }
      wait(Math.min(remainingMillis, timeouts.keepaliveMillis()));
    }
    return false;
  }

  /**
   * Sends output from the given offsets until the program exits or another client takes over.
   * Blocks while the client is not reading.
   *
   * @param stdoutOffset the bytes that the client already has, or -1 to send all buffered output
   * @param stderrOffset the same for stderr
   * @return true if the exit status was sent
   */
  boolean streamOutput(long stdoutOffset, long stderrOffset, OutputStream out) throws IOException {
    OutputCursor cursor = openCursor(stdoutOffset, stderrOffset);
    try {
      Pump.run(() -> sendNextBatch(cursor, out));
      return cursor.hasExit();
    } finally {
      closeCursor(cursor);
    }
  }

  private int sendNextBatch(OutputCursor cursor, OutputStream out) throws IOException {
    cursor.awaitUpdate(timeouts.keepaliveMillis());
    if (!collectFrames(cursor)) {
      return Pump.END;
    }
    int bytes = cursor.send(out);
    if (cursor.hasExit()) {
      markExitSent();
      return Pump.END;
    }
    return bytes;
  }

  private synchronized OutputCursor openCursor(long stdoutOffset, long stderrOffset)
      throws IOException {
    if (stdoutOffset > endOffsets[0] || stderrOffset > endOffsets[1]) {
      throw new IOException("the client asked to resume beyond the end of the task's output");
    }
    onStateChanged();
    currentCursor = new OutputCursor(stdoutOffset, stderrOffset, stopCount);
    currentCursor.add(AttachFrame.INPUT_AT, program.hasDirectStdin() ? -1 : stdin.receivedBytes());
    if (program.hasTerminal()) {
      currentCursor.add(AttachFrame.TERMINAL, stopCount);
    }
    currentCursor.add(AttachFrame.OUTPUT_WINDOW, windowBytes);
    return currentCursor;
  }

  private synchronized void closeCursor(OutputCursor cursor) {
    if (cursor.equals(currentCursor)) {
      currentCursor = null;
    }
  }

  /** Returns false if the streams have closed or another client has taken over. */
  private synchronized boolean collectFrames(OutputCursor cursor) {
    if (!cursor.equals(currentCursor) || !isOpen()) {
      return false;
    }
    cursor.collect(outputChunks, stdin.deliveredBytes(), lastSignalId, stopCount, exit);
    return true;
  }

  private synchronized void markExitSent() {
    isExitSent = true;
    notifyAll();
  }

  /** Wakes the thread that enforces the timeouts, and the one that sends the output. */
  private void onStateChanged() {
    notifyAll();
    if (currentCursor != null) {
      currentCursor.flushSoon();
    }
  }

  private void onInputDelivered(int bytes) {
    if (currentCursor != null) {
      currentCursor.onInputDelivered(bytes);
    }
  }

  synchronized void onClientConnected() {
    clientCount++;
    isDetached = false;
    clientTimeoutMillis = timeouts.clientTimeoutMillis();
    notifyAll();
  }

  synchronized void onClientDisconnected() {
    clientCount--;
    notifyAll();
  }

  /**
   * Processes a frame from a client.
   *
   * @throws IOException if input arrives out of sequence
   */
  synchronized void handleFrame(AttachFrame frame) throws IOException {
    if (state == State.HANDED_OVER) {
      throw new IOException("the host's daemon is restarting");
    }
    switch (frame.kind()) {
      case AttachFrame.STDIN -> stdin.receive(frame.number(), frame.bytes());
      case AttachFrame.STDIN_END -> stdin.receiveEof(frame.number());
      case AttachFrame.SIGNAL -> onSignal(frame);
      case AttachFrame.WINDOW -> {
        int rows = (int) (frame.number() >> 16) & 0xffff;
        program.resize(rows, (int) frame.number() & 0xffff);
      }
      case AttachFrame.STDOUT_TAKEN -> acknowledge(0, frame.number());
      case AttachFrame.STDERR_TAKEN -> acknowledge(1, frame.number());
      case AttachFrame.UNREAD -> {
        if ((frame.number() == 1 || frame.number() == 2) && exit == null) {
          program.closeOutput((int) frame.number());
        }
      }
      case AttachFrame.DETACH, AttachFrame.STAY -> {
        isDetached = frame.kind() == AttachFrame.DETACH;
        notifyAll();
      }
      default -> {
        // A keepalive, or a frame type of a newer version.
      }
    }
  }

  private void onSignal(AttachFrame frame) {
    if (frame.isSignalUpTo(lastSignalId)) {
      return;
    }
    if (frame.number() >= 1 && frame.number() <= 64 && exit == null) {
      program.signal((int) frame.number());
    }
    if (frame.signalId() != 0) {
      lastSignalId = frame.signalId();
      onStateChanged();
    }
  }

  /** Holds back input from the program, or releases it. */
  public synchronized void setInputHeld(boolean isHeld) {
    stdin.setHeld(isHeld);
  }

  private void acknowledge(int stream, long upTo) {
    ackedOffsets[stream] = Math.max(ackedOffsets[stream], Math.min(upTo, endOffsets[stream]));
    int freedBytes = 0;
    for (Iterator<StreamHandoverState.Chunk> chunks = outputChunks.values().iterator();
        chunks.hasNext(); ) {
      StreamHandoverState.Chunk chunk = chunks.next();
      if (chunk.end() <= ackedOffsets[chunk.stream()]) {
        freedBytes += chunk.bytes().length;
        chunks.remove();
      } else if (chunk.stream() == stream) {
        break;
      }
    }
    if (exit != null) {
      notifyAll();
    } else if (freedBytes > 0) {
      program.grantOutput(freedBytes);
    }
  }

  List<TcpSocket> listeningSockets() throws IOException {
    return program.listeningSockets();
  }
}
