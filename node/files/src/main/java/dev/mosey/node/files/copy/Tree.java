package dev.mosey.node.files.copy;

import dev.mosey.linux.Flags;
import dev.mosey.node.files.wire.FileSystemSync;
import dev.mosey.node.files.wire.RawPaths;
import dev.mosey.protocol.id.Sha256;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * Reads the files below a directory that stands for the origin's root directory. Not thread-safe.
 */
final class Tree {
  /** A second write within one tick of the file system's clock would keep the stamp. */
  private static final long SETTLE_MILLIS = 2_000;

  private static final long MIX = 0x9e3779b97f4a7c15L;

  private final Path root;
  private final String prefix;
  private final NativeFiles files = new NativeFiles();

  Tree(Path root) {
    this.root = root;
    prefix = root.getParent() == null ? "" : RawPaths.of(root);
  }

  Path root() {
    return root;
  }

  private String onDisk(String path) {
    return path.isEmpty() ? RawPaths.of(root) : prefix.concat(path);
  }

  Path fileOf(String path) {
    return path.isEmpty() ? root : RawPaths.below(root, path);
  }

  static String parentOf(String path) {
    return path.substring(0, path.lastIndexOf('/'));
  }

  static boolean isWithinAny(String path, Set<String> directories) {
    for (String at = path; !at.isEmpty(); at = parentOf(at)) {
      if (directories.contains(at)) {
        return true;
      }
    }
    return false;
  }

  /** Follows no link in the last component. The content of a file stays unknown. */
  Entry describe(String path) throws IOException {
    NativeFiles.Status status = files.status(onDisk(path));
    if (status == null) {
      return Entry.absent(path);
    }
    return switch (status.mode() & Flags.S_IFMT) {
      case Flags.S_IFDIR -> directory(path, status.mode() & 0777);
      case Flags.S_IFREG -> describeFile(path, status);
      case Flags.S_IFLNK -> {
        String target = RawPaths.of(Files.readSymbolicLink(fileOf(path)));
        long stamp =
            stampOf(
                status.inode(),
                status.changedNanos(),
                stampOf(target.chars().asLongStream().toArray()));
        yield new Entry(path, Entry.Type.LINK, 0, 0, 0, stamp, target);
      }
      default -> new Entry(path, Entry.Type.SPECIAL, 0, 0, 0, Entry.NO_STAMP, "");
    };
  }

  static Entry directory(String path, int mode) {
    return new Entry(path, Entry.Type.DIRECTORY, mode, 0, 0, stampOf(mode), "");
  }

  private static Entry describeFile(String path, NativeFiles.Status file) {
    long ageMillis =
        System.currentTimeMillis() - TimeUnit.NANOSECONDS.toMillis(file.modifiedNanos());
    long stamp =
        stampOf(file.mode(), file.size(), file.inode(), file.changedNanos(), file.modifiedNanos())
            | (Math.abs(ageMillis) < SETTLE_MILLIS ? Entry.UNSETTLED : 0);
    return new Entry(
        path, Entry.Type.FILE, file.mode() & 0777, file.size(), file.modifiedNanos(), stamp, "");
  }

  private static long stampOf(long... numbers) {
    long stamp = 1;
    for (long number : numbers) {
      stamp = Long.rotateLeft((stamp ^ number) * MIX, 29);
    }
    return stamp & ~Entry.UNSETTLED;
  }

  /** Returns the entry with its checksum, or with "other" if it cannot be read. */
  Entry withChecksum(Entry entry) throws IOException {
    Path file = fileOf(entry.path());
    return entry.is(Entry.Type.FILE)
        ? entry.withContent(entry.size(), Files.isReadable(file) ? Sha256.ofFile(file) : "other")
        : entry;
  }

  /** Returns the sorted paths of a directory's entries. */
  List<String> list(String directory) throws IOException {
    List<String> paths = files.list(onDisk(directory));
    paths.sort(null);
    paths.replaceAll(directory.concat("/")::concat);
    return paths;
  }

  static Path providePrivateDirectory(String path) throws IOException {
    Path directory = Files.createDirectories(RawPaths.toPath(path));
    setMode(directory, 0700);
    return directory;
  }

  static void setMode(Path file, int mode) throws IOException {
    Files.setAttribute(file, "unix:mode", mode);
  }

  void setTime(Path file, long modifiedNanos) throws IOException {
    files.setModifiedTime(RawPaths.of(file), modifiedNanos);
  }

  boolean isOpenForWriting(String path) {
    return files.isOpenForWriting(onDisk(path));
  }

  void createLink(String path, String target) throws IOException {
    files.createLink(onDisk(path), target);
  }

  /** Makes the paths and their directory entries durable, or their absence. */
  void flush(Collection<String> paths) throws IOException {
    Map<String, Boolean> isFlushedByDirectory = new HashMap<>();
    Map<Object, Boolean> isFlushedByDevice = new HashMap<>();
    for (String path : paths) {
      String parent = parentOf(path);
      if (!isFlushedByDirectory.containsKey(parent)) {
        isFlushedByDirectory.put(parent, flushDirectory(fileOf(parent), isFlushedByDevice));
      }
      if (Boolean.FALSE.equals(isFlushedByDirectory.get(parent))
          && Files.isRegularFile(fileOf(path), LinkOption.NOFOLLOW_LINKS)) {
        syncIfReadable(fileOf(path));
      }
    }
  }

  /** Returns false if the directory's files must be flushed one by one. */
  private static boolean flushDirectory(Path directory, Map<Object, Boolean> isFlushedByDevice)
      throws IOException {
    if (!Files.isDirectory(directory) || !Files.isReadable(directory)) {
      return false;
    }
    boolean isFlushed =
        isFlushedByDevice.computeIfAbsent(
            Files.getAttribute(directory, "unix:dev"), _ -> FileSystemSync.tryRun(directory));
    if (!isFlushed) {
      FileSystemSync.syncDirectory(directory);
    }
    return isFlushed;
  }

  /** A file gets a mode that denies reading only after its content has been flushed. */
  private static void syncIfReadable(Path file) throws IOException {
    try {
      sync(file);
    } catch (AccessDeniedException | NoSuchFileException unreadable) {
      // Its directory has been flushed.
    }
  }

  static void sync(Path file) throws IOException {
    try (FileChannel channel = FileChannel.open(file)) {
      channel.force(/* metaData= */ true);
    }
  }

  /** Replaces one of the helper's own files, atomically and durably. */
  static <T> void store(Path file, T value, Wire.Writer<T> writer) throws IOException {
    Path temporary = file.resolveSibling(file.getFileName() + ".new");
    try (DataOutputStream out = Wire.buffered(Files.newOutputStream(temporary))) {
      writer.write(value, out);
    }
    sync(temporary);
    Files.move(temporary, file, StandardCopyOption.ATOMIC_MOVE);
    sync(Objects.requireNonNull(file.getParent()));
  }
}
