package dev.mosey.node.keeper;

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
  private final AtomicInteger stdinRoom = new AtomicInteger(INPUT_WINDOW_BYTES);
  private final AtomicInteger controlRoom = new AtomicInteger(INPUT_WINDOW_BYTES);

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
  public void leaseFree() {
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
    keeper.send(frames -> frames.plain(Frames.FREEZE, id));
  }

  @Override
  public void thaw() {
    keeper.send(frames -> frames.plain(Frames.THAW, id));
  }

  @Override
  public void kill() {
    keeper.send(frames -> frames.plain(Frames.KILL, id));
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
  public int room(WorkloadStream stream) {
    return roomOf(stream).get();
  }

  private AtomicInteger roomOf(WorkloadStream stream) {
    return switch (stream) {
      case STDIN -> stdinRoom;
      case CONTROL -> controlRoom;
      case STDOUT, STDERR -> throw new IllegalArgumentException(stream + " is not an input stream");
    };
  }

  @Override
  public void write(WorkloadStream stream, byte[] bytes) {
    AtomicInteger room = roomOf(stream);
    int before = room.getAndUpdate(free -> free < bytes.length ? free : free - bytes.length);
    if (before < bytes.length) {
      throw new IllegalStateException(
          "cannot write %d bytes to workload %d: only %d bytes are free in its input window"
              .formatted(bytes.length, id, before));
    }
    keeper.send(frames -> frames.input(id, stream, bytes));
  }

  @Override
  public void end(WorkloadStream stream) {
    keeper.send(frames -> frames.streamEnd(id, stream));
  }

  /** Passes a frame from the keeper to the listener. */
  void tell(byte type, ByteBuffer payload) {
    try {
      callBack(type, payload);
    } catch (RuntimeException e) {
      // A bug in one listener must not stop the callbacks of other workloads.
      LOG.error("event=listener-failed body={}", id, e);
    }
  }

  void lost(String reason) {
    try {
      listener.lost(this, reason);
    } catch (RuntimeException e) {
      LOG.error("event=listener-failed body={}", id, e);
    }
  }

  private void callBack(byte type, ByteBuffer payload) {
    switch (type) {
      case Frames.STARTED -> listener.started(this, payload.getInt());
      case Frames.OUTPUT -> {
        WorkloadStream stream = WorkloadStream.of(payload.get());
        byte[] bytes = rest(payload);
        if (stream == WorkloadStream.CONTROL) {
          listener.control(this, bytes);
        } else {
          listener.output(this, stream, bytes);
        }
      }
      case Frames.EXITED -> listener.exited(this, exit(payload));
      case Frames.REFUSED ->
          listener.refused(
              this,
              StartFailure.of(
                  payload.getInt(),
                  payload.getInt(),
                  new String(rest(payload), StandardCharsets.UTF_8)));
      case Frames.LEASE_LAPSED -> listener.leaseLapsed(this);
      case Frames.FROZEN -> listener.frozen(this);
      case Frames.STOPPED -> listener.stopped(this);
      case Frames.LOST -> listener.lost(this, "the task's supervisor process died");
      case Frames.ROOM -> {
        WorkloadStream stream = WorkloadStream.of(payload.get());
        roomOf(stream).addAndGet(payload.getInt());
        listener.room(this, stream);
      }
      case Frames.USAGE ->
          listener.usage(
              this, new WorkloadUsage(payload.getLong(), payload.getLong(), payload.getInt()));
      default ->
          throw new IllegalStateException("unexpected frame type " + type + " from mosd-keeper");
    }
  }

  /** Decodes an EXITED frame. A keeper of an older version omits the last two fields. */
  private static WorkloadExit exit(ByteBuffer payload) {
    WorkloadExit told =
        new WorkloadExit(
            payload.getInt() == 1,
            payload.getInt(),
            payload.getLong(),
            payload.getLong(),
            payload.getLong());
    return payload.hasRemaining()
        ? new WorkloadExit(
            told.signalled(),
            told.value(),
            told.userMicros(),
            told.systemMicros(),
            told.peakRssBytes(),
            payload.getLong(),
            payload.getInt())
        : told;
  }

  /** Restores the free space in the stdin window after a handover. */
  void stdinRoom(int room) {
    stdinRoom.set(room);
  }

  private static byte[] rest(ByteBuffer payload) {
    byte[] bytes = new byte[payload.remaining()];
    payload.get(bytes);
    return bytes;
  }
}
