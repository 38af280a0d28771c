package dev.mosey.node.files.mount;

import dev.mosey.linux.Flags;
import dev.mosey.node.files.wire.Attributes;
import dev.mosey.node.files.wire.FileId;
import dev.mosey.node.files.wire.Target;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** The mount's cached state of one file on the home. */
final class Inode {
  private static final int DEPTH_MAX = 2048;
  private static final CompletableFuture<Void> NO_TRUNCATION =
      CompletableFuture.completedFuture(null);

  /** A directory entry that leads to the file. */
  record Link(Inode parent, String name) {}

  /** The mount's knowledge of a directory's existence. */
  enum Presence {
    /** Found in this session, so the home can tell a later removal from a move. */
    TRACKED,
    /** Found in an earlier session. */
    UNTRACKED,
    REMOVED
  }

  /** The node id by which the kernel refers to the file. Ids are never reused. */
  final long number;

  /** The known names; the newest is last. */
  final List<Link> links = new ArrayList<>(1);

  /** The name that a directory has lost most recently, or null. */
  Link formerLink;

  Presence presence = Presence.TRACKED;

  /** Whether another machine has extended the file beyond the size that the kernel may have. */
  boolean hasGrown;

  /** The sizes that the {@link KernelCache} has yet to push to the kernel. */
  int sizesInTransit;

  /** The kernel's size of the file is at most this. */
  long largestSize;

  /** Is replaced for each step of {@link Truncations}, and completes when all have ended. */
  volatile CompletableFuture<Void> truncation = NO_TRUNCATION;

  /** True if {@link MissingFiles} may hold a request that has locked this directory. */
  boolean mayHoldRequests;

  /** True once the kernel may have cached this directory's listing. */
  boolean wasListedWithCache;

  /** The steps that {@link DirectoryRenames} has queued for this directory. */
  int renamesInTransit;

  /** The threads of the {@link KernelCache} also read this. */
  volatile Attributes attributes;

  long fetchedMillis;

  /** The references that the kernel holds. */
  long lookups;

  /** Set only for the root of an export. */
  String exportPath;

  /** Null for a file, and for a directory that has not been listed. */
  Listing listing;

  /** Null unless the file is open. */
  List<Handle> handles;

  /** Whether the kernel has read or written data since the last invalidation. */
  boolean mayHavePages;

  /** Whether the home has reported a write that may be this host's, so the cache was kept. */
  boolean mayHaveMissedWrite;

  /** The estimated time to fetch the cached pages of a writable file again. */
  long refillNanos;

  /** Whether the pages in the kernel may be kept when the file is opened. */
  boolean isCacheCurrent;

  /** Whether the home compares this file with its cached version at a verification. */
  boolean isTracked;

  /** When the home last reported a change of this file or its name, or 0. */
  long noticedMillis;

  /** The {@link InodeTable#generation} in which another machine last removed a name of the file. */
  long movedGeneration;

  /** Whether the kernel has ever been allowed to cache this directory's entries. */
  boolean wasWatched;

  /**
   * Whether a request has arrived since the {@link KernelCache} last queued a wait for this lock.
   */
  boolean mayBeLocked;

  /**
   * An editor such as {@code sed -i} tries to copy the group of the file that it replaces, but sees
   * only its own. The home copies the real one at the rename.
   */
  boolean wasChowned;

  /** The attributes at a time when the file had no extended attributes, or null. */
  Attributes versionWithoutXattrs;

  /** Null if the home has answered all writes. */
  HomeLink.Call lastWrite;

  Inode(long number, Attributes attributes) {
    this.number = number;
    this.attributes = attributes;
    this.largestSize = attributes.size();
  }

  List<Handle> openHandles() {
    return handles == null ? List.of() : handles;
  }

  boolean isUnsearchableDirectory() {
    return attributes.isDirectory() && (attributes.access() & Flags.X_OK) == 0;
  }

  boolean isRemoved() {
    return presence == Presence.REMOVED;
  }

  /** Returns whether this is a directory without a known path that may still exist. */
  boolean isLost() {
    return attributes.isDirectory() && !isRemoved() && attributes.links() > 0 && path().isEmpty();
  }

  void onRemoved() {
    if (attributes.isDirectory() && presence == Presence.TRACKED) {
      presence = Presence.REMOVED;
    }
  }

  void onRemoteSize(long size) {
    hasGrown |= lookups > 0 && size > attributes.size();
  }

  boolean hasReader() {
    return openHandles().stream().anyMatch(Handle::isReadable);
  }

  boolean hasWriter() {
    for (Handle handle : openHandles()) {
      if (handle.isWritable()) {
        return true;
      }
    }
    return false;
  }

  boolean mayHaveWritableMapping() {
    for (Handle handle : openHandles()) {
      if (handle.canWriteThroughMapping()) {
        return true;
      }
    }
    return false;
  }

  /** Fails the tasks that run this file. Only the kernel that runs a program protects it. */
  void onOverwritten() {
    for (Handle handle : openHandles()) {
      if (handle.executor != null) {
        handle.executor.markConflict(
            this,
            "the program was overwritten while it ran; delete the file before you copy a new"
                + " build");
      }
    }
  }

  /** Returns whether the home reports changes of this file. */
  boolean isWatched() {
    if (attributes.isDirectory()) {
      return listing != null && listing.isWatched;
    }
    for (Link link : links) {
      if (link.parent().isWatched()) {
        return true;
      }
    }
    return false;
  }

  /** Returns whether every {@code write} of another machine has invalidated the cache. */
  boolean reportsEveryWrite() {
    return isWatched() && attributes.links() == 1 && !mayHaveMissedWrite;
  }

  /** Returns the path on the home, or "" if none is known. */
  String path() {
    return path(/* usesFormerLinks= */ false);
  }

  /** Returns the path, or "" if a lookup of it could wait for a network file system. */
  String watchedPath() {
    return links.isEmpty() || links.getLast().parent().isWatched() ? path() : "";
  }

  private String path(boolean usesFormerLinks) {
    Deque<String> names = new ArrayDeque<>();
    Inode current = this;
    // Notices about nested renames can form a cycle for a moment.
    while (current.exportPath == null && names.size() < DEPTH_MAX) {
      Link link =
          !current.links.isEmpty()
              ? current.links.getLast()
              : usesFormerLinks ? current.formerLink : null;
      if (link == null) {
        break;
      }
      names.push(link.name());
      current = link.parent();
    }
    if (current.exportPath == null) {
      return "";
    }
    names.push(current.exportPath);
    return String.join("/", names);
  }

  /** Returns whether another machine has moved or removed the file or one of its ancestors. */
  boolean hasMovedSince(long generation) {
    Inode current = this;
    for (int depth = 0; current.movedGeneration <= generation; depth++) {
      if (current.links.isEmpty() || depth == DEPTH_MAX) {
        return false;
      }
      current = current.links.getLast().parent();
    }
    return true;
  }

  /** Identifies the file for the home, preferably by a writable handle. */
  Target target() {
    long handleNumber = 0;
    for (Handle handle : openHandles()) {
      if (handleNumber == 0 || handle.isWritable()) {
        handleNumber = handle.number;
      }
    }
    return new Target(
        handleNumber,
        path(/* usesFormerLinks= */ attributes.isDirectory()),
        exportPath == null ? attributes.id() : FileId.ANY);
  }
}
