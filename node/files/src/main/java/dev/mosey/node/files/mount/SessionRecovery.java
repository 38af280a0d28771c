package dev.mosey.node.files.mount;

import dev.mosey.node.files.mount.UncommittedChanges.Write;
import dev.mosey.node.files.wire.Attributes;
import dev.mosey.node.files.wire.FileNames;
import dev.mosey.node.files.wire.Frame;
import dev.mosey.node.files.wire.Op;
import dev.mosey.policy.files.AppendRecovery;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/**
 * Continues the attempts after the file server has lost its session. All requests are sent at once,
 * before the repeated ones. If a check fails, the server fences the attempt's later requests.
 */
final class SessionRecovery {
  private static final String RESTARTED = "the home node's file server was restarted, so ";

  private final HomeLink home;
  private final Locks locks;
  private final Collection<HomeLink.Call> unanswered;
  private final HomeLink.SessionEnd end;
  private final List<Restore> restores = new ArrayList<>();

  private record Restore(Op op, Write write) {}

  SessionRecovery(
      HomeLink home, Locks locks, Collection<HomeLink.Call> unanswered, HomeLink.SessionEnd end) {
    this.home = home;
    this.locks = locks;
    this.unanswered = unanswered;
    this.end = end;
  }

  /** Marks an attempt as lost if no check on the home could show that it may continue. */
  void loseIfUnrecoverable(Attempt attempt) {
    if (end == HomeLink.SessionEnd.SAVED) {
      attempt.uncommitted.onSessionSaved();
    }
    List<HomeLink.Call> calls = callsOf(attempt);
    if (!locks.ownersOf(attempt).stream().allMatch(Locks.Owner::isReclaimable)
        || calls.stream().anyMatch(call -> call.needsReleasedLock)) {
      attempt.markLost(RESTARTED + "the task's locks were released");
    } else if ((hasLostPageCache() && !attempt.uncommitted.isRecoverable())
        || calls.stream()
            .anyMatch(call -> call.op.isRecovery() || (call.isInDoubt() && call.check == null))) {
      attempt.markLost(RESTARTED + "the task's last writes may be lost");
    }
  }

  private boolean hasLostPageCache() {
    return end == HomeLink.SessionEnd.MACHINE_CRASHED;
  }

  private List<HomeLink.Call> callsOf(Attempt attempt) {
    return unanswered.stream().filter(call -> call.attempt == attempt).toList();
  }

  /** Checks an attempt's files and takes its locks again. Its files must have been reopened. */
  void verify(Attempt attempt) {
    for (HomeLink.Call call : callsOf(attempt)) {
      if (call.isInDoubt()) {
        send(call.check.op(), attempt, call.check.path().get(), call.check.fields());
      }
    }
    Map<Inode, List<Write>> writesByFile = new LinkedHashMap<>();
    if (hasLostPageCache()) {
      for (Write write : attempt.uncommitted.writes()) {
        writesByFile.computeIfAbsent(write.handle().inode, _ -> new ArrayList<>()).add(write);
      }
    }
    writesByFile.forEach((inode, writes) -> planRestores(attempt, inode, writes));
    if (!attempt.isLost()) {
      locks.reclaim(
          attempt, inode -> oldestVersion(inode, writesByFile.getOrDefault(inode, List.of())));
    }
  }

  private static Attributes oldestVersion(Inode inode, List<Write> writes) {
    return writes.isEmpty() || !isOnlyWriter(inode, writes)
        ? inode.attributes
        : writes.getFirst().before();
  }

  private void planRestores(Attempt attempt, Inode inode, List<Write> writes) {
    Write first = writes.getFirst();
    if (!isOnlyWriter(inode, writes) && !isSharedLog(inode, writes)) {
      attempt.markLost(reason(first.path()));
      return;
    }
    boolean onlyExtends = writes.stream().allMatch(Write::extendsFile);
    if (!onlyExtends) {
      send(
          Op.CHECK_VERSION,
          attempt,
          first.path(),
          frame ->
              Attributes.write(
                  Attributes.write(first.target().write(frame), first.before()), inode.attributes));
    }
    Op op = onlyExtends ? Op.RESTORE_END : Op.RESTORE_RANGE;
    writes.forEach(write -> restores.add(new Restore(op, write)));
  }

  private static boolean isOnlyWriter(Inode inode, List<Write> writes) {
    Attributes next = inode.attributes;
    for (Write write : writes.reversed()) {
      if (!write.after().isSameVersion(next)) {
        return false;
      }
      next = write.before();
    }
    return true;
  }

  /** Returns whether the attempt has only appended, and no program has truncated the file. */
  private static boolean isSharedLog(Inode inode, List<Write> writes) {
    long size = 0;
    for (Write write : writes) {
      if (!write.isAppend() || write.offset() < size) {
        return false;
      }
      size = write.after().size();
    }
    return inode.attributes.size() >= size;
  }

  /** Repeats the writes of all verified attempts in their original order. */
  void restoreWrites() {
    restores.sort(Comparator.comparingLong(restore -> restore.write().sequence()));
    for (Restore restore : restores) {
      Write write = restore.write();
      Attempt attempt = write.handle().attempt;
      send(
          restore.op(),
          attempt,
          write.path(),
          frame ->
              write
                  .target()
                  .write(frame)
                  .put(write.offset())
                  .put(write.isAppend())
                  .put(
                      AppendRecovery.crashedBeforeNanos(
                          write.after().changedNanos(), home.bootNanos()))
                  .putRest(write.data(), 0, write.data().limit()));
      // The recorded offsets and versions do not describe the restored file.
      attempt.uncommitted.addUnrecoverable(home.lastSequence());
    }
  }

  private void send(Op op, Attempt attempt, String path, Consumer<Frame> fields) {
    if (attempt.isLost()) {
      return;
    }
    HomeLink.Call call = home.begin(op, attempt);
    fields.accept(call.frame);
    home.send(
        call,
        (errno, reply) -> {
          if (errno != 0) {
            attempt.markLost(reason(path));
          }
        });
  }

  private static String reason(String path) {
    return RESTARTED + "the task's last changes to " + FileNames.displayName(path) + " may be lost";
  }
}
