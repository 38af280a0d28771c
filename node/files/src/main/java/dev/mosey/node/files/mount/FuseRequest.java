package dev.mosey.node.files.mount;

import dev.mosey.node.files.wire.Op;

/** A request of the kernel. It is answered once; later answers are ignored. */
final class FuseRequest {
  static final int LOOKUP = 1;
  static final int FORGET = 2;
  static final int GETATTR = 3;
  static final int SETATTR = 4;
  static final int READLINK = 5;
  static final int SYMLINK = 6;
  static final int MKNOD = 8;
  static final int MKDIR = 9;
  static final int UNLINK = 10;
  static final int RMDIR = 11;
  static final int RENAME = 12;
  static final int LINK = 13;
  static final int OPEN = 14;
  static final int READ = 15;
  static final int WRITE = 16;
  static final int STATFS = 17;
  static final int RELEASE = 18;
  static final int FSYNC = 20;
  static final int SETXATTR = 21;
  static final int GETXATTR = 22;
  static final int LISTXATTR = 23;
  static final int REMOVEXATTR = 24;
  static final int FLUSH = 25;
  static final int INIT = 26;
  static final int OPENDIR = 27;
  static final int READDIR = 28;
  static final int RELEASEDIR = 29;
  static final int FSYNCDIR = 30;
  static final int GETLK = 31;
  static final int SETLK = 32;
  static final int SETLKW = 33;
  static final int ACCESS = 34;
  static final int CREATE = 35;
  static final int INTERRUPT = 36;
  static final int IOCTL = 39;
  static final int BATCH_FORGET = 42;
  static final int FALLOCATE = 43;
  static final int RENAME2 = 45;
  static final int TMPFILE = 51;
  static final int STATX = 52;

  final int opcode;
  final long unique;
  final long node;

  /** The calling thread. For writeback, this may be 0 or a kernel thread. */
  final int pid;

  /** Known only for requests that change something or have to wait. */
  Attempt attempt;

  long blockedSinceMillis;
  boolean isAnswered;

  /** Whether this writes pages of a mapping, which an error would discard. */
  boolean isWriteback;

  /**
   * Whether the kernel is repeating the system call, and would pass a second ESTALE to the task.
   */
  boolean isRetry;

  /** Whether the caller received a signal. The request still needs an answer. */
  boolean isInterrupted;

  /** Whether the request has met a conflicting lock, so its wait is not blamed on the home. */
  boolean isWaitingForLock;

  /** Whether this request's acquire need not ask the home for unreported changes. */
  boolean skipsFetch;

  /** The error with which the home has answered that question, or 0. */
  int fetchError;

  /** The home's count of removals on which the lookup before this CREATE has relied. */
  long assumedRemovals = Op.UNKNOWN_REMOVALS;

  /** Whether the thread's previous request has found a name that its retry had missed. */
  boolean followsSecondLookup;

  FuseRequest(int opcode, long unique, long node, int pid) {
    this.opcode = opcode;
    this.unique = unique;
    this.node = node;
    this.pid = pid;
  }

  /** Returns whether the request is part of a system call that names a file. */
  boolean usesPath() {
    return switch (opcode) {
      case LOOKUP,
          OPEN,
          OPENDIR,
          CREATE,
          MKNOD,
          MKDIR,
          SYMLINK,
          LINK,
          UNLINK,
          RMDIR,
          RENAME,
          RENAME2 ->
          true;
      default -> false;
    };
  }
}
