package dev.mosey.node.files.mount;

import static dev.mosey.policy.files.SharedMemoryFiles.SQLITE_PENDING;
import static dev.mosey.policy.files.SharedMemoryFiles.SQLITE_SHARED;

import dev.mosey.linux.Flags;
import dev.mosey.node.files.wire.Frame;
import dev.mosey.node.files.wire.Op;
import dev.mosey.policy.files.ByteRanges;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Saves two of the three round trips with which SQLite starts to read. The home holds one shared
 * range beyond those of the owner, until the owner's next request or the next tick.
 */
final class SqliteSurplus {
  private final HomeLink home;
  private final Map<Locks.Owner, ByteRanges.Range> ranges = new HashMap<>();

  SqliteSurplus(HomeLink home) {
    this.home = home;
  }

  /** Adds the range that SQLite will lock next to an owner's first request. */
  static void request(LockRequest lock, Frame frame) {
    if (lock.is(Flags.F_RDLCK, SQLITE_PENDING) && lock.request().opcode == FuseRequest.SETLK) {
      put(frame, SQLITE_SHARED);
    }
  }

  void onGranted(Locks.Owner owner) {
    ranges.put(owner, SQLITE_SHARED);
  }

  /** Returns true if the request only moves a range between the owner and its surplus. */
  boolean exchange(Locks.Owner owner, LockRequest lock) {
    ByteRanges.Range range = ranges.get(owner);
    if (range != null && lock.is(Flags.F_RDLCK, range)) {
      forget(owner);
      owner.ranges.lock(range.first(), range.last(), /* isExclusive= */ false);
      return true;
    }
    if (!lock.is(Flags.F_UNLCK, Locks.WHOLE_FILE)) {
      release(owner);
    }
    if (lock.is(Flags.F_UNLCK, SQLITE_PENDING)
        && owner.ranges.all().equals(List.of(SQLITE_PENDING, SQLITE_SHARED))) {
      owner.ranges.unlock(lock.first(), lock.last());
      ranges.put(owner, SQLITE_PENDING);
      return true;
    }
    return false;
  }

  void release(Locks.Owner owner) {
    ByteRanges.Range range = ranges.remove(owner);
    if (range != null) {
      HomeLink.Call call = home.begin(Op.LOCK, owner.attempt);
      put(
          call.frame.put(owner.handle.number).put(owner.id).put(owner.kind).put(Flags.F_UNLCK),
          range);
      home.send(call, (errno, reply) -> {});
    }
  }

  void releaseAll() {
    List.copyOf(ranges.keySet()).forEach(this::release);
  }

  /** Called when the home drops all of an owner's locks. */
  void forget(Locks.Owner owner) {
    ranges.remove(owner);
  }

  boolean isEmpty() {
    return ranges.isEmpty();
  }

  private static void put(Frame frame, ByteRanges.Range range) {
    frame.put(range.first()).put(LockRequest.lengthOf(range.first(), range.last()));
  }
}
