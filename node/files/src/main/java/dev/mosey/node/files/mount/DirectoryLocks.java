package dev.mosey.node.files.mount;

import dev.mosey.linux.Errno;
import dev.mosey.linux.Flags;
import dev.mosey.node.files.wire.Op;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Extends {@code flock} on directories to the home. The kernel grants such a lock without telling
 * the mount, so the task's next request waits until the home has granted it too.
 */
final class DirectoryLocks {
  /** A waiting request holds kernel locks that other tasks may need. */
  private static final long WAIT_MILLIS_MAX = 30_000;

  /** Bounds the cost of each request for a program that keeps a whole tree open. */
  private static final int DIRECTORIES_PER_ATTEMPT_MAX = 64;

  private final HomeLink home;
  private final Handles handles;
  private final Locks locks;
  private final Procfs procfs = new Procfs();
  private final Map<Long, OpenDirectory> byHandle = new HashMap<>();
  private final Set<OpenDirectory> locked = new HashSet<>();
  private List<Runnable> waiters = new ArrayList<>();

  DirectoryLocks(HomeLink home, Handles handles, Locks locks) {
    this.home = home;
    this.handles = handles;
    this.locks = locks;
  }

  /** Returns the handle of a directory that a task opens. */
  long onOpen(FuseRequest request, Inode inode) {
    Attempt attempt = request.attempt;
    long number = handles.nextNumber();
    if (attempt != null
        && !request.isAnswered
        && attempt.openDirectories.size() < DIRECTORIES_PER_ATTEMPT_MAX) {
      OpenDirectory directory =
          attempt.openDirectories.computeIfAbsent(inode, _ -> new OpenDirectory(attempt, inode));
      directory.openers.put(number, request.pid);
      directory.onHandlesChanged();
      byHandle.put(number, directory);
    }
    return number;
  }

  void onRelease(long number) {
    OpenDirectory directory = byHandle.remove(number);
    if (directory != null) {
      directory.openers.remove(number);
      if (directory.openers.isEmpty()) {
        directory.attempt.openDirectories.remove(directory.inode);
        unlock(directory);
      }
    }
  }

  /** Returns whether the home has granted the attempt's locks, and otherwise requests them. */
  boolean areGranted(FuseRequest request) {
    for (OpenDirectory directory : request.attempt.openDirectories.values()) {
      OpenDirectory.Lock lock = directory.localLock(procfs, request.pid);
      if (lock != directory.homeLock) {
        unlock(directory);
        if (lock != OpenDirectory.Lock.NONE) {
          request.isWaitingForLock = directory.contendedSinceMillis != 0;
          requestLock(directory, lock);
          return false;
        }
      }
    }
    return true;
  }

  /** The callback runs when {@link #areGranted} should be called again. */
  void await(Runnable callback) {
    waiters.add(callback);
  }

  /** Marks a file that the task may have read before the home granted a lock. */
  void onWrite(FuseRequest request, Handle handle) {
    if ((handle.flags & Flags.O_APPEND) != 0 || handle.predatesDirectoryLock) {
      return;
    }
    for (OpenDirectory directory : handle.attempt.openDirectories.values()) {
      handle.predatesDirectoryLock |=
          directory.homeHandle == null
              ? directory.localLock(procfs, request.pid) == OpenDirectory.Lock.EXCLUSIVE
              : directory.homeLock == OpenDirectory.Lock.EXCLUSIVE
                  && handle.number < directory.homeHandle.number;
    }
  }

  private void requestLock(OpenDirectory directory, OpenDirectory.Lock lock) {
    if (directory.isLocking || directory.attempt.isLost()) {
      return;
    }
    directory.isLocking = true;
    long number = handles.nextNumber();
    home.send(
        Op.OPEN,
        directory.inode,
        frame -> frame.put(number).put(Flags.O_RDONLY).put(0),
        (errno, reply) -> {
          if (errno != 0) {
            onReply(directory, lock, /* handle= */ null, errno);
            return;
          }
          Handle handle = handles.add(number, directory.inode, Flags.O_RDONLY, /* writer= */ null);
          locks.tryLock(
              handle,
              directory.attempt,
              lock == OpenDirectory.Lock.EXCLUSIVE,
              error -> onReply(directory, lock, handle, error));
        });
  }

  private void onReply(OpenDirectory directory, OpenDirectory.Lock lock, Handle handle, int errno) {
    directory.isLocking = false;
    directory.homeHandle = handle;
    directory.homeLock = lock;
    locked.add(directory);
    // No other program can lock a directory that has been removed.
    if ((errno == 0 || errno == Errno.ESTALE) && !directory.openers.isEmpty()) {
      directory.contendedSinceMillis = 0;
      wakeWaiters();
      return;
    }
    unlock(directory);
    if (directory.contendedSinceMillis == 0) {
      directory.contendedSinceMillis = Mount.now();
    } else if (Mount.now() - directory.contendedSinceMillis > WAIT_MILLIS_MAX) {
      directory.attempt.markConflict(
          directory.inode,
          "the directory's lock was not available for "
              + WAIT_MILLIS_MAX / 1000
              + " s; lock a file instead");
    }
  }

  private void unlock(OpenDirectory directory) {
    if (directory.homeHandle != null) {
      locks.onRelease(directory.homeHandle);
      handles.release(directory.homeHandle);
    }
    directory.homeHandle = null;
    directory.homeLock = OpenDirectory.Lock.NONE;
    locked.remove(directory);
  }

  boolean hasTimedWork() {
    return !locked.isEmpty() || !waiters.isEmpty();
  }

  /** Passes on the tasks' unlocks, and retries contended locks. */
  void tick() {
    for (OpenDirectory directory : List.copyOf(locked)) {
      if (directory.localLock(procfs, 0) == OpenDirectory.Lock.NONE) {
        unlock(directory);
      }
    }
    wakeWaiters();
  }

  private void wakeWaiters() {
    List<Runnable> callbacks = waiters;
    waiters = new ArrayList<>();
    callbacks.forEach(Runnable::run);
  }
}
