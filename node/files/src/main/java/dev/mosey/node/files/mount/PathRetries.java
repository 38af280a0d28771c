package dev.mosey.node.files.mount;

import dev.mosey.linux.Errno;
import dev.mosey.linux.Flags;
import dev.mosey.node.files.wire.Op;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;

/**
 * Makes the kernel repeat a path lookup that may have used outdated names. After {@code ESTALE},
 * Linux looks up every component again, but only once per system call. Requests do not show whether
 * they belong to such a retry, so this class follows each thread.
 */
final class PathRetries {
  /** A retry can end without a request, for example with a successful {@code stat}. */
  private static final long RETRY_MILLIS = 1_000;

  private static final long THREAD_LIFETIME_MILLIS = 60_000;
  private static final int SYS_FSTATAT = Flags.IS_ARM ? 79 : 262;
  private static final int SYS_STATX = Flags.IS_ARM ? 291 : 332;

  /**
   * The variants of open, stat, access, execve and chdir. Others, such as mkdir, do not retry a
   * failed lookup.
   */
  private static final Set<Integer> RETRIED_CALLS =
      Flags.IS_ARM
          ? Set.of(56, 437, 79, 291, 48, 439, 221, 49)
          : Set.of(2, 85, 257, 437, 4, 6, 262, 332, 21, 269, 439, 59, 80);

  /**
   * The variants of truncate, chmod, utime, readlink and the calls for extended attributes. Like
   * the {@link #RETRIED_CALLS}, they can send a request after their lookup.
   */
  private static final Set<Integer> FILE_CALLS =
      Flags.IS_ARM
          ? Set.of(45, 53, 88, 78, 5, 6, 8, 9, 11, 12, 14, 15)
          : Set.of(76, 90, 268, 280, 89, 267, 188, 189, 191, 192, 194, 195, 197, 198);

  private static final class ThreadState {
    /** No current lookup of the thread uses a name that was outdated in this generation. */
    long generation;

    long activeMillis;
    boolean isRetrying;
    FuseRequest lastRequest;

    /** The file or directory that the retry has reached. */
    long node;

    /** Keeps the file that the retry has found from vanishing before it is opened; or null. */
    Handle pin;

    /** The missing entry that ended the last retry. The kernel may ask for it a second time. */
    String missingEntry;

    long missGeneration;

    /** Whether the last request has found the {@link #missingEntry} after all. */
    boolean hasFoundMissing;

    /** Becomes the {@link FuseRequest#assumedRemovals} of the next request. */
    long assumedRemovals = Op.UNKNOWN_REMOVALS;

    /** The name whose change the kernel is repeating, or null. */
    String repeatedChange;
  }

  private final FuseDevice device;
  private final InodeTable inodes;
  private final Listings listings;
  private final Handles handles;
  private final Procfs procfs = new Procfs();
  private final Map<Integer, ThreadState> threads = new HashMap<>();

  PathRetries(FuseDevice device, InodeTable inodes, Listings listings, Handles handles) {
    this.device = device;
    this.inodes = inodes;
    this.listings = listings;
    this.handles = handles;
  }

  /** Sets {@link FuseRequest#isRetry} of a new request. */
  void classify(FuseRequest request) {
    ThreadState thread = threads.get(request.pid);
    if (thread == null) {
      return;
    }
    request.followsSecondLookup = thread.hasFoundMissing;
    thread.hasFoundMissing = false;
    if (request.usesPath()) {
      request.assumedRemovals = thread.assumedRemovals;
      thread.assumedRemovals = Op.UNKNOWN_REMOVALS;
    }
    if (!thread.isRetrying) {
      return;
    }
    thread.lastRequest = request;
    thread.activeMillis = Mount.now();
    switch (request.opcode) {
      case FuseRequest.LOOKUP, FuseRequest.GETATTR, FuseRequest.STATX, FuseRequest.READLINK ->
          request.isRetry = true;
      default -> {
        boolean opens = request.opcode == FuseRequest.OPEN || request.opcode == FuseRequest.OPENDIR;
        request.isRetry = !opens || request.node == thread.node;
        thread.isRetrying = false;
      }
    }
  }

  /** Returns whether the kernel would repeat the system call of this lookup after an ESTALE. */
  boolean canRetryCreation(FuseRequest lookup) {
    ThreadState thread = threads.get(lookup.pid);
    return lookup.attempt != null
        && !lookup.isRetry
        && (thread == null || (thread.missingEntry == null && thread.repeatedChange == null));
  }

  /** Records that a name is reported as missing without asking the home. */
  void onUncheckedMiss(FuseRequest lookup, long removals) {
    stateOf(lookup).assumedRemovals = removals;
  }

  void retryChange(FuseRequest request, String name) {
    stateOf(request).repeatedChange = name;
    retry(request);
  }

  void retry(FuseRequest request) {
    ThreadState thread = stateOf(request);
    thread.isRetrying = true;
    thread.node = request.node;
    listings.expireUnwatched();
    device.reply(request, Errno.ESTALE);
  }

  /** Returns whether the path to a file needs a retry. The home's changes must have arrived. */
  boolean isOutdated(FuseRequest request, Inode inode) {
    if (inodes.generation() == 0) {
      return false;
    }
    ThreadState thread = stateOf(request);
    long generation = thread.generation;
    thread.generation = inodes.settledGeneration();
    return !request.isRetry && inodes.isPathOutdated(inode, generation);
  }

  /** Handles a name that was not found, which ends a retry. Returns true if it starts one. */
  boolean retryIfOutdatedMiss(FuseRequest request, Inode directory, String name, int errno) {
    if (inodes.generation() == 0 && !request.isRetry && errno != Errno.ESTALE) {
      return false;
    }
    ThreadState thread = stateOf(request);
    boolean mayRetry = !request.isRetry && !repeatsMiss(thread, directory, name);
    thread.missingEntry = request.isRetry ? directory.number + "/" + name : null;
    thread.missGeneration = inodes.generation();
    thread.isRetrying = false;
    if ((inodes.isPathOutdated(directory, thread.generation) || errno == Errno.ESTALE)
        && mayRetry
        && RETRIED_CALLS.contains(procfs.systemCall(request.pid))) {
      retry(request);
    }
    // Any other miss may precede a change, whose check needs the old generation.
    if (request.isAnswered || request.isRetry) {
      thread.generation = inodes.settledGeneration();
    }
    return request.isAnswered;
  }

  /**
   * Continues a retry that seemed to have ended with a missing name, if that name exists at the
   * kernel's second lookup. A new system call may be taken for the retry, which is harmless while
   * the path to the directory is current.
   */
  void resumeAfterMiss(FuseRequest request, Inode directory, String name) {
    ThreadState thread = threads.get(request.pid);
    if (thread == null || thread.missingEntry == null || request.isRetry) {
      return;
    }
    if (repeatsMiss(thread, directory, name)) {
      int call = procfs.systemCall(request.pid);
      request.isRetry = RETRIED_CALLS.contains(call) || FILE_CALLS.contains(call);
    }
    thread.isRetrying = request.isRetry;
    thread.hasFoundMissing = thread.missingEntry.equals(directory.number + "/" + name);
    thread.missingEntry = null;
  }

  private boolean repeatsMiss(ThreadState thread, Inode directory, String name) {
    return (directory.number + "/" + name).equals(thread.missingEntry)
        && !inodes.isPathOutdated(directory, thread.missGeneration);
  }

  /** Starts a retry, and returns true, if a name might change in the wrong directory. */
  boolean retryIfOutdatedChange(FuseRequest request, String name, Inode from, Inode to) {
    ThreadState thread = stateOf(request);
    // A lookup of the new name, which is missing, has made the retry look finished.
    request.isRetry |= name.equals(thread.repeatedChange);
    thread.repeatedChange = null;
    // The lookup before a CREATE has been checked, and bind(2) does not retry its MKNOD.
    if (request.opcode == FuseRequest.CREATE || request.opcode == FuseRequest.MKNOD) {
      return false;
    }
    boolean isTargetOutdated = !request.isRetry && inodes.isPathOutdated(to, thread.generation);
    // The kernel would lower the link count of the file that has lost the name already.
    boolean unlinksOtherFile =
        request.opcode == FuseRequest.UNLINK
            && !request.isRetry
            && inodes.isNameOutdated(from, name);
    if (isOutdated(request, from) || isTargetOutdated || unlinksOtherFile) {
      retryChange(request, name);
    }
    return request.isAnswered;
  }

  /** Records the result of a retry's lookup. The pin is null unless it is a readable file. */
  void onFound(FuseRequest request, Inode inode, Handle pin) {
    ThreadState thread = stateOf(request);
    unpin(thread);
    thread.node = inode.number;
    thread.pin = pin;
  }

  /**
   * Starts a retry, and returns true, if the kernel may have reached a closed file through an
   * outdated name. A lock made of a name cannot wait until the kernel has dropped those.
   */
  boolean retryIfUnlinked(FuseRequest request, Inode file) {
    if (file.movedGeneration == 0
        || file.attributes.isDirectory()
        || file.handles != null
        || request.isRetry) {
      return false;
    }
    ThreadState thread = stateOf(request);
    boolean isOutdated =
        file.movedGeneration > thread.generation
            && (request.opcode == FuseRequest.READLINK
                ? !request.followsSecondLookup
                : isStatOfPath(request));
    if (isOutdated) {
      thread.generation = inodes.settledGeneration();
      retry(request);
    }
    return isOutdated;
  }

  /**
   * Starts a retry, and returns true, if the kernel may have reached a directory through a cached
   * name in a parent that the user can no longer search.
   */
  boolean retryIfDenied(FuseRequest request, Inode inode) {
    boolean isDenied =
        inode.attributes.isDirectory()
            && !inode.links.isEmpty()
            && inode.links.getLast().parent().isUnsearchableDirectory()
            && !request.isRetry
            && isStatOfPath(request);
    if (isDenied) {
      retry(request);
    }
    return isDenied;
  }

  /** The kernel does not repeat a call that names its file by a descriptor. */
  private boolean isStatOfPath(FuseRequest request) {
    long[] call = procfs.systemCallAndArguments(request.pid);
    int flagsIndex = call[0] == SYS_STATX ? 3 : call[0] == SYS_FSTATAT ? 4 : 0;
    return RETRIED_CALLS.contains((int) call[0])
        && (flagsIndex == 0 || (call[flagsIndex] & Flags.AT_EMPTY_PATH) == 0);
  }

  /** Takes the home's result for a file. Starts a retry, and returns true, if the file is gone. */
  boolean retryIfReplaced(FuseRequest request, Inode file, int errno) {
    onFileUsed(request);
    // An open file is never stale, so this call has used a path.
    boolean isReplaced =
        errno == Errno.ESTALE && !request.isRetry && file.attributes.type() == Flags.S_IFREG;
    if (isReplaced) {
      retry(request);
    }
    return isReplaced;
  }

  void onFileUsed(FuseRequest request) {
    if (request.isRetry) {
      unpin(stateOf(request));
    }
  }

  void expire() {
    long now = Mount.now();
    for (ThreadState thread : threads.values()) {
      if (!thread.lastRequest.isAnswered) {
        thread.activeMillis = now;
      } else if (now - thread.activeMillis > RETRY_MILLIS) {
        thread.isRetrying = false;
        unpin(thread);
        thread.repeatedChange = null;
      }
    }
    threads.values().removeIf(thread -> now - thread.activeMillis > THREAD_LIFETIME_MILLIS);
  }

  private void unpin(ThreadState thread) {
    if (thread.pin != null) {
      handles.release(thread.pin);
      thread.pin = null;
    }
  }

  private ThreadState stateOf(FuseRequest request) {
    ThreadState thread = threads.computeIfAbsent(request.pid, _ -> new ThreadState());
    if (request.attempt != null) {
      thread.generation = Math.max(thread.generation, request.attempt.startGeneration);
    }
    thread.lastRequest = request;
    thread.activeMillis = Mount.now();
    return thread;
  }
}
