package dev.mosey.node.software.store;

import dev.mosey.linux.Errno;
import dev.mosey.linux.Flags;
import dev.mosey.linux.Libc;
import dev.mosey.linux.NativeBuffer;
import dev.mosey.node.files.wire.RawPaths;
import dev.mosey.node.software.store.Manifest.Item;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.BitSet;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Copies this machine's software into its own store, where upgrades cannot change it. Not
 * thread-safe.
 */
public final class SnapshotCapture {
  private static final Logger LOG = LoggerFactory.getLogger(SnapshotCapture.class);

  /** A file that changes continuously, such as a log, is taken as it is in the last round. */
  private static final int ROUNDS_MAX = 3;

  /** A lock that is held for longer probably belongs to an unanswered prompt. */
  private static final Duration INSTALLATION_MAX = Duration.ofMinutes(10);

  private static final ThreadLocal<NativeBuffer> NAME =
      ThreadLocal.withInitial(() -> new NativeBuffer(8192));

  private final LocalSystem system;
  private final SnapshotStore store;
  private final HostParts hostParts;

  public SnapshotCapture(LocalSystem system, SnapshotStore store, HostParts hostParts) {
    this.system = system;
    this.store = store;
    this.hostParts = hostParts;
  }

  /** Stores the snapshot with this id or, if its files have changed, a newer one in its place. */
  public void capture(String id, IntConsumer onPercent) throws IOException {
    Path listing = store.temporaryDirectory().resolve("captured-listing");
    Path previous = listing.resolveSibling("previous-manifest");
    for (int round = 1; store.find(id) == null; round++) {
      awaitPackageManager();
      Files.deleteIfExists(listing);
      Snapshot snapshot = system.list(round == 1 ? id : null, listing);
      store.checkSize(snapshot);
      if (round == 1) {
        linkNewestManifest(snapshot.home(), previous);
      }
      try (UnfinishedCopy copy = new UnfinishedCopy(store)) {
        BitSet kept = copy.reuseOlderTree(snapshot, listing);
        boolean isExact =
            copyFiles(
                listing,
                kept.isEmpty() ? previous : copy.olderManifest(),
                kept,
                copy.manifest(),
                copy.writer(snapshot, onPercent));
        if (isExact || round == ROUNDS_MAX) {
          copy.publish(snapshot.withId(id), hostParts);
          LOG.info(
              "event=snapshot-taken snapshot={} files={} bytes={}",
              id,
              snapshot.files(),
              snapshot.bytes());
        } else {
          Files.move(copy.manifest(), previous, StandardCopyOption.ATOMIC_MOVE);
        }
      }
    }
  }

  private void awaitPackageManager() throws IOException {
    long deadlineNanos = System.nanoTime() + INSTALLATION_MAX.toNanos();
    while (system.isInstalling() && System.nanoTime() - deadlineNanos < 0) {
      try {
        // sleeps because only root can wait for the package manager's lock
        Thread.sleep(500);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        throw new InterruptedIOException("interrupted");
      }
    }
  }

  private void linkNewestManifest(String home, Path link) throws IOException {
    Files.deleteIfExists(link);
    for (Snapshot older : store.snapshots().reversed()) {
      if (older.home().equals(home) && ContentStore.tryLink(link, store.manifestOf(older.id()))) {
        return;
      }
    }
    new Manifest.Writer(link).close();
  }

  /**
   * Returns false if a file has changed since the listing. Reads only those new since the previous
   * manifest.
   */
  private boolean copyFiles(
      Path listing, Path previous, BitSet kept, Path manifest, TreeWriter tree) throws IOException {
    AtomicBoolean isExact = new AtomicBoolean(true);
    try (Manifest.Reader items = new Manifest.Reader(listing);
        Manifest.Reader known = new Manifest.Reader(previous);
        Manifest.Writer result = new Manifest.Writer(manifest);
        OrderedWork<Optional<Item>> work =
            new OrderedWork<>(stored -> {
              if (stored.isPresent()) {
                result.add(stored.get());
              }
            })) {
      for (Item item = items.next(); item != null; item = items.next()) {
        Item stored = item.type() == Manifest.Type.FILE ? known.find(item.path()) : item;
        if (stored != null
            && item.isUnchangedFrom(stored)
            && (kept.get(items.count() - 1) || tree.addIfKnown(stored))) {
          work.add(Optional.of(stored));
        } else {
          Item listed = item;
          work.start(() -> copyAndCompare(listed, tree, isExact));
        }
      }
      work.finish();
    }
    return isExact.get();
  }

  private Optional<Item> copyAndCompare(Item item, TreeWriter tree, AtomicBoolean isExact)
      throws IOException {
    Path source = RawPaths.below(system.root(), item.path());
    Item stored = copyFile(item, source, tree);
    if (!item.equals(SystemScan.describe(source, item.path()))) {
      isExact.set(false);
    }
    return Optional.ofNullable(stored);
  }

  /**
   * A user who can write to a directory may have swapped it for a link to a private one, so the
   * checks apply to the open file.
   */
  private @Nullable Item copyFile(Item item, Path source, TreeWriter tree) throws IOException {
    long descriptor = Libc.OPEN.tryCall(NAME.get().putName(RawPaths.of(source)), Flags.O_PATH);
    if (descriptor == -Errno.ENOENT || descriptor == -Errno.EACCES) {
      return null;
    }
    if (descriptor < 0) {
      throw new IOException(source + ": " + Libc.describe((int) -descriptor));
    }
    try {
      Path file = Path.of("/proc/self/fd/" + descriptor);
      Path realPath = Files.readSymbolicLink(file);
      if (!Files.isRegularFile(file)
          || !PublicAccess.isReadable(file)
          || !(realPath.equals(source) || PublicAccess.isWorldReadable(realPath))) {
        return null;
      }
      try (InputStream in = Files.newInputStream(file)) {
        return tree.addFile(item, in);
      }
    } catch (AccessDeniedException madePrivate) {
      return null;
    } finally {
      Libc.CLOSE.tryCall(descriptor);
    }
  }
}
