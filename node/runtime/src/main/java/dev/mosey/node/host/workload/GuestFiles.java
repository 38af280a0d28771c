package dev.mosey.node.host.workload;

import dev.mosey.node.files.server.FileServer;
import dev.mosey.node.files.undo.UndoLogs;
import dev.mosey.node.software.store.SnapshotStore;
import dev.mosey.node.store.blob.BlobStore;
import dev.mosey.node.user.Account;
import dev.mosey.node.user.Users;
import dev.mosey.protocol.id.ProcessId;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Manages the guests' directories on this node and the blobs exposed to their users.
 *
 * <pre>
 *   JOB-ATTEMPT/       one guest's files: work, checkpoint, travels, images, script
 *   lane_SESSION-N/    the same for a lane, and for the task that takes it over
 *   lent/USER-FILE/    in a shared cluster, a blob that this user's programs open by path
 *   undo-1/            in a shared cluster, the undo logs of this node's file servers
 *   snapshots-1/       in a shared cluster, the copies of installed software
 *   images/            in a shared cluster, base images that the daemon pre-copies
 *   steps.sock         the socket on which the daemon parses the options of srun
 * </pre>
 *
 * In a shared cluster, root owns everything except guest directories and exposed blobs. Other users
 * can traverse the parent directories but not list them.
 */
public final class GuestFiles {
  private static final Logger LOG = LoggerFactory.getLogger(GuestFiles.class);

  /** No task's ID contains an underscore. */
  static final String LANE_PREFIX = "lane_";

  private static final String EXPOSED_DIRECTORY = "lent";
  private static final String IMAGES_DIRECTORY = "images";
  private static final String STEP_SOCKET = "steps.sock";
  private static final String LINK_NAME = "content";
  private static final String COPY_NAME = "copy";

  private final Users users;
  private final Path root;
  private final BlobStore blobs;
  private final AtomicLong exposedCount = new AtomicLong();
  private final AtomicLong laneCount = new AtomicLong();

  public GuestFiles(Users users, Path root, BlobStore blobs) {
    this.users = users;
    this.root = root.toAbsolutePath();
    this.blobs = blobs;
  }

  public Users users() {
    return users;
  }

  /** Returns the guest's directory, which may not exist yet. */
  public Path directoryOf(ProcessId id, int incarnation) {
    return root.resolve(id + "-" + incarnation);
  }

  /** Returns a directory name that no lane of any session has had. */
  public Path newLaneDirectory(long session) {
    return root.resolve(LANE_PREFIX + session + "-" + laneCount.incrementAndGet());
  }

  /** Returns the directory of a guest that the previous daemon has handed over. */
  public Path directoryOf(HostHandoverState.GuestState state) {
    String lane = state.body().lane();
    return lane == null
        ? directoryOf(state.guest().id(), state.guest().incarnation())
        : root.resolve(lane);
  }

  /** Returns the directory for pre-copied base images. */
  public Path imagesDirectory() {
    return isShared() ? root.resolve(IMAGES_DIRECTORY) : root;
  }

  /** Returns the directory for files that all users' programs may read. */
  public Path commonDirectory() {
    return isShared() ? root : root.getParent();
  }

  public Path stepSocket() {
    return root.resolve(STEP_SOCKET);
  }

  private boolean isShared() {
    return users != Users.SINGLE_USER;
  }

  /**
   * Creates the directory layout and deletes the files of earlier sessions, except the directories
   * of adopted guests.
   */
  public void initialize(Set<Path> adoptedDirectories) {
    try {
      if (isShared()) {
        Files.createDirectories(root.getParent().getParent());
        if (Files.notExists(root.getParent())) {
          createDirectory(root.getParent(), "rwx--x--x");
        }
        createDirectory(root, "rwx--x--x");
        createDirectory(root.resolve(EXPOSED_DIRECTORY), "rwx--x--x");
        createDirectory(imagesDirectory(), "rwx------");
      }
      if (!Files.isDirectory(root)) {
        return;
      }
      list(root).stream()
          .filter(path -> belongsToGuest(path) && !adoptedDirectories.contains(path))
          .forEach(this::delete);
      if (isShared()) {
        list(imagesDirectory()).forEach(DirectoryCleanup::delete);
        releaseExposed();
      }
    } catch (IOException e) {
      LOG.warn("event=no-directories-of-guests reason=\"{}\"", ErrorMessages.of(e));
    }
  }

  private boolean belongsToGuest(Path path) {
    String name = path.getFileName().toString();
    if (name.equals(STEP_SOCKET)) {
      return false;
    }
    return !isShared()
        || Files.isDirectory(path, LinkOption.NOFOLLOW_LINKS)
            && !name.equals(UndoLogs.DIRECTORY)
            && !name.equals(SnapshotStore.DIRECTORY)
            && !name.equals(FileServer.SESSIONS_DIRECTORY)
            && !name.equals(EXPOSED_DIRECTORY)
            && !name.equals(IMAGES_DIRECTORY);
  }

  private static void createDirectory(Path directory, String mode) throws IOException {
    Files.createDirectories(directory);
    Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString(mode));
  }

  private static List<Path> list(Path directory) throws IOException {
    try (Stream<Path> entries = Files.list(directory)) {
      return entries.toList();
    }
  }

  /** Creates the guest's directory. Must be called before anything is written there. */
  public void createGuestDirectory(WorkloadRequest request) throws IOException {
    users.makeDirectory(request.spec().user(), request.directory());
  }

  public Leftovers leftoversOf(WorkloadRequest request) {
    return new Leftovers(users, request.directory());
  }

  /** Deletes the directory recursively, with any {@link Leftovers}, and only logs a failure. */
  public void delete(Path directory) {
    if (directory.toFile().delete()) {
      return; // Most tasks leave their directory empty.
    }
    new Leftovers(users, directory).delete();
    try {
      users.deleteDirectory(directory);
    } catch (IOException e) {
      LOG.warn("event=not-deleted path={} reason=\"{}\"", directory, ErrorMessages.of(e));
    }
  }

  /** Returns a stream that is opened and read with the user's permissions. */
  public InputStream openAsUser(String user, Users.FileOperation<InputStream> opener)
      throws IOException {
    return users.wrapInput(user, users.callAs(user, opener));
  }

  /** Returns a path at which only this user's programs can open the blob, read-only. */
  public Path exposeBlob(String user, String sha256) throws IOException {
    return exposeBlob(users.account(user), sha256);
  }

  /** Exposes a blob to an account; null means the daemon's user. */
  public Path exposeBlob(Account account, String sha256) throws IOException {
    Path blob = blobs.path(sha256);
    if (account == null) {
      return blob;
    }
    String name = Integer.toUnsignedString(account.uid()) + "-" + sha256;
    Path directory = root.resolve(EXPOSED_DIRECTORY).resolve(name);
    Path existing = findExposed(directory, blob);
    if (existing != null) {
      return existing;
    }
    delete(directory);
    long number = exposedCount.incrementAndGet();
    // Build the directory where only root has access, and move it into place once it is complete.
    Path tempDirectory = imagesDirectory().resolve("lent-" + number);
    Files.createDirectory(
        tempDirectory,
        PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
    String file = linkOrCopy(blob, tempDirectory);
    Files.setAttribute(tempDirectory, "unix:gid", account.gid());
    Files.setAttribute(tempDirectory, "unix:uid", account.uid());
    try {
      Files.move(tempDirectory, directory, StandardCopyOption.ATOMIC_MOVE);
    } catch (FileSystemException alreadyExposed) {
      DirectoryCleanup.delete(tempDirectory); // Safe: no user could reach it.
    }
    return directory.resolve(file);
  }

  /**
   * Hard-links the blob into the directory, or copies it across file systems. Returns the file
   * name.
   */
  private static String linkOrCopy(Path blob, Path tempDirectory) throws IOException {
    Path content = tempDirectory.resolve(LINK_NAME);
    try {
      Files.createLink(content, blob);
    } catch (NoSuchFileException e) {
      throw e;
    } catch (FileSystemException crossDevice) {
      content = tempDirectory.resolve(COPY_NAME);
      Files.copy(blob, content);
    }
    Files.setPosixFilePermissions(content, PosixFilePermissions.fromString("r--r--r--"));
    return content.getFileName().toString();
  }

  /**
   * Returns the exposed file, or null if there is none. The user may have deleted or replaced it.
   */
  private static Path findExposed(Path directory, Path blob) throws IOException {
    Path copy = directory.resolve(COPY_NAME);
    if (Files.isRegularFile(copy, LinkOption.NOFOLLOW_LINKS)) {
      return copy;
    }
    Path content = directory.resolve(LINK_NAME);
    boolean exists = Files.isRegularFile(content, LinkOption.NOFOLLOW_LINKS);
    return exists && Files.isSameFile(content, blob) ? content : null;
  }

  /** Deletes exposed files whose blob is no longer in the store. */
  public synchronized void releaseExposed() {
    if (!isShared()) {
      return;
    }
    try {
      for (Path directory : list(root.resolve(EXPOSED_DIRECTORY))) {
        String name = directory.getFileName().toString();
        if (!blobs.has(name.substring(name.indexOf('-') + 1))) {
          delete(directory);
        }
      }
    } catch (IOException e) {
      LOG.debug("event=exposed-blobs-not-listed reason=\"{}\"", ErrorMessages.of(e));
    }
  }
}
