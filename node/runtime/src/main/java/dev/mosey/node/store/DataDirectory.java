package dev.mosey.node.store;

import dev.mosey.protocol.id.NodeName;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.random.RandomGenerator;

/**
 * A node's data directory: locked for one process, on a local file system, with an identity.
 *
 * <pre>
 *   lock       pid of the process that has it
 *   identity   name, store id, session, place
 *   ballast    given back on a full disk
 *   seen       last write to its books in a database
 *   books/     RocksDB: journal, snapshots, history, spool
 *   blobs/     images, jars, scripts, input files by SHA-256
 *   output/    what processes wrote, in segments
 * </pre>
 */
public final class DataDirectory implements AutoCloseable {
  /** Their locks and syncs promise less than the node's promises need. */
  private static final Set<String> NETWORK_FILE_SYSTEMS =
      Set.of(
          "nfs",
          "nfs3",
          "nfs4",
          "cifs",
          "smb",
          "smb2",
          "smb3",
          "smbfs",
          "9p",
          "afs",
          "ceph",
          "glusterfs",
          "lustre",
          "gpfs",
          "beegfs",
          "ocfs2",
          "gfs2",
          "ncpfs",
          "ncp",
          "coda",
          "pvfs2",
          "orangefs",
          "davfs",
          "acfs",
          "vboxsf",
          "prl_fs",
          "sshfs");

  private static final Set<String> NETWORK_FUSE =
      Set.of(
          "fuse.sshfs",
          "fuse.s3fs",
          "fuse.gcsfuse",
          "fuse.rclone",
          "fuse.glusterfs",
          "fuse.ceph",
          "fuse.ceph-fuse",
          "fuse.davfs",
          "fuse.davfs2",
          "fuse.mfs",
          "fuse.juicefs",
          "fuse.goofys",
          "fuse.blobfuse",
          "fuse.blobfuse2",
          "fuse.curlftpfs",
          "fuse.smbnetfs");

  private final Path path;
  private final String place;
  private final DirectoryLock lock;
  private final AtomicFile identityFile;
  private final DiskSpaceMonitor space;
  private final boolean isNew;
  private DataDirectoryIdentity identity;

  private DataDirectory(
      Path path,
      DirectoryLock lock,
      AtomicFile identityFile,
      DataDirectoryIdentity identity,
      boolean isNew,
      DiskSpaceMonitor space) {
    this.path = path;
    this.place = placeOf(path);
    this.lock = lock;
    this.identityFile = identityFile;
    this.identity = identity;
    this.isNew = isNew;
    this.space = space;
  }

  /** Says of what type the file system of a path is, as in {@code /proc/mounts}. */
  @FunctionalInterface
  public interface FileSystemType {
    /** For instance {@code ext4} or {@code nfs4}. */
    String of(Path path) throws IOException;

    /** Asks the operating system. */
    static FileSystemType real() {
      return path -> Files.getFileStore(path).type();
    }
  }

  /**
   * Opens or creates the directory: locks it, finishes a restore that was interrupted, and raises
   * the session number durably.
   *
   * @param random draws the store id and fills the ballast
   * @throws StoreException IN_USE, UNSUITABLE (network file system, another node's directory),
   *     CORRUPT or FAILED, in one line
   */
  public static DataDirectory open(
      Path path, NodeName name, StoreSettings.Space settings, RandomGenerator random) {
    return open(path, name, settings, random, FileSystemType.real());
  }

  static DataDirectory open(
      Path path,
      NodeName name,
      StoreSettings.Space settings,
      RandomGenerator random,
      FileSystemType fileSystemType) {
    prepare(path, fileSystemType);
    DirectoryLock lock = DirectoryLock.take(path);
    try {
      Backup.finishRestore(path);
      AtomicFile file = new AtomicFile(path.resolve("identity"));
      Optional<DataDirectoryIdentity> identity =
          file.readText().map(text -> DataDirectoryIdentity.parse(text, file.path().toString()));
      DataDirectoryIdentity next = next(path, name, identity, random);
      file.writeText(next.toText());
      Ballast ballast = new Ballast(path.resolve("ballast"), settings.ballastBytes(), random);
      DiskSpaceMonitor space =
          new DiskSpaceMonitor(
              () -> path.toFile().getUsableSpace(), System::nanoTime, ballast, settings);
      return new DataDirectory(path, lock, file, next, identity.isEmpty(), space);
    } catch (RuntimeException e) {
      closeQuietly(lock);
      throw e;
    }
  }

  /** Creates the directory and refuses a network file system. */
  static void prepare(Path path, FileSystemType fileSystemType) {
    try {
      if (!Files.isDirectory(path)) {
        Files.createDirectories(
            path,
            PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
      }
      String type = typeOf(path, fileSystemType);
      if (NETWORK_FILE_SYSTEMS.contains(type) || NETWORK_FUSE.contains(type)) {
        throw new StoreException(
            StoreException.Kind.UNSUITABLE,
            "data directory " + path + " is on a network file system (" + type + ")",
            "specify a local directory with --data DIR; locking and fsync are unreliable on network"
                + " file systems",
            null);
      }
    } catch (IOException e) {
      throw StoreException.io("use the data directory", path, e);
    }
  }

  /** Empty where it can't be found out, as below a root that is no mount point. */
  private static String typeOf(Path path, FileSystemType fileSystemType) {
    try {
      return fileSystemType.of(path);
    } catch (IOException unknown) {
      return "";
    }
  }

  private static DataDirectoryIdentity next(
      Path path, NodeName name, Optional<DataDirectoryIdentity> found, RandomGenerator random) {
    if (found.isEmpty()) {
      if (Files.exists(path.resolve("books"))) {
        throw StoreException.corrupt(
            path.resolve("identity").toString(),
            "the file is missing although job records exist",
            null);
      }
      String storeId = "%016x".formatted(random.nextLong());
      return new DataDirectoryIdentity(
          name, storeId, 1, Optional.of(placeOf(path)), Optional.empty());
    }
    DataDirectoryIdentity identity = found.get();
    if (!identity.name().equals(name)) {
      throw new StoreException(
          StoreException.Kind.UNSUITABLE,
          "data directory " + path + " belongs to node " + identity.name() + ", not to " + name,
          "start the node with --name "
              + identity.name()
              + ", or specify another directory with --data DIR",
          null);
    }
    DataDirectoryIdentity next = identity.withSession(identity.session() + 1);
    return next.place().isEmpty() ? next.withPlace(placeOf(path)) : next;
  }

  /**
   * Machine, path and inode, as digits only, because a machine's id is for nobody else to see. Not
   * the device: its number may be another one after every boot, and is so in containers.
   */
  private static String placeOf(Path path) {
    try {
      Path file = Path.of("/etc/machine-id");
      String machine = Files.isReadable(file) ? Files.readString(file).strip() : "";
      String where = machine + " " + path.toRealPath() + " " + Files.getAttribute(path, "unix:ino");
      UUID digest = UUID.nameUUIDFromBytes(where.getBytes(StandardCharsets.UTF_8));
      return "%016x".formatted(digest.getMostSignificantBits());
    } catch (IOException e) {
      throw StoreException.io("determine the identity of the data directory", path, e);
    }
  }

  /**
   * Whose data directory that is, without opening it.
   *
   * @throws StoreException REFUSED if it is none, or CORRUPT
   */
  public static NodeName nameOf(Path path) {
    AtomicFile file = new AtomicFile(path.resolve("identity"));
    return file.readText()
        .map(text -> DataDirectoryIdentity.parse(text, file.path().toString()).name())
        .orElseThrow(
            () ->
                StoreException.refused(
                    path + " is not a Mosey data directory",
                    "specify a directory that contains the file 'identity' and the directory"
                        + " 'books'"));
  }

  /** Where it is. */
  public Path path() {
    return path;
  }

  /** Who it is, as of this start. */
  public synchronized DataDirectoryIdentity identity() {
    return identity;
  }

  /**
   * The mark of all that runs for this directory: a daemon that starts on it ends what an earlier
   * one has left. A copy has another mark, so that it ends nothing of the original's.
   *
   * @throws StoreException FAILED if the directory can't be read
   */
  public String fence() {
    try {
      Object file = Files.readAttributes(path, BasicFileAttributes.class).fileKey();
      return identity().storeId() + "-" + Integer.toHexString(file.toString().hashCode());
    } catch (IOException e) {
      throw StoreException.io("determine the identity of the data directory", path, e);
    }
  }

  /**
   * Tells the machine that has it from others that have had the node's name: one with another
   * directory, with a copy of this one, or with this one before it was moved.
   */
  public String mark() {
    return identity().storeId() + "-" + place;
  }

  /**
   * Whether it is not where its node was a member last: it has been moved, or it is a copy, whose
   * original may run. Stays so over restarts until {@link #settle}.
   */
  public synchronized boolean isElsewhere() {
    return !identity.place().equals(Optional.of(place));
  }

  /** To be called when its node is a member: here is its place from now on. */
  public synchronized void settle() {
    if (!isElsewhere()) {
      return;
    }
    DataDirectoryIdentity settled = identity.withPlace(place);
    identityFile.writeText(settled.toText());
    identity = settled;
  }

  /** Raises the session of this start durably, if it is lower. */
  synchronized void raiseSession(long least) {
    if (identity.session() >= least) {
      return;
    }
    DataDirectoryIdentity raised = identity.withSession(least);
    identityFile.writeText(raised.toText());
    identity = raised;
  }

  /** Whether it was made by this start. */
  public boolean isNew() {
    return isNew;
  }

  /** The space left on its disk. */
  public DiskSpaceMonitor space() {
    return space;
  }

  /** To be called when the books have durably got their new epoch after a restore. */
  public synchronized void clearRestored() {
    if (!identity.restored()) {
      return;
    }
    DataDirectoryIdentity cleared = identity.withoutRestored();
    identityFile.writeText(cleared.toText());
    identity = cleared;
  }

  /** A small file of that name in this directory, for instance the members remembered. */
  public AtomicFile file(String name) {
    return new AtomicFile(path.resolve(name));
  }

  Path books() {
    return path.resolve("books");
  }

  Path blobs() {
    return path.resolve("blobs");
  }

  Path output() {
    return path.resolve("output");
  }

  @Override
  public void close() {
    closeQuietly(lock);
  }

  private static void closeQuietly(DirectoryLock lock) {
    try {
      lock.close();
    } catch (IOException e) {
      // The operating system drops the lock with the process; nothing depends on this close.
    }
  }
}
