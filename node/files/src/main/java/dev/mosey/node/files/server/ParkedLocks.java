package dev.mosey.node.files.server;

import dev.mosey.linux.Libc;
import dev.mosey.node.files.tree.Descriptor;
import dev.mosey.node.files.wire.AttemptKey;
import dev.mosey.node.files.wire.Frame;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;

/**
 * Holds the locks of migrating tasks between their two hosts. A parked lock is a duplicate of its
 * holder's descriptor, so it lasts when the old attempt's own is closed. Thread-safe.
 */
final class ParkedLocks {
  /** A task that has no host for this long loses its locks, and restarts. */
  private static final long UNPLACED_MILLIS = 60_000;

  private static final int F_DUPFD = 0;

  /** The ranges are opaque here: the old mount encodes them for the new mount. */
  private record Lock(Descriptor descriptor, byte[] ranges) {}

  private static final class Task {
    final Map<String, Lock> locks = new HashMap<>();
    final int incarnation;

    /** The image with which the task has migrated; null until it is placed again. */
    String image;

    long placedMillis = FileServer.now();

    Task(int incarnation) {
      this.incarnation = incarnation;
    }
  }

  private final Map<String, Task> tasks = new HashMap<>();

  static Descriptor duplicate(Descriptor original) {
    return new Descriptor((int) Libc.FCNTL.call(original.number(), F_DUPFD, 0));
  }

  synchronized void park(AttemptKey attempt, String label, Descriptor holder, ByteBuffer ranges) {
    byte[] copy = new byte[ranges.remaining()];
    ranges.get(copy);
    Task task = tasks.computeIfAbsent(attempt.task(), _ -> new Task(attempt.incarnation()));
    Lock previousLock = task.locks.put(label, new Lock(duplicate(holder), copy));
    if (previousLock != null) {
      previousLock.descriptor().close();
    }
  }

  /** Returns a new descriptor of a parked lock and appends its ranges to the reply; or null. */
  synchronized Descriptor adopt(String task, String label, Frame reply) {
    Lock lock = tasks.containsKey(task) ? tasks.get(task).locks.get(label) : null;
    if (lock == null) {
      return null;
    }
    reply.putRest(ByteBuffer.wrap(lock.ranges()), 0, lock.ranges().length);
    return duplicate(lock.descriptor());
  }

  /** Stops holding a task's locks, and returns how many there were. */
  synchronized int release(String name) {
    Task task = tasks.remove(name);
    if (task == null) {
      return 0;
    }
    task.locks.values().forEach(lock -> lock.descriptor().close());
    return task.locks.size();
  }

  /** A task that restarts, or resumes from an older image, would wait for its own locks. */
  synchronized void onPlaced(String name, int incarnation, String image) {
    Task task = tasks.get(name);
    if (task == null || incarnation == task.incarnation) {
      return;
    }
    if (image.isEmpty() || (task.image != null && !task.image.equals(image))) {
      release(name);
    }
    task.image = image;
  }

  synchronized boolean isEmpty() {
    return tasks.isEmpty();
  }

  synchronized void expire(Predicate<String> isPlaced) {
    for (String name : List.copyOf(tasks.keySet())) {
      Task task = tasks.get(name);
      if (isPlaced.test(name)) {
        task.placedMillis = FileServer.now();
      } else if (FileServer.now() - task.placedMillis > UNPLACED_MILLIS) {
        release(name);
      }
    }
  }
}
