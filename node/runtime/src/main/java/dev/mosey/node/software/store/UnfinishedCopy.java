package dev.mosey.node.software.store;

import dev.mosey.node.files.wire.FileNames;
import dev.mosey.node.files.wire.RawPaths;
import dev.mosey.node.software.store.Manifest.Item;
import dev.mosey.policy.software.HostsFile;
import dev.mosey.protocol.image.Trees;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.BitSet;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.IntConsumer;

/** A copy that is being built. Closing it deletes its tree unless it has been published. */
final class UnfinishedCopy implements Closeable {
  private final SnapshotStore store;
  private final Path directory;
  private final Path older;
  private final BitSet removed = new BitSet();
  private final AtomicLong doneBytes = new AtomicLong();

  UnfinishedCopy(SnapshotStore store) throws IOException {
    this.store = store;
    directory = Files.createTempDirectory(store.temporaryDirectory(), "copy-");
    older = Path.of(directory + "-older");
    Files.setAttribute(Files.createDirectory(root()), "unix:mode", 0755);
  }

  private Path root() {
    return directory.resolve(SnapshotStore.ROOT);
  }

  Path manifest() {
    return directory.resolve(SnapshotStore.MANIFEST);
  }

  /**
   * Takes over the tree of an unused older copy, and removes what has changed. This is much faster
   * than linking every file again.
   *
   * @return the indices of the listed items that are in place
   */
  BitSet reuseOlderTree(Snapshot snapshot, Path listing) throws IOException {
    BitSet kept = new BitSet();
    if (!store.takeOlder(snapshot, older)) {
      return kept;
    }
    Files.move(older.resolve(SnapshotStore.ROOT), root(), StandardCopyOption.ATOMIC_MOVE);
    // The tree may have a mere mount point here, which its manifest does not list.
    if (Files.isDirectory(root().resolve("etc"), LinkOption.NOFOLLOW_LINKS)) {
      Trees.delete(RawPaths.below(root(), HostsFile.PATH));
    }
    try (Manifest.Reader wanted = new Manifest.Reader(listing)) {
      Manifest.forEach(
          olderManifest(),
          (item, index) -> {
            Item current = wanted.find(item.path());
            if (current != null
                && current.isUnchangedFrom(item)
                && !item.path().equals(HostParts.CACHE)
                && !item.path().equals(HostsFile.PATH)) {
              kept.set(wanted.count() - 1);
              doneBytes.addAndGet(ContentStore.onDisk(item.size()));
            } else {
              removed.set(index, item.type() == Manifest.Type.FILE);
              Trees.delete(RawPaths.below(root(), item.path()));
            }
          });
    }
    return kept;
  }

  Path olderManifest() {
    return older.resolve(SnapshotStore.MANIFEST);
  }

  TreeWriter writer(Snapshot snapshot, IntConsumer onPercent) {
    return new TreeWriter(
        store,
        snapshot,
        root(),
        bytes -> {
          long done = doneBytes.addAndGet(bytes);
          onPercent.accept(Math.clamp(100 * done / (snapshot.bytes() + 1), 0, 99));
        });
  }

  void publish(Snapshot snapshot, HostParts hostParts) throws IOException {
    TreeWriter tree = writer(snapshot, _ -> {});
    for (String path : snapshot.roots()) {
      tree.addDirectory(FileNames.of(path));
    }
    hostParts.addTo(snapshot, root());
    // Fontconfig checks the times of directories.
    Manifest.forEach(
        manifest(),
        (item, _) -> {
          if (item.type() == Manifest.Type.DIRECTORY) {
            Path path = tree.place(item.path());
            if (!Files.getLastModifiedTime(path).equals(item.modified())) {
              Files.setLastModifiedTime(path, item.modified());
            }
          }
        });
    store.publish(snapshot, directory);
    if (!removed.isEmpty()) {
      Manifest.forEach(
          olderManifest(),
          (item, index) -> {
            if (removed.get(index)) {
              store.content().deleteIfUnused(item);
            }
          });
    }
  }

  @Override
  public void close() throws IOException {
    Trees.delete(directory);
    Trees.delete(older);
  }
}
