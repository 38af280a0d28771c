package dev.mosey.node.keeper;

import dev.mosey.node.config.KeeperSettings;
import dev.mosey.protocol.option.TimeFactor;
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
  private static final long START_TIMEOUT_SECONDS = TimeFactor.scale(10);
  private static final long EXIT_TIMEOUT_SECONDS = TimeFactor.scale(20);

  /**
   * Up to this many heartbeats may be unanswered merely because the daemon's reader was delayed.
   */
  private static final long UNANSWERED_HEARTBEATS_MIN = 4;

  /** Limits the heartbeat rate, since each heartbeat wakes three threads and the keeper. */
  private static final int HEARTBEATS_PER_TIMEOUT = 10;

  private static final long HEARTBEAT_INTERVAL_NANOS_MAX = TimeUnit.SECONDS.toNanos(1);

  /** Long enough for a swapping machine. Meanwhile, the wardens enforce the leases. */
  private static final long ANSWER_TIMEOUT_NANOS_MAX = TimeUnit.MINUTES.toNanos(10);

  /**
   * Determines where new requests go. The queue leaves {@code OPEN} once, and then never changes
   * state.
   */
  private enum QueueState {
    OPEN,
    /** Requests are deferred for the next daemon, and the pipes must stay open. */
    HANDING_OVER,
    /**
     * Requests are dropped. The writer drains the queue and closes the pipe, so the keeper exits.
     */
    CLOSED
  }

  private final KeeperSettings settings;
  private final String fence;
  private final Consumer<String> onExit;
  private final KeeperProcess process;
  private final ConcurrentHashMap<Long, NativeKeeperWorkload> workloads = new ConcurrentHashMap<>();
  private final AtomicLong lastWorkloadId = new AtomicLong();
  private final CountDownLatch welcomeReceived = new CountDownLatch(1);
  private final CountDownLatch detachAcked = new CountDownLatch(1);
  private final AtomicBoolean isClosing = new AtomicBoolean();
  private final Thread reader;

  /** True if the keeper was inherited and has not yet received this daemon's HELLO. */
  private boolean needsHandshake;

  /** The state from the previous daemon, or null. */
  private DetachedKeeper inheritedState;

  private final Object queueLock = new Object();
  private Frames queue = new Frames();
  private QueueState queueState = QueueState.OPEN;

  /** Requests made after {@link #detach}, which the next daemon sends. */
  private final Frames deferredFrames = new Frames();

  private final AtomicLong heartbeatsUnanswered = new AtomicLong();
  private volatile long lastFrameNanos = System.nanoTime();
  private volatile long lastHeartbeatNanos = System.nanoTime();
  private volatile String lastError = "";
  private volatile boolean canSuspend;

  private NativeKeeper(
      KeeperSettings settings, String fence, Consumer<String> onExit, KeeperProcess process) {
    this.settings = settings;
    this.fence = fence;
    this.onExit = onExit;
    this.process = process;
    this.reader = daemonThread("keeper-reader", this::readLoop);
  }

  /**
   * Starts the keeper and waits for its WELCOME.
   *
   * @throws KeeperException if the keeper cannot be started or does not respond
   */
  static NativeKeeper start(
      Path binary, KeeperSettings settings, String fence, Consumer<String> onExit) {
    NativeKeeper keeper;
    try {
      ProcessBuilder builder = new ProcessBuilder(List.of(binary.toString()));
      // Lets an orphan sweep find a stopped keeper and all its descendants.
      builder.environment().put(OrphanSweep.FENCE_VARIABLE, fence);
      KeeperProcess.Started process = new KeeperProcess.Started(builder.start());
      keeper = new NativeKeeper(settings, fence, onExit, process);
    } catch (IOException e) {
      throw new KeeperException(
          KeeperException.Reason.ENDED, "cannot start " + binary + ": " + e.getMessage(), e);
    }
    keeper.handshake(binary.toString());
    return keeper;
  }

  /**
   * Takes over the previous daemon's keeper, which sends nothing until {@link
   * #resumeAfterAdoption}.
   *
   * @throws KeeperException if that keeper is gone
   */
  static NativeKeeper adopt(
      DetachedKeeper state, KeeperSettings settings, String fence, Consumer<String> onExit) {
    try {
      NativeKeeper keeper =
          new NativeKeeper(settings, fence, onExit, KeeperProcess.Adopted.of(state));
      keeper.lastWorkloadId.set(state.lastBody());
      keeper.needsHandshake = true;
      keeper.inheritedState = state;
      if (state.unsaid() != null) {
        keeper.queue.add(state.unsaid());
      }
      return keeper;
    } catch (IOException e) {
      throw new KeeperException(
          KeeperException.Reason.ENDED,
          "cannot take over mosd-keeper from the previous daemon: " + e.getMessage(),
          e);
    }
  }

  private void handshake(String name) {
    synchronized (queueLock) {
      queue.hello(settings);
    }
    daemonThread("keeper-writer", this::writeLoop).start();
    daemonThread("keeper-complaints", this::logStderr).start();
    reader.start();
    if (!awaitWelcome()) {
      process.destroyForcibly();
      throw new KeeperException(
          KeeperException.Reason.ENDED, name + " is not responding: " + exitReason());
    }
  }

  @Override
  public KeeperWorkload adopt(long id, WorkloadListener listener) {
    NativeKeeperWorkload workload = new NativeKeeperWorkload(id, listener, this);
    if (inheritedState != null
        && inheritedState.rooms() != null
        && inheritedState.rooms().containsKey(id)) {
      workload.restoreStdinCapacity(inheritedState.rooms().get(id));
    }
    workloads.put(id, workload);
    return workload;
  }

  @Override
  public void resumeAfterAdoption() {
    if (!needsHandshake) {
      return;
    }
    needsHandshake = false;
    handshake("mosd-keeper");
  }

  @Override
  public DetachedKeeper detach(Duration timeout) {
    synchronized (queueLock) {
      requireOpenQueue();
      queue.detach(timeout.toMillis());
      // The writer drains the queue, which ends with HAND_OVER.
      queueState = QueueState.HANDING_OVER;
      queueLock.notifyAll();
    }
    try {
      if (!detachAcked.await(EXIT_TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
        throw new KeeperException(
            KeeperException.Reason.ENDED, "the task supervisor (mosd-keeper) is not responding");
      }
      reader.join();
      return process.prepareDetach(lastWorkloadId.get());
    } catch (IOException e) {
      throw new KeeperException(KeeperException.Reason.ENDED, e.getMessage(), e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new KeeperException(KeeperException.Reason.ENDED, "interrupted");
    }
  }

  @Override
  public DetachedKeeper completeDetach(DetachedKeeper state) {
    Map<Long, Integer> stdinCapacities = new HashMap<>();
    for (NativeKeeperWorkload workload : workloads.values()) {
      int capacity = workload.inputCapacity(WorkloadStream.STDIN);
      if (capacity != KeeperWorkload.INPUT_WINDOW_BYTES) {
        stdinCapacities.put(workload.id(), capacity);
      }
    }
    synchronized (queueLock) {
      return state.withPending(
          Arrays.copyOf(deferredFrames.array(), deferredFrames.size()), stdinCapacities);
    }
  }

  private boolean awaitWelcome() {
    try {
      return welcomeReceived.await(START_TIMEOUT_SECONDS, TimeUnit.SECONDS) && process.isAlive();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }

  private static Thread daemonThread(String name, Runnable task) {
    return Thread.ofPlatform().daemon().name(name).unstarted(task);
  }

  long pid() {
    return process.pid();
  }

  boolean isAwaitingWelcome() {
    return welcomeReceived.getCount() > 0;
  }

  boolean canSuspend() {
    return canSuspend;
  }

  /** Stops an idle keeper of an older version, so that the daemon starts the current one. */
  private void retireIfOutdated() {
    if (canSuspend || inheritedState == null || isAwaitingWelcome()) {
      return;
    }
    synchronized (queueLock) {
      if (workloads.isEmpty()) {
        lastError = "the task supervisor (mosd-keeper) is from an older version";
        closeQueue();
      }
    }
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
    NativeKeeperWorkload workload =
        new NativeKeeperWorkload(lastWorkloadId.incrementAndGet(), listener, this);
    synchronized (queueLock) {
      requireOpenQueue();
      if (queue.size() + payload.length > settings.queueBytesMax()) {
        throw new KeeperException(
            KeeperException.Reason.BUSY,
            "too many requests are queued for mosd-keeper; try again later");
      }
      workloads.put(workload.id(), workload);
      queue.spawn(workload.id(), payload);
      queueLock.notifyAll();
    }
    return workload;
  }

  /** Queues frames for the keeper, and kills the keeper if the queue grows too large. */
  void send(Consumer<Frames> encoder) {
    synchronized (queueLock) {
      if (queueState == QueueState.HANDING_OVER) {
        encoder.accept(deferredFrames);
      }
      if (queueState != QueueState.OPEN) {
        return;
      }
      encoder.accept(queue);
      queueLock.notifyAll();
      if (queue.size() <= 2L * settings.queueBytesMax()) {
        return;
      }
      queueState = QueueState.CLOSED;
    }
    killKeeper("not reading requests");
  }

  @Override
  public void heartbeat() {
    if (isAwaitingWelcome()) {
      return; // An inherited keeper cannot answer before the handshake.
    }
    long now = System.nanoTime();
    long timeoutNanos = Math.min(settings.heartbeatTimeout().toNanos(), ANSWER_TIMEOUT_NANOS_MAX);
    long intervalNanos =
        Math.min(timeoutNanos / HEARTBEATS_PER_TIMEOUT, HEARTBEAT_INTERVAL_NANOS_MAX);
    if (now - lastHeartbeatNanos < intervalNanos || !process.isAlive()) {
      return;
    }
    boolean wasStalled = now - lastHeartbeatNanos > timeoutNanos / 2;
    lastHeartbeatNanos = now;
    retireIfOutdated();
    if (wasStalled) {
      // No heartbeats were sent during the stall, which may also have affected the keeper.
      heartbeatsUnanswered.set(0);
      lastFrameNanos = now;
    }
    if (heartbeatsUnanswered.incrementAndGet() > UNANSWERED_HEARTBEATS_MIN
        && now - lastFrameNanos > timeoutNanos) {
      killKeeper("not answering heartbeats");
      return;
    }
    send(frames -> frames.emptyFrame(Frames.HEARTBEAT, 0));
  }

  @Override
  public void requestUsage() {
    if (workloads.isEmpty()) {
      return;
    }
    send(frames -> frames.emptyFrame(Frames.STATS, 0));
  }

  private void killKeeper(String reason) {
    if (isClosing.getAndSet(true)) {
      return;
    }
    lastError = "the daemon killed the task supervisor (mosd-keeper): " + reason;
    LOG.error("event=keeper-killed pid={} reason=\"{}\"", process.pid(), reason);
    process.destroyForcibly();
  }

  @Override
  public void close() {
    if (detachAcked.getCount() == 0) {
      return;
    }
    isClosing.set(true);
    closeQueue();
    if (Thread.currentThread() == reader) {
      return;
    }
    try {
      if (process.waitFor(EXIT_TIMEOUT_SECONDS)) {
        reader.join();
        return;
      }
      process.destroyForcibly();
      reader.join(TimeUnit.SECONDS.toMillis(EXIT_TIMEOUT_SECONDS));
    } catch (InterruptedException e) {
      process.destroyForcibly();
      Thread.currentThread().interrupt();
    }
  }

  /** The caller must hold {@code queueLock}. */
  private void requireOpenQueue() {
    if (queueState != QueueState.OPEN) {
      throw new KeeperException(
          KeeperException.Reason.ENDED, "the task supervisor (mosd-keeper) has exited");
    }
  }

  private void closeQueue() {
    synchronized (queueLock) {
      if (queueState == QueueState.OPEN) {
        queueState = QueueState.CLOSED;
      }
      queueLock.notifyAll();
    }
  }

  // ---- threads ----

  private void writeLoop() {
    OutputStream out = process.toKeeper();
    try {
      Frames spare = new Frames();
      while (true) {
        Frames batch;
        synchronized (queueLock) {
          while (queue.size() == 0 && queueState == QueueState.OPEN) {
            queueLock.wait();
          }
          if (queue.size() == 0) {
            if (queueState == QueueState.CLOSED) {
              out.close();
            }
            return;
          }
          batch = queue;
          queue = spare;
        }
        out.write(batch.array(), 0, batch.size());
        out.flush();
        batch.clear();
        spare = batch;
      }
    } catch (IOException e) {
      // The reader reports the exit.
      LOG.debug("event=keeper-pipe-closed reason=\"{}\"", e.getMessage());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void logStderr() {
    try (BufferedReader lines =
        new BufferedReader(new InputStreamReader(process.stderr(), StandardCharsets.UTF_8))) {
      for (String line = lines.readLine(); line != null; line = lines.readLine()) {
        lastError = line;
        LOG.warn("event=keeper-says text=\"{}\"", line);
      }
    } catch (IOException e) {
      LOG.debug("event=keeper-stderr-closed reason=\"{}\"", e.getMessage());
    }
  }

  private void readLoop() {
    InputStream in = process.fromKeeper();
    try {
      ByteBuffer buffer = ByteBuffer.allocate(4 * Frames.CHUNK_BYTES);
      while (true) {
        int count = in.read(buffer.array(), buffer.position(), buffer.remaining());
        if (count < 0) {
          break;
        }
        buffer.position(buffer.position() + count).flip();
        while (handleNextFrame(buffer)) {
          lastFrameNanos = System.nanoTime();
        }
        if (detachAcked.getCount() == 0) {
          return;
        }
        buffer.compact();
      }
    } catch (IOException e) {
      LOG.debug("event=keeper-pipe-closed reason=\"{}\"", e.getMessage());
    } catch (RuntimeException e) {
      // After an exit, the JDK's process reaper also drains the pipe, which can split frames.
      if (process.isAlive() && !isClosing.get()) {
        LOG.error("event=keeper-garbled", e);
      }
    }
    cleanUpAfterExit();
  }

  private boolean handleNextFrame(ByteBuffer buffer) {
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
        payload.getInt(); // The PID.
        canSuspend = payload.hasRemaining() && (payload.getInt() & Frames.FEATURE_SUSPEND) != 0;
        welcomeReceived.countDown();
      }
      case Frames.ALIVE -> heartbeatsUnanswered.set(0);
      case Frames.HAND_OVER_ACK -> detachAcked.countDown();
      case Frames.INHERITED -> {
        if (!workloads.containsKey(id)) {
          send(frames -> frames.emptyFrame(Frames.KILL, id));
        }
      }
      case Frames.EXITED, Frames.REFUSED, Frames.LOST -> {
        NativeKeeperWorkload workload = workloads.remove(id);
        if (workload != null) {
          workload.onFrame(type, payload);
        } else if (!isInherited(id)) {
          throw new IllegalStateException(
              "mosd-keeper reported the exit of unknown workload " + id);
        }
      }
      default -> {
        NativeKeeperWorkload workload = workloads.get(id);
        if (workload != null) {
          workload.onFrame(type, payload);
        } else if (!isInherited(id)) {
          throw new IllegalStateException(
              "mosd-keeper sent frame type " + type + " for unknown workload " + id);
        }
      }
    }
  }

  /**
   * Returns true if a previous daemon started the workload, in which case it may have no listener.
   */
  private boolean isInherited(long id) {
    return process instanceof KeeperProcess.Adopted adopted && id <= adopted.state().lastBody();
  }

  private String exitReason() {
    return lastError.isEmpty() ? "the task supervisor (mosd-keeper) has exited" : lastError;
  }

  private void cleanUpAfterExit() {
    closeQueue();
    // The wardens kill their workloads when the keeper exits, so make sure that it does.
    closeQuietly(process.toKeeper());
    if (!process.onExit().isDone()) {
      awaitExit();
    }
    OrphanSweep.Result sweepResult = OrphanSweep.sweep(fence);
    String text =
        isClosing.get() && lastError.isEmpty() ? "the task supervisor was shut down" : exitReason();
    if (!sweepResult.unkillable().isEmpty()) {
      text += "; processes that could not be killed: " + sweepResult.unkillable();
      LOG.error("event=survivors processes=\"{}\"", sweepResult.unkillable());
    }
    String reason = text;
    for (NativeKeeperWorkload workload : List.copyOf(workloads.values())) {
      workloads.remove(workload.id());
      workload.reportLost(reason);
    }
    if (welcomeReceived.getCount() == 0) {
      onExit.accept(reason);
    }
    welcomeReceived.countDown();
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
      if (process.waitFor(EXIT_TIMEOUT_SECONDS)) {
        return;
      }
      process.destroyForcibly();
      process.waitFor(EXIT_TIMEOUT_SECONDS);
    } catch (InterruptedException e) {
      process.destroyForcibly();
      Thread.currentThread().interrupt();
    }
  }
}
