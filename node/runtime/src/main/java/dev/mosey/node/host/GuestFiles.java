package dev.mosey.node.host;

import dev.mosey.node.files.undo.UndoLogs;
import dev.mosey.node.store.BlobStore;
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
 *   lent/USER-FILE/    in a shared cluster, a blob that this user's programs open by path
 *   undo-1/            in a shared cluster, the undo logs of this node's file servers
 *   images/            in a shared cluster, base images that the daemon pre-copies
 * </pre>
 *
 * In a shared cluster, root owns everything except guest directories and exposed blobs. Other users
 * can traverse the parent directories but not list them.
 */
final class GuestFiles {
  private static final Logger LOG = LoggerFactory.getLogger(GuestFiles.class);
  private static final String LENT = "lent";
  private static final String IMAGES = "images";
  private static final String CONTENT = "content";
  private static final String COPY = "copy";

  /** Stale exposed blobs are deleted each time this many have been added. */
  private static final int LENT_BETWEEN = 256;

  private final Users users;
  private final Path root;
  private final BlobStore blobs;
  private final AtomicLong lent = new AtomicLong();

  GuestFiles(Users users, Path root, BlobStore blobs) {
    this.users = users;
    this.root = root.toAbsolutePath();
    this.blobs = blobs;
  }

  Users users() {
    return users;
  }

  /** Returns the guest's directory, which may not exist yet. */
  Path of(ProcessId id, int incarnation) {
    return root.resolve(id + "-" + incarnation);
  }

  /** Returns the directory for pre-copied base images. */
  Path images() {
    return isShared() ? root.resolve(IMAGES) : root;
  }

  /** Returns the directory for files that all users' programs may read. */
  Path common() {
    return isShared() ? root : root.getParent();
  }

  private boolean isShared() {
    return users != Users.ONE;
  }

  /**
   * Creates the directory layout and deletes the files of earlier sessions, except the directories
   * of adopted guests.
   */
  void begin(Set<Path> runOn) {
    try {
      if (isShared()) {
        Files.createDirectories(root.getParent().getParent());
        if (Files.notExists(root.getParent())) {
          make(root.getParent(), "rwx--x--x");
        }
        make(root, "rwx--x--x");
        make(root.resolve(LENT), "rwx--x--x");
        make(images(), "rwx------");
      }
      if (!Files.isDirectory(root)) {
        return;
      }
      in(root).stream()
          .filter(each -> isOfGuest(each) && !runOn.contains(each))
          .forEach(this::delete);
      if (isShared()) {
        in(images()).forEach(DirectoryCleanup::delete);
        takeBack();
      }
    } catch (IOException e) {
      LOG.warn("event=no-directories-of-guests reason=\"{}\"", ErrorMessages.of(e));
    }
  }

  /** Only a shared cluster has entries that do not belong to a guest. */
  private boolean isOfGuest(Path path) {
    String name = path.getFileName().toString();
    return !isShared()
        || Files.isDirectory(path, LinkOption.NOFOLLOW_LINKS)
            && !name.equals(UndoLogs.DIRECTORY)
            && !name.equals(LENT)
            && !name.equals(IMAGES);
  }

  private static void make(Path directory, String mode) throws IOException {
    Files.createDirectories(directory);
    Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString(mode));
  }

  private static List<Path> in(Path directory) throws IOException {
    try (Stream<Path> all = Files.list(directory)) {
      return all.toList();
    }
  }

  /** Creates the guest's directory. Must be called before anything is written there. */
  void make(WorkloadRequest order) throws IOException {
    users.makeDirectory(order.spec().user(), order.directory());
  }

  /** Deletes the directory recursively, and only logs a failure. */
  void delete(Path directory) {
    try {
      users.deleteDirectory(directory);
    } catch (IOException e) {
      LOG.warn("event=not-deleted path={} reason=\"{}\"", directory, ErrorMessages.of(e));
    }
  }

  /**
   * Returns an image stream that is opened and read with the user's permissions.
   *
   * @param image opens the stream
   */
  InputStream packed(String user, Users.Work<InputStream> image) throws IOException {
    return users.reading(user, users.as(user, image));
  }

  /** Returns a path at which only this user's programs can open the blob, read-only. */
  Path lend(String user, String sha256) throws IOException {
    return lend(users.account(user), sha256);
  }

  /** Exposes a blob to an account; null means the daemon's user. */
  Path lend(Account account, String sha256) throws IOException {
    Path blob = blobs.path(sha256);
    if (account == null) {
      return blob;
    }
    String name = Integer.toUnsignedString(account.user()) + "-" + sha256;
    Path place = root.resolve(LENT).resolve(name);
    Path there = lent(place, blob);
    if (there != null) {
      return there;
    }
    delete(place);
    long number = lent.incrementAndGet();
    if (number % LENT_BETWEEN == 0) {
      takeBack();
    }
    // Build the directory where only root has access, and move it into place once it is complete.
    Path made = images().resolve("lent-" + number);
    Files.createDirectory(
        made, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
    String file = put(blob, made);
    Files.setAttribute(made, "unix:gid", account.group());
    Files.setAttribute(made, "unix:uid", account.user());
    try {
      Files.move(made, place, StandardCopyOption.ATOMIC_MOVE);
    } catch (FileSystemException lentMeanwhile) {
      DirectoryCleanup.delete(made); // Safe: no user could reach it.
    }
    return place.resolve(file);
  }

  /**
   * Hard-links the blob into the directory, or copies it across file systems. Returns the file
   * name.
   */
  private static String put(Path blob, Path made) throws IOException {
    Path content = made.resolve(CONTENT);
    try {
      Files.createLink(content, blob);
    } catch (NoSuchFileException gone) {
      throw gone;
    } catch (FileSystemException elsewhere) {
      content = made.resolve(COPY);
      Files.copy(blob, content);
    }
    Files.setPosixFilePermissions(content, PosixFilePermissions.fromString("r--r--r--"));
    return content.getFileName().toString();
  }

  /**
   * Returns the exposed file, or null if there is none. The user may have deleted or replaced it.
   */
  private static Path lent(Path place, Path blob) throws IOException {
    Path copy = place.resolve(COPY);
    if (Files.isRegularFile(copy, LinkOption.NOFOLLOW_LINKS)) {
      return copy;
    }
    Path content = place.resolve(CONTENT);
    boolean isThere = Files.isRegularFile(content, LinkOption.NOFOLLOW_LINKS);
    return isThere && Files.isSameFile(content, blob) ? content : null;
  }

  /** Deletes exposed files whose blob is no longer in the store. */
  private void takeBack() throws IOException {
    for (Path place : in(root.resolve(LENT))) {
      String name = place.getFileName().toString();
      if (!blobs.has(name.substring(name.indexOf('-') + 1))) {
        delete(place);
      }
    }
  }
}
