package dev.mosey.node.files.mount;

import dev.mosey.linux.Errno;
import dev.mosey.node.files.mount.Consistency.Operation;
import dev.mosey.node.files.wire.AttemptKey;
import dev.mosey.node.files.wire.Attributes;
import dev.mosey.node.files.wire.FileNames;
import dev.mosey.node.files.wire.Op;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Collection;
import java.util.List;

/**
 * Starts, checkpoints and finishes attempts on the mount, with the consistency barrier that each
 * step needs.
 */
final class AttemptLifecycle {
  private final FuseDevice device;
  private final InodeTable inodes;
  private final Listings listings;
  private final HomeLink home;
  private final Handles handles;
  private final Locks locks;
  private final LockHandover handover;
  private final Attempts attempts;
  private final List<Inode> exports;
  private final Consistency consistency;

  AttemptLifecycle(
      FuseDevice device,
      InodeTable inodes,
      Listings listings,
      HomeLink home,
      Handles handles,
      Locks locks,
      Attempts attempts,
      List<Inode> exports,
      Consistency consistency) {
    this.consistency = consistency;
    this.device = device;
    this.inodes = inodes;
    this.listings = listings;
    this.home = home;
    this.handles = handles;
    this.locks = locks;
    this.handover = new LockHandover(device, home, handles, locks);
    this.attempts = attempts;
    this.exports = exports;
    attempts.onDiscovery(this::attachWithoutWaiting);
  }

  /**
   * Executes a command that a task's helper program has sent with an ioctl. The reply is empty on
   * success, and otherwise an error message for the user.
   */
  void executeCommand(FuseRequest request, String line) {
    String[] arguments = line.split(" ", 2);
    request.attempt =
        switch (arguments[0]) {
          case "enter" -> attempts.enter(AttemptKey.parse(arguments[1]), request.pid);
          case "batch" -> attempts.beginBatch(request.pid, arguments[1].equals("1"));
          case "promote" -> attempts.promote(request.pid);
          default -> attempts.of(request.pid);
        };
    if (request.attempt == null) {
      throw new Errno(Errno.ESTALE);
    }
    switch (arguments[0]) {
      case "promote" -> reply(request, "");
      case "enter", "refresh", "batch" ->
          attach(request.attempt, /* hasUnknownChanges= */ false, () -> start(request));
      case "stable" -> {
        request.attempt.trust.trees.declare(arguments[1]);
        reply(request, "");
      }
      case "packages" -> {
        request.attempt.trust.trees.includePackages(arguments[1]);
        reply(request, "");
      }
      case "step-start" -> onStep(request, Operation.STEP_START);
      case "step-end" -> onStep(request, Operation.STEP_END);
      case "checkpoint" -> checkpoint(request, request.attempt, /* carriesLocks= */ false);
      case "migrate" -> checkpoint(request, request.attempt, /* carriesLocks= */ true);
      case "parked" -> reply(request, handover.checkParked(request.attempt));
      case "adopt" -> {
        request.attempt.handover = new LockHandover.State(/* isAdopting= */ true);
        reply(request, "");
      }
      case "adopted", "stay" -> handover.complete(request.attempt, text -> reply(request, text));
      case "mark" -> mark(request, arguments[1]);
      default -> throw new Errno(Errno.EINVAL);
    }
  }

  /** Without stable trees, each open acquires anyway. */
  private void onStep(FuseRequest request, Operation operation) {
    if (request.attempt.trust.trees.isEmpty()) {
      reply(request, "");
    } else {
      consistency.acquire(operation, request, /* file= */ null, () -> reply(request, ""));
    }
  }

  /** Handles a GETLK, SETLK or SETLKW request. */
  void lock(FuseRequest request, ByteBuffer in) {
    if (LockHandover.isOwnerProbe(request, in)) {
      handover.onOwnerProbe(request, in);
    } else {
      locks.handle(request, in);
    }
  }

  private void reply(FuseRequest request, String text) {
    byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
    int length = Math.min(bytes.length, RequestDispatcher.COMMAND_BYTES - 1);
    device.begin().putLong(0).putLong(0).put(bytes, 0, length).put((byte) 0);
    device.send(request);
  }

  /** Afterwards the attempt sees everything that was written on the home before. */
  private void start(FuseRequest request) {
    consistency.acquire(
        Operation.START,
        request,
        /* file= */ null,
        () -> {
          request.attempt.startGeneration = inodes.settledGeneration();
          reply(request, request.attempt.isLost() ? request.attempt.reason : "");
        });
  }

  /** The home executes requests in order, so those of the attempt can follow at once. */
  private void attachWithoutWaiting(Attempt attempt) {
    attempt.isAttached = true;
    attach(attempt, /* hasUnknownChanges= */ false, () -> {});
  }

  private void attach(Attempt attempt, boolean hasUnknownChanges, Runnable callback) {
    HomeLink.Call call = home.begin(Op.ATTACH, attempt);
    call.frame.put(attempt.key.toString()).put(hasUnknownChanges);
    home.send(
        call,
        (errno, reply) -> {
          attempt.isAttached = errno == 0;
          for (int i = 0; errno == 0 && i < exports.size(); i++) {
            updateExport(exports.get(i), Attributes.read(reply));
          }
          attempt.hasCurrentServer = reply.hasMore() && reply.readBoolean();
          home.readRemovals(reply);
          callback.run();
        });
  }

  /** An exported directory may have been replaced, or covered by a mount. */
  private void updateExport(Inode root, Attributes attributes) {
    if (attributes == null || !attributes.isDirectory()) {
      inodes.discardListing(root);
      return;
    }
    if (!root.attributes.id().equals(attributes.id())) {
      inodes.discardListing(root);
    }
    inodes.update(root, attributes);
  }

  /** The task is stopped. Its dirty pages are in no image, so they must reach the home now. */
  private void checkpoint(FuseRequest request, Attempt attempt, boolean carriesLocks) {
    attempt.handover = carriesLocks ? new LockHandover.State(/* isAdopting= */ false) : null;
    List<Locks.Owner> heldLocks = locks.ownersOf(attempt);
    if (!heldLocks.isEmpty() && !carriesLocks) {
      reply(
          request,
          "the job holds a lock on "
              + FileNames.displayName(heldLocks.getFirst().inode.path())
              + ", which survives only a migration between nodes that mount the job's files from"
              + " the home node");
      return;
    }
    consistency.release(
        Operation.CHECKPOINT,
        attempt,
        /* file= */ null,
        () ->
            home.send(
                home.begin(Op.BARRIER, attempt),
                (errno, reply) -> afterCommit(attempt, () -> reply(request, attempt.reason))));
  }

  /** No mount restores the writes of an attempt that has finished or migrated. */
  private void afterCommit(Attempt attempt, Runnable callback) {
    if (isSettled(attempt)) {
      callback.run();
    } else {
      attempt.uncommitted.waiters.add(callback);
    }
  }

  private boolean isSettled(Attempt attempt) {
    return attempt.uncommitted.isEmpty() && home.unansweredCalls(attempt).isEmpty();
  }

  /** Lets the home roll the attempt's later changes back to this moment. */
  private void mark(FuseRequest request, String mark) {
    HomeLink.Call call = home.begin(Op.MARK, request.attempt);
    call.frame.put(mark);
    home.send(
        call,
        (errno, reply) ->
            reply(
                request,
                errno == 0 ? "" : "the home node cannot write the undo log for the job's files"));
  }

  /**
   * Runs the callback once the attempt's changes are on the home's disk and its files and locks are
   * released.
   */
  void finish(Attempt attempt, Runnable callback) {
    boolean wasAttached = attempt.isAttached;
    if (!wasAttached || !attempt.hasChanges || attempt.isLost() || canFinishWithoutHome(attempt)) {
      callback.run();
      return;
    }
    if (!isSettled(attempt) && !mayHoldFilesOrLocks(attempt)) {
      // The commit follows the releases. The home detaches the attempt when its grant is revoked.
      afterCommit(attempt, callback);
      return;
    }
    afterCommit(attempt, () -> detach(attempt, callback));
  }

  private boolean mayHoldFilesOrLocks(Attempt attempt) {
    return !attempt.openDirectories.isEmpty()
        || !locks.ownersOf(attempt).isEmpty()
        || handles.all().stream().anyMatch(handle -> handle.attempt == attempt)
        || home.unansweredCalls(attempt).stream().anyMatch(call -> call.op != Op.COMMIT);
  }

  private void detach(Attempt attempt, Runnable callback) {
    home.send(
        home.begin(Op.DETACH, attempt),
        (errno, reply) -> {
          attempt.isAttached = false;
          callback.run();
        });
  }

  /** A task need not wait for an absent home if its changes would survive even a crash there. */
  private boolean canFinishWithoutHome(Attempt attempt) {
    return home.isUnreachable() && locks.ownersOf(attempt).isEmpty() && isSettled(attempt);
  }

  /** Unregisters an attempt and fails its pending requests. */
  void release(Attempt attempt) {
    attempt.markLost("the attempt has ended");
    attempts.remove(attempt);
    for (FuseRequest request : List.copyOf(device.blockedRequests().values())) {
      if (request.attempt == attempt) {
        device.reply(request, Errno.EIO);
      }
    }
  }

  /**
   * Resumes in a new server session. Attempts that may have lost writes or locks are marked as
   * lost.
   */
  void recover(Collection<HomeLink.Call> unanswered, HomeLink.SessionEnd end) {
    SessionRecovery recovery = new SessionRecovery(home, locks, unanswered, end);
    inodes.onSessionLost();
    attempts.all().forEach(recovery::loseIfUnrecoverable);
    List<Attempt> survivors = attempts.all().stream().filter(attempt -> !attempt.isLost()).toList();
    for (Attempt attempt : survivors) {
      attach(attempt, end == HomeLink.SessionEnd.SERVER_CRASHED, listings::expireUnwatched);
    }
    handles.reopenAll();
    survivors.forEach(recovery::verify);
    recovery.restoreWrites();
    inodes.listedDirectories().forEach(listings::refresh);
  }
}
