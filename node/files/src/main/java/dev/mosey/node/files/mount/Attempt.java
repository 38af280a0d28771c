package dev.mosey.node.files.mount;

import dev.mosey.node.files.linux.Errno;
import dev.mosey.node.files.linux.Libc;
import dev.mosey.node.files.wire.AttemptKey;
import dev.mosey.node.files.wire.FileNames;
import dev.mosey.node.files.wire.Op;
import dev.mosey.node.files.wire.Outcome;

/** One attempt of a task that uses the mount. */
final class Attempt {
  /** Identifies the attempt in requests to the home. */
  final long number;

  final AttemptKey key;
  final UncommittedChanges uncommitted = new UncommittedChanges();
  Outcome outcome = Outcome.DELIVERED;

  /** Explains an outcome other than {@code DELIVERED}. */
  String reason = "";

  /** The last hidden path that the attempt looked up, or "". */
  String hiddenPath = "";

  boolean isAttached;

  /** The {@link InodeTable#settledGeneration} when the attempt started. */
  long startGeneration;

  /** Null unless its locks are being handed over. */
  LockHandover.State handover;

  /** True once a change or lock request has been sent to the home for this attempt. */
  boolean hasChanges;

  long transferredBytes;
  long waitedMillis;

  Attempt(long number, AttemptKey key) {
    this.number = number;
    this.key = key;
  }

  boolean isLost() {
    return outcome == Outcome.LOST;
  }

  /** From now on the attempt's changes are held back until its daemon has killed it. */
  void markLost(String lossReason) {
    if (!isLost()) {
      outcome = Outcome.LOST;
      reason = lossReason;
    }
  }

  void failWrite(String path, int errno) {
    if (outcome == Outcome.DELIVERED) {
      outcome = Outcome.WRITE_FAILED;
      reason =
          FileNames.displayName(path)
              + ": "
              + Libc.describe(errno == Op.FENCED ? Errno.ESTALE : errno);
    }
  }
}
