package dev.mosey.node.files.mount;

import dev.mosey.linux.Errno;
import dev.mosey.node.files.wire.Attributes;
import dev.mosey.node.files.wire.EntryChange;
import dev.mosey.node.files.wire.FileId;
import dev.mosey.node.files.wire.Frame;
import dev.mosey.node.files.wire.Notice;
import dev.mosey.node.files.wire.Op;
import dev.mosey.policy.files.CachePolicy;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.IntConsumer;

/** Fetches directory listings from the home and keeps them current. */
final class Listings {
  private static final int UNKNOWN_TYPE = 0;
  private static final int MISSES_PER_PAGE = 16;
  private static final int LISTED_AHEAD_NAMES_MAX = 100_000;

  private final InodeTable inodes;
  private final HomeLink home;
  private final KernelCache kernel;
  private final HiddenWrites hiddenWrites;
  private final List<Runnable> barriers = new ArrayList<>();

  private int pendingRefreshes;
  private long barrierMillis;
  private boolean isSaturated;

  Listings(InodeTable inodes, HomeLink home, KernelCache kernel, HiddenWrites hiddenWrites) {
    this.hiddenWrites = hiddenWrites;
    this.inodes = inodes;
    this.home = home;
    this.kernel = kernel;
  }

  boolean isFresh(boolean isWatched, long fetchedMillis) {
    return CachePolicy.isFresh(isWatched, fetchedMillis, barrierMillis, Mount.now());
  }

  /** Returns whether the home has refused a watch, so that a new mount might do better. */
  boolean isSaturated() {
    return isSaturated;
  }

  /** Runs the callback once the cached entries include all changes that the home has reported. */
  void afterRefreshes(Runnable callback) {
    if (pendingRefreshes == 0) {
      callback.run();
    } else {
      barriers.add(callback);
    }
  }

  void expireUnwatched() {
    barrierMillis = Mount.now();
  }

  /** Fetches the first page of a directory, unless that is already under way. */
  void list(Inode directory, IntConsumer callback) {
    Listing listing = inodes.listingOf(directory);
    if (listing.waiters != null) {
      listing.waiters.add(callback);
      return;
    }
    listing.waiters = new ArrayList<>(List.of(callback));
    fetchPage(
        directory,
        0,
        errno -> {
          List<IntConsumer> waiters = listing.waiters;
          listing.waiters = null;
          waiters.forEach(waiter -> waiter.accept(errno));
        });
  }

  void fetchPage(Inode directory, long cookie, IntConsumer callback) {
    home.send(
        Op.LIST,
        directory,
        frame -> frame.put(cookie),
        (errno, reply) -> {
          if (errno == 0 && isStillKnown(directory)) {
            applyPage(directory, cookie, reply);
          }
          callback.accept(errno == 0 && directory.listing == null ? Errno.ESTALE : errno);
        });
  }

  /** Lists a further page of a huge directory in which tasks keep missing the cache. */
  void listAhead(Inode directory) {
    Listing listing = directory.listing;
    if (listing.unlistedCookie != 0
        && listing.entries.size() < LISTED_AHEAD_NAMES_MAX
        && ++listing.nameMisses % MISSES_PER_PAGE == 0) {
      fetchPage(directory, listing.unlistedCookie, errno -> {});
    }
  }

  /** Fetches a single entry. */
  void lookUp(Inode directory, String name, IntConsumer callback) {
    home.send(
        Op.LOOKUP,
        directory,
        frame -> frame.put(name),
        (errno, reply) -> {
          if (errno == 0 && isStillKnown(directory)) {
            setWatched(directory, reply.readBoolean());
            inodes.update(directory, Attributes.read(reply));
            inodes.setEntry(directory, name, Attributes.read(reply), /* isLocal= */ false);
          }
          callback.accept(errno == 0 && directory.listing == null ? Errno.ESTALE : errno);
        });
  }

  private boolean isStillKnown(Inode directory) {
    if (directory.lookups == 0) {
      inodes.listingOf(directory);
      inodes.discardListing(directory);
    }
    return directory.lookups > 0;
  }

  private void setWatched(Inode directory, boolean isWatched) {
    Listing listing = inodes.listingOf(directory);
    if (listing.isWatched != isWatched) {
      // The entries were cached with a different lifetime, or may have changed unnoticed.
      boolean wasWatched = listing.isWatched;
      inodes.dropNames(directory, inode -> wasWatched || inode.lookups == 0);
      listing.isWatched = isWatched;
      directory.wasWatched |= isWatched;
      if (isWatched) {
        List.copyOf(listing.entries.keySet())
            .forEach(name -> runRefreshStep(onDone -> lookUp(directory, name, onDone)));
      } else {
        kernel.invalidate(directory);
      }
    }
    isSaturated |= !isWatched;
  }

  private void applyPage(Inode directory, long start, Frame reply) {
    inodes.update(directory, Attributes.read(reply));
    setWatched(directory, reply.readBoolean());
    Listing listing = directory.listing;
    boolean wasComplete = listing.isComplete;
    listing.isPageCurrent = true;
    Set<String> missingNames = new HashSet<>(start == 0 ? listing.entries.keySet() : Set.of());
    List<Listing.Item> items = new ArrayList<>();
    boolean hasDeniedEntries = false;
    for (String name = reply.readString(); !name.isEmpty(); name = reply.readString()) {
      long cookie = reply.readLong();
      Attributes file = Attributes.read(reply);
      missingNames.remove(name);
      if (file != null) {
        inodes.setEntry(directory, name, file, /* isLocal= */ false);
      }
      boolean isDenied = file == null && !name.equals(".") && !name.equals("..");
      hasDeniedEntries |= isDenied;
      Attributes attributes = file != null ? file : dotEntry(directory, name).attributes;
      int type = isDenied ? UNKNOWN_TYPE : attributes.type();
      items.add(new Listing.Item(name, cookie, attributes.id().inode(), type));
    }
    boolean isLast = reply.readBoolean();
    // A home of version 0.3.0 sends no types for denied entries.
    items.replaceAll(item ->
        item.type() == UNKNOWN_TYPE && reply.hasMore()
            ? new Listing.Item(item.name(), item.cookie(), item.inode(), reply.readInt())
            : item);
    if (start == 0) {
      if (isLast) {
        missingNames.forEach(
            name -> inodes.setEntry(directory, name, /* file= */ null, /* isLocal= */ false));
      }
      listing.isComplete = isLast && !hasDeniedEntries;
      listing.isLookedUpByName = !listing.isComplete;
      listing.fetchedMillis = Mount.now();
    }
    if (start == 0 || start == listing.unlistedCookie) {
      listing.unlistedCookie = isLast ? 0 : items.getLast().cookie();
    }
    if (wasComplete && !listing.isPageCurrent) {
      kernel.invalidate(directory);
    }
    listing.page = new Listing.Page(start, items, isLast);
    listing.isPageCurrent = true;
  }

  private static Inode dotEntry(Inode directory, String name) {
    return name.equals(".") || directory.links.isEmpty()
        ? directory
        : directory.links.getLast().parent();
  }

  void onNotice(Notice kind, Frame fields) {
    if (kind == Notice.DIRECTORY_CHANGED) {
      Inode directory = inodes.find(FileId.read(fields));
      if (directory != null) {
        refresh(directory);
      }
      return;
    }
    Attributes attributes = Attributes.read(fields);
    Inode inode = inodes.find(attributes.id());
    if (inode != null && inode.attributes.isSameFile(attributes)) {
      inodes.update(inode, attributes);
      while (inode.listing != null && fields.hasMore()) {
        onEntryChanged(
            inode, fields.readString(), fields.readEnum(EntryChange.ALL), Attributes.read(fields));
      }
    }
  }

  private void onEntryChanged(Inode directory, String name, EntryChange change, Attributes file) {
    Inode oldInode = directory.listing.entries.get(name);
    boolean looksUnchanged =
        oldInode != null && file != null && oldInode.attributes.isSameVersion(file);
    Inode inode = inodes.setEntry(directory, name, file, /* isLocal= */ false);
    if (inode != null) {
      inode.versionWithoutXattrs = null;
      inode.noticedMillis = Mount.now();
    }
    if (inode != null && inode == oldInode && change == EntryChange.WRITTEN) {
      inode.onOverwritten();
    }
    if (inode != oldInode || (inode == null && !directory.listing.isComplete)) {
      inodes.invalidateContent(directory);
    } else if (change != EntryChange.METADATA && looksUnchanged && !file.isDirectory()) {
      // Timestamps can be too coarse to show a second write of the same size.
      if (inode.hasWriter()) {
        inode.isCacheCurrent = false;
        if (change == EntryChange.WRITTEN) {
          hiddenWrites.suspect(inode);
        }
      } else {
        inodes.invalidateContent(inode);
      }
    }
  }

  /** Revalidates a directory's cached entries against the home after events were lost. */
  void refresh(Inode directory) {
    if (directory.isWatched() && directory.isLost()) {
      // A failed refresh would drop the subdirectories, before DirectoryRenames has found the path.
      directory.listing.isComplete = false;
      kernel.afterFilesAndNames(() -> refreshNow(directory));
    } else {
      refreshNow(directory);
    }
  }

  private void refreshNow(Inode directory) {
    if (!directory.isWatched()) {
      return;
    }
    runRefreshStep(onDone ->
        fetchPage(
            directory,
            0,
            errno -> {
              finishRefresh(directory, errno);
              onDone.accept(errno);
            }));
  }

  private void finishRefresh(Inode directory, int errno) {
    Listing listing = directory.listing;
    inodes.invalidateContent(directory);
    if (errno != 0) {
      inodes.discardListing(directory);
    } else if (!listing.isComplete) {
      inodes.dropNames(directory, inode -> inode.lookups == 0);
      for (String name : List.copyOf(listing.entries.keySet())) {
        runRefreshStep(onDone -> lookUp(directory, name, onDone));
      }
    }
  }

  /** Runs a step that barriers must wait for. */
  private void runRefreshStep(Consumer<IntConsumer> step) {
    pendingRefreshes++;
    step.accept(errno -> {
      if (--pendingRefreshes == 0) {
        List<Runnable> pendingBarriers = List.copyOf(barriers);
        barriers.clear();
        pendingBarriers.forEach(Runnable::run);
      }
    });
  }
}
