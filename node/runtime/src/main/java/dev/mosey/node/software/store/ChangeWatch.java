package dev.mosey.node.software.store;

import dev.mosey.linux.Flags;
import dev.mosey.linux.Libc;
import dev.mosey.linux.NativeBuffer;
import dev.mosey.node.files.wire.RawPaths;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.BooleanSupplier;

/**
 * Tells whether a scan is still current, usually with one system call. After events, it checks only
 * their directories, because most concern private or temporary files. It has no thread. Not
 * thread-safe.
 */
final class ChangeWatch implements AutoCloseable {
  /** IN_MODIFY, IN_ATTRIB, IN_MOVE, IN_CREATE, IN_DELETE, IN_DELETE_SELF and IN_MOVE_SELF. */
  private static final int EVENTS = 0xfc6;

  private static final int IN_CLOEXEC = 0x80000;

  // The layout of struct inotify_event.
  private static final int NAME_LENGTH_OFFSET = 12;
  private static final int EVENT_BYTES = 16;

  /** A larger backlog of events, or more changed directories, mean a full scan. */
  private static final int READS_MAX = 100;

  private static final int CHECKS_MAX = 32;

  /** Inotify reports neither new mounts nor writes through a mapping. */
  private static final Duration LIFETIME = Duration.ofHours(1);

  private static final Duration PARTIAL_LIFETIME = Duration.ofMinutes(1);

  private final NativeBuffer buffer = new NativeBuffer(8192);
  private final int watchesMax = systemLimit() / 4;
  private long descriptor = Libc.INOTIFY_INIT1.tryCall(Flags.O_NONBLOCK | IN_CLOEXEC);
  private long scannedNanos = System.nanoTime();
  private final Map<Integer, BooleanSupplier> checks = new HashMap<>();
  private final Runnable onEvents;
  private int watchCount;
  private boolean isPartial;

  /** The callback runs after changes that may not affect the snapshot. */
  ChangeWatch(Runnable onEvents) {
    this.onEvents = onEvents;
  }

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
   *
   * @return the ID of the watch, or a negative number
   */
  int add(Path directory, String path, boolean isRoot) {
    boolean isPackaged = path.startsWith("/usr/") && !path.startsWith("/usr/local");
    long id =
        isRoot || watchCount < (isPackaged ? watchesMax * 3L / 4 : watchesMax)
            ? Libc.INOTIFY_ADD_WATCH.tryCall(
                descriptor, buffer.putName(RawPaths.of(directory)), EVENTS)
            : -1;
    if (id >= 0) {
      watchCount++;
    } else {
      isPartial = true;
    }
    scannedNanos = System.nanoTime();
    return (int) id;
  }

  /** Sets the test of whether a watched directory is as the scan found it. */
  void setCheck(int id, BooleanSupplier isUnchanged) {
    if (id >= 0) {
      // A directory that is mounted twice has one watch, and may have other exclusions each time.
      checks.merge(id, isUnchanged, (_, _) -> () -> false);
    }
  }

  private boolean hasRelevantEvents() {
    Set<Integer> changed = new HashSet<>();
    for (int reads = 0; reads < READS_MAX && changed.size() <= CHECKS_MAX; reads++) {
      long length = Libc.READ.tryCall(descriptor, buffer.address(), buffer.bytes().capacity());
      if (length <= 0) {
        return !changed.stream()
            .allMatch(id -> checks.getOrDefault(id, () -> false).getAsBoolean());
      }
      onEvents.run();
      for (int offset = 0; offset < length; ) {
        int nameLength = buffer.bytes().getInt(offset + NAME_LENGTH_OFFSET);
        if (nameLength == 0) {
          return true; // The directory itself has changed, or events were lost.
        }
        changed.add(buffer.bytes().getInt(offset));
        offset += EVENT_BYTES + nameLength;
      }
    }
    return true;
  }

  boolean isCurrent() {
    if (descriptor >= 0
        && (System.nanoTime() - scannedNanos > (isPartial ? PARTIAL_LIFETIME : LIFETIME).toNanos()
            || hasRelevantEvents())) {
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
