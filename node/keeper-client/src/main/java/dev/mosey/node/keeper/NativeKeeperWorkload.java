package dev.mosey.node.keeper;

import dev.mosey.node.keeper.KeeperWorkload.Scope;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.atomic.AtomicInteger;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A workload of the native keeper. Translates method calls into frames, and frames into listener
 * callbacks.
 */
final class NativeKeeperWorkload implements KeeperWorkload {
  private static final Logger LOG = LoggerFactory.getLogger(NativeKeeperWorkload.class);

  private final long id;
  private final WorkloadListener listener;
  private final NativeKeeper keeper;
  private final AtomicInteger stdinCapacity = new AtomicInteger(INPUT_WINDOW_BYTES);
  private final AtomicInteger controlCapacity = new AtomicInteger(INPUT_WINDOW_BYTES);

  NativeKeeperWorkload(long id, WorkloadListener listener, NativeKeeper keeper) {
    this.id = id;
    this.listener = listener;
    this.keeper = keeper;
  }

  @Override
  public long id() {
    return id;
  }

  @Override
  public void leaseUntil(long bootMillis) {
    if (bootMillis <= 0) {
      throw new IllegalArgumentException("invalid lease deadline (ms since boot): " + bootMillis);
    }
    keeper.send(frames -> frames.setLease(id, bootMillis));
  }

  @Override
  public void suspendAt(long bootMillis) {
    if (keeper.isAwaitingWelcome()) {
      return; // An inherited keeper still has the previous deadline, and its features are unknown.
    }
    if (keeper.canSuspend() && bootMillis > 0) {
      keeper.send(frames -> frames.suspendAt(id, bootMillis));
    } else {
      leaseUntil(bootMillis);
    }
  }

  @Override
  public void clearLease() {
    keeper.send(frames -> frames.setLease(id, 0));
  }

  @Override
  public void resize(int rows, int columns) {
    keeper.send(frames -> frames.resize(id, rows, columns));
  }

  @Override
  public void signal(int number, Scope scope) {
    if (number < 1 || number > 64) {
      throw new IllegalArgumentException("invalid signal number " + number);
    }
    keeper.send(frames -> frames.signal(id, number, scope));
  }

  @Override
  public void freeze() {
    keeper.send(frames -> frames.emptyFrame(Frames.FREEZE, id));
  }

  @Override
  public void thaw() {
    keeper.send(frames -> frames.emptyFrame(Frames.THAW, id));
  }

  @Override
  public void kill() {
    keeper.send(frames -> frames.emptyFrame(Frames.KILL, id));
  }

  @Override
  public void grantOutput(int bytes) {
    grant(WorkloadStream.STDOUT, bytes);
  }

  @Override
  public void grantControl(int bytes) {
    grant(WorkloadStream.CONTROL, bytes);
  }

  private void grant(WorkloadStream stream, int bytes) {
    if (bytes < 0) {
      throw new IllegalArgumentException("cannot grant a negative credit of " + bytes + " bytes");
    }
    if (bytes > 0) {
      keeper.send(frames -> frames.credit(id, stream, bytes));
    }
  }

  @Override
  public int inputCapacity(WorkloadStream stream) {
    return capacityOf(stream).get();
  }

  private AtomicInteger capacityOf(WorkloadStream stream) {
    return switch (stream) {
      case STDIN -> stdinCapacity;
      case CONTROL -> controlCapacity;
      case STDOUT, STDERR -> throw new IllegalArgumentException(stream + " is not an input stream");
    };
  }

  @Override
  public void write(WorkloadStream stream, byte[] bytes) {
    AtomicInteger capacity = capacityOf(stream);
    int availableBytes =
        capacity.getAndUpdate(free -> free < bytes.length ? free : free - bytes.length);
    if (availableBytes < bytes.length) {
      throw new IllegalStateException(
          "cannot write %d bytes to workload %d: only %d bytes are free in its input window"
              .formatted(bytes.length, id, availableBytes));
    }
    keeper.send(frames -> frames.input(id, stream, bytes));
  }

  @Override
  public void closeStream(WorkloadStream stream) {
    keeper.send(frames -> frames.streamEnd(id, stream));
  }

  /** Passes a frame from the keeper to the listener. */
  void onFrame(byte type, ByteBuffer payload) {
    try {
      dispatch(type, payload);
    } catch (RuntimeException e) {
      // A bug in one listener must not stop the callbacks of other workloads.
      LOG.error("event=listener-failed body={}", id, e);
    }
  }

  void reportLost(String reason) {
    try {
      listener.onLost(this, reason);
    } catch (RuntimeException e) {
      LOG.error("event=listener-failed body={}", id, e);
    }
  }

  private void dispatch(byte type, ByteBuffer payload) {
    switch (type) {
      case Frames.STARTED -> listener.onStarted(this, payload.getInt());
      case Frames.OUTPUT -> {
        WorkloadStream stream = WorkloadStream.of(payload.get());
        byte[] bytes = remainingBytes(payload);
        if (stream == WorkloadStream.CONTROL) {
          listener.onControl(this, bytes);
        } else {
          listener.onOutput(this, stream, bytes);
        }
      }
      case Frames.EXITED -> listener.onExited(this, decodeExit(payload));
      case Frames.REFUSED ->
          listener.onRefused(
              this,
              StartFailure.of(
                  payload.getInt(),
                  payload.getInt(),
                  new String(remainingBytes(payload), StandardCharsets.UTF_8)));
      case Frames.LEASE_EXPIRED -> listener.onLeaseExpired(this);
      case Frames.FROZEN -> listener.onFrozen(this);
      case Frames.STOPPED -> listener.onStopped(this);
      case Frames.LOST -> listener.onLost(this, "the task's supervisor process died");
      case Frames.INPUT_ACK -> {
        WorkloadStream stream = WorkloadStream.of(payload.get());
        capacityOf(stream).addAndGet(payload.getInt());
        listener.onInputConsumed(this, stream);
      }
      case Frames.USAGE ->
          listener.onUsage(
              this,
              new WorkloadUsage(
                  payload.getLong(),
                  payload.getLong(),
                  payload.getInt(),
                  payload.hasRemaining() ? payload.getInt() : 0));
      default ->
          throw new IllegalStateException("unexpected frame type " + type + " from mosd-keeper");
    }
  }

  /** Decodes an EXITED frame. A keeper of an older version omits the last two fields. */
  private static WorkloadExit decodeExit(ByteBuffer payload) {
    WorkloadExit exit =
        new WorkloadExit(
            payload.getInt() == 1,
            payload.getInt(),
            payload.getLong(),
            payload.getLong(),
            payload.getLong());
    return payload.hasRemaining()
        ? new WorkloadExit(
            exit.signalled(),
            exit.value(),
            exit.userMicros(),
            exit.systemMicros(),
            exit.peakRssBytes(),
            payload.getLong(),
            payload.getInt())
        : exit;
  }

  /** Restores the free space in the stdin window after an adoption. */
  void restoreStdinCapacity(int capacity) {
    stdinCapacity.set(capacity);
  }

  private static byte[] remainingBytes(ByteBuffer payload) {
    byte[] bytes = new byte[payload.remaining()];
    payload.get(bytes);
    return bytes;
  }
}
