package dev.mosey.node.files.tree;

import dev.mosey.linux.Errno;
import dev.mosey.linux.Flags;
import dev.mosey.linux.Libc;
import dev.mosey.linux.NativeBuffer;
import dev.mosey.node.files.wire.Attributes;
import dev.mosey.node.files.wire.FileId;
import dev.mosey.node.files.wire.FileNames;
import dev.mosey.node.files.wire.Target;
import dev.mosey.policy.files.ExportScope;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;

/**
 * Opens and describes the files of one session. No call follows a symbolic link: the host's kernel
 * resolves those, so that none leads out of an export on the home. Not thread-safe.
 */
public final class ExportTree {
  private static final int PATH_BYTES = 4096;
  private static final long RESOLVE_NO_SYMLINKS = 4;
  private static final int OPEN_HOW_BYTES = 24;
  private static final int LEASE_PAUSES_MAX = 1_000;
  private static final long LEASE_PAUSE_NANOS = 1_000_000;

  private static final int STATX_MNT_ID = 0x1000;
  private static final int STATX_MASK = Flags.STATX_BASIC_STATS | Flags.STATX_BTIME | STATX_MNT_ID;
  private static final int STATX_ATTR_MOUNT_ROOT = 0x2000;
  private static final int AT_STATX_DONT_SYNC = 0x4000;
  private static final long ROOT_INODE = (1L << 48) - 1;
  private static final int STAT_FLAGS =
      Flags.AT_EMPTY_PATH | Flags.AT_SYMLINK_NOFOLLOW | Flags.AT_NO_AUTOMOUNT;
  private static final long HIDDEN_LINKS_LIFETIME_MILLIS = 10_000;

  private final NativeBuffer name = new NativeBuffer(PATH_BYTES);
  private final NativeBuffer otherName = new NativeBuffer(PATH_BYTES);
  private final NativeBuffer openHow = new NativeBuffer(OPEN_HOW_BYTES);
  private final NativeBuffer result = new NativeBuffer(PATH_BYTES);
  private final int user = (int) Libc.GETUID.call();
  private final ExportRoot root;
  private final List<String> directories;
  private final List<String> hiddenPaths;
  private final Supplier<Map<Long, String>> remoteMounts;
  private final long mainDevice;

  /** The topmost directory that has been opened on each device. */
  private final Map<Long, String> deviceDirectories = new HashMap<>();

  private ExportScope scope;
  private Set<FileId> hiddenLinks = Set.of();
  private long hiddenLinksExpiry = Long.MIN_VALUE;

  public ExportTree(List<String> directories, List<String> hiddenPaths) {
    this(ExportRoot.MACHINE, directories, hiddenPaths, Map::of);
  }

  /** The supplier returns {@link NestedMounts#remotePathsById}. */
  public ExportTree(
      ExportRoot root,
      List<String> directories,
      List<String> hiddenPaths,
      Supplier<Map<Long, String>> remoteMounts) {
    this.root = root;
    this.directories = directories;
    this.hiddenPaths = hiddenPaths;
    this.remoteMounts = remoteMounts;
    mainDevice = statx(Flags.AT_FDCWD, FileNames.of(directories.getFirst())) == 0 ? device() : 0;
    refreshHiddenLinks();
  }

  /** Returns a tree of the same files, for another thread. */
  public ExportTree copy() {
    return new ExportTree(root, directories, hiddenPaths, remoteMounts);
  }

  public static String procPath(int descriptor) {
    return "/proc/self/fd/".concat(Integer.toString(descriptor));
  }

  public ExportRoot root() {
    return root;
  }

  public ExportScope scope() {
    return scope;
  }

  /** Returns a name as a C string, which is valid until the next call of this object. */
  public long name(String text) {
    return name.putName(root.onDisk(text));
  }

  /** Like {@link #name(String)}, for the second path argument of a system call. */
  public long otherName(String text) {
    return otherName.putName(root.onDisk(text));
  }

  /** Like {@link #otherName}, for a text that is stored as it is, such as the target of a link. */
  public long literal(String text) {
    return otherName.putName(text);
  }

  /** Looks again for other names of hidden files, unless that was done recently. */
  public void refreshHiddenLinks() {
    if (System.nanoTime() / 1_000_000 < hiddenLinksExpiry) {
      return;
    }
    hiddenLinks = Set.of();
    // A copy has no hidden files, and its paths mean nothing on this machine.
    List<String> resolvedHiddenPaths =
        root.isCopy() ? hiddenPaths : HiddenFiles.withRealPaths(hiddenPaths, directories);
    scope =
        new ExportScope(
            directories.stream().map(FileNames::of).toList(),
            resolvedHiddenPaths.stream().map(FileNames::of).toList());
    Set<FileId> fileIds = new HashSet<>();
    for (String path : HiddenFiles.filesIn(root.isCopy() ? List.of() : resolvedHiddenPaths)) {
      Attributes file = find(Flags.AT_FDCWD, FileNames.of(path));
      if (file != null && !file.isDirectory() && file.links() > 1) {
        fileIds.add(file.id());
      }
    }
    hiddenLinks = fileIds;
    hiddenLinksExpiry = System.nanoTime() / 1_000_000 + HIDDEN_LINKS_LIFETIME_MILLIS;
  }

  /**
   * Opens a target by its path.
   *
   * @throws Errno {@code ESTALE} if the path no longer leads to the expected file
   */
  public Descriptor open(Target target, int flags) {
    if (!scope.allows(target.path())) {
      throw new Errno(Errno.ESTALE);
    }
    Descriptor file;
    try {
      file = open(Flags.AT_FDCWD, target.path(), flags, 0);
    } catch (Errno e) {
      int number = e.number();
      boolean isGone = number == Errno.ENOENT || number == Errno.ENOTDIR || number == Errno.ELOOP;
      throw isGone ? new Errno(Errno.ESTALE) : e;
    }
    Attributes attributes = find(file.number(), "");
    if (attributes == null
        || !(attributes.id().equals(target.id()) || target.id().equals(FileId.ANY))) {
      file.close();
      throw new Errno(Errno.ESTALE);
    }
    if (attributes.isDirectory()) {
      String known = deviceDirectories.get(device());
      if (known == null || target.path().length() < known.length()) {
        deviceDirectories.put(device(), target.path());
      }
    }
    return file;
  }

  /** Returns a directory of each file system that the session has used. */
  public List<String> fileSystemPaths() {
    return List.copyOf(deviceDirectories.values());
  }

  /**
   * Flushes every file system that the session has used to its disk.
   *
   * @throws Errno if one cannot be flushed
   */
  public void sync() {
    for (String path : fileSystemPaths()) {
      try (Descriptor directory =
          open(Flags.AT_FDCWD, path, Flags.O_RDONLY | Flags.O_DIRECTORY, 0)) {
        Libc.SYNCFS.call(directory.number());
      }
    }
  }

  /** Opens an entry. A named pipe that has replaced a file does not block the session. */
  public Descriptor open(int directory, String entry, int flags, int mode) {
    int openFlags = flags | Flags.O_NOFOLLOW | ((flags & Flags.O_PATH) == 0 ? Flags.O_NONBLOCK : 0);
    openHow.bytes().putLong(0, openFlags).putLong(8, mode).putLong(16, RESOLVE_NO_SYMLINKS);
    for (int pauses = 0; ; pauses++) {
      long file =
          Libc.SYSCALL.tryCall(
              Flags.SYS_OPENAT2, directory, name(entry), openHow.address(), OPEN_HOW_BYTES);
      if (file >= 0) {
        return new Descriptor((int) file);
      }
      if (file != -Errno.EAGAIN || pauses == LEASE_PAUSES_MAX) {
        throw new Errno((int) -file);
      }
      LockSupport.parkNanos(LEASE_PAUSE_NANOS); // Another session holds a lease for a moment.
    }
  }

  /** Opens a new file description for a file that is open, even if it has no name any more. */
  public Descriptor reopen(Descriptor file, int flags) {
    return new Descriptor((int) Libc.OPEN.call(name(procPath(file.number())), flags));
  }

  /** Gives a regular file the group and ACL of another with the same mode, as far as permitted. */
  public void copyGroupAndAcl(Descriptor from, Descriptor to) {
    Attributes file = describe(to);
    if (file.type() != Flags.S_IFREG || file.mode() != describe(from).mode()) {
      return;
    }
    Libc.CHOWN.tryCall(name(procPath(to.number())), -1, result.bytes().getInt(24));
    long acl = otherName("system.posix_acl_access");
    long size =
        Libc.GETXATTR.tryCall(name(procPath(from.number())), acl, result.address(), PATH_BYTES);
    if (size > 0) {
      Libc.SETXATTR.tryCall(name(procPath(to.number())), acl, result.address(), size, 0);
    }
  }

  /** Returns the current path of an open file. */
  public String pathOf(Descriptor file) {
    return root.fromDisk(linkTarget(readLink(Flags.AT_FDCWD, procPath(file.number()))));
  }

  /** Returns whether the host may see or create this entry of a directory. */
  public boolean allows(Target directory, String entry) {
    return ExportScope.isName(entry) && scope.allows(directory.path() + "/" + entry);
  }

  /**
   * Returns the attributes of an entry, or null if it is missing or hidden.
   *
   * @throws Errno {@code EACCES} if the user may not search the directory, so the entry may exist
   */
  public Attributes entry(Descriptor directory, Target target, String entry) {
    if (!allows(target, entry)) {
      return null;
    }
    // A stalled file system must not block the listing of its parent.
    boolean mayStall = remoteMounts.get().containsValue(target.path() + "/" + entry);
    long status = statx(directory.number(), entry, mayStall ? AT_STATX_DONT_SYNC : 0);
    if (status == -Errno.EACCES) {
      throw new Errno(Errno.EACCES);
    }
    return status < 0 ? null : decodeStatx(directory.number(), entry);
  }

  public Attributes describe(Descriptor file) {
    Attributes attributes = find(file.number(), "");
    if (attributes == null) {
      throw new Errno(Errno.ESTALE);
    }
    return attributes;
  }

  /** Returns the attributes of a file, or null if it is missing, unreachable or hidden. */
  public Attributes find(int directory, String entry) {
    return statx(directory, entry) < 0 ? null : decodeStatx(directory, entry);
  }

  /**
   * Returns the attributes that the last {@code statx} has found, or null if the file is hidden or
   * has been removed since.
   */
  private Attributes decodeStatx(int directory, String entry) {
    ByteBuffer stat = result.bytes();
    long salt = device() == mainDevice ? 0 : (device() * 0x9e3779b97f4a7c15L) & (0x7fffL << 48);
    String mountPoint =
        (stat.getLong(8) & STATX_ATTR_MOUNT_ROOT) == 0
            ? null
            : remoteMounts.get().get(stat.getLong(144));
    // The kernel may not have fetched this root's inode number yet, so its path identifies it.
    FileId id =
        mountPoint != null
            ? new FileId(salt | ROOT_INODE, mountPoint.hashCode())
            : new FileId(
                stat.getLong(32) ^ salt, (stat.getInt(0) & Flags.STATX_BTIME) == 0 ? 0 : nanos(80));
    if (hiddenLinks.contains(id)) {
      return null;
    }
    int mode = Short.toUnsignedInt(stat.getShort(28));
    boolean isLink = (mode & Flags.S_IFMT) == Flags.S_IFLNK;
    boolean isOwner = stat.getInt(20) == user && user != 0;
    int access =
        mountPoint != null ? 7 : isOwner || isLink ? (mode >> 6) & 7 : access(directory, entry);
    long targetLength = isLink ? readLink(directory, entry) : 0;
    if (access == -Errno.ENOENT || targetLength == -Errno.ENOENT) {
      return null;
    }
    if (targetLength == -Errno.EINVAL) {
      return find(directory, entry); // A file of another type has replaced the link.
    }
    return new Attributes(
        id,
        mode,
        access,
        /* links= */ stat.getInt(16),
        /* size= */ stat.getLong(40),
        /* blocks= */ stat.getLong(48),
        /* accessedNanos= */ nanos(64),
        /* modifiedNanos= */ nanos(112),
        /* changedNanos= */ nanos(96),
        linkTarget(targetLength));
  }

  /** Returns 0 or the negated error number. */
  public long statx(int directory, String entry) {
    return statx(directory, entry, 0);
  }

  private long statx(int directory, String entry, int flags) {
    return Libc.STATX.tryCall(
        directory, name(entry), STAT_FLAGS | flags, STATX_MASK, result.address());
  }

  /** Returns {@code struct statfs}, which is valid until the next call of this object. */
  public ByteBuffer fileSystem(Descriptor file) {
    Libc.FSTATFS.call(file.number(), result.address());
    return result.bytes();
  }

  private long device() {
    return result.bytes().getLong(136);
  }

  private long nanos(int offset) {
    long seconds = Math.clamp(result.bytes().getLong(offset), -9_000_000_000L, 9_000_000_000L);
    return seconds * 1_000_000_000 + result.bytes().getInt(offset + 8);
  }

  /**
   * Access to other users' files depends on groups and ACLs, which only the home's kernel knows.
   * Returns {@code -ENOENT} if the entry no longer exists.
   */
  private int access(int directory, String entry) {
    long path = name(entry.isEmpty() ? procPath(directory) : entry);
    int granted = 0;
    for (int permission = Flags.X_OK; permission <= Flags.R_OK; permission <<= 1) {
      long status = Libc.FACCESSAT.tryCall(directory, path, permission, 0);
      if (status == -Errno.ENOENT && !entry.isEmpty()) {
        return -Errno.ENOENT;
      }
      granted |= status == 0 ? permission : 0;
    }
    return granted;
  }

  /** Returns the length to pass to {@link #linkTarget}, or the negated error number. */
  private long readLink(int directory, String entry) {
    return Libc.READLINKAT.tryCall(directory, name(entry), otherName.address(), PATH_BYTES);
  }

  private String linkTarget(long length) {
    return new String(otherName.copy(0, (int) Math.max(0, length)), StandardCharsets.ISO_8859_1);
  }
}
