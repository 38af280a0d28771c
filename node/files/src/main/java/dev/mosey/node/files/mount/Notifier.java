package dev.mosey.node.files.mount;

import dev.mosey.node.files.linux.Errno;
import dev.mosey.node.files.linux.Libc;
import dev.mosey.node.files.linux.NativeBuffer;
import dev.mosey.node.files.linux.Poller;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Invalidates the kernel's caches on a separate thread. Invalidation takes kernel locks that a
 * pending request may hold, so it must never run on the thread that serves requests.
 */
final class Notifier {
  private static final int INVAL_INODE = 2;
  private static final int INVAL_ENTRY = 3;
  private static final int STORE = 4;
  private static final int HEADER_BYTES = 16;

  /** No file has this name. Invalidating it only waits for the directory's lock. */
  private static final String NO_NAME = "/";

  private final int device;
  private final Poller mainThread;
  private final NativeBuffer message = new NativeBuffer(2048);
  private final AtomicInteger pendingCount = new AtomicInteger();
  private final Executor thread =
      Executors.newSingleThreadExecutor(Thread.ofPlatform().daemon().name("notifier").factory());

  Notifier(int device, Poller mainThread) {
    this.device = device;
    this.mainThread = mainThread;
  }

  /** Drops a file's attributes and pages. Dirty pages of shared mappings are written first. */
  void invalidate(Inode inode) {
    if (inode.lookups == 0 || (inode.attributes.isDirectory() && !inode.wasWatched)) {
      return;
    }
    long number = inode.number;
    boolean isDirectory = inode.attributes.isDirectory();
    long parent = inode.links.isEmpty() ? 0 : inode.links.getLast().parent().number;
    submit(
        () -> {
          if (isDirectory) {
            // A running readdir would otherwise cache its old entries afterwards.
            sendEntry(number, NO_NAME);
          }
          if (sendInode(number) == -Errno.ENOENT && parent != 0) {
            // A lookup has been answered with the old attributes, but has not made the inode yet.
            sendEntry(parent, NO_NAME);
            sendInode(number);
          }
        });
  }

  void invalidate(Inode directory, String name) {
    if (directory.wasWatched) {
      submit(() -> sendEntry(directory.number, name));
    }
  }

  /**
   * Raises the kernel's size of a file. Only a message that stores data can do so, but that data
   * could overwrite a task's. The kernel sets the size before it copies, so the message's one byte
   * has the address 0, and the copy fails with {@code EFAULT}.
   */
  void extend(Inode file, long size) {
    submit(
        () -> {
          ByteBuffer bytes = begin().putLong(file.number).putLong(size - 1).putInt(1).putInt(0);
          int length = bytes.position();
          putHeader(STORE, length + 1);
          bytes.putLong(message.address()).putLong(length).putLong(0).putLong(1); // two iovecs
          Libc.WRITEV.tryCall(device, message.address() + length, 2);
        });
  }

  /** Like {@link #invalidate(Inode)}, but never waits for a directory's lock. */
  void invalidateOpenFile(Inode file) {
    submit(() -> sendInode(file.number));
  }

  /** Runs the callback on the main thread once all earlier invalidations have taken effect. */
  void afterInvalidations(Runnable callback) {
    if (pendingCount.get() == 0) {
      callback.run();
    } else {
      thread.execute(() -> mainThread.post(callback));
    }
  }

  private void submit(Runnable invalidation) {
    pendingCount.incrementAndGet();
    thread.execute(
        () -> {
          invalidation.run();
          pendingCount.decrementAndGet();
        });
  }

  private long sendInode(long number) {
    begin().putLong(number).putLong(0).putLong(0);
    return send(INVAL_INODE);
  }

  private void sendEntry(long directory, String name) {
    begin().putLong(directory).putInt(name.length()).putInt(0);
    message.bytes().put(name.getBytes(StandardCharsets.ISO_8859_1)).put((byte) 0);
    send(INVAL_ENTRY);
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
