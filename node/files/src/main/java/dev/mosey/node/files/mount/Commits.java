package dev.mosey.node.files.mount;

import dev.mosey.node.files.wire.Op;
import java.util.List;

/** Has the home sync the attempts' changes, and bounds the data that the mount keeps until then. */
final class Commits {
  private static final long HEAP_BYTES_MAX = 64 << 20;

  private final HomeLink home;
  private final Attempts attempts;
  private boolean isThrottled;

  Commits(HomeLink home, Attempts attempts) {
    this.home = home;
    this.attempts = attempts;
  }

  /** Returns whether {@link #maintain} should be called again soon. */
  boolean isThrottled() {
    return isThrottled;
  }

  /** Starts the commits that are due. Called in each iteration of the main loop. */
  void maintain() {
    long heapBytes = 0;
    UncommittedChanges largest = null;
    isThrottled = false;
    for (Attempt attempt : attempts.all()) {
      UncommittedChanges changes = attempt.uncommitted;
      if (changes.isCommitDue()) {
        commit(attempt);
      }
      isThrottled |= changes.isThrottled();
      heapBytes += changes.heapBytes();
      if (largest == null || changes.heapBytes() > largest.heapBytes()) {
        largest = changes;
      }
    }
    if (heapBytes > HEAP_BYTES_MAX) {
      largest.discardWrites();
    }
  }

  private void commit(Attempt attempt) {
    UncommittedChanges changes = attempt.uncommitted;
    List<Runnable> waiters = List.copyOf(changes.waiters);
    changes.waiters.clear();
    HomeLink.Call call = home.begin(Op.COMMIT, attempt);
    call.frame.put(changes.hasForeignChanges());
    changes.onCommitStarted();
    home.send(
        call,
        (errno, reply) -> {
          if (errno == 0 && reply.hasMore()) {
            attempt.failWrite(reply.readString(), reply.readInt());
          }
          changes.onCommitted(call.sequence);
          waiters.forEach(Runnable::run);
        });
  }
}
