package dev.mosey.node.software.store;

import dev.mosey.node.files.wire.FileNames;
import dev.mosey.node.software.store.Manifest.Type;
import dev.mosey.protocol.image.Trees;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.IntConsumer;

/** A copy that is being built. Closing it deletes its tree unless it has been published. */
final class UnfinishedCopy implements Closeable {
  private final SnapshotStore store;
  private final Path directory;

  UnfinishedCopy(SnapshotStore store) throws IOException {
    this.store = store;
    directory = Files.createTempDirectory(store.temporaryDirectory(), "copy-");
    Files.setAttribute(Files.createDirectory(root()), "unix:mode", 0755);
  }

  private Path root() {
    return directory.resolve(SnapshotStore.ROOT);
  }

  Path manifest() {
    return directory.resolve(SnapshotStore.MANIFEST);
  }

  TreeWriter writer(Snapshot snapshot, IntConsumer onPercent) {
    AtomicLong doneBytes = new AtomicLong();
    return new TreeWriter(
        store,
        snapshot,
        root(),
        bytes ->
            onPercent.accept(
                Math.clamp(100 * doneBytes.addAndGet(bytes) / (snapshot.bytes() + 1), 0, 99)));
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
          if (item.type() == Type.DIRECTORY) {
            Files.setLastModifiedTime(tree.place(item.path()), item.modified());
          }
        });
    store.publish(snapshot, directory);
  }

  @Override
  public void close() throws IOException {
    Trees.delete(directory);
  }
}
