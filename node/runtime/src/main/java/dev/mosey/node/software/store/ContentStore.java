package dev.mosey.node.software.store;

import dev.mosey.linux.Flags;
import dev.mosey.node.software.store.Manifest.Item;
import dev.mosey.protocol.id.Sha256;
import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Holds each distinct file once, and lets copies share it by hard links. A file is named by its
 * SHA-256. Links share their mode and time, so further variants have those in their names.
 * Thread-safe.
 */
final class ContentStore {
  static final long BLOCK_BYTES = 4096;
  private static final Pattern SHA256 = Pattern.compile("[0-9a-f]{64}");

  private final Path directory;
  private final AtomicLong bytes = new AtomicLong();

  ContentStore(Path directory) {
    this.directory = directory;
  }

  static long onDisk(long size) {
    return Math.ceilDiv(size, BLOCK_BYTES) * BLOCK_BYTES;
  }

  /** Returns the space in use, which is known after the first {@link #sweep}. */
  long bytes() {
    return bytes.get();
  }

  /** Returns the file that has the content with any mode and time. It may not exist. */
  Path firstVariant(Item item) throws IOException {
    if (!SHA256.matcher(item.content()).matches()) {
      throw new IOException("invalid checksum of " + item.path());
    }
    return directory.resolve(item.content().substring(0, 2) + "/" + item.content());
  }

  private Path exactVariant(Item item) throws IOException {
    return firstVariant(item)
        .resolveSibling(item.content() + "-" + item.mode() + "-" + item.modifiedNanos());
  }

  /** Returns the stored file with the item's content, mode and time, or null. */
  @Nullable Path find(Item item) throws IOException {
    Path first = firstVariant(item);
    if (matches(first, item, /* checksTime= */ true)) {
      return first;
    }
    Path exact = exactVariant(item);
    return matches(exact, item, /* checksTime= */ false) ? exact : null;
  }

  private boolean matches(Path file, Item item, boolean checksTime) throws IOException {
    if (!Files.exists(file)) {
      return false;
    }
    try {
      Map<String, Object> status =
          Files.readAttributes(file, "unix:mode,nlink,size,lastModifiedTime");
      if (!Objects.equals(status.get("mode"), Flags.S_IFREG | item.mode())
          || (checksTime && !item.modified().equals(status.get("lastModifiedTime")))) {
        return false;
      }
      // Only the files of finished copies are known to have survived a power cut.
      if (Objects.equals(status.get("size"), item.size())
          && (!Objects.equals(status.get("nlink"), 1)
              || Sha256.ofFile(file).equals(item.content()))) {
        return true;
      }
      bytes.addAndGet(-onDisk(Files.size(file)));
      Files.delete(file);
      return false;
    } catch (NoSuchFileException sweptMeanwhile) {
      return false;
    }
  }

  /** Adds a verified file of a copy, or replaces it with a link to an equal one. */
  void share(Path file, Item item) throws IOException {
    if (add(file, firstVariant(item), item)) {
      return;
    }
    Path existing = find(item);
    if (existing == null) {
      add(file, exactVariant(item), item);
      return;
    }
    Path link = file.resolveSibling(item.content() + ".link");
    if (tryLink(link, existing)) {
      Files.move(link, file, StandardCopyOption.ATOMIC_MOVE);
    }
  }

  private boolean add(Path file, Path name, Item item) throws IOException {
    try {
      Files.createLink(name, file);
    } catch (FileAlreadyExistsException e) {
      return false;
    } catch (NoSuchFileException e) {
      Files.createDirectories(name.getParent());
      if (Files.notExists(file)) {
        throw e;
      }
      return add(file, name, item);
    }
    bytes.addAndGet(onDisk(item.size()));
    return true;
  }

  /** Returns false if the file has just been swept, or has the maximum number of links. */
  static boolean tryLink(Path link, Path existing) throws IOException {
    try {
      Files.createLink(link, existing);
      return true;
    } catch (FileSystemException e) {
      return false;
    }
  }

  void deleteIfUnused(Item item) throws IOException {
    for (Path file : List.of(firstVariant(item), exactVariant(item))) {
      if (Files.exists(file)
          && Files.getAttribute(file, "unix:nlink").equals(1)
          && Files.deleteIfExists(file)) {
        bytes.addAndGet(-onDisk(item.size()));
      }
    }
  }

  /** Measures the store, and optionally deletes the files that no copy uses. */
  void sweep(boolean deletesUnused) throws IOException {
    long before = bytes.get();
    long total = 0;
    for (Path group : SnapshotStore.list(directory)) {
      for (Path file : SnapshotStore.list(group)) {
        try {
          Map<String, Object> status = Files.readAttributes(file, "unix:nlink,size");
          if (deletesUnused && Objects.equals(status.get("nlink"), 1)) {
            Files.delete(file);
          } else {
            total += onDisk((long) Objects.requireNonNull(status.get("size")));
          }
        } catch (NoSuchFileException deletedMeanwhile) {
          // A builder has found the file damaged.
        }
      }
    }
    bytes.addAndGet(total - before);
  }
}
