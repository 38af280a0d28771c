package dev.mosey.node.files.mount;

import dev.mosey.linux.Libc;
import dev.mosey.linux.NativeBuffer;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

/**
 * Has the process of {@code view/refresh.c} use a file, so that the kernel asks the mount about it.
 * Each result says whether that succeeded, and completes on another thread. Thread-safe.
 */
final class KernelRefresher {
  private static final int HEADER_BYTES = 32;
  private static final int PATH_BYTES = 4096;
  private static final int REPLY_BYTES = 16;
  private static final int TIMEOUT_SECONDS = 5;

  /**
   * The two stages of a size fetch.
   *
   * @param hasShrunk completes when the kernel has the size
   * @param end completes when the kernel has also truncated its cached pages
   */
  record Fetch(CompletableFuture<Boolean> hasShrunk, CompletableFuture<Boolean> end) {}

  private final int socket;
  private final NativeBuffer message = new NativeBuffer(HEADER_BYTES + PATH_BYTES);
  private final Map<Long, CompletableFuture<Boolean>> pending = new ConcurrentHashMap<>();
  private long lastId;

  KernelRefresher(int socket) {
    this.socket = socket;
  }

  /** Looks up a path. If it leads to a directory that the kernel knows, the kernel moves that. */
  CompletableFuture<Boolean> lookUp(String path) {
    return sendPath(path, /* takesLock= */ false);
  }

  /** Takes and releases the kernel's lock of a directory. */
  CompletableFuture<Boolean> awaitDirectoryLock(String path) {
    return sendPath(path, /* takesLock= */ true);
  }

  private CompletableFuture<Boolean> sendPath(String path, boolean takesLock) {
    return path.length() < PATH_BYTES
        ? send(0, takesLock ? 1 : 0, 0, 0, path)
        : CompletableFuture.completedFuture(false);
  }

  /** Fetches the size of a file that one of two threads has open, until it is at most this. */
  synchronized Fetch shrink(long inode, long size, int thread, int otherThread) {
    CompletableFuture<Boolean> end = expect(-(lastId + 1));
    return new Fetch(send(inode, size, thread, otherThread, ""), end);
  }

  private synchronized CompletableFuture<Boolean> send(
      long inode, long size, int thread, int otherThread, String path) {
    long id = ++lastId;
    if (id == 1) {
      Thread.ofPlatform().daemon().name("refresher").start(this::receiveReplies);
    }
    CompletableFuture<Boolean> result = expect(id);
    ByteBuffer bytes = message.bytes().clear().putLong(id).putLong(inode).putLong(size);
    bytes.putInt(thread).putInt(otherThread).put(path.getBytes(StandardCharsets.ISO_8859_1));
    if (Libc.WRITE.tryCall(socket, message.address(), bytes.position()) < 0) {
      result.complete(false);
    }
    return result;
  }

  private CompletableFuture<Boolean> expect(long id) {
    CompletableFuture<Boolean> result = new CompletableFuture<>();
    pending.put(id, result);
    result
        .completeOnTimeout(false, TIMEOUT_SECONDS, TimeUnit.SECONDS)
        .whenComplete((isDone, failure) -> pending.remove(id));
    return result;
  }

  private void receiveReplies() {
    NativeBuffer reply = new NativeBuffer(REPLY_BYTES);
    while (Libc.READ.tryCall(socket, reply.address(), REPLY_BYTES) == REPLY_BYTES) {
      CompletableFuture<Boolean> result = pending.get(reply.bytes().getLong(0));
      if (result != null) {
        result.complete(reply.bytes().getLong(Long.BYTES) != 0);
      }
    }
  }
}
