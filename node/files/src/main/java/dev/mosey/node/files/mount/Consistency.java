package dev.mosey.node.files.mount;

import static dev.mosey.node.files.mount.Consistency.Step.AWAIT_FILES;
import static dev.mosey.node.files.mount.Consistency.Step.AWAIT_LISTINGS;
import static dev.mosey.node.files.mount.Consistency.Step.AWAIT_NAMES;
import static dev.mosey.node.files.mount.Consistency.Step.AWAIT_WRITES;
import static dev.mosey.node.files.mount.Consistency.Step.DROP_FILE;
import static dev.mosey.node.files.mount.Consistency.Step.DROP_MAPPINGS;
import static dev.mosey.node.files.mount.Consistency.Step.DROP_SHARED_FILE;
import static dev.mosey.node.files.mount.Consistency.Step.DROP_WRITABLE;
import static dev.mosey.node.files.mount.Consistency.Step.EXPIRE;
import static dev.mosey.node.files.mount.Consistency.Step.EXPIRE_STABLE;
import static dev.mosey.node.files.mount.Consistency.Step.FETCH_CHANGES;
import static dev.mosey.node.files.mount.Consistency.Step.GROW;
import static dev.mosey.node.files.mount.Consistency.Step.SHRINK;
import static dev.mosey.node.files.mount.Consistency.Step.SHRINK_FILE;

import dev.mosey.node.files.wire.Op;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Predicate;

/** Implements the package's consistency model. {@link Operation} is the table of all barriers. */
final class Consistency {

  /** Timestamps can hide another machine's write, so a file up to this size is always reread. */
  private static final long SMALL_FILE_BYTES = 1 << 20;

  /** A part of a barrier. Dropping a file's pages writes the dirty ones first. */
  enum Step {
    /** Asks the home for its unreported changes. */
    FETCH_CHANGES,
    /** Stops trusting the directories that the home does not watch. */
    EXPIRE,
    /** Stops trusting the task's stable trees until they have been verified. */
    EXPIRE_STABLE,
    DROP_FILE,
    /** Drops the file if it is open for reading, and another machine may have written it. */
    DROP_SHARED_FILE,
    /** Drops the task's files that may be mapped. Neither kernel reports a store to a mapping. */
    DROP_MAPPINGS,
    /** Drops all files that the task has open for writing. */
    DROP_WRITABLE,
    /** Waits until the home has executed the file's writes. */
    AWAIT_WRITES,
    /** Raises the kernel's size of the file. */
    GROW,
    /** Waits for the directories that are being listed again after lost events. */
    AWAIT_LISTINGS,
    /** Waits for the kernel to drop files. */
    AWAIT_FILES,
    /** Waits for the kernel to drop files and names. The request must hold no directory lock. */
    AWAIT_NAMES,
    /** Lowers the kernel's sizes of the task's open files. */
    SHRINK,
    /**
     * Lowers the kernel's size of the file if it is being read. A reply could do that too, but the
     * mount would not know when the kernel has finished zeroing the rest of the last page.
     */
    SHRINK_FILE
  }

  /**
   * The steps of each operation's release, which precedes its request to the home, and of its
   * acquire, which follows the reply. The requests to start, open, lock and sync fetch the home's
   * changes themselves.
   */
  @SuppressWarnings("ImmutableEnumChecker") // The lists are unmodifiable.
  enum Operation {
    START(List.of(), List.of(EXPIRE, EXPIRE_STABLE, AWAIT_LISTINGS, AWAIT_NAMES)),
    STEP_START(List.of(), List.of(FETCH_CHANGES, EXPIRE_STABLE, AWAIT_LISTINGS, AWAIT_NAMES)),
    /** The step's other nodes may have written. This must not wait for an absent home. */
    STEP_END(List.of(), List.of(EXPIRE_STABLE)),
    CHECKPOINT(List.of(DROP_WRITABLE, EXPIRE, AWAIT_LISTINGS, AWAIT_NAMES), List.of()),
    LOOKUP(List.of(), List.of(FETCH_CHANGES, AWAIT_LISTINGS)),
    STAT(List.of(), List.of(SHRINK_FILE, GROW)),
    OPEN(List.of(), List.of(GROW, AWAIT_LISTINGS, AWAIT_NAMES)),
    OPEN_DIRECTORY(List.of(), List.of(FETCH_CHANGES, AWAIT_LISTINGS, AWAIT_NAMES)),
    /** The kernel itself writes the dirty pages before a close or sync. */
    CLOSE(List.of(AWAIT_WRITES), List.of()),
    /** MPI-IO relies on {@code fsync} to show the writes of other machines. */
    SYNC(List.of(), List.of(DROP_SHARED_FILE, SHRINK)),
    /** An unlock, a downgrade and a close all release a lock. */
    LOCK(
        List.of(DROP_MAPPINGS),
        List.of(
            EXPIRE,
            EXPIRE_STABLE,
            DROP_FILE,
            DROP_MAPPINGS,
            GROW,
            AWAIT_LISTINGS,
            AWAIT_NAMES,
            SHRINK)),
    /** SQLite's locks protect only their database, which it never writes through a mapping. */
    SQLITE_LOCK(List.of(), List.of(EXPIRE, DROP_FILE, GROW, AWAIT_LISTINGS, AWAIT_NAMES, SHRINK)),
    /** The same, if no other machine can have written the file unnoticed. */
    CACHED_SQLITE_LOCK(List.of(), List.of(EXPIRE, GROW, AWAIT_LISTINGS, AWAIT_NAMES, SHRINK)),
    /** Creating a name exclusively acquires, removing one releases, and a rename does both. */
    NAME(
        List.of(DROP_MAPPINGS),
        List.of(FETCH_CHANGES, EXPIRE_STABLE, DROP_MAPPINGS, AWAIT_FILES, SHRINK)),
    /** A directory's names can be dropped only after {@code chmod} has returned. */
    DENY_SEARCH(List.of(), List.of(AWAIT_FILES));

    private final List<Step> release;
    private final List<Step> acquire;

    Operation(List<Step> release, List<Step> acquire) {
      this.release = release;
      this.acquire = acquire;
    }
  }

  /** The request is null in a release, and the file is null if no step needs it. */
  private record Barrier(
      List<Step> steps, FuseRequest request, Attempt attempt, Inode file, Runnable callback) {}

  private final InodeTable inodes;
  private final Listings listings;
  private final HomeLink home;
  private final Writes writes;
  private final KernelCache kernel;
  private final Predicate<Inode> protectsItself;

  /** The predicate selects the files whose own locks exclude all other writers. */
  Consistency(
      InodeTable inodes,
      Listings listings,
      HomeLink home,
      Writes writes,
      KernelCache kernel,
      Predicate<Inode> protectsItself) {
    this.inodes = inodes;
    this.listings = listings;
    this.home = home;
    this.writes = writes;
    this.kernel = kernel;
    this.protectsItself = protectsItself;
  }

  /** Runs the callback once the attempt's changes precede any further request to the home. */
  void release(Operation operation, Attempt attempt, Inode file, Runnable callback) {
    run(new Barrier(operation.release, /* request= */ null, attempt, file, callback), 0);
  }

  /** Runs the callback once the request's task would see the changes released so far. */
  void acquire(Operation operation, FuseRequest request, Inode file, Runnable callback) {
    run(new Barrier(operation.acquire, request, request.attempt, file, callback), 0);
  }

  private void run(Barrier barrier, int index) {
    if (index == barrier.steps().size()) {
      barrier.callback().run();
      return;
    }
    Inode file = barrier.file();
    Runnable next = () -> run(barrier, index + 1);
    switch (barrier.steps().get(index)) {
      case FETCH_CHANGES -> fetchChanges(barrier.request(), next);
      case EXPIRE -> {
        listings.expireUnwatched();
        next.run();
      }
      case EXPIRE_STABLE -> {
        barrier.attempt().trust.expire();
        next.run();
      }
      case DROP_FILE -> drop(List.of(file), inodes::invalidateContent, next);
      case DROP_SHARED_FILE ->
          drop(mayBeShared(file) ? List.of(file) : List.of(), inodes::invalidateContent, next);
      case DROP_MAPPINGS -> drop(mappedFiles(barrier.attempt(), file), inodes::dropPages, next);
      case DROP_WRITABLE ->
          drop(openFiles(barrier.attempt(), Handle::isWritable), inodes::invalidateContent, next);
      case AWAIT_WRITES -> writes.afterWrites(file, next);
      case GROW -> kernel.publishGrowth(file, next);
      case AWAIT_LISTINGS -> listings.afterRefreshes(next);
      case AWAIT_FILES -> kernel.afterFiles(next);
      case AWAIT_NAMES -> kernel.afterFilesAndNames(next);
      case SHRINK ->
          kernel.publishTruncations(
              barrier.request(), List.copyOf(barrier.attempt().openFiles), next);
      case SHRINK_FILE -> kernel.publishTruncations(barrier.request(), anyReader(file), next);
    }
  }

  private void fetchChanges(FuseRequest request, Runnable next) {
    if (request.skipsFetch) {
      next.run();
      return;
    }
    home.send(
        home.begin(Op.BARRIER),
        (errno, reply) -> {
          request.fetchError = errno;
          home.readRemovals(reply);
          next.run();
        });
  }

  private void drop(List<Inode> files, Consumer<Inode> invalidation, Runnable next) {
    files.forEach(invalidation);
    if (files.isEmpty()) {
      next.run();
    } else {
      kernel.afterFiles(next);
    }
  }

  private List<Inode> mappedFiles(Attempt attempt, Inode lockedFile) {
    return openFiles(
        attempt,
        handle ->
            handle.canWriteThroughMapping()
                && (handle.inode == lockedFile
                    || (handle.inode.attributes.links() > 0
                        && !protectsItself.test(handle.inode))));
  }

  private static List<Inode> openFiles(Attempt attempt, Predicate<Handle> filter) {
    return attempt.openFiles.stream()
        .filter(filter)
        .map(handle -> handle.inode)
        .distinct()
        .toList();
  }

  /** An empty file has no last page. */
  private static List<Handle> anyReader(Inode file) {
    return file.attributes.size() == 0 || file.largestSize <= file.attributes.size()
        ? List.of()
        : file.openHandles().stream().filter(Handle::isReadable).limit(1).toList();
  }

  private static boolean mayBeShared(Inode file) {
    boolean isSmall = file.attributes.size() <= SMALL_FILE_BYTES;
    return file.openHandles().stream()
        .anyMatch(handle -> handle.isReadable() && (isSmall || handle.hasSeenOtherWriter));
  }
}
