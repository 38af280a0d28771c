package dev.mosey.node.files.mount;

import dev.mosey.linux.Errno;
import dev.mosey.linux.Libc;
import dev.mosey.node.files.wire.AttemptKey;
import dev.mosey.node.files.wire.FileNames;
import dev.mosey.node.files.wire.Op;
import dev.mosey.node.files.wire.Outcome;
import dev.mosey.policy.files.Need;
import dev.mosey.policy.files.ReadWaits;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;

/** One attempt of a task that uses the mount. */
final class Attempt {
  /** Identifies the attempt in requests to the home. */
  final long number;

  final AttemptKey key;
  final UncommittedChanges uncommitted = new UncommittedChanges();
  final Map<Inode, OpenDirectory> openDirectories = new LinkedHashMap<>();
  final Set<Handle> openFiles = new LinkedHashSet<>();

  final StableCache.Trust trust = new StableCache.Trust();
  final ReadWaits readWaits = new ReadWaits();
  final long startMillis = Mount.now();
  Outcome outcome = Outcome.DELIVERED;

  /** Explains an outcome other than {@code DELIVERED}. */
  String reason = "";

  /** The last hidden path that the attempt looked up, or "". */
  String hiddenPath = "";

  /** The paths that {@link OmittedPaths} has reported. */
  final Set<String> omittedPaths = new LinkedHashSet<>();

  /** The needs that {@link MissingFiles} has cleared for this attempt only. */
  final Set<Need> clearedNeeds = new HashSet<>();

  /** The paths that the attempt goes without, with everything below them. */
  final Set<String> skippedPaths = new HashSet<>();

  boolean isAttached;

  /** False with a home of version 0.2.0, which lacks MERGE and the later requests. */
  boolean hasCurrentServer;

  /** The {@link InodeTable#settledGeneration} when the attempt started. */
  long startGeneration;

  /** Null unless its locks are being handed over. */
  LockHandover.State handover;

  /** True once a change or lock request has been sent to the home for this attempt. */
  boolean hasChanges;

  long bytesInFlight;
  long transferredBytes;
  long waitedMillis;
  long waits;

  Attempt(long number, AttemptKey key) {
    this.number = number;
    this.key = key;
  }

  /** Returns whether the attempt must not continue. */
  boolean isLost() {
    return outcome == Outcome.LOST || outcome == Outcome.CONFLICT;
  }

  /** From now on the attempt's changes are held back until its daemon has killed it. */
  void markLost(String lossReason) {
    if (!isLost()) {
      outcome = Outcome.LOST;
      reason = lossReason;
    }
  }

  /** Like {@link #markLost}, but the task is not restarted. */
  void markConflict(Inode file, String explanation) {
    if (!isLost()) {
      outcome = Outcome.CONFLICT;
      reason = FileNames.displayName(file.path()) + ": " + explanation;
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
