package dev.mosey.node.files.mount;

import dev.mosey.linux.Flags;
import dev.mosey.node.files.wire.FileId;
import dev.mosey.node.files.wire.Frame;
import dev.mosey.node.files.wire.Op;
import dev.mosey.policy.files.StableTrees;

/**
 * Decides which requests in {@link StableTrees} can do without the home. Notices keep the cache
 * current, except for writes through a mapping or another hard link. After each acquire, a task
 * therefore asks as usual, until one request has verified all cached files.
 */
final class StableCache {

  /** A file that has just changed may change again, and vanish before the home has opened it. */
  private static final long SETTLING_MILLIS = 1_000;

  /** The state of one attempt. */
  static final class Trust {
    final StableTrees trees = new StableTrees();
    private long acquires;
    private long verifiedAcquires = -1;
    private long requestsSinceAcquire;
    private boolean isVerifying;

    void expire() {
      acquires++;
      requestsSinceAcquire = 0;
    }
  }

  private record CachedDirectory(Inode inode) implements StableTrees.Directory {
    @Override
    public String path() {
      return inode.path();
    }

    @Override
    public String name() {
      return inode.links.isEmpty() ? "" : inode.links.getLast().name();
    }

    @Override
    public StableTrees.Directory parent() {
      return inode.links.isEmpty() ? null : new CachedDirectory(inode.links.getLast().parent());
    }

    @Override
    public boolean has(String entry) {
      return inode.listing != null && inode.listing.entries.containsKey(entry);
    }
  }

  private final InodeTable inodes;
  private final HomeLink home;
  private long trackedFiles;

  StableCache(InodeTable inodes, HomeLink home) {
    this.inodes = inodes;
    this.home = home;
  }

  /** Returns whether a directory, or every known name of a file, is stable for an attempt. */
  static boolean isStable(Attempt attempt, Inode inode) {
    if (attempt == null || attempt.trust.trees.isEmpty()) {
      return false;
    }
    if (inode.attributes.isDirectory()) {
      return attempt.trust.trees.contains(new CachedDirectory(inode));
    }
    for (Inode.Link link : inode.links) {
      if (!isStable(attempt, link.parent())) {
        return false;
      }
    }
    return !inode.links.isEmpty();
  }

  /** Returns whether a request may rely on the cache. Starts a verification if one is due. */
  boolean trusts(FuseRequest request, Inode inode) {
    if (request.isRetry
        || home.removals() == Op.UNKNOWN_REMOVALS
        || !inode.isWatched()
        || !isStable(request.attempt, inode)) {
      return false;
    }
    Trust trust = request.attempt.trust;
    if (trust.verifiedAcquires == trust.acquires) {
      return true;
    }
    long due = StableTrees.requestsBeforeVerification(trackedFiles, trust.verifiedAcquires < 0);
    if (++trust.requestsSinceAcquire >= due && !trust.isVerifying) {
      verify(trust);
    }
    return false;
  }

  /** Returns whether a trusted file with cached data can be opened without the home. */
  static boolean canOpen(Inode file) {
    return file.isTracked
        && (file.attributes.access() & Flags.R_OK) != 0
        && Mount.now() - file.noticedMillis >= SETTLING_MILLIS;
  }

  private void verify(Trust trust) {
    long acquires = trust.acquires;
    trust.isVerifying = true;
    home.send(
        home.begin(Op.VERIFY),
        (errno, reply) -> {
          trust.isVerifying = false;
          if (errno == 0) {
            trust.verifiedAcquires = acquires;
            trackedFiles = reply.readLong();
            untrack(reply);
          }
        });
  }

  private void untrack(Frame reply) {
    if (reply.readBoolean()) {
      inodes.untrackAll();
    }
    while (reply.hasMore()) {
      Inode file = inodes.find(FileId.read(reply));
      if (file != null) {
        file.isTracked = false;
      }
    }
  }
}
