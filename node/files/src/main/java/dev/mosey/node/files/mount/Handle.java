package dev.mosey.node.files.mount;

/** One open file description of a task. */
final class Handle {

  final long number;
  final Inode inode;
  final int flags;

  /** The attempt that opened the file for writing; null for a read-only handle. */
  final Attempt attempt;

  /** The error of a rejected write, which every later write and close reports. */
  int error;

  /** True if the file could not be opened again in a new session of the server. */
  boolean isStale;

  /** The attempt that last read through this handle, or null. */
  Attempt reader;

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

  boolean isWritable() {
    return attempt != null;
  }

  /** Restarts an attempt that uses a stale handle, because the program may ignore the error. */
  void loseIfStale(Attempt user) {
    if (isStale && user != null) {
      user.markLost(
          "the home node's file server was restarted, and a file that the task has open was deleted"
              + " or replaced");
    }
  }
}
