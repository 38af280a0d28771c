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
 * The streams of one attached program at its host. Output is kept until the client has it, so that
 * a client that comes again misses nothing; a program that writes faster than its client reads
 * stands still, since it gets no more credit. Input that came twice is dropped.
 *
 * <p>Whose client is gone for longer than the patience is hung up on. What nobody will read then is
 * dropped: a program has only ended when all that it wrote was taken.
 */
public final class Attachment {
  /** What is done to the program; called with the attachment locked, and must not block. */
  public interface Program {
    /** Sends a signal to its process group. */
    void signal(int number);

    /** Whether its streams are a terminal. */
    boolean hasTerminal();

    /** Whether its standard input is its client's own, so that nobody has to send it. */
    boolean readsItself();

    /** Its terminal, if it has one, has another size. */
    void resize(int rows, int columns);

    /** Lets so many more bytes of output come. */
    void grant(int bytes);

    /** How much input it would take now. */
    int room();

    /** Gives it input, no more than there is room. */
    void write(byte[] bytes);

    /** Its input ends. */
    void end();

    /** Nobody reads its stream 1 or 2 any more: who writes there is to learn that. */
    void unread(int stream);

    /** Nobody is there any more: SIGHUP. */
    void hangUp();

    /** It has not ended for that. */
    void kill();
  }

  /**
   * Bounds.
   *
   * @param patienceMillis how long a program goes on without a client
   * @param graceMillis how long it may take to end when it was hung up on
   * @param keptMillis how long the end of a program is kept for its client
   * @param aliveMillis pause between two signs of life
   */
  record Times(long patienceMillis, long graceMillis, long keptMillis, long aliveMillis) {
    /** Clients and hosts take a stream for broken after several times this. */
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

  /** While its node restarts, which may take long on a busy one, the client looks for it. */
  private static final long RETURN_MILLIS = 60_000;

  private final Program program;
  private final Times times;
  private final Runnable forget;

  /** By their order of arrival. */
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

  /** Input waits here while the program is being packed. */
  private boolean held;

  private Exit exit;
  private boolean exitTold;
  private boolean over;

  /** Its client is to come to the next daemon of this node. */
  private boolean left;

  private long patienceMillis;

  Attachment(Program program, Times times, Runnable forget) {
    this.program = program;
    this.times = times;
    this.forget = forget;
    this.patienceMillis = times.patienceMillis();
  }

  /** Begins to look after it. */
  Attachment begin() {
    Thread.ofVirtual().name("attachment-watch").start(this::watch);
    return this;
  }

  /** Goes on where the daemon before this one has stood. */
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

  /** Sends all clients away for good; what the next daemon needs to go on, or null if nothing. */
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

  /** The program has written to stream 1 or 2. */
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

  /** The program would take more input. */
  public synchronized void roomForInput() {
    give();
  }

  /** It stands still, by Ctrl-Z or by itself: its client has use for its terminal again. */
  public synchronized void stopped() {
    stops++;
    notifyAll();
  }

  /** It has ended, and all its output was told. */
  public synchronized void ended(Exit how) {
    exit = how;
    input.clear();
    notifyAll();
  }

  /** Nothing more is to be had here, and its end is known elsewhere, if at all. */
  public synchronized void close() {
    over = true;
    forget.run();
    notifyAll();
  }

  /** Ends the program when its client stays away; forgets it when its end was told. */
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

  /** Its client has gone for good. */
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
   * Sends output from these offsets on, until its end or until another client does the same. Blocks
   * as long as the client does.
   *
   * @param stdout how much of it the client has; -1 = whatever is kept is news to it
   * @param stderr the same
   * @return whether the end was told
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

  /** The next chunk; null for other news, or when it is time for a sign of life. */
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

  /** A client has come. */
  synchronized void come() {
    clients++;
    detached = false;
    patienceMillis = times.patienceMillis();
    notifyAll();
  }

  /** A client has gone. */
  synchronized void gone() {
    clients--;
    notifyAll();
  }

  /**
   * Obeys a frame of a client.
   *
   * @throws IOException for input that does not follow what came before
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
        // A sign of life, or what only a newer version knows.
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

  /** Gives the program no input until it is let go on. */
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
