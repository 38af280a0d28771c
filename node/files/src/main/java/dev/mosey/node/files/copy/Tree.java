package dev.mosey.node.files.copy;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;

import dev.mosey.linux.Errno;
import dev.mosey.linux.Flags;
import dev.mosey.linux.Libc;
import dev.mosey.linux.NativeBuffer;
import dev.mosey.node.files.wire.RawPaths;
import java.io.DataOutputStream;
import java.io.IOException;
import java.lang.ref.Reference;
import java.nio.channels.FileChannel;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;

/** Reads the files below a directory that stands for the origin's root directory. */
record Tree(Path root) {
  /** A second write within one tick of the file system's clock would keep the stamp. */
  private static final long SETTLE_MILLIS = 2_000;

  private static final int PATH_BYTES = 8192;
  private static final long MIX = 0x9e3779b97f4a7c15L;

  Path fileOf(String path) {
    return path.isEmpty() ? root : RawPaths.below(root, path);
  }

  static String parentOf(String path) {
    return path.substring(0, path.lastIndexOf('/'));
  }

  /** Follows no link in the last component. The content of a file stays unknown. */
  Entry describe(String path) throws IOException {
    Path file = fileOf(path);
    Map<String, Object> status;
    try {
      status =
          Files.readAttributes(file, "unix:mode,size,ino,ctime,lastModifiedTime", NOFOLLOW_LINKS);
    } catch (NoSuchFileException missing) {
      return Entry.absent(path);
    }
    int mode = (int) Objects.requireNonNull(status.get("mode"));
    return switch (mode & Flags.S_IFMT) {
      case Flags.S_IFDIR -> directory(path, mode & 0777);
      case Flags.S_IFREG -> describeFile(path, mode, status);
      case Flags.S_IFLNK -> {
        String target = RawPaths.of(Files.readSymbolicLink(file));
        yield new Entry(
            path,
            Entry.Type.LINK,
            0,
            0,
            0,
            stampOf(target.chars().asLongStream().toArray()),
            target);
      }
      default -> new Entry(path, Entry.Type.SPECIAL, 0, 0, 0, Entry.NO_STAMP, "");
    };
  }

  static Entry directory(String path, int mode) {
    return new Entry(path, Entry.Type.DIRECTORY, mode, 0, 0, stampOf(mode), "");
  }

  private static Entry describeFile(String path, int mode, Map<String, Object> status) {
    long size = (long) Objects.requireNonNull(status.get("size"));
    long inode = (long) Objects.requireNonNull(status.get("ino"));
    FileTime changed = (FileTime) Objects.requireNonNull(status.get("ctime"));
    FileTime modified = (FileTime) Objects.requireNonNull(status.get("lastModifiedTime"));
    long modifiedNanos = modified.to(TimeUnit.NANOSECONDS);
    long stamp =
        Math.abs(System.currentTimeMillis() - modified.toMillis()) < SETTLE_MILLIS
            ? Entry.NO_STAMP
            : stampOf(mode, size, inode, changed.to(TimeUnit.NANOSECONDS), modifiedNanos);
    return new Entry(path, Entry.Type.FILE, mode & 0777, size, modifiedNanos, stamp, "");
  }

  private static long stampOf(long... numbers) {
    long stamp = 1;
    for (long number : numbers) {
      stamp = Long.rotateLeft((stamp ^ number) * MIX, 29);
    }
    return stamp;
  }

  /** Returns the sorted paths of a directory's entries. */
  List<String> list(String directory) throws IOException {
    List<String> paths = new ArrayList<>();
    try (DirectoryStream<Path> entries = Files.newDirectoryStream(fileOf(directory))) {
      entries.forEach(entry -> paths.add(directory + "/" + RawPaths.of(entry.getFileName())));
    } catch (DirectoryIteratorException e) {
      throw new IOException(e);
    }
    paths.sort(null);
    return paths;
  }

  static void setMode(Path file, int mode) throws IOException {
    Files.setAttribute(file, "unix:mode", mode);
  }

  /** Unlike the JDK, keeps the target's redundant slashes. */
  static void createLink(Path link, String target) throws IOException {
    NativeBuffer names = new NativeBuffer(PATH_BYTES);
    NativeBuffer otherNames = new NativeBuffer(PATH_BYTES);
    try {
      Libc.SYMLINKAT.call(
          names.putName(target), Flags.AT_FDCWD, otherNames.putName(RawPaths.of(link)));
    } catch (Errno e) {
      throw new IOException("cannot create the link (errno " + e.number() + ")", e);
    } finally {
      Reference.reachabilityFence(names);
      Reference.reachabilityFence(otherNames);
    }
  }

  /** Flushes a whole file system, which is far cheaper than an fsync for each file. */
  static void syncFileSystem(Path directory) {
    NativeBuffer name = new NativeBuffer(PATH_BYTES);
    long descriptor = Libc.OPEN.call(name.putName(RawPaths.of(directory)), Flags.O_RDONLY);
    try {
      Libc.SYNCFS.call(descriptor);
    } finally {
      Libc.CLOSE.tryCall(descriptor);
      Reference.reachabilityFence(name);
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
