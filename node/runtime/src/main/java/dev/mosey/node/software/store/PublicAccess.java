package dev.mosey.node.software.store;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;

import dev.mosey.linux.Errno;
import dev.mosey.linux.Flags;
import dev.mosey.linux.Libc;
import dev.mosey.linux.NativeBuffer;
import dev.mosey.node.files.wire.RawPaths;
import dev.mosey.policy.software.SnapshotRules;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.stream.IntStream;

/** Reads from modes and POSIX ACLs what every user of this machine may do with a file. Blocks. */
public final class PublicAccess {
  static final int EXECUTE = 1;

  /** The attribute has a version, then a tag, permissions and an ID for each entry. */
  private static final int ACL_HEADER_BYTES = 4;

  private static final int ACL_ENTRY_BYTES = 8;
  private static final int ACL_PERMISSIONS_OFFSET = 2;
  private static final int ACL_BYTES_MAX = 64 << 10;

  private record Buffers(NativeBuffer path, NativeBuffer attribute, NativeBuffer value) {}

  /** A pool, because each submission has a new thread. */
  private static final Queue<Buffers> IDLE_BUFFERS = new ConcurrentLinkedQueue<>();

  private PublicAccess() {}

  /** Returns the {@link SnapshotRules#commonAccess} of a file that has this mode. */
  static int of(Path file, int mode) throws IOException {
    if ((mode & Flags.S_IFMT) == Flags.S_IFLNK) {
      return 07;
    }
    Buffers buffers =
        Objects.requireNonNullElseGet(
            IDLE_BUFFERS.poll(),
            () ->
                new Buffers(
                    new NativeBuffer(8192), new NativeBuffer(32), new NativeBuffer(ACL_BYTES_MAX)));
    try {
      return SnapshotRules.commonAccess(mode, readAcl(file, buffers));
    } finally {
      IDLE_BUFFERS.add(buffers);
    }
  }

  private static int of(Path file) throws IOException {
    return of(file, (int) Files.getAttribute(file, "unix:mode"));
  }

  private static int[] readAcl(Path file, Buffers buffers) throws IOException {
    long path = buffers.path().putName(RawPaths.of(file));
    long attribute = buffers.attribute().putName("system.posix_acl_access");
    // Few files have an ACL, and the kernel would clear a buffer of the given size for each.
    long size = Libc.GETXATTR.tryCall(path, attribute, 0, 0);
    if (size > 0) {
      size = Libc.GETXATTR.tryCall(path, attribute, buffers.value().address(), ACL_BYTES_MAX);
    }
    if (size < 0) {
      return switch ((int) -size) {
        case Errno.ENODATA, Errno.EOPNOTSUPP -> new int[0];
        case Errno.ENOENT, Errno.ENOTDIR -> throw new NoSuchFileException(file.toString());
        case Errno.EACCES -> throw new AccessDeniedException(file.toString());
        default ->
            throw new IOException(
                "cannot read the ACL of " + file + ": " + Libc.describe((int) -size));
      };
    }
    return IntStream.range(0, ((int) size - ACL_HEADER_BYTES) / ACL_ENTRY_BYTES)
        .map(entry -> ACL_HEADER_BYTES + entry * ACL_ENTRY_BYTES + ACL_PERMISSIONS_OFFSET)
        .map(offset -> buffers.value().bytes().get(offset))
        .toArray();
  }

  /** True if every user may read the file or directory itself, whatever its ancestors allow. */
  static boolean isReadable(Path file) throws IOException {
    return SnapshotRules.isPublic(of(file), Files.isDirectory(file));
  }

  /** True if the name exists and is no link, and some user may not read it. */
  static boolean isDenied(Path file) throws IOException {
    try {
      int mode = (int) Files.getAttribute(file, "unix:mode", NOFOLLOW_LINKS);
      return !SnapshotRules.isPublic(of(file, mode), (mode & Flags.S_IFMT) == Flags.S_IFDIR);
    } catch (AccessDeniedException e) {
      return true;
    } catch (FileSystemException missing) {
      return false;
    }
  }

  /** True if every user may enter the directories between the system's root and a real path. */
  static boolean isReachable(Path root, Path file) throws IOException {
    for (Path path = file.getParent();
        path != null && !path.equals(root);
        path = path.getParent()) {
      if ((of(path) & EXECUTE) == 0) {
        return false;
      }
    }
    return true;
  }

  /** True if every user may read the file and list its ancestors. */
  public static boolean isWorldReadable(Path file) throws IOException {
    for (Path path = file.toRealPath(); path != null; path = path.getParent()) {
      if (!isReadable(path)) {
        return false;
      }
    }
    return true;
  }

  /**
   * True if a job can run a snapshot's copy of the program.
   *
   * @param ownsCopy whether the job runs as the daemon's user
   */
  public static boolean isRunnableInCopy(Path program, boolean ownsCopy) throws IOException {
    return isWorldReadable(program) && (ownsCopy || (of(program) & EXECUTE) != 0);
  }
}
