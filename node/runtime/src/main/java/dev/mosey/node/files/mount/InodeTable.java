package dev.mosey.node.files.mount;

import dev.mosey.node.files.linux.Errno;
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

  private final Notifier notifier;
  private final Map<Long, Inode> byNumber = new HashMap<>();
  private final Map<FileId, Inode> byId = new HashMap<>();

  /** Directories with cached names, oldest first. */
  private final LinkedHashSet<Inode> filled = new LinkedHashSet<>();

  private final Consumer<FileId> unwatch;
  private Consumer<Inode> onChange = inode -> {};
  private long lastNumber;
  private int names;
  private int pruneAt = NAMES_MAX;

  InodeTable(Notifier notifier, Consumer<FileId> unwatch) {
    this.notifier = notifier;
    this.unwatch = unwatch;
  }

  /** Sets the listener for files whose cached content has become invalid. */
  void onChange(Consumer<Inode> listener) {
    onChange = listener;
  }

  /** Adds an inode that the home does not know by id. The first one is the root of the mount. */
  Inode addSynthetic(int mode, String linkTarget) {
    FileId id = new FileId(-(lastNumber + 1), 0);
    return add(new Attributes(id, mode, 7, 1, linkTarget.length(), 0, 0, 0, 0, linkTarget));
  }

  private Inode add(Attributes attributes) {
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

  Listing listingOf(Inode directory) {
    if (directory.listing == null) {
      directory.listing = new Listing();
    }
    return directory.listing;
  }

  /** Applies attributes that another machine may have changed. */
  void update(Inode inode, Attributes now) {
    boolean isSame = inode.attributes.isSameVersion(now) && inode.attributes.id().equals(now.id());
    store(inode, now);
    if (!isSame) {
      changed(inode);
    }
  }

  /** Applies the attributes after a local change that did not modify the file's data. */
  void updateOwn(Inode inode, Attributes now) {
    Attributes old = inode.attributes;
    store(inode, now);
    if (!now.isDirectory() && (old.size() != now.size() || old.modified() != now.modified())) {
      changed(inode);
    }
  }

  /** Applies attributes without comparing them. */
  void store(Inode inode, Attributes now) {
    if (inode.exportPath != null && !inode.attributes.id().equals(now.id())) {
      byId.remove(inode.attributes.id(), inode);
      byId.put(now.id(), inode);
    }
    inode.attributes = now;
    inode.fetchedMillis = Mount.now();
    if (now.links() == 0) {
      byId.remove(now.id(), inode); // The home may reuse the id at once.
    }
  }

  /** Invalidates a file's cached content. */
  void changed(Inode inode) {
    inode.isCacheCurrent = false;
    inode.deliveredBytes = 0;
    if (inode.listing != null) {
      inode.listing.isPageCurrent = false;
    }
    notifier.invalidate(inode);
    onChange.accept(inode);
  }

  /** Updates a directory entry and returns its inode. Null attributes remove the entry. */
  Inode setEntry(Inode directory, String name, Attributes file, boolean isOwn) {
    Listing listing = listingOf(directory);
    Inode old = listing.entries.get(name);
    Inode inode = file == null ? null : intern(file, isOwn);
    if (inode == old) {
      return inode;
    }
    boolean wasAbsent = listing.absent.remove(name);
    names -= wasAbsent ? 1 : 0;
    if (!isOwn && (wasAbsent || (old != null && old.lookups > 0))) {
      notifier.invalidate(directory, name);
    }
    if (old != null) {
      removeEntry(directory, name);
      if (!isOwn) {
        old.fetchedMillis = 0; // The old inode's link count has changed.
        notifier.invalidate(old);
        onChange.accept(old);
      }
    }
    if (inode != null) {
      listing.entries.put(name, inode);
      inode.links.add(new Inode.Link(directory, name));
      names++;
      filled.add(directory);
    }
    listing.isPageCurrent = false;
    if (old != null) {
      discardIfUnused(old);
    }
    return inode;
  }

  /** Remembers that the kernel will cache a name as missing. */
  void setAbsent(Inode directory, String name) {
    names += listingOf(directory).absent.add(name) ? 1 : 0;
    filled.add(directory);
  }

  private Inode intern(Attributes file, boolean isOwn) {
    Inode inode = byId.get(file.id());
    if (inode == null || !inode.attributes.isSameFile(file)) {
      inode = add(file);
      byId.put(file.id(), inode);
    } else if (isOwn) {
      updateOwn(inode, file);
    } else {
      update(inode, file);
    }
    return inode;
  }

  private Inode removeEntry(Inode directory, String name) {
    Inode inode = directory.listing.entries.remove(name);
    inode.links.removeIf(link -> link.parent() == directory && link.name().equals(name));
    names--;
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
      inode.deliveredBytes = 0;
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
  void dropNames(Inode directory, Predicate<Inode> which) {
    Listing listing = directory.listing;
    boolean isKnownToKernel = directory.lookups > 0;
    for (String name : List.copyOf(listing.entries.keySet())) {
      if (which.test(listing.entries.get(name))) {
        Inode inode = removeEntry(directory, name);
        if (inode.lookups > 0) {
          notifier.invalidate(inode);
          notifier.invalidate(directory, name);
        }
        discardIfUnused(inode);
      }
    }
    if (isKnownToKernel) {
      listing.absent.forEach(name -> notifier.invalidate(directory, name));
    }
    names -= listing.absent.size();
    listing.absent.clear();
    listing.isComplete = false;
    listing.page = null;
    filled.remove(directory);
  }

  /**
   * Evicts names when the cache is too large. Directories and open files are kept, because a task
   * would see their paths as deleted.
   */
  void prune() {
    if (names <= pruneAt) {
      return;
    }
    while (names > NAMES_MAX - NAMES_MAX / 10 && !filled.isEmpty()) {
      dropNames(
          filled.getFirst(), inode -> !inode.attributes.isDirectory() && inode.handles == null);
    }
    pruneAt = Math.max(NAMES_MAX, names + NAMES_MAX / 10);
  }
}
