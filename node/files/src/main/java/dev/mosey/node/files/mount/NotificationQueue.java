package dev.mosey.node.files.mount;

import dev.mosey.linux.Libc;
import dev.mosey.linux.NativeBuffer;
import dev.mosey.linux.Poller;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;

/** A thread that writes FUSE notifications in order. Only submitted steps may send them. */
final class NotificationQueue {
  private static final int INVAL_INODE = 2;
  private static final int INVAL_ENTRY = 3;
  private static final int STORE = 4;
  private static final int HEADER_BYTES = 16;

  private final int device;
  private final Poller mainThread;
  private final NativeBuffer message = new NativeBuffer(2048);
  private final AtomicInteger pendingCount = new AtomicInteger();
  private final Executor thread =
      Executors.newSingleThreadExecutor(Thread.ofPlatform().daemon().name("notifier").factory());

  NotificationQueue(int device, Poller mainThread) {
    this.device = device;
    this.mainThread = mainThread;
  }

  /** Thread-safe. */
  void submit(Runnable step) {
    pendingCount.incrementAndGet();
    thread.execute(() -> {
      step.run();
      pendingCount.decrementAndGet();
    });
  }

  /** Runs the callback on the main thread once all earlier steps are complete. */
  void then(Runnable callback) {
    if (pendingCount.get() == 0) {
      callback.run();
    } else {
      thread.execute(() -> mainThread.post(callback));
    }
  }

  /**
   * Raises the kernel's size of a file. Only a message that stores data can do so, but that data
   * could overwrite a task's. The kernel sets the size before it copies, so the message's one byte
   * has the address 0, and the copy fails with {@code EFAULT}.
   */
  void sendSize(long number, long size) {
    ByteBuffer bytes = begin().putLong(number).putLong(size - 1).putInt(1).putInt(0);
    int length = bytes.position();
    putHeader(STORE, length + 1);
    bytes.putLong(message.address()).putLong(length).putLong(0).putLong(1); // two iovecs
    Libc.WRITEV.tryCall(device, message.address() + length, 2);
  }

  long sendInode(long number) {
    begin().putLong(number).putLong(0).putLong(0);
    return send(INVAL_INODE);
  }

  void sendAttributes(long number) {
    begin().putLong(number).putLong(-1).putLong(0); // A negative offset keeps the pages.
    send(INVAL_INODE);
  }

  long sendEntry(long directory, String name) {
    begin().putLong(directory).putInt(name.length()).putInt(0);
    message.bytes().put(name.getBytes(StandardCharsets.ISO_8859_1)).put((byte) 0);
    return send(INVAL_ENTRY);
  }

  private ByteBuffer begin() {
    return message.bytes().clear().position(HEADER_BYTES);
  }

  private long send(int code) {
    int length = message.bytes().position();
    putHeader(code, length);
    return Libc.WRITE.tryCall(device, message.address(), length);
  }

  private void putHeader(int code, int length) {
    message.bytes().putInt(0, length).putInt(4, code).putLong(8, 0);
  }
}
