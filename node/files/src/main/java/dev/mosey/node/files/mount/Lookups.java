package dev.mosey.node.files.mount;

import dev.mosey.linux.Errno;
import dev.mosey.linux.Flags;
import dev.mosey.node.files.mount.Consistency.Operation;
import dev.mosey.node.files.wire.Attributes;
import dev.mosey.node.files.wire.Op;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.IntConsumer;

/** Serves the kernel's requests for names and attributes, from the cache where possible. */
final class Lookups {
  private static final int DIRENT_HEADER_BYTES = 24;
  private static final long STATFS_LIFETIME_MILLIS = 1_000;
  private static final int DEVICE_BITS_SHIFT = 48;
  private static final long RECENT_MILLIS = 60_000;

  private record Usage(long[] numbers, long expiryMillis) {}

  private final FuseDevice device;
  private final InodeTable inodes;
  private final Listings listings;
  private final HomeLink home;
  private final Writes writes;
  private final HiddenNames hiddenNames;
  private final Opens opens;
  private final PathRetries retries;
  private final Locks locks;
  private final Consistency consistency;
  private final StableCache stable;
  private final CreationProbe creations;
  private final MissingFiles missing;
  private final Map<Long, Usage> usageByDevice = new HashMap<>();

  Lookups(
      FuseDevice device,
      InodeTable inodes,
      Listings listings,
      HomeLink home,
      Writes writes,
      HiddenNames hiddenNames,
      Opens opens,
      PathRetries retries,
      Locks locks,
      Consistency consistency,
      StableCache stable,
      CreationProbe creations,
      MissingFiles missing) {
    this.missing = missing;
    this.creations = creations;
    this.stable = stable;
    this.consistency = consistency;
    this.opens = opens;
    this.retries = retries;
    this.locks = locks;
    this.device = device;
    this.inodes = inodes;
    this.listings = listings;
    this.home = home;
    this.writes = writes;
    this.hiddenNames = hiddenNames;
  }

  void lookup(FuseRequest request, Inode directory, String name) {
    Listing listing = inodes.listingOf(directory);
    Inode cachedInode = listing.entries.get(name);

    IntConsumer sendReply = errno -> replyLookup(request, directory, name, errno);
    if (directory.isUnsearchableDirectory()) {
      sendReply.accept(Errno.EACCES);
    } else if (isCached(request, listing, cachedInode, name)) {
      sendReply.accept(0);
    } else if (listing.isWatched && (listing.isComplete || cachedInode != null)) {
      confirm(request, directory, name, cachedInode);
    } else if (listing.isLookedUpByName || (cachedInode == null && listing.isComplete)) {
      listings.lookUp(directory, name, sendReply);
      if (stable.trusts(request, directory)) {
        listings.listAhead(directory);
      }
    } else {
      listings.list(
          directory,
          errno -> {
            if (errno == 0 && directory.listing.isComplete) {
              sendReply.accept(0);
            } else {
              listing.isLookedUpByName |= errno == Errno.EACCES;
              listings.lookUp(directory, name, sendReply);
            }
          });
    }
  }

  /**
   * Asks the home whether a cached entry is current, unless the directory is stable, or the home
   * will check the name when it creates the file. The inode is null for a missing name.
   */
  private void confirm(FuseRequest request, Inode directory, String name, Inode inode) {
    boolean mayCreate =
        inode == null
            && home.removals() != Op.UNKNOWN_REMOVALS
            && retries.canRetryCreation(request);
    Consumer<Boolean> acquire =
        skipsFetch -> {
          long removals = home.removals();
          request.skipsFetch = skipsFetch && removals != Op.UNKNOWN_REMOVALS;
          if (request.skipsFetch && mayCreate) {
            retries.onUncheckedMiss(request, removals);
          }
          consistency.acquire(
              Operation.LOOKUP, request, directory, () -> replyConfirmed(request, directory, name));
        };
    if ((inode == null || inode.lookups == 0) && stable.trusts(request, directory)) {
      acquire.accept(true);
    } else if (mayCreate) {
      // A name that has appeared meanwhile may be gone again.
      creations.test(
          request.pid,
          directory,
          name,
          creates ->
              acquire.accept(creates && !inodes.listingOf(directory).entries.containsKey(name)));
    } else {
      acquire.accept(false);
    }
  }

  private void replyConfirmed(FuseRequest request, Inode directory, String name) {
    if (request.fetchError == 0 && !isKnown(directory, name)) {
      lookup(request, directory, name);
    } else {
      replyLookup(request, directory, name, request.fetchError);
    }
  }

  /** Returns whether the cached result of a lookup needs no confirmation. */
  private boolean isCached(FuseRequest request, Listing listing, Inode inode, String name) {
    if (inode == null) {
      return listing.isWatched
          && listing.isComplete
          && isJournalOfLockedFile(request, listing, name);
    }
    return listing.isWatched
        ? !mayBeRecreated(inode)
        : listings.isFresh(/* isWatched= */ false, inode.fetchedMillis);
  }

  /**
   * An outdated entry would fail an exclusive creation. The kernel looks up a name that it knows
   * only to create or replace it.
   */
  private static boolean mayBeRecreated(Inode inode) {
    long ageMillis = System.currentTimeMillis() - inode.attributes.modifiedNanos() / 1_000_000;
    return inode.lookups > 0 || inode.attributes.isDirectory() || ageMillis < RECENT_MILLIS;
  }

  /**
   * SQLite looks for these files in each transaction, and its lock has just fetched all changes.
   */
  private boolean isJournalOfLockedFile(FuseRequest request, Listing listing, String name) {
    if (!name.endsWith("-journal") && !name.endsWith("-wal")) {
      return false;
    }
    Inode database = listing.entries.get(name.substring(0, name.lastIndexOf('-')));
    return locks.ownersOf(request.attempt).stream()
        .anyMatch(owner -> owner.inode == database && owner.isSqlite());
  }

  private static boolean isKnown(Inode directory, String name) {
    return directory.isWatched()
        && (directory.listing.isComplete || directory.listing.entries.containsKey(name));
  }

  private void replyLookup(FuseRequest request, Inode directory, String name, int errno) {
    Inode inode = errno == 0 ? directory.listing.entries.get(name) : null;
    if (inode == null) {
      replyMissing(request, directory, name, errno);
      return;
    }
    retries.resumeAfterMiss(request, directory, name);
    if (request.isRetry && inode.attributes.type() == Flags.S_IFREG) {
      opens.pin(
          directory,
          name,
          pin -> {
            Inode found = inodes.listingOf(directory).entries.get(name);
            if (found == null) {
              replyMissing(request, directory, name, 0);
            } else {
              retries.onFound(request, found, pin);
              replyFound(request, directory, name, found);
            }
          },
          () -> replyMissing(request, directory, name, 0));
    } else {
      if (request.isRetry) {
        retries.onFound(request, inode, /* pin= */ null);
      }
      replyFound(request, directory, name, inode);
    }
  }

  private void replyMissing(FuseRequest request, Inode directory, String name, int errno) {
    if (retries.retryIfOutdatedMiss(request, directory, name, errno)) {
      return;
    }
    if (errno != 0) {
      // Nothing exists in a directory that has been removed.
      device.reply(
          request,
          directory.isRemoved() || directory.attributes.links() == 0 ? Errno.ENOENT : errno);
    } else {
      Inode link = hiddenNames.find(request, directory, name);
      home.omitted().onLookup(request, directory, name, /* exists= */ link != null);
      device.replyEntry(request, link, /* isWatched= */ false);
    }
  }

  private void replyFound(FuseRequest request, Inode directory, String name, Inode inode) {
    boolean mayCache =
        !home.omitted().onLookup(request, directory, name, /* exists= */ true)
            && missing.mayCache(directory, name);
    if (inode.lastWrite == null) {
      // A name that only the KernelRefresher has used is checked again at a task's first use.
      device.replyEntry(
          request, inode, mayCache && directory.isWatched() && request.attempt != null);
    } else {
      // An older size would make the kernel cut off data that has already been written.
      writes.afterWrites(
          inode,
          () -> {
            if (directory.listing != null && directory.listing.entries.get(name) == inode) {
              device.replyEntry(request, inode, mayCache && directory.isWatched());
            } else {
              lookup(request, directory, name);
            }
          });
    }
  }

  void readLink(FuseRequest request, Inode link) {
    if (!retries.retryIfUnlinked(request, link)) {
      device.begin().put(link.attributes.linkTarget().getBytes(StandardCharsets.ISO_8859_1));
      device.send(request);
    }
  }

  void getAttributes(FuseRequest request, Inode inode) {
    if (retries.retryIfUnlinked(request, inode) || retries.retryIfDenied(request, inode)) {
      return;
    }
    whenFresh(
        request,
        inode,
        () -> {
          Attributes version = inode.attributes; // The kernel's size will cover this version.
          consistency.acquire(
              Operation.STAT,
              request,
              inode,
              () -> device.replyAttributes(request, inode, version));
        });
  }

  void access(FuseRequest request, Inode inode, int accessMask) {
    if (retries.retryIfUnlinked(request, inode) || retries.retryIfDenied(request, inode)) {
      return;
    }
    Runnable sendReply =
        () ->
            device.reply(
                request, (accessMask & ~inode.attributes.access()) == 0 ? 0 : Errno.EACCES);
    if (!inode.links.isEmpty() && inode.links.getLast().parent().isWatched()) {
      sendReply.run();
    } else {
      whenFresh(request, inode, sendReply);
    }
  }

  private void whenFresh(FuseRequest request, Inode inode, Runnable callback) {
    boolean isFresh =
        inode.fetchedMillis != 0 && listings.isFresh(inode.isWatched(), inode.fetchedMillis);
    if (isFresh || inode.attributes.links() == 0 || hiddenNames.isLink(inode)) {
      writes.afterWrites(inode, callback);
      return;
    }
    home.send(
        Op.STAT,
        inode,
        frame -> {},
        (errno, reply) -> {
          if (errno == 0) {
            inodes.update(inode, Attributes.read(reply));
          } else if (errno == Errno.ESTALE
              && (inode.links.isEmpty() || inode.isRemoved())
              && inode.exportPath == null) {
            // A directory that has only moved out of sight must not look empty.
            if (!inode.isLost()) {
              inodes.store(inode, inode.attributes.unlinked());
            }
          } else {
            listings.expireUnwatched();
            device.reply(request, errno);
            return;
          }
          callback.run();
        });
  }

  void readDirectory(FuseRequest request, Inode directory, long cookie, int maxBytes) {
    Listing listing = inodes.listingOf(directory);
    boolean isUsable =
        listing.page != null
            && (cookie != 0
                || (listing.isPageCurrent
                    && listings.isFresh(listing.isWatched, listing.fetchedMillis)));
    int index = isUsable ? listing.page.indexAfter(cookie) : -1;
    if (index >= 0) {
      replyItems(request, directory, index, maxBytes);
      return;
    }
    listings.fetchPage(
        directory,
        cookie,
        errno -> {
          if (errno == 0) {
            replyItems(request, directory, 0, maxBytes);
          } else {
            device.reply(request, directory.isRemoved() ? Errno.ENOENT : errno);
          }
        });
  }

  private void replyItems(FuseRequest request, Inode directory, int from, int maxBytes) {
    List<Listing.Item> items = directory.listing.page.items();

    ByteBuffer out = device.begin();
    int end = out.position() + maxBytes;
    for (Listing.Item item : items.subList(from, items.size())) {
      int paddedLength = (item.name().length() + 7) & ~7;
      if (out.position() + DIRENT_HEADER_BYTES + paddedLength > end) {
        break;
      }
      out.putLong(item.inode()).putLong(item.cookie());
      out.putInt(item.name().length()).putInt(item.type() >> 12);
      out.put(Arrays.copyOf(item.name().getBytes(StandardCharsets.ISO_8859_1), paddedLength));
    }
    device.send(request);
  }

  /** CRIU calls statfs once for every open file, so the result is cached briefly. */
  void statfs(FuseRequest request, Inode inode) {
    long key = inode.attributes.id().inode() >>> DEVICE_BITS_SHIFT;
    Usage cachedUsage = usageByDevice.get(key);
    if (cachedUsage != null && Mount.now() < cachedUsage.expiryMillis()) {
      replyUsage(request, cachedUsage.numbers());
      return;
    }
    home.send(
        Op.STATFS,
        inode,
        frame -> {},
        (errno, reply) -> {
          if (errno != 0) {
            device.reply(request, errno);
            return;
          }
          long[] numbers = new long[8];
          Arrays.setAll(numbers, _ -> reply.readLong());
          usageByDevice.put(key, new Usage(numbers, Mount.now() + STATFS_LIFETIME_MILLIS));
          replyUsage(request, numbers);
        });
  }

  private void replyUsage(FuseRequest request, long[] numbers) {
    ByteBuffer out = device.begin();
    for (int i = 0; i < numbers.length; i++) {
      if (i < 5) {
        out.putLong(numbers[i]);
      } else {
        out.putInt((int) numbers[i]);
      }
    }
    out.put(new byte[28]);
    device.send(request);
  }
}
