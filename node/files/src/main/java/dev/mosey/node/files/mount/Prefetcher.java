package dev.mosey.node.files.mount;

import dev.mosey.linux.Flags;
import dev.mosey.node.files.wire.Attributes;
import dev.mosey.node.files.wire.Op;
import java.nio.ByteBuffer;
import java.util.LinkedHashMap;
import java.util.NavigableSet;
import java.util.Objects;

/** Fetches the small files of a stable directory before a task opens them. */
final class Prefetcher {

  private static final int FILE_BYTES_MAX = 128 << 10;
  private static final int FILE_OVERHEAD_BYTES = 512;
  private static final int MISSES_PER_BATCH = 2;

  /** A batch delays the requests behind it. */
  private static final int BATCH_BYTES_MAX = 2 << 20;

  /** New data never displaces unused data, so at most this much is wasted per lifetime. */
  private static final long HELD_BYTES_MAX = 128 << 20;

  private static final long LIFETIME_MILLIS = 60_000;

  private static final class Entry {
    final long requestedMillis = Mount.now();
    final Attributes version;

    /** Null until the home has answered. */
    ByteBuffer data;

    Entry(Attributes version) {
      this.version = version;
    }

    long bytes() {
      return version.size() + FILE_OVERHEAD_BYTES;
    }
  }

  private final InodeTable inodes;
  private final HomeLink home;
  private final Handles handles;
  private final LinkedHashMap<Inode, Entry> entries = new LinkedHashMap<>();
  private long heldBytes;

  Prefetcher(InodeTable inodes, HomeLink home, Handles handles) {
    this.inodes = inodes;
    this.home = home;
    this.handles = handles;
  }

  /**
   * Records that a task had to ask the home for a file. The batch continues from its name.
   *
   * @param wasEvicted whether the kernel has dropped its pages, and so probably its siblings' too
   */
  void onMiss(Inode file, boolean wasEvicted) {
    if (!isSmallFile(file) || file.links.isEmpty()) {
      return;
    }
    Inode.Link link = file.links.getLast();
    Listing listing = link.parent().listing;
    if (++listing.dataMisses % MISSES_PER_BATCH != 0 || heldBytes >= HELD_BYTES_MAX) {
      return;
    }
    NavigableSet<String> names = listing.unfetchedNames;
    if (names.isEmpty()) {
      listing.entries.forEach((name, sibling) -> {
        if (isCandidate(sibling, wasEvicted)) {
          names.add(name);
        }
      });
    }
    long limit = heldBytes + BATCH_BYTES_MAX;
    while (heldBytes < limit && !names.isEmpty()) {
      String name = Objects.requireNonNullElse(names.higher(link.name()), names.first());
      names.remove(name);
      Inode sibling = listing.entries.get(name);
      if (sibling != null && sibling != file && isCandidate(sibling, wasEvicted)) {
        fetch(sibling);
      }
    }
  }

  private static boolean isSmallFile(Inode file) {
    return file.attributes.type() == Flags.S_IFREG && file.attributes.size() <= FILE_BYTES_MAX;
  }

  private boolean isCandidate(Inode file, boolean includesCached) {
    return isSmallFile(file)
        && file.handles == null
        && !entries.containsKey(file)
        && (includesCached || !file.isCacheCurrent || !file.isTracked);
  }

  private void fetch(Inode file) {
    Entry entry = new Entry(file.attributes);
    entries.put(file, entry);
    heldBytes += entry.bytes();
    long number = handles.nextNumber();
    home.send(
        Op.OPEN,
        file,
        frame -> frame.put(number).put(Flags.O_RDONLY).put(entry.version.size()),
        (errno, reply) -> {
          if (errno == 0) {
            handles.releaseOnHome(number);
            inodes.onOpened(file, Attributes.read(reply));
            entry.data = reply.remainingBytes();
          }
        });
  }

  /** Removes a file's data, and returns it if it has arrived and is current; otherwise null. */
  ByteBuffer take(Inode file) {
    Entry entry = entries.remove(file);
    if (entry == null) {
      return null;
    }
    heldBytes -= entry.bytes();
    return entry.version.isSameVersion(file.attributes) ? entry.data : null;
  }

  /** Drops the data that no task has used in time, or all data if no task runs. */
  void expire(boolean isIdle) {
    while (!entries.isEmpty()
        && (isIdle
            || Mount.now() - entries.firstEntry().getValue().requestedMillis > LIFETIME_MILLIS)) {
      take(entries.firstEntry().getKey());
    }
  }
}
