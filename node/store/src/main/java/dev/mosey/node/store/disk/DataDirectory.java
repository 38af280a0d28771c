package dev.mosey.node.store.disk;

import dev.mosey.linux.FileSystemKind;
import dev.mosey.linux.MountTable;
import dev.mosey.protocol.id.NodeName;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Optional;
import java.util.UUID;
import java.util.random.RandomGenerator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A node's data directory. It must be on a local file system, and one process at a time holds its
 * lock.
 *
 * <pre>
 *   lock       PID of the process that holds the lock
 *   identity   node name, store ID, session, location
 *   machine    host name and hardware, which reveal a cloned disk
 *   address    the last network address
 *   ballast    reserved space, released when the disk fills up
 *   seen       last known write to the job records in a database
 *   books/     RocksDB: journal, snapshots, history, spool
 *   blobs/     images, jars, scripts, input files by SHA-256
 *   output/    task output, in segments
 * </pre>
 */
public final class DataDirectory implements AutoCloseable {

  private static final Logger LOG = LoggerFactory.getLogger(DataDirectory.class);

  private final Path path;
  private final String location;
  private final DirectoryLock lock;
  private final AtomicFile identityFile;
  private final DiskSpaceMonitor space;
  private final boolean isNew;
  private DataDirectoryIdentity identity;

  /** The machine to record once the cluster has admitted the node, or null. */
  private MachineFile unconfirmedMachine;

  private DataDirectory(
      Path path,
      DirectoryLock lock,
      AtomicFile identityFile,
      DataDirectoryIdentity identity,
      boolean isNew,
      DiskSpaceMonitor space) {
    this.path = path;
    this.location = locationOf(path);
    this.lock = lock;
    this.identityFile = identityFile;
    this.identity = identity;
    this.isNew = isNew;
    this.space = space;
  }

  /** Looks up the file system type of a path, as shown in {@code /proc/mounts}. */
  @FunctionalInterface
  public interface FileSystemType {
    /** Returns the type, for example {@code ext4} or {@code nfs4}. */
    String of(Path path) throws IOException;

    /** Returns the implementation that queries the operating system. */
    static FileSystemType real() {
      return MountTable::typeOf;
    }
  }

  /**
   * Opens or creates the directory, locks it, completes an interrupted restore and durably
   * increments the session number.
   *
   * @param random generates the store ID and the ballast content
   * @throws StoreException IN_USE, UNSUITABLE (network file system, another node's directory),
   *     CORRUPT or FAILED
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
    DirectoryLock lock = DirectoryLock.acquire(path);
    try {
      PendingRestore.finish(path);
      AtomicFile file = new AtomicFile(path.resolve("identity"));
      Optional<DataDirectoryIdentity> identity =
          file.readText().map(text -> DataDirectoryIdentity.parse(text, file.path().toString()));
      DataDirectoryIdentity nextIdentity = nextIdentity(path, name, identity, random);
      file.writeText(nextIdentity.toText());
      Ballast ballast = new Ballast(path.resolve("ballast"), settings.ballastBytes(), random);
      DiskSpaceMonitor space =
          new DiskSpaceMonitor(
              () -> path.toFile().getUsableSpace(), System::nanoTime, ballast, settings);
      return new DataDirectory(path, lock, file, nextIdentity, identity.isEmpty(), space);
    } catch (RuntimeException e) {
      closeQuietly(lock);
      throw e;
    }
  }

  /** Creates the directory and refuses a network file system. */
  public static void prepare(Path path, FileSystemType fileSystemType) {
    try {
      if (!Files.isDirectory(path)) {
        Files.createDirectories(
            path,
            PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
      }
      String type = typeOf(path, fileSystemType);
      boolean isUnsuitable = FileSystemKind.of(type).hasWeakLockingOrSync();
      if (isUnsuitable && hasRunHere(path)) {
        // Releases up to 0.3.0 accepted a network file system on top of an automounter.
        LOG.warn(
            "event=data-on-network path={} type={} reason=\"locking and fsync are unreliable\"",
            path,
            type);
      } else if (isUnsuitable) {
        throw new StoreException(
            StoreException.Kind.UNSUITABLE,
            "data directory " + path + " is on a network file system (" + type + ")",
            "specify a local directory with --data DIR; locking and fsync are unreliable on network"
                + " file systems");
      }
    } catch (IOException e) {
      throw StoreException.io("use the data directory", path, e);
    }
  }

  /**
   * Returns an empty string if the type is unknown, for example in a chroot whose root is not a
   * mount point.
   */
  private static String typeOf(Path path, FileSystemType fileSystemType) {
    try {
      return fileSystemType.of(path);
    } catch (IOException e) {
      return "";
    }
  }

  private static boolean hasRunHere(Path path) {
    AtomicFile file = new AtomicFile(path.resolve("identity"));
    return file.readText()
        .map(text -> DataDirectoryIdentity.parse(text, file.path().toString()))
        .filter(identity -> identity.location().stream().allMatch(locationOf(path)::equals))
        .isPresent();
  }

  private static DataDirectoryIdentity nextIdentity(
      Path path,
      NodeName name,
      Optional<DataDirectoryIdentity> storedIdentity,
      RandomGenerator random) {
    if (storedIdentity.isEmpty()) {
      if (Files.exists(path.resolve("books"))) {
        throw StoreException.corrupt(
            path.resolve("identity").toString(), "the file is missing although job records exist");
      }
      String storeId = "%016x".formatted(random.nextLong());
      return new DataDirectoryIdentity(
          name, storeId, 1, Optional.of(locationOf(path)), Optional.empty());
    }
    DataDirectoryIdentity identity = storedIdentity.get();
    if (!identity.name().equals(name)) {
      throw new StoreException(
          StoreException.Kind.UNSUITABLE,
          "data directory " + path + " belongs to node " + identity.name() + ", not to " + name,
          "start the node with --name "
              + identity.name()
              + ", or specify another directory with --data DIR");
    }
    DataDirectoryIdentity nextIdentity = identity.withSession(identity.session() + 1);
    return nextIdentity.location().isEmpty()
        ? nextIdentity.withLocation(locationOf(path))
        : nextIdentity;
  }

  /**
   * Returns a hash of the machine ID, path and inode. Hashing keeps the machine ID confidential.
   * The device number is omitted because it can change between boots, especially in containers.
   */
  static String locationOf(Path path) {
    try {
      Path file = Path.of("/etc/machine-id");
      String machineId = Files.isReadable(file) ? Files.readString(file).strip() : "";
      String description =
          machineId + " " + path.toRealPath() + " " + Files.getAttribute(path, "unix:ino");
      UUID digest = UUID.nameUUIDFromBytes(description.getBytes(StandardCharsets.UTF_8));
      return "%016x".formatted(digest.getMostSignificantBits());
    } catch (IOException e) {
      throw StoreException.io("determine the identity of the data directory", path, e);
    }
  }

  /**
   * Returns the name of the node that owns a data directory, without locking it.
   *
   * @throws StoreException REFUSED if the path is not a data directory, or CORRUPT
   */
  public static NodeName nameOf(Path path) {
    return identityOf(path)
        .map(DataDirectoryIdentity::name)
        .orElseThrow(() ->
            StoreException.refused(
                path + " is not a Mosey data directory",
                "specify a directory that contains the file 'identity' and the directory"
                    + " 'books'"));
  }

  static Optional<DataDirectoryIdentity> identityOf(Path path) {
    AtomicFile file = new AtomicFile(path.resolve("identity"));
    return file.readText().map(text -> DataDirectoryIdentity.parse(text, file.path().toString()));
  }

  /**
   * Records the machine that uses the directory. If it may be a clone of the previous one, the
   * directory counts as {@linkplain #isRelocated relocated}.
   */
  public synchronized void recordMachine(MachineIdentity machine, boolean isNamedAfterHost) {
    MachineFile current = new MachineFile(machine, isNamedAfterHost);
    MachineFile previous = MachineFile.read(path).orElse(null);
    if (previous != null && !previous.machine().matches(machine)) {
      unconfirmedMachine = current;
    } else if (!current.equals(previous)) {
      current.write(path);
    }
  }

  public Path path() {
    return path;
  }

  /** Returns the identity for the current session. */
  public synchronized DataDirectoryIdentity identity() {
    return identity;
  }

  /**
   * Returns the tag of all processes started for this directory, by which a new daemon finds and
   * kills its predecessor's orphans. A copy of the directory has a different tag, so it never kills
   * the original's processes.
   *
   * @throws StoreException FAILED if the directory cannot be read
   */
  public String fenceId() {
    try {
      Object fileKey = Files.readAttributes(path, BasicFileAttributes.class).fileKey();
      return identity().storeId() + "-" + Integer.toHexString(fileKey.toString().hashCode());
    } catch (IOException e) {
      throw StoreException.io("determine the identity of the data directory", path, e);
    }
  }

  /**
   * Returns an ID that distinguishes nodes with the same name. It differs for another directory,
   * for a copy of this one, and after a move.
   */
  public String instanceId() {
    return identity().storeId() + "-" + location;
  }

  /**
   * True if the directory was moved or copied since its node last joined a cluster; the original
   * may still be running. Stays true across restarts until {@link #confirmLocation} is called.
   */
  public synchronized boolean isRelocated() {
    return unconfirmedMachine != null || !identity.location().equals(Optional.of(location));
  }

  /** Records the current location in the identity. Call once the node has joined the cluster. */
  public synchronized void confirmLocation() {
    if (unconfirmedMachine != null) {
      unconfirmedMachine.write(path);
      unconfirmedMachine = null;
    }
    if (!isRelocated()) {
      return;
    }
    DataDirectoryIdentity newIdentity = identity.withLocation(location);
    identityFile.writeText(newIdentity.toText());
    identity = newIdentity;
  }

  /** Durably raises the session number to at least the given value. */
  public synchronized void raiseSession(long minSession) {
    if (identity.session() >= minSession) {
      return;
    }
    DataDirectoryIdentity newIdentity = identity.withSession(minSession);
    identityFile.writeText(newIdentity.toText());
    identity = newIdentity;
  }

  /** True if this session created the directory's identity. */
  public boolean isNew() {
    return isNew;
  }

  public DiskSpaceMonitor space() {
    return space;
  }

  /** Clears the restored flag. Call once the job records have durably received their new epoch. */
  public synchronized void clearRestored() {
    if (!identity.isRestored()) {
      return;
    }
    DataDirectoryIdentity newIdentity = identity.withoutRestored();
    identityFile.writeText(newIdentity.toText());
    identity = newIdentity;
  }

  /** Returns a small state file in this directory, such as the list of known members. */
  public AtomicFile file(String name) {
    return new AtomicFile(path.resolve(name));
  }

  public Path books() {
    return path.resolve("books");
  }

  public Path blobs() {
    return path.resolve("blobs");
  }

  public Path output() {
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
