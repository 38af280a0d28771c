package dev.mosey.node.stream;

import dev.mosey.protocol.attach.AttachFrame;
import dev.mosey.protocol.attach.FrameBatch;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.io.OutputStream;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;

/**
 * The host's side of an attached program's streams. Output is retained until the client
 * acknowledges it, so a reconnecting client misses nothing. A program that outpaces its client runs
 * out of credit and blocks. Duplicate input is dropped.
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
   * @param retentionMillis how long an exit status is retained for the client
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
  private static final long RECONNECT_TIMEOUT_MILLIS = 60_000;

  private final Program program;
  private final Timeouts timeouts;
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
  private int currentReaderId;
  private int clientCount;

  /** True if the program may keep running without a client. */
  private boolean isDetached;

  /** True once the client has timed out. A client that connects later does not reset this. */
  private boolean isOutputDiscarded;

  private Exit exit;
  private boolean isExitSent;
  private long clientTimeoutMillis;

  Attachment(
      Program program, Timeouts timeouts, Runnable unregister, BooleanSupplier isHomeUnreachable) {
    this.isHomeUnreachable = isHomeUnreachable;
    this.program = program;
    this.timeouts = timeouts;
    this.unregister = unregister;
    this.stdin = new StdinBuffer(program, this::notifyAll);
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
    notifyAll();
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
        exit);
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
    notifyAll();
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
    notifyAll();
  }

  /** Records the exit. Must be called after the last output. */
  public synchronized void onExited(Exit status) {
    exit = status;
    stdin.onExited();
    notifyAll();
  }

  /** Closes and unregisters the attachment without sending an exit status. */
  public synchronized void close() {
    markClosed();
    unregister.run();
    notifyAll();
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
      awaitClient(timeouts.retentionMillis(), () -> isExitSent && outputChunks.isEmpty());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    close();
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
    int readerId = registerReader(stdoutOffset, stderrOffset);
    long[] startOffsets = {stdoutOffset, stderrOffset};
    FrameBatch batch = new FrameBatch();
    batch.add(
        AttachFrame.of(AttachFrame.INPUT_AT, program.hasDirectStdin() ? -1 : inputReceived()));
    long sentStopCount = stopCount();
    if (program.hasTerminal()) {
      batch.add(AttachFrame.of(AttachFrame.TERMINAL, sentStopCount));
    }
    long sequence = 0;
    long sentInputOffset = -1;
    while (true) {
      if (batch.isFull() || !hasUpdate(sequence, sentInputOffset, sentStopCount)) {
        send(batch, out);
      }
      StreamHandoverState.Chunk chunk;
      long inputOffset;
      long currentStopCount;
      Exit exitStatus;
      synchronized (this) {
        Map.Entry<Long, StreamHandoverState.Chunk> entry =
            awaitUpdate(readerId, sequence, sentInputOffset, sentStopCount);
        if (readerId != currentReaderId || !isOpen()) {
          return false;
        }
        chunk = entry == null ? null : entry.getValue();
        if (entry != null) {
          sequence = entry.getKey() + 1;
        }
        inputOffset = stdin.deliveredBytes();
        currentStopCount = stopCount;
        exitStatus = entry == null ? exit : null;
      }
      if (inputOffset != sentInputOffset) {
        batch.add(AttachFrame.of(AttachFrame.INPUT_TAKEN, inputOffset));
        sentInputOffset = inputOffset;
      }
      if (chunk != null) {
        addOutputFrames(chunk, startOffsets[chunk.stream()], batch);
      } else if (exitStatus != null) {
        batch.add(new AttachFrame(AttachFrame.EXIT, 0, Json.bytes(exitStatus)));
        send(batch, out);
        markExitSent();
        return true;
      } else if (currentStopCount != sentStopCount) {
        batch.add(AttachFrame.of(AttachFrame.STOPPED, currentStopCount));
        sentStopCount = currentStopCount;
      } else {
        batch.add(AttachFrame.of(AttachFrame.ALIVE, 0));
      }
    }
  }

  private static void send(FrameBatch batch, OutputStream out) throws IOException {
    batch.writeTo(out);
    out.flush();
  }

  private synchronized boolean hasUpdate(long sequence, long sentInputOffset, long sentStopCount) {
    return outputChunks.ceilingKey(sequence) != null
        || hasStatusUpdate(sentInputOffset, sentStopCount);
  }

  private boolean hasStatusUpdate(long sentInputOffset, long sentStopCount) {
    return exit != null || stdin.deliveredBytes() != sentInputOffset || stopCount != sentStopCount;
  }

  private synchronized long stopCount() {
    return stopCount;
  }

  private synchronized long inputReceived() {
    return stdin.receivedBytes();
  }

  private synchronized int registerReader(long stdoutOffset, long stderrOffset) throws IOException {
    if (stdoutOffset > endOffsets[0] || stderrOffset > endOffsets[1]) {
      throw new IOException("the client asked to resume beyond the end of the task's output");
    }
    currentReaderId++;
    notifyAll();
    return currentReaderId;
  }

  private synchronized void markExitSent() {
    isExitSent = true;
    notifyAll();
  }

  /** Waits for the next chunk. Returns null on any other update, or when a keepalive is due. */
  private Map.Entry<Long, StreamHandoverState.Chunk> awaitUpdate(
      int readerId, long sequence, long sentInputOffset, long sentStopCount) {
    long deadlineNanos = System.nanoTime() + timeouts.keepaliveMillis() * 1_000_000;
    try {
      while (readerId == currentReaderId && isOpen()) {
        Map.Entry<Long, StreamHandoverState.Chunk> entry = outputChunks.ceilingEntry(sequence);
        if (entry != null) {
          return entry;
        }
        long remainingMillis = (deadlineNanos - System.nanoTime()) / 1_000_000;
        if (hasStatusUpdate(sentInputOffset, sentStopCount) || remainingMillis <= 0) {
          return null;
        }
        wait(remainingMillis);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      markClosed();
    }
    return null;
  }

  private static void addOutputFrames(
      StreamHandoverState.Chunk chunk, long startOffset, FrameBatch batch) {
    int kind = chunk.stream() == 0 ? AttachFrame.STDOUT : AttachFrame.STDERR;
    int skip = Math.clamp(startOffset - chunk.offset(), 0, chunk.bytes().length);
    for (int position = skip; position < chunk.bytes().length; position += AttachFrame.BYTES_MAX) {
      int count = Math.min(AttachFrame.BYTES_MAX, chunk.bytes().length - position);
      batch.add(kind, chunk.offset() + position, chunk.bytes(), position, count);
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
      case AttachFrame.SIGNAL -> {
        if (frame.number() >= 1 && frame.number() <= 64 && exit == null) {
          program.signal((int) frame.number());
        }
      }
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
      case AttachFrame.DETACH -> isDetached = true;
      case AttachFrame.STAY -> isDetached = false;
      default -> {
        // A keepalive, or a frame type of a newer version.
      }
    }
    notifyAll();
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
    if (freedBytes > 0 && exit == null) {
      program.grantOutput(freedBytes);
    }
  }
}
