package dev.mosey.node.files.mount;

import dev.mosey.node.files.wire.Frame;
import dev.mosey.node.files.wire.Op;
import java.util.List;
import java.util.function.Predicate;

/**
 * Keeps a task's open files coherent around anything that can serve as a lock on them: a lock on
 * another file, or a name that only one program can create.
 */
final class LockBarriers {
  private final InodeTable inodes;
  private final HomeLink home;
  private final Notifier notifier;
  private final Truncations truncations;
  private final Predicate<Inode> protectsItself;

  /** The predicate selects the files whose own locks keep them coherent. */
  LockBarriers(
      InodeTable inodes,
      HomeLink home,
      Notifier notifier,
      Truncations truncations,
      Predicate<Inode> protectsItself) {
    this.inodes = inodes;
    this.home = home;
    this.notifier = notifier;
    this.truncations = truncations;
    this.protectsItself = protectsItself;
  }

  /**
   * Starts to write and drop the pages of the files that a task may have mapped, and returns
   * whether there are any. Neither kernel reports a store to a mapping.
   */
  boolean syncMappings(Attempt attempt) {
    List<Inode> files =
        attempt.openFiles.stream()
            .filter(Handle::canWriteThroughMapping)
            .map(handle -> handle.inode)
            .filter(file -> file.attributes.links() > 0 && !protectsItself.test(file))
            .distinct()
            .toList();
    files.forEach(inodes::dropPages);
    return !files.isEmpty();
  }

  /** Runs a change that may admit a lock's next holder, after the task's mapped pages are sent. */
  void beforeRelease(FuseRequest request, Runnable change) {
    if (syncMappings(request.attempt)) {
      notifier.afterOpenFiles(change);
    } else {
      change.run();
    }
  }

  /** Runs the callback once the kernel has the sizes of the task's open files that have shrunk. */
  void publishTruncations(FuseRequest request, Runnable callback) {
    truncations.publish(request, List.copyOf(request.attempt.openFiles), callback);
  }

  /**
   * Runs the callback once files show everything that was written before it created a name. This
   * does not wait for names, because the request holds its directory's lock.
   *
   * @param reply the home's reply, positioned at the flag for other changes
   */
  void afterNewName(FuseRequest request, Frame reply, Runnable callback) {
    if (reply.hasMore() && !reply.readBoolean()) {
      refreshOpenFiles(request, callback);
    } else {
      home.send(home.begin(Op.BARRIER), (errno, unused) -> refreshOpenFiles(request, callback));
    }
  }

  private void refreshOpenFiles(FuseRequest request, Runnable callback) {
    syncMappings(request.attempt);
    notifier.afterOpenFiles(() -> publishTruncations(request, callback));
  }
}
