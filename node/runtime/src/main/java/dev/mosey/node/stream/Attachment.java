package dev.mosey.node.stream;

import dev.mosey.protocol.attach.AttachFrame;
import dev.mosey.protocol.attach.FrameBatch;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.io.OutputStream;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * The host's side of an attached program's streams. Output is retained until the client
 * acknowledges it, so a reconnecting client misses nothing. A program that outpaces its client runs
 * out of credit and blocks. Duplicate input is dropped.
 *
 * <p>If the client stays disconnected beyond the timeout, the program gets SIGHUP. Its output is
 * then discarded, because an exit is reported only after all output has been consumed.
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
    boolean readsItself();

    /** Resizes the program's terminal, if it has one. */
    void resize(int rows, int columns);

    /** Grants credit for more output. */
    void grant(int bytes);

    /** Returns how many bytes of input the program accepts now. */
    int room();

    /** Writes at most {@link #room} bytes to stdin. */
    void write(byte[] bytes);

    /** Signals EOF on stdin. */
    void end();

    /** Closes stream 1 (stdout) or 2 (stderr), so that writers get SIGPIPE. */
    void unread(int stream);

    /** Sends SIGHUP, because the client is gone. */
    void hangUp();

    /** Kills a program that has not exited after the hangup. */
    void kill();
  }

  /**
   * The timeouts of an attachment.
   *
   * @param patienceMillis how long a program keeps running without a client
   * @param graceMillis how long a program may take to exit after SIGHUP
   * @param keptMillis how long an exit status is retained for the client
   * @param aliveMillis the interval between keepalive frames
   */
  record Times(long patienceMillis, long graceMillis, long keptMillis, long aliveMillis) {
    /** Clients and hosts consider a stream broken after several missed keepalives. */
    private static final long ALIVE_MILLIS = 5_000;

    static Times of(StreamSettings.Attached settings) {
      return new Times(
          settings.patience().toMillis(),
          settings.grace().toMillis(),
          settings.kept().toMillis(),
          ALIVE_MILLIS);
    }
  }

  private static final int STREAMS = 2;

  /** The minimum client timeout after a handover, since a restart can be slow on a busy node. */
  private static final long RETURN_MILLIS = 60_000;

  private final Program program;
  private final Times times;
  private final Runnable forget;

  /** Unacknowledged output by sequence number. */
  private final TreeMap<Long, StreamHandoverState.Chunk> kept = new TreeMap<>();

  private final long[] ends = new long[STREAMS];
  private final long[] acknowledged = new long[STREAMS];
  private final Deque<byte[]> input = new ArrayDeque<>();
  private long arrived;
  private long inputReceived;
  private long inputGiven;
  private long inputWaits;
  private boolean inputEnds;
  private boolean inputEnded;
  private long stops;
  private int readers;
  private int clients;
  private boolean detached;
  private boolean unread;

  /** True while input is held back for a checkpoint. */
  private boolean held;

  private Exit exit;
  private boolean exitTold;
  private boolean over;

  /** True once the state has been handed over and the client must reconnect. */
  private boolean left;

  private long patienceMillis;

  Attachment(Program program, Times times, Runnable forget) {
    this.program = program;
    this.times = times;
    this.forget = forget;
    this.patienceMillis = times.patienceMillis();
  }

  /** Starts the thread that enforces the timeouts. */
  Attachment begin() {
    Thread.ofVirtual().name("attachment-watch").start(this::watch);
    return this;
  }

  /** Restores the state from a previous daemon or host. */
  synchronized void goOn(StreamHandoverState from) {
    patienceMillis = from.unread() ? 0 : Math.max(patienceMillis, RETURN_MILLIS);
    from.output().forEach(chunk -> kept.put(arrived++, chunk));
    ends[0] = from.stdout();
    ends[1] = from.stderr();
    input.addAll(from.input());
    inputWaits = from.input().stream().mapToLong(bytes -> bytes.length).sum();
    inputReceived = from.inputReceived();
    inputGiven = inputReceived - inputWaits;
    inputEnds = from.inputEnds();
    inputEnded = from.inputEnded();
    stops = from.stops();
    detached = from.detached();
    unread = from.unread();
    exit = from.exit();
    give();
  }

  /**
   * Disconnects all clients and returns the state needed to resume the streams, or null if already
   * closed.
   */
  public synchronized StreamHandoverState leave(ProcessId id) {
    if (over) {
      return null;
    }
    left = true;
    over = true;
    notifyAll();
    return new StreamHandoverState(
        id,
        List.copyOf(kept.values()),
        ends[0],
        ends[1],
        List.copyOf(input),
        inputReceived,
        inputEnds,
        inputEnded,
        program.hasTerminal(),
        program.readsItself(),
        stops,
        detached,
        unread,
        exit);
  }

  /** Buffers output that the program wrote to stream 1 (stdout) or 2 (stderr). */
  public synchronized void output(int stream, byte[] bytes) {
    if (over) {
      return;
    }
    if (unread) {
      program.grant(bytes.length);
      return;
    }
    kept.put(arrived++, new StreamHandoverState.Chunk(stream - 1, ends[stream - 1], bytes));
    ends[stream - 1] += bytes.length;
    notifyAll();
  }

  /** Called when the program can accept more input. */
  public synchronized void roomForInput() {
    give();
  }

  /**
   * Notifies the client that the program has stopped, for example by Ctrl-Z, so that it can restore
   * its terminal.
   */
  public synchronized void stopped() {
    stops++;
    notifyAll();
  }

  /** Records the exit. Must be called after the last output. */
  public synchronized void ended(Exit how) {
    exit = how;
    input.clear();
    notifyAll();
  }

  /** Closes and unregisters the attachment without sending an exit status. */
  public synchronized void close() {
    over = true;
    forget.run();
    notifyAll();
  }

  /**
   * Terminates the program if its client stays disconnected, and closes the attachment once the
   * exit is delivered or its retention expires.
   */
  private synchronized void watch() {
    try {
      boolean hungUp = false;
      while (exit == null && !over) {
        if (!hungUp && (clients > 0 || detached)) {
          wait();
        } else if (hungUp || waitedInVain(patienceMillis)) {
          if (hungUp) {
            program.kill();
          } else {
            program.hangUp();
          }
          dropOutput();
          awaitEnd(hungUp ? Long.MAX_VALUE / 2_000_000 : times.graceMillis());
          hungUp = true;
        }
      }
      long until = System.nanoTime() + times.keptMillis() * 1_000_000;
      while (!over && !(exitTold && kept.isEmpty())) {
        long left = (until - System.nanoTime()) / 1_000_000;
        if (left <= 0) {
          break;
        }
        wait(left);
      }
    } catch (InterruptedException ended) {
      Thread.currentThread().interrupt();
    }
    close();
  }

  /** Discards all buffered and future output, because the client will not return. */
  private void dropOutput() {
    unread = true;
    int held = kept.values().stream().mapToInt(chunk -> chunk.bytes().length).sum();
    kept.clear();
    if (held > 0 && exit == null) {
      program.grant(held);
    }
  }

  private void awaitEnd(long millis) throws InterruptedException {
    long until = System.nanoTime() + millis * 1_000_000;
    while (exit == null && !over) {
      long left = (until - System.nanoTime()) / 1_000_000;
      if (left <= 0) {
        return;
      }
      wait(left);
    }
  }

  private boolean waitedInVain(long millis) throws InterruptedException {
    long until = System.nanoTime() + millis * 1_000_000;
    while (clients == 0 && !detached && exit == null && !over) {
      long left = (until - System.nanoTime()) / 1_000_000;
      if (left <= 0) {
        return true;
      }
      wait(left);
    }
    return false;
  }

  /**
   * Sends output from the given offsets until the program exits or another client takes over.
   * Blocks while the client is not reading.
   *
   * @param stdout the bytes that the client already has, or -1 to send all buffered output
   * @param stderr the same for stderr
   * @return true if the exit status was sent
   */
  boolean follow(long stdout, long stderr, OutputStream to) throws IOException {
    int me = enter(stdout, stderr);
    long[] from = {stdout, stderr};
    FrameBatch batch = new FrameBatch();
    batch.add(AttachFrame.of(AttachFrame.INPUT_AT, program.readsItself() ? -1 : received()));
    long toldStops = stops();
    if (program.hasTerminal()) {
      batch.add(AttachFrame.of(AttachFrame.TERMINAL, toldStops));
    }
    long next = 0;
    long toldTaken = -1;
    while (true) {
      if (batch.isFull() || !isNews(next, toldTaken, toldStops)) {
        send(batch, to);
      }
      StreamHandoverState.Chunk chunk;
      long taken;
      long stopped;
      Exit end;
      synchronized (this) {
        Map.Entry<Long, StreamHandoverState.Chunk> found =
            awaitNews(me, next, toldTaken, toldStops);
        if (me != readers || over) {
          return false;
        }
        chunk = found == null ? null : found.getValue();
        if (found != null) {
          next = found.getKey() + 1;
        }
        taken = inputGiven;
        stopped = stops;
        end = found == null ? exit : null;
      }
      if (taken != toldTaken) {
        batch.add(AttachFrame.of(AttachFrame.INPUT_TAKEN, taken));
        toldTaken = taken;
      }
      if (chunk != null) {
        put(chunk, from[chunk.stream()], batch);
      } else if (end != null) {
        batch.add(new AttachFrame(AttachFrame.EXIT, 0, Json.bytes(end)));
        send(batch, to);
        told();
        return true;
      } else if (stopped != toldStops) {
        batch.add(AttachFrame.of(AttachFrame.STOPPED, stopped));
        toldStops = stopped;
      } else {
        batch.add(AttachFrame.of(AttachFrame.ALIVE, 0));
      }
    }
  }

  private static void send(FrameBatch batch, OutputStream to) throws IOException {
    batch.writeTo(to);
    to.flush();
  }

  private synchronized boolean isNews(long next, long toldTaken, long toldStops) {
    return kept.ceilingKey(next) != null || isOtherNews(toldTaken, toldStops);
  }

  private boolean isOtherNews(long toldTaken, long toldStops) {
    return exit != null || inputGiven != toldTaken || stops != toldStops;
  }

  private synchronized long stops() {
    return stops;
  }

  private synchronized long received() {
    return inputReceived;
  }

  private synchronized int enter(long stdout, long stderr) throws IOException {
    if (stdout > ends[0] || stderr > ends[1]) {
      throw new IOException("the client asked to resume beyond the end of the task's output");
    }
    readers++;
    notifyAll();
    return readers;
  }

  private synchronized void told() {
    exitTold = true;
    notifyAll();
  }

  /** Waits for the next chunk. Returns null on any other update, or when a keepalive is due. */
  private Map.Entry<Long, StreamHandoverState.Chunk> awaitNews(
      int me, long next, long toldTaken, long toldStops) {
    long until = System.nanoTime() + times.aliveMillis() * 1_000_000;
    try {
      while (me == readers && !over) {
        Map.Entry<Long, StreamHandoverState.Chunk> found = kept.ceilingEntry(next);
        if (found != null) {
          return found;
        }
        long left = (until - System.nanoTime()) / 1_000_000;
        if (isOtherNews(toldTaken, toldStops) || left <= 0) {
          return null;
        }
        wait(left);
      }
    } catch (InterruptedException ended) {
      Thread.currentThread().interrupt();
      over = true;
    }
    return null;
  }

  private static void put(StreamHandoverState.Chunk chunk, long from, FrameBatch to) {
    int kind = chunk.stream() == 0 ? AttachFrame.STDOUT : AttachFrame.STDERR;
    int skip = Math.clamp(from - chunk.offset(), 0, chunk.bytes().length);
    for (int at = skip; at < chunk.bytes().length; at += AttachFrame.BYTES_MAX) {
      int count = Math.min(AttachFrame.BYTES_MAX, chunk.bytes().length - at);
      to.add(kind, chunk.offset() + at, chunk.bytes(), at, count);
    }
  }

  synchronized void come() {
    clients++;
    detached = false;
    patienceMillis = times.patienceMillis();
    notifyAll();
  }

  synchronized void gone() {
    clients--;
    notifyAll();
  }

  /**
   * Processes a frame from a client.
   *
   * @throws IOException if input arrives out of sequence
   */
  synchronized void take(AttachFrame frame) throws IOException {
    if (left) {
      throw new IOException("the host's daemon is restarting");
    }
    switch (frame.kind()) {
      case AttachFrame.STDIN -> takeInput(frame);
      case AttachFrame.STDIN_END -> {
        if (frame.number() != inputReceived) {
          throw outOfStep();
        }
        inputEnds = true;
        give();
      }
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
          program.unread((int) frame.number());
        }
      }
      case AttachFrame.DETACH -> detached = true;
      case AttachFrame.STAY -> detached = false;
      default -> {
        // A keepalive, or a frame type of a newer version.
      }
    }
    notifyAll();
  }

  private static IOException outOfStep() {
    return new IOException("stdin data arrived out of sequence");
  }

  private void takeInput(AttachFrame frame) throws IOException {
    byte[] bytes = frame.bytes();
    long end = frame.number() + bytes.length;
    if (frame.number() > inputReceived || frame.number() < 0 || inputEnds && end > inputReceived) {
      throw outOfStep();
    }
    int fresh = (int) Math.min(bytes.length, end - inputReceived);
    if (fresh <= 0) {
      return;
    }
    inputReceived += fresh;
    if (exit != null) {
      return;
    }
    if (inputWaits + fresh > 2L * AttachFrame.INPUT_WINDOW_BYTES) {
      throw new IOException("stdin data exceeds the flow-control window");
    }
    input.add(
        fresh == bytes.length
            ? bytes
            : Arrays.copyOfRange(bytes, bytes.length - fresh, bytes.length));
    inputWaits += fresh;
    give();
  }

  /** Holds back input from the program, or releases it. */
  public synchronized void hold(boolean on) {
    held = on;
    give();
  }

  private void give() {
    while (!held && exit == null && !input.isEmpty()) {
      int room = program.room();
      if (room <= 0) {
        return;
      }
      byte[] first = input.poll();
      if (first.length > room) {
        input.addFirst(Arrays.copyOfRange(first, room, first.length));
        first = Arrays.copyOf(first, room);
      }
      program.write(first);
      inputGiven += first.length;
      inputWaits -= first.length;
      notifyAll();
    }
    if (!held && inputEnds && !inputEnded && exit == null) {
      inputEnded = true;
      program.end();
    }
  }

  private void acknowledge(int stream, long upTo) {
    acknowledged[stream] = Math.max(acknowledged[stream], Math.min(upTo, ends[stream]));
    int freed = 0;
    for (Iterator<StreamHandoverState.Chunk> chunks = kept.values().iterator();
        chunks.hasNext(); ) {
      StreamHandoverState.Chunk chunk = chunks.next();
      if (chunk.end() <= acknowledged[chunk.stream()]) {
        freed += chunk.bytes().length;
        chunks.remove();
      } else if (chunk.stream() == stream) {
        break;
      }
    }
    if (freed > 0 && exit == null) {
      program.grant(freed);
    }
  }
}
