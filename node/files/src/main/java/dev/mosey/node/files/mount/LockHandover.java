package dev.mosey.node.files.mount;

import dev.mosey.linux.Flags;
import dev.mosey.node.files.wire.FileNames;
import dev.mosey.node.files.wire.LockKind;
import dev.mosey.node.files.wire.Op;
import dev.mosey.policy.files.ByteRanges;
import java.nio.ByteBuffer;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;

/**
 * Hands a migrating task's locks to its home, and takes them over on the next host. {@code
 * node/keeper/live/locks.c} has each possible owner identify itself with a lock test.
 */
final class LockHandover {
  private static final long FIRST_LABEL = 1L << 62;

  /** A handover that is under way. */
  static final class State {
    final boolean isAdopting;
    final Set<Locks.Owner> owners = new HashSet<>();

    State(boolean isAdopting) {
      this.isAdopting = isAdopting;
    }
  }

  private final FuseDevice device;
  private final HomeLink home;
  private final Handles handles;
  private final Locks locks;

  LockHandover(FuseDevice device, HomeLink home, Handles handles, Locks locks) {
    this.device = device;
    this.home = home;
    this.handles = handles;
    this.locks = locks;
  }

  /**
   * Returns whether a GETLK request is the special lock test by which an owner identifies itself.
   */
  static boolean isOwnerProbe(FuseRequest request, ByteBuffer in) {
    return request.opcode == FuseRequest.GETLK
        && request.attempt.handover != null
        && in.getLong(in.position() + 2 * Long.BYTES) >= FIRST_LABEL;
  }

  /**
   * Parks or adopts the locks of the owner that identifies itself. Reports a conflict if the
   * attempt has any lock on the file.
   */
  void onOwnerProbe(FuseRequest request, ByteBuffer in) {
    Handle handle = handles.get(in.getLong());
    long owner = in.getLong();
    long label = in.getLong();
    Attempt attempt = request.attempt;
    boolean isLocked =
        locks.ownersOf(attempt).stream().anyMatch(lockOwner -> lockOwner.inode == handle.inode);
    Runnable sendReply =
        () -> {
          device
              .begin()
              .putLong(0)
              .putLong(0)
              .putInt(isLocked ? Flags.F_WRLCK : Flags.F_UNLCK)
              .putInt(0);
          device.send(request);
        };
    if (!isLocked && !attempt.handover.isAdopting) {
      sendReply.run();
      return;
    }
    // The home executes requests in order, so the second reply completes both.

    transfer(attempt, handle, owner, LockKind.RANGE, label, () -> {});
    transfer(attempt, handle, owner, LockKind.WHOLE_FILE, label, sendReply);
  }

  /** A failure shows when the handover is completed, because the owner is missing then. */
  private void transfer(
      Attempt attempt, Handle handle, long id, LockKind kind, long label, Runnable callback) {
    State state = attempt.handover;
    Locks.Owner existingOwner = locks.find(handle.inode, kind, id);
    locks.releaseSurplus(existingOwner);
    boolean needsTransfer =
        state.isAdopting
            ? existingOwner == null
            : existingOwner != null && !state.owners.contains(existingOwner);
    HomeLink.Call call =
        home.begin(
            needsTransfer ? state.isAdopting ? Op.ADOPT_LOCK : Op.PARK_LOCK : Op.BARRIER, attempt);
    call.frame.put(handle.number).put(id).put(kind).put(label + " " + kind);
    for (ByteRanges.Range range :
        existingOwner == null ? List.<ByteRanges.Range>of() : existingOwner.ranges.all()) {
      call.frame.put(range.first()).put(range.last()).put(range.isExclusive());
    }
    home.send(
        call,
        (errno, reply) -> {
          if (needsTransfer && errno == 0 && (existingOwner != null || reply.hasMore())) {
            Locks.Owner owner =
                existingOwner != null ? existingOwner : locks.add(handle, kind, id, attempt);
            while (reply.hasMore()) {
              owner.ranges.lock(reply.readLong(), reply.readLong(), reply.readBoolean());
            }
            state.owners.add(owner);
          }
          callback.run();
        });
  }

  /** Returns "" if the home now holds every lock of the attempt, and otherwise the reason. */
  String checkParked(Attempt attempt) {
    return locks.ownersOf(attempt).stream()
        .filter(owner -> attempt.handover == null || !attempt.handover.owners.contains(owner))
        .map(owner ->
            "cannot transfer the job's lock on " + FileNames.displayName(owner.inode.path()))
        .findFirst()
        .orElse("");
  }

  /** Tells the home to release the parked locks. The result is "" if all have been adopted. */
  void complete(Attempt attempt, Consumer<String> result) {
    int adoptedCount = attempt.handover == null ? 0 : attempt.handover.owners.size();
    attempt.handover = null;
    home.send(
        home.begin(Op.UNPARK_LOCKS, attempt),
        (errno, reply) ->
            result.accept(
                errno == 0 && adoptedCount > 0 && reply.readInt() == adoptedCount
                    ? ""
                    : "the file locks that the job held at its checkpoint have been released"));
  }
}
