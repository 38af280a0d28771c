package dev.mosey.node.files.mount;

import dev.mosey.linux.Errno;
import dev.mosey.linux.Flags;
import dev.mosey.node.files.wire.Attributes;
import dev.mosey.node.files.wire.FileId;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * Caches names and attributes. Applies the changes that the home reports and invalidates the
 * kernel's stale entries. A change is "local" if it was made through this mount, so that the kernel
 * already knows about it.
 */
final class InodeTable {
  /** About 100 MiB. */
  private static final int NAMES_MAX = 200_000;

  private final KernelCache kernel;
  private final Map<Long, Inode> byNumber = new HashMap<>();
  private final Map<FileId, Inode> byId = new HashMap<>();

  /** Directories with cached names, oldest first. */
  private final LinkedHashSet<Inode> cachedDirectories = new LinkedHashSet<>();

  private final Map<String, Long> outdatedNames = new HashMap<>();
  private final Consumer<FileId> unwatch;
  private Consumer<Inode> onChange = inode -> {};
  private long lastNumber;
  private long generation;
  private long settledGeneration;

  /** The kernel does not report which symbolic links it follows, so one affects every path. */
  private long linkGeneration;

  private int nameCount;
  private int pruneThreshold = NAMES_MAX;

  InodeTable(KernelCache kernel, Consumer<FileId> unwatch) {
    this.kernel = kernel;
    this.unwatch = unwatch;
  }

  /** Sets the listener for files whose cached content has become invalid. */
  void onChange(Consumer<Inode> listener) {
    onChange = listener;
  }

  /** Adds an inode that the home does not know by id. The first one is the root of the mount. */
  Inode addSynthetic(int mode, String linkTarget) {
    FileId id = new FileId(-(lastNumber + 1), 0);
    return add(Attributes.synthetic(id, mode, linkTarget));
  }

  /** Makes a file that had no name findable by its id. */
  void index(Inode inode) {
    byId.putIfAbsent(inode.attributes.id(), inode);
  }

  Inode add(Attributes attributes) {
    Inode inode = new Inode(++lastNumber, attributes);
    inode.fetchedMillis = Mount.now();
    byNumber.put(inode.number, inode);
    return inode;
  }

  Inode get(long number) {
    Inode inode = byNumber.get(number);
    if (inode == null) {
      throw new Errno(Errno.ESTALE);
    }
    return inode;
  }

  /** Returns null if the file is not cached. */
  Inode find(FileId id) {
    return byId.get(id);
  }

  List<Inode> listedDirectories() {
    return byNumber.values().stream().filter(inode -> inode.listing != null).toList();
  }

  void onSessionLost() {
    byNumber.values().forEach(inode -> inode.presence = Inode.Presence.UNTRACKED);
    untrackAll();
  }

  void untrackAll() {
    byNumber.values().forEach(inode -> inode.isTracked = false);
  }

  /** Applies the attributes of a file that the home has opened for reading. */
  void onOpened(Inode file, Attributes attributes) {
    update(file, attributes);
    file.isTracked = true;
  }

  Listing listingOf(Inode directory) {
    if (directory.listing == null) {
      directory.listing = new Listing();
    }
    return directory.listing;
  }

  /** Applies attributes that another machine may have changed. */
  void update(Inode inode, Attributes newAttributes) {
    inode.onRemoteSize(newAttributes.size());
    boolean isResized = inode.attributes.size() != newAttributes.size();
    if (isResized || inode.attributes.modifiedNanos() != newAttributes.modifiedNanos()) {
      inode.openHandles().forEach(handle -> handle.hasSeenOtherWriter = true);
      if (isResized || !inode.isWatched()) {
        inode.onOverwritten();
      }
    }
    boolean isSame =
        inode.attributes.isSameVersion(newAttributes)
            && inode.attributes.id().equals(newAttributes.id());
    store(inode, newAttributes);
    if (!isSame) {
      invalidateContent(inode);
    }
  }

  /** Applies the attributes after a local change that did not modify the file's data. */
  void updateLocal(Inode inode, Attributes newAttributes) {
    Attributes oldAttributes = inode.attributes;
    inode.onRemoteSize(newAttributes.size());
    store(inode, newAttributes);
    if (!newAttributes.isDirectory()
        && (oldAttributes.size() != newAttributes.size()
            || oldAttributes.modifiedNanos() != newAttributes.modifiedNanos())) {
      invalidateContent(inode);
    }
  }

  /** Applies attributes without comparing them. */
  void store(Inode inode, Attributes newAttributes) {
    if (inode.exportPath != null && !inode.attributes.id().equals(newAttributes.id())) {
      byId.remove(inode.attributes.id(), inode);
      byId.put(newAttributes.id(), inode);
    }
    int changedAccess = inode.attributes.access() ^ newAttributes.access();
    inode.attributes = newAttributes;
    if ((changedAccess & Flags.X_OK) != 0 && inode.listing != null) {
      onSearchPermissionChanged(inode);
    }
    inode.largestSize = Math.max(inode.largestSize, newAttributes.size());
    inode.fetchedMillis = Mount.now();
    if (newAttributes.links() == 0) {
      byId.remove(newAttributes.id(), inode); // The home may reuse the id at once.
    }
  }

  /**
   * The kernel checks no permission for the names that it has cached, and the home reports no
   * entries of a directory that it cannot search. Subdirectories stay in this table, so that a
   * task's current directory can get its path back.
   */
  private void onSearchPermissionChanged(Inode directory) {
    dropNames(directory, inode -> !inode.attributes.isDirectory() && inode.handles == null);
    boolean isSearchable = !directory.isUnsearchableDirectory();
    directory.listing.entries.forEach((name, inode) -> {
      if (inode.attributes.isDirectory() && inode.lookups > 0) {
        if (isSearchable) {
          kernel.onNameFound(inode);
        } else {
          kernel.invalidateAttributes(inode);
          kernel.invalidateName(directory, name);
        }
      }
    });
  }

  /** Invalidates a file's cached content. */
  void invalidateContent(Inode inode) {
    inode.isCacheCurrent = false;
    inode.mayHaveMissedWrite = false;
    inode.refillNanos = 0;

    if (inode.listing != null) {
      inode.listing.isPageCurrent = false;
    }
    kernel.invalidate(inode);
    onChange.accept(inode);
  }

  /**
   * Writes and drops an open file's cached data, although no change is known. A needless
   * invalidation could make the kernel discard a smaller size that it is fetching.
   */
  void dropPages(Inode file) {
    if (file.mayHavePages) {
      invalidateContent(file);
    } else {
      onChange.accept(file);
    }
  }

  /** Updates a directory entry and returns its inode. Null attributes remove the entry. */
  Inode setEntry(Inode directory, String name, Attributes file, boolean isLocal) {
    Listing listing = listingOf(directory);
    Inode oldInode = listing.entries.get(name);
    Inode inode = file == null ? null : intern(file, isLocal);
    if (inode == oldInode) {
      return inode;
    }
    if (!isLocal && oldInode != null && oldInode.lookups > 0) {
      kernel.onNameLost(directory, name, oldInode);
      invalidateName(directory, name, oldInode);
    }
    if (!isLocal && inode != null && inode.lookups > 0) {
      kernel.onNameFound(inode);
    }
    if (oldInode != null) {
      removeEntry(directory, name);
      if (!isLocal) {
        onLinkRemoved(oldInode);
      }
    }
    if (inode != null) {
      if (oldInode != null && !isLocal) {
        inode.noticedMillis = Mount.now();
      }
      listing.entries.put(name, inode);
      inode.links.add(new Inode.Link(directory, name));
      nameCount++;
      cachedDirectories.add(directory);
    }
    listing.isPageCurrent = false;
    if (oldInode != null) {
      discardIfUnused(oldInode);
    }
    return inode;
  }

  /** If the home has not opened the file yet, the cache may have the only copy of its data. */
  private void onLinkRemoved(Inode inode) {
    inode.fetchedMillis = 0;
    if (inode.openHandles().stream().allMatch(handle -> handle.isOpenOnHome)) {
      kernel.invalidate(inode);
      onChange.accept(inode);
    } else {
      inode.isCacheCurrent = false;
      kernel.invalidateAttributes(inode);
    }
  }

  /** Drops a name from the kernel's cache. The inode to which it led is null if that is unknown. */
  void invalidateName(Inode directory, String name, Inode inode) {
    long newGeneration = ++generation;
    if (inode == null || inode.attributes.type() == Flags.S_IFLNK) {
      linkGeneration = newGeneration;
    }
    if (inode != null) {
      inode.movedGeneration = newGeneration;
    }
    String key = directory.number + "/" + name;
    outdatedNames.put(key, newGeneration);
    kernel.invalidateName(directory, name);
    kernel.afterFilesAndNames(() -> {
      outdatedNames.remove(key, newGeneration);
      settledGeneration = Math.max(settledGeneration, newGeneration);
    });
  }

  /** Returns whether the kernel may still have an older file under this name. */
  boolean isNameOutdated(Inode directory, String name) {
    return outdatedNames.containsKey(directory.number + "/" + name);
  }

  /** Counts the names in the kernel's cache that other machines have removed or replaced. */
  long generation() {
    return generation;
  }

  /** Returns the generation up to which the kernel has dropped those names. */
  long settledGeneration() {
    return settledGeneration;
  }

  /** Returns whether a path lookup that began in a generation may have led to the wrong file. */
  boolean isPathOutdated(Inode inode, long lookupGeneration) {
    return linkGeneration > lookupGeneration || inode.hasMovedSince(lookupGeneration);
  }

  private Inode intern(Attributes file, boolean isLocal) {
    Inode inode = byId.get(file.id());
    if (inode == null || !inode.attributes.isSameFile(file)) {
      inode = add(file);
      byId.put(file.id(), inode);
    } else if (isLocal) {
      updateLocal(inode, file);
    } else {
      update(inode, file);
    }
    inode.presence = Inode.Presence.TRACKED;
    return inode;
  }

  private Inode removeEntry(Inode directory, String name) {
    Inode inode = directory.listing.entries.remove(name);
    inode.links.removeIf(link -> link.parent() == directory && link.name().equals(name));
    if (inode.attributes.isDirectory()) {
      inode.formerLink = new Inode.Link(directory, name);
    }
    nameCount--;
    return inode;
  }

  /**
   * Handles FORGET: the kernel has dropped references to an inode. Dropping the last one also drops
   * the kernel's caches.
   */
  void forget(long number, long count) {
    Inode inode = byNumber.get(number);
    if (inode == null) {
      return;
    }
    inode.lookups -= count;
    if (inode.lookups == 0) {
      inode.isCacheCurrent = false;
      inode.largestSize = inode.attributes.size();
      discardListing(inode);
      discardIfUnused(inode);
    }
  }

  void discardListing(Inode directory) {
    if (directory.listing != null) {
      dropNames(directory, inode -> true);
      unwatch.accept(directory.attributes.id());
      directory.listing = null;
    }
  }

  private void discardIfUnused(Inode inode) {
    if (inode.lookups == 0 && inode.links.isEmpty()) {
      discardListing(inode);
      byNumber.remove(inode.number);
      byId.remove(inode.attributes.id(), inode);
    }
  }

  /**
   * Evicts names from this cache and from the kernel's, although they may still exist on the home.
   */
  void dropNames(Inode directory, Predicate<Inode> filter) {
    Listing listing = directory.listing;

    for (String name : List.copyOf(listing.entries.keySet())) {
      if (filter.test(listing.entries.get(name))) {
        Inode inode = removeEntry(directory, name);
        if (inode.lookups > 0) {
          kernel.invalidate(inode);
          invalidateName(directory, name, inode);
        }
        discardIfUnused(inode);
      }
    }

    listing.isComplete = false;
    listing.page = null;
    listing.unfetchedNames.clear();
    cachedDirectories.remove(directory);
  }

  /**
   * Evicts names when the cache is too large. Directories and open files are kept, because a task
   * would see their paths as deleted.
   */
  void prune() {
    if (nameCount <= pruneThreshold) {
      return;
    }
    while (nameCount > NAMES_MAX - NAMES_MAX / 10 && !cachedDirectories.isEmpty()) {
      dropNames(
          cachedDirectories.getFirst(),
          inode -> !inode.attributes.isDirectory() && inode.handles == null);
    }
    pruneThreshold = Math.max(NAMES_MAX, nameCount + NAMES_MAX / 10);
  }
}
