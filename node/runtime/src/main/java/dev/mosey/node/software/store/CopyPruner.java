package dev.mosey.node.software.store;

import dev.mosey.node.files.wire.FileNames;
import dev.mosey.policy.files.ExportScope;
import dev.mosey.policy.software.HostsFile;
import dev.mosey.protocol.id.Sha256;
import dev.mosey.protocol.image.Trees;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Deletes withdrawn paths from one stored copy. Repeating it after a crash completes the work. */
final class CopyPruner {
  private CopyPruner() {}

  /**
   * Deletes only what the manifest lists, so a path from another node cannot lead outside the tree.
   *
   * @param remaining receives the new manifest
   * @return the new summary, or null if the copy has none of the paths
   */
  static @Nullable Snapshot prune(
      SnapshotStore store, Snapshot snapshot, Set<String> paths, Path remaining)
      throws IOException {
    TreeWriter tree = new TreeWriter(store, snapshot, store.rootOf(snapshot.id()), _ -> {});
    String deleted = null;
    long files = 0;
    long bytes = 0;
    try (Manifest.Reader items = new Manifest.Reader(store.manifestOf(snapshot.id()));
        Manifest.Writer kept = new Manifest.Writer(remaining)) {
      for (Manifest.Item item = items.next(); item != null; item = items.next()) {
        if (deleted == null || !ExportScope.isWithin(item.path(), deleted)) {
          if (!paths.contains(item.path())) {
            kept.add(item);
            continue;
          }
          deleted = item.path();
          Trees.delete(tree.place(deleted));
          if (deleted.equals(HostsFile.PATH)) {
            Files.createFile(tree.place(deleted)); // The host's file is mounted here.
          }
        }
        if (item.type() == Manifest.Type.FILE) {
          files++;
          bytes += ContentStore.onDisk(item.size());
        }
      }
    }
    if (deleted == null) {
      return null;
    }
    // Tasks mount each root, even an empty one.
    for (String root : snapshot.roots()) {
      tree.addDirectory(FileNames.of(root));
    }
    return snapshot.afterWithdrawal(files, bytes, Sha256.ofFile(remaining));
  }
}
