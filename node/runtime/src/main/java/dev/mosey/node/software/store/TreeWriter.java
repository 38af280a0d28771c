package dev.mosey.node.software.store;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;

import dev.mosey.node.files.wire.FileNames;
import dev.mosey.node.files.wire.RawPaths;
import dev.mosey.node.software.store.Manifest.Item;
import dev.mosey.protocol.id.Sha256;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.security.MessageDigest;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.Set;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Creates the files of one copy. It follows no symbolic link, so it never writes outside the tree.
 * Thread-safe.
 */
final class TreeWriter {
  private static final int BUFFER_BYTES = 128 << 10;

  private final SnapshotStore store;
  private final Snapshot snapshot;
  private final Path root;
  private final Set<String> directories = new HashSet<>(Set.of(""));
  private final LongConsumer onProgress;

  TreeWriter(SnapshotStore store, Snapshot snapshot, Path root, LongConsumer onProgress) {
    this.store = store;
    this.snapshot = snapshot;
    this.root = root;
    this.onProgress = onProgress;
  }

  /** Validates a path, creates its parents, and returns its place in the tree. */
  Path place(String path) throws IOException {
    if (!isNormal(path)) {
      throw new IOException("invalid path in the list of files: " + FileNames.displayName(path));
    }
    addDirectory(path.substring(0, path.lastIndexOf('/')));
    return RawPaths.below(root, path);
  }

  private static boolean isNormal(String path) {
    String withSlash = path + "/";
    return path.startsWith("/")
        && path.indexOf(0) < 0
        && !withSlash.contains("//")
        && !withSlash.contains("/./")
        && !withSlash.contains("/../");
  }

  synchronized void addDirectory(String path) throws IOException {
    if (!directories.contains(path)) {
      Path directory = place(path);
      if (!Files.isDirectory(directory, NOFOLLOW_LINKS)) {
        Files.setAttribute(Files.createDirectory(directory), "unix:mode", 0755);
      }
      directories.add(path);
    }
  }

  /** Adds an item, unless it is a file whose content the store lacks. */
  boolean addIfKnown(Item item) throws IOException {
    if (item.type() == Manifest.Type.DIRECTORY) {
      addDirectory(item.path());
      return true;
    }
    if (item.type() == Manifest.Type.LINK) {
      Files.createSymbolicLink(place(item.path()), RawPaths.toPath(item.content()));
      return true;
    }
    Path stored = store.content().find(item);
    if (stored != null && ContentStore.tryLink(place(item.path()), stored)) {
      onProgress.accept(ContentStore.onDisk(item.size()));
      return true;
    }
    return addIfEqual(item, stored != null ? stored : store.content().firstVariant(item));
  }

  /** Copies a local file if it has the item's content. */
  boolean addIfEqual(Item item, Path source) throws IOException {
    if (!Files.isRegularFile(source) || source.toFile().length() != item.size()) {
      return false;
    }
    try (InputStream in = Files.newInputStream(source)) {
      return addFile(item, in) != null;
    } catch (NoSuchFileException | AccessDeniedException removedOrPrivate) {
      return false;
    }
  }

  /**
   * Reads up to the item's size. Returns what was stored, or null if the item expects another
   * checksum.
   */
  @Nullable Item addFile(Item item, InputStream in) throws IOException {
    store.makeRoom(snapshot, ContentStore.onDisk(item.size()));
    Path file = place(item.path());
    MessageDigest digest = Sha256.newDigest();
    byte[] buffer = new byte[Math.clamp(item.size(), 0, BUFFER_BYTES)];
    long size = 0;
    try (OutputStream out = Files.newOutputStream(file, StandardOpenOption.CREATE_NEW)) {
      while (size < item.size()) {
        int count = in.read(buffer, 0, (int) Math.min(buffer.length, item.size() - size));
        if (count < 0) {
          break;
        }
        digest.update(buffer, 0, count);
        out.write(buffer, 0, count);
        size += count;
        onProgress.accept(count);
      }
    }
    Item stored = item.withContent(size, HexFormat.of().formatHex(digest.digest()));
    if (!item.content().isEmpty() && !stored.equals(item)) {
      Files.delete(file);
      onProgress.accept(-size);
      return null;
    }
    Files.setAttribute(file, "unix:mode", item.mode());
    Files.setLastModifiedTime(file, item.modified());
    store.content().share(file, stored);
    onProgress.accept(ContentStore.onDisk(size) - size);
    return stored;
  }
}
