package dev.mosey.linux;

import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;

/** Waits for a few descriptors. Other threads can hand work to the thread that waits. */
public final class Poller implements AutoCloseable {
  private static final int ENTRY_BYTES = 8;
  private static final short POLLIN = 1;
  private static final short POLLOUT = 4;

  private final NativeBuffer entries;
  private final NativeBuffer wakeupBuffer = new NativeBuffer(Long.BYTES);
  private final NativeBuffer wakeupIncrement = new NativeBuffer(Long.BYTES);
  private final Queue<Runnable> postedWork = new ConcurrentLinkedQueue<>();
  private final int slots;
  private final int wakeup;
  private boolean isClosed;

  /** Creates a poller whose slots are all unused. */
  public Poller(int slots) {
    this.slots = slots;
    this.entries = new NativeBuffer((slots + 1) * ENTRY_BYTES);
    this.wakeup = (int) Libc.EVENTFD.call(0, Flags.O_CLOEXEC | Flags.O_NONBLOCK);
    wakeupIncrement.bytes().putLong(0, 1);
    for (int slot = 0; slot <= slots; slot++) {
      set(slot, slot == slots ? wakeup : -1, false);
    }
  }

  /** Watches a descriptor for readability and, optionally, writability. -1 clears the slot. */
  public void set(int slot, int descriptor, boolean wantsToWrite) {
    entries.bytes().putInt(slot * ENTRY_BYTES, descriptor);
    entries.bytes().putShort(slot * ENTRY_BYTES + 4, wantsToWrite ? POLLIN | POLLOUT : POLLIN);
  }

  /** Waits until a descriptor is ready or the timeout expires, and runs the posted work. */
  public void await(int timeoutMillis) {
    Libc.POLL.call(entries.address(), slots + 1L, timeoutMillis);
    if (isReady(slots)) {
      Libc.READ.tryCall(wakeup, wakeupBuffer.address(), Long.BYTES);
      for (Runnable work = postedWork.poll(); work != null; work = postedWork.poll()) {
        work.run();
      }
    }
  }

  /** Returns whether the last wait found the slot's descriptor ready. */
  public boolean isReady(int slot) {
    return entries.bytes().getShort(slot * ENTRY_BYTES + 6) != 0;
  }

  /** Has the waiting thread run some work; returns false after {@link #close}. Thread-safe. */
  public synchronized boolean post(Runnable work) {
    if (!isClosed) {
      postedWork.add(work);
      Libc.WRITE.tryCall(wakeup, wakeupIncrement.address(), Long.BYTES);
    }
    return !isClosed;
  }

  @Override
  public synchronized void close() {
    isClosed = true;
    Libc.CLOSE.tryCall(wakeup);
  }
}
