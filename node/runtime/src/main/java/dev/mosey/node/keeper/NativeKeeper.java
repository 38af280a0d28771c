package dev.mosey.node.keeper;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The daemon's client for {@code mosd-keeper}, whose source documents the protocol.
 *
 * <p>It uses three threads: one writes queued frames, so that callers never block on the pipe; one
 * reads frames and calls the listeners; and one logs the keeper's stderr. When the keeper exits,
 * its wardens kill their workloads, and {@link OrphanSweep} confirms this before they are reported
 * as lost.
 *
 * <p>Heartbeats monitor both sides. A keeper that stops answering them cannot enforce leases, so
 * the daemon kills it.
 */
final class NativeKeeper implements Keeper {
  private static final Logger LOG = LoggerFactory.getLogger(NativeKeeper.class);
  private static final long START_SECONDS_MAX = 10;
  private static final long END_SECONDS_MAX = 20;

  /**
   * Up to this many heartbeats may be unanswered merely because the daemon's reader was delayed.
   */
  private static final long UNANSWERED_HEARTBEATS_MIN = 4;

  /** Limits the heartbeat rate, since each heartbeat wakes three threads and the keeper. */
  private static final int HEARTBEATS = 10;

  private final KeeperSettings settings;
  private final String fence;
  private final Consumer<String> onEnd;
  private final KeeperProcess process;
  private final ConcurrentHashMap<Long, NativeKeeperWorkload> bodies = new ConcurrentHashMap<>();
  private final AtomicLong lastBody = new AtomicLong();
  private final CountDownLatch welcomed = new CountDownLatch(1);
  private final CountDownLatch handed = new CountDownLatch(1);
  private final AtomicBoolean closing = new AtomicBoolean();
  private final Thread reader;

  /** True if the keeper was inherited and has not yet received this daemon's HELLO. */
  private boolean toBeGreeted;

  /** The state from the previous daemon, or null. */
  private KeeperHandoverState before;

  /** True once a handover has begun, after which the pipes must stay open. */
  private volatile boolean handing;

  private final Object queueLock = new Object();
  private Frames queue = new Frames();
  private boolean ended;

  /** Requests made after the handover began, which the next daemon sends. */
  private final Frames unsaid = new Frames();

  private final AtomicLong heartbeatsUnanswered = new AtomicLong();
  private volatile long answeredNanos = System.nanoTime();
  private volatile long beatNanos = System.nanoTime();
  private volatile String complaint = "";

  private NativeKeeper(
      KeeperSettings settings, String fence, Consumer<String> onEnd, KeeperProcess process) {
    this.settings = settings;
    this.fence = fence;
    this.onEnd = onEnd;
    this.process = process;
    this.reader = daemonThread("keeper-reader", this::read);
  }

  /**
   * Starts the keeper and waits for its WELCOME.
   *
   * @throws KeeperException if the keeper cannot be started or does not respond
   */
  static NativeKeeper start(
      Path binary, KeeperSettings settings, String fence, Consumer<String> onEnd) {
    NativeKeeper keeper;
    try {
      ProcessBuilder builder = new ProcessBuilder(List.of(binary.toString()));
      // Lets an orphan sweep find a stopped keeper and all its descendants.
      builder.environment().put(OrphanSweep.VARIABLE, fence);
      KeeperProcess.Started process = new KeeperProcess.Started(builder.start());
      keeper = new NativeKeeper(settings, fence, onEnd, process);
    } catch (IOException e) {
      throw new KeeperException(
          KeeperException.Reason.ENDED, "cannot start " + binary + ": " + e.getMessage(), e);
    }
    keeper.greet(binary.toString());
    return keeper;
  }

  /**
   * Takes over the previous daemon's keeper, which sends nothing until {@link #goOn}.
   *
   * @throws KeeperException if that keeper is gone
   */
  static NativeKeeper adopt(
      KeeperHandoverState handed, KeeperSettings settings, String fence, Consumer<String> onEnd) {
    try {
      NativeKeeper keeper =
          new NativeKeeper(settings, fence, onEnd, KeeperProcess.Adopted.of(handed));
      keeper.lastBody.set(handed.lastBody());
      keeper.toBeGreeted = true;
      keeper.before = handed;
      if (handed.unsaid() != null) {
        keeper.queue.add(handed.unsaid());
      }
      return keeper;
    } catch (IOException e) {
      throw new KeeperException(
          KeeperException.Reason.ENDED,
          "cannot take over mosd-keeper from the previous daemon: " + e.getMessage(),
          e);
    }
  }

  private void greet(String name) {
    queue.hello(settings);
    daemonThread("keeper-writer", this::write).start();
    daemonThread("keeper-complaints", this::readComplaints).start();
    reader.start();
    if (!awaitWelcome()) {
      process.destroyForcibly();
      throw new KeeperException(
          KeeperException.Reason.ENDED, name + " is not responding: " + endReason());
    }
  }

  @Override
  public KeeperWorkload adopt(long id, WorkloadListener listener) {
    NativeKeeperWorkload body = new NativeKeeperWorkload(id, listener, this);
    if (before != null && before.rooms() != null && before.rooms().containsKey(id)) {
      body.stdinRoom(before.rooms().get(id));
    }
    bodies.put(id, body);
    return body;
  }

  @Override
  public void goOn() {
    if (!toBeGreeted) {
      return;
    }
    toBeGreeted = false;
    greet("mosd-keeper");
  }

  @Override
  public KeeperHandoverState handOver(Duration patience) {
    synchronized (queueLock) {
      if (ended) {
        throw new KeeperException(
            KeeperException.Reason.ENDED, "the task supervisor (mosd-keeper) has exited");
      }
      queue.handOver(patience.toMillis());
      handing = true;
      ended = true; // The writer drains the queue, which ends with HAND_OVER.
      queueLock.notifyAll();
    }
    try {
      if (!handed.await(END_SECONDS_MAX, TimeUnit.SECONDS)) {
        throw new KeeperException(
            KeeperException.Reason.ENDED, "the task supervisor (mosd-keeper) is not responding");
      }
      reader.join();
      return process.handed(lastBody.get());
    } catch (IOException e) {
      throw new KeeperException(KeeperException.Reason.ENDED, e.getMessage(), e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new KeeperException(KeeperException.Reason.ENDED, "interrupted");
    }
  }

  @Override
  public KeeperHandoverState complete(KeeperHandoverState left) {
    Map<Long, Integer> rooms = new HashMap<>();
    for (NativeKeeperWorkload body : bodies.values()) {
      int room = body.room(WorkloadStream.STDIN);
      if (room != KeeperWorkload.INPUT_WINDOW_BYTES) {
        rooms.put(body.id(), room);
      }
    }
    synchronized (queueLock) {
      return left.with(Arrays.copyOf(unsaid.array(), unsaid.size()), rooms);
    }
  }

  private boolean awaitWelcome() {
    try {
      return welcomed.await(START_SECONDS_MAX, TimeUnit.SECONDS) && process.isAlive();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }

  private static Thread daemonThread(String name, Runnable task) {
    return Thread.ofPlatform().daemon().name(name).unstarted(task);
  }

  /** Returns the keeper's PID. */
  long pid() {
    return process.pid();
  }

  @Override
  public Supervision supervision() {
    return Supervision.STRONG;
  }

  // ---- requests ----

  @Override
  public KeeperWorkload spawn(WorkloadSpec spec, WorkloadListener listener) {
    byte[] payload = Frames.spawnPayload(spec, fence);
    if (payload.length > settings.frameBytesMax()) {
      throw new KeeperException(
          KeeperException.Reason.TOO_LARGE,
          "the command and its environment are too large: %d bytes (limit: %d)"
              .formatted(payload.length, settings.frameBytesMax()));
    }
    NativeKeeperWorkload body =
        new NativeKeeperWorkload(lastBody.incrementAndGet(), listener, this);
    synchronized (queueLock) {
      if (ended) {
        throw new KeeperException(
            KeeperException.Reason.ENDED, "the task supervisor (mosd-keeper) has exited");
      }
      if (queue.size() + payload.length > settings.queueBytesMax()) {
        throw new KeeperException(
            KeeperException.Reason.BUSY,
            "too many requests are queued for mosd-keeper; try again later");
      }
      bodies.put(body.id(), body);
      queue.spawn(body.id(), payload);
      queueLock.notifyAll();
    }
    return body;
  }

  /** Queues frames for the keeper, and kills the keeper if the queue grows too large. */
  void send(Consumer<Frames> frames) {
    synchronized (queueLock) {
      if (handing) {
        frames.accept(unsaid);
      }
      if (ended) {
        return;
      }
      frames.accept(queue);
      queueLock.notifyAll();
      if (queue.size() <= 2L * settings.queueBytesMax()) {
        return;
      }
      ended = true;
    }
    giveUp("not reading requests");
  }

  @Override
  public void heartbeat() {
    long now = System.nanoTime();
    long limit = settings.silenceLimit().toNanos();
    if (now - beatNanos < limit / HEARTBEATS || !process.isAlive()) {
      return;
    }
    boolean stoodStill = now - beatNanos > limit / 2;
    beatNanos = now;
    if (stoodStill) {
      // No heartbeats were sent during the stall, which may also have affected the keeper.
      heartbeatsUnanswered.set(0);
      answeredNanos = now;
    }
    if (heartbeatsUnanswered.incrementAndGet() > UNANSWERED_HEARTBEATS_MIN
        && now - answeredNanos > limit) {
      giveUp("not answering heartbeats");
      return;
    }
    send(frames -> frames.plain(Frames.HEARTBEAT, 0));
  }

  @Override
  public void requestUsage() {
    if (bodies.isEmpty()) {
      return;
    }
    send(frames -> frames.plain(Frames.STATS, 0));
  }

  private void giveUp(String why) {
    if (closing.getAndSet(true)) {
      return;
    }
    complaint = "the daemon killed the task supervisor (mosd-keeper): " + why;
    LOG.error("event=keeper-killed pid={} reason=\"{}\"", process.pid(), why);
    process.destroyForcibly();
  }

  @Override
  public void close() {
    if (handed.getCount() == 0) {
      return;
    }
    closing.set(true);
    synchronized (queueLock) {
      ended = true; // The writer drains the queue and closes the pipe, so the keeper exits.
      queueLock.notifyAll();
    }
    if (Thread.currentThread() == reader) {
      return;
    }
    try {
      if (process.waitFor(END_SECONDS_MAX)) {
        reader.join();
        return;
      }
      process.destroyForcibly();
      reader.join(TimeUnit.SECONDS.toMillis(END_SECONDS_MAX));
    } catch (InterruptedException e) {
      process.destroyForcibly();
      Thread.currentThread().interrupt();
    }
  }

  // ---- threads ----

  private void write() {
    OutputStream out = process.toKeeper();
    try {
      Frames spare = new Frames();
      while (true) {
        Frames full;
        synchronized (queueLock) {
          while (queue.size() == 0 && !ended) {
            queueLock.wait();
          }
          if (queue.size() == 0) {
            if (!handing) {
              out.close();
            }
            return;
          }
          full = queue;
          queue = spare;
        }
        out.write(full.array(), 0, full.size());
        out.flush();
        full.clear();
        spare = full;
      }
    } catch (IOException e) {
      // The reader reports the exit.
      LOG.debug("event=keeper-pipe-closed reason=\"{}\"", e.getMessage());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void readComplaints() {
    try (BufferedReader lines =
        new BufferedReader(new InputStreamReader(process.complaints(), StandardCharsets.UTF_8))) {
      for (String line = lines.readLine(); line != null; line = lines.readLine()) {
        complaint = line;
        LOG.warn("event=keeper-says text=\"{}\"", line);
      }
    } catch (IOException e) {
      LOG.debug("event=keeper-stderr-closed reason=\"{}\"", e.getMessage());
    }
  }

  private void read() {
    InputStream in = process.fromKeeper();
    try {
      ByteBuffer buffer = ByteBuffer.allocate(4 * Frames.CHUNK_BYTES);
      while (true) {
        int got = in.read(buffer.array(), buffer.position(), buffer.remaining());
        if (got < 0) {
          break;
        }
        buffer.position(buffer.position() + got).flip();
        while (nextFrame(buffer)) {
          answeredNanos = System.nanoTime();
        }
        if (handed.getCount() == 0) {
          return;
        }
        buffer.compact();
      }
    } catch (IOException e) {
      LOG.debug("event=keeper-pipe-closed reason=\"{}\"", e.getMessage());
    } catch (RuntimeException e) {
      // After an exit, the JDK's process reaper also drains the pipe, which can split frames.
      if (process.isAlive() && !closing.get()) {
        LOG.error("event=keeper-garbled", e);
      }
    }
    finish();
  }

  private boolean nextFrame(ByteBuffer buffer) {
    if (buffer.remaining() < Frames.HEADER_BYTES) {
      return false;
    }
    int size = buffer.getInt(buffer.position());
    if (size < 0 || size > Frames.CHUNK_BYTES + 1) {
      throw new IllegalStateException("invalid frame size " + size + " from mosd-keeper");
    }
    if (buffer.remaining() < Frames.HEADER_BYTES + size) {
      return false;
    }
    byte type = buffer.get(buffer.position() + 4);
    long id = buffer.getLong(buffer.position() + 5);
    ByteBuffer payload = buffer.slice(buffer.position() + Frames.HEADER_BYTES, size);
    buffer.position(buffer.position() + Frames.HEADER_BYTES + size);
    handle(type, id, payload);
    return true;
  }

  private void handle(byte type, long id, ByteBuffer payload) {
    switch (type) {
      case Frames.WELCOME -> {
        int version = payload.getInt();
        if (version != Frames.PROTOCOL_VERSION) {
          throw new IllegalStateException(
              "mosd-keeper uses unsupported protocol version " + version);
        }
        welcomed.countDown();
      }
      case Frames.ALIVE -> heartbeatsUnanswered.set(0);
      case Frames.HANDED -> handed.countDown();
      case Frames.HELD -> {
        if (!bodies.containsKey(id)) {
          send(frames -> frames.plain(Frames.KILL, id));
        }
      }
      case Frames.EXITED, Frames.REFUSED, Frames.LOST -> {
        NativeKeeperWorkload body = bodies.remove(id);
        if (body != null) {
          body.tell(type, payload);
        } else if (!isOfBefore(id)) {
          throw new IllegalStateException(
              "mosd-keeper reported the exit of unknown workload " + id);
        }
      }
      default -> {
        NativeKeeperWorkload body = bodies.get(id);
        if (body != null) {
          body.tell(type, payload);
        } else if (!isOfBefore(id)) {
          throw new IllegalStateException(
              "mosd-keeper sent frame type " + type + " for unknown workload " + id);
        }
      }
    }
  }

  /**
   * Returns true if a previous daemon started the workload, in which case it may have no listener.
   */
  private boolean isOfBefore(long id) {
    return process instanceof KeeperProcess.Adopted adopted && id <= adopted.as().lastBody();
  }

  private String endReason() {
    return complaint.isEmpty() ? "the task supervisor (mosd-keeper) has exited" : complaint;
  }

  private void finish() {
    synchronized (queueLock) {
      ended = true;
      queueLock.notifyAll();
    }
    // The wardens kill their workloads when the keeper exits, so make sure that it does.
    closeQuietly(process.toKeeper());
    if (!process.onExit().isDone()) {
      awaitExit();
    }
    OrphanSweep.Result swept = OrphanSweep.sweep(fence);
    String text =
        closing.get() && complaint.isEmpty() ? "the task supervisor was shut down" : endReason();
    if (!swept.left().isEmpty()) {
      text += "; processes that could not be killed: " + swept.left();
      LOG.error("event=survivors processes=\"{}\"", swept.left());
    }
    String reason = text;
    for (NativeKeeperWorkload body : List.copyOf(bodies.values())) {
      bodies.remove(body.id());
      body.lost(reason);
    }
    if (welcomed.getCount() == 0) {
      onEnd.accept(reason);
    }
    welcomed.countDown();
  }

  private static void closeQuietly(OutputStream stream) {
    try {
      stream.close();
    } catch (IOException e) {
      LOG.debug("event=keeper-pipe-closed reason=\"{}\"", e.getMessage());
    }
  }

  private void awaitExit() {
    try {
      if (process.waitFor(END_SECONDS_MAX)) {
        return;
      }
      process.destroyForcibly();
      process.waitFor(END_SECONDS_MAX);
    } catch (InterruptedException e) {
      process.destroyForcibly();
      Thread.currentThread().interrupt();
    }
  }
}
