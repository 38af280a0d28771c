package dev.mosey.node.software.store;

import dev.mosey.node.files.linux.Flags;
import dev.mosey.node.files.linux.Libc;
import dev.mosey.node.files.linux.NativeBuffer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;

/**
 * Tells with one system call whether a scan is still current. It has no thread. Not thread-safe.
 */
final class ChangeWatch implements AutoCloseable {
  /** IN_MODIFY, IN_ATTRIB, IN_MOVE, IN_CREATE, IN_DELETE, IN_DELETE_SELF and IN_MOVE_SELF. */
  private static final int EVENTS = 0xfc6;

  private static final int IN_CLOEXEC = 0x80000;

  /** Inotify reports neither new mounts nor writes through a mapping. */
  private static final Duration LIFETIME = Duration.ofHours(1);

  private static final Duration PARTIAL_LIFETIME = Duration.ofMinutes(1);

  private final NativeBuffer buffer = new NativeBuffer(8192);
  private final int watchesMax = systemLimit() / 4;
  private long descriptor = Libc.INOTIFY_INIT1.tryCall(Flags.O_NONBLOCK | IN_CLOEXEC);
  private long scannedNanos = System.nanoTime();
  private int watchCount;
  private boolean isPartial;

  private static int systemLimit() {
    try {
      return Integer.parseInt(
          Files.readAllLines(Path.of("/proc/sys/fs/inotify/max_user_watches")).getFirst());
    } catch (IOException withoutInotify) {
      return 0;
    }
  }

  /**
   * Watches a directory before it is read. If watches run short, the package database stands in for
   * the directories of packages.
   */
  void add(Path directory, String path, boolean isRoot) {
    boolean isPackaged = path.startsWith("/usr/") && !path.startsWith("/usr/local");
    if ((isRoot || watchCount < (isPackaged ? watchesMax * 3L / 4 : watchesMax))
        && Libc.INOTIFY_ADD_WATCH.tryCall(
                descriptor, buffer.putName(RawPaths.of(directory)), EVENTS)
            >= 0) {
      watchCount++;
    } else {
      isPartial = true;
    }
    scannedNanos = System.nanoTime();
  }

  boolean isCurrent() {
    if (descriptor >= 0
        && (System.nanoTime() - scannedNanos > (isPartial ? PARTIAL_LIFETIME : LIFETIME).toNanos()
            || Libc.READ.tryCall(descriptor, buffer.address(), buffer.bytes().capacity()) > 0)) {
      close();
    }
    return descriptor >= 0;
  }

  @Override
  public void close() {
    if (descriptor >= 0) {
      Libc.CLOSE.tryCall(descriptor);
      descriptor = -1;
    }
  }
}
