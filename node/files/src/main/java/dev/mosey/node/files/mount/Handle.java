package dev.mosey.node.files.mount;

import dev.mosey.linux.Flags;

/** One open file description of a task. */
final class Handle {

  final long number;
  final Inode inode;
  final int flags;

  /** The attempt that opened the file for writing; null for a read-only handle. */
  final Attempt attempt;

  /** The attempt that opened the file; null for a handle that the kernel does not know. */
  Attempt opener;

  int openerThread;

  /** The error of a rejected write, which every later write and close reports. */
  int error;

  /** True if the file could not be opened late, or again in a new session of the server. */
  boolean isStale;

  /** False for a stable file that has been opened from the cache, until the home has opened it. */
  boolean isOpenOnHome = true;

  /** The attempt that last read through this handle, or null. */
  Attempt reader;

  /** The attempt that runs this file as a program, or null. */
  Attempt executor;

  /** Whether another machine has changed the file since it was opened. */
  boolean hasSeenOtherWriter;

  /** Whether the task has written under a directory lock that it took after opening the file. */
  boolean predatesDirectoryLock;

  boolean hasLocked;
  long nextReadOffset;
  long lastChunk;
  int sequentialChunks;

  Handle(long number, Inode inode, int flags, Attempt attempt) {
    this.number = number;
    this.inode = inode;
    this.flags = flags;
    this.attempt = attempt;
  }

  boolean isReadable() {
    return (flags & Flags.O_ACCMODE) != Flags.O_WRONLY && !isStale;
  }

  boolean isWritable() {
    return attempt != null;
  }

  boolean canWriteThroughMapping() {
    return (flags & Flags.O_ACCMODE) == Flags.O_RDWR;
  }

  /** Restarts an attempt that uses a stale handle, because the program may ignore the error. */
  void loseIfStale(Attempt user) {
    if (isStale && user != null && !isOpenOnHome) {
      user.markLost(
          "another machine deleted or replaced the stable file that the task was opening");
    } else if (isStale && user != null) {
      user.markLost(
          "the home node's file server was restarted, and a file that the task has open was deleted"
              + " or replaced");
    }
  }

  /** Called when the kernel has no descriptor or mapping of this handle left. */
  void onClosed() {
    if (opener != null) {
      opener.openFiles.remove(this);
    }
  }
}
