package dev.mosey.node.files.mount;

import dev.mosey.node.files.wire.Attributes;
import dev.mosey.node.files.wire.Target;
import dev.mosey.policy.files.CommitSchedule;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;

/**
 * The changes of one attempt that may not be on the home's disk yet. Changes and commits are
 * ordered by {@link HomeLink.Call#sequence}.
 */
final class UncommittedChanges {
  /** A write that the home has executed, with the file's attributes before and after it. */
  record Write(
      long sequence,
      Handle handle,
      String path,
      long offset,
      boolean isAppend,
      ByteBuffer data,
      Attributes before,
      Attributes after) {
    private static final int OVERHEAD_BYTES = 512;

    boolean extendsFile() {
      return isAppend || offset == before.size();
    }

    @SuppressWarnings("ByteBufferBackingArray") // The data keeps its whole frame alive.
    long heapBytes() {
      return (long) data.array().length + path.length() + OVERHEAD_BYTES;
    }

    /** The cache may have evicted the file's name since the write. */
    Target target() {
      String currentPath = handle.inode.path();
      return new Target(0, currentPath.isEmpty() ? path : currentPath, after.id());
    }
  }

  /** Run after the next commit that starts. */
  final List<Runnable> waiters = new ArrayList<>();

  private final CommitSchedule schedule = new CommitSchedule();
  private final List<Write> writes = new ArrayList<>();
  private long heapBytes;
  private long bytesSinceCommit;
  private long lastChange;
  private long lastUnrecoverable;
  private long lastCommitted;

  /** The start of the last commit, or the time of the first change after a complete one. */
  private long sinceMillis;

  private boolean isCommitting;
  private boolean hasForeignChanges;

  boolean isEmpty() {
    return lastChange <= lastCommitted;
  }

  /** Returns whether {@link #writes} holds everything that a crash of the home could lose. */
  boolean isRecoverable() {
    return lastUnrecoverable <= lastCommitted;
  }

  List<Write> writes() {
    return writes;
  }

  long heapBytes() {
    return heapBytes;
  }

  void add(Write write) {
    onChange(write.sequence());
    writes.add(write);
    heapBytes += write.heapBytes();
    bytesSinceCommit += write.heapBytes();
  }

  /** Records a change that the mount cannot repeat. */
  void addUnrecoverable(long sequence) {
    onChange(sequence);
    lastUnrecoverable = Math.max(lastUnrecoverable, sequence);
  }

  /**
   * Records changes that the server does not attribute to this attempt, because they came through
   * another attempt's handle. No commit sent so far covers them.
   */
  void addForeign(long lastSequence) {
    addUnrecoverable(lastSequence + 1);
    hasForeignChanges = true;
  }

  boolean hasForeignChanges() {
    return hasForeignChanges;
  }

  private void onChange(long sequence) {
    if (isEmpty() && !isCommitting) {
      sinceMillis = Mount.now();
    }
    lastChange = Math.max(lastChange, sequence);
  }

  /** Frees the written data. A crash before the next commit then restarts the task. */
  void discardWrites() {
    lastUnrecoverable = lastChange;
    removeWrites(write -> true);
  }

  /** The task has synced a file itself. */
  void onSynced(Inode inode, long sequence) {
    removeWrites(write -> write.handle().inode == inode && write.sequence() <= sequence);
  }

  /** The home has synced all executed changes before it shut down. */
  void onSessionSaved() {
    lastUnrecoverable = 0;
    removeWrites(write -> true);
  }

  boolean isCommitDue() {
    if (isCommitting || (isEmpty() && waiters.isEmpty())) {
      return false;
    }
    long now = Mount.now();
    return !waiters.isEmpty()
        || schedule.isDue(!isRecoverable(), bytesSinceCommit, now - sinceMillis, now);
  }

  /** Returns whether the schedule is holding back a commit that should start soon. */
  boolean isThrottled() {
    return !isCommitting && !isRecoverable();
  }

  void onCommitStarted() {
    isCommitting = true;
    hasForeignChanges = false;
    bytesSinceCommit = 0;
    sinceMillis = Mount.now();
  }

  void onCommitted(long sequence) {
    isCommitting = false;
    schedule.onCommitted(sinceMillis, Mount.now());
    lastCommitted = sequence;
    removeWrites(write -> write.sequence() < sequence);
  }

  private void removeWrites(Predicate<Write> filter) {
    writes.removeIf(filter);
    heapBytes = 0;
    writes.forEach(write -> heapBytes += write.heapBytes());
  }
}
