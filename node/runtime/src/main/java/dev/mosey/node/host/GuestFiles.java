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
 * Where guests have what is theirs while they are here, and what is lent to them.
 *
 * <pre>
 *   JOB-INCARNATION/   a guest's own: work, checkpoint, travels, images, script
 *   lent/USER-FILE/    in a shared cluster, a blob that this user's programs open by name
 *   undo-1/            in a shared cluster, the undo logs of this node's file servers
 *   images/            in a shared cluster, older images that the daemon brings
 * </pre>
 *
 * In a shared cluster all but the guests' own and what is lent belongs to root, who lets others
 * through and shows them nothing.
 */
final class GuestFiles {
  private static final Logger LOG = LoggerFactory.getLogger(GuestFiles.class);
  private static final String LENT = "lent";
  private static final String IMAGES = "images";
  private static final String CONTENT = "content";
  private static final String COPY = "copy";

  /** After so many it is looked which of them are of no use any more. */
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

  /** A guest's own directory, which need not be there yet. */
  Path of(ProcessId id, int incarnation) {
    return root.resolve(id + "-" + incarnation);
  }

  /** For older images, which no program reads there. */
  Path images() {
    return isShared() ? root.resolve(IMAGES) : root;
  }

  /** For what all programs may read. */
  Path common() {
    return isShared() ? root : root.getParent();
  }

  private boolean isShared() {
    return users != Users.ONE;
  }

  /** Deletes what earlier sessions have left, but for the guests that run on. */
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

  /** In a shared cluster there is more; else all is theirs. */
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

  /** Before anything is put there. */
  void make(WorkloadRequest order) throws IOException {
    users.makeDirectory(order.spec().user(), order.directory());
  }

  /** What can't be deleted is no reason to fail. */
  void delete(Path directory) {
    try {
      users.deleteDirectory(directory);
    } catch (IOException e) {
      LOG.warn("event=not-deleted path={} reason=\"{}\"", directory, ErrorMessages.of(e));
    }
  }

  /**
   * An image of what lies in a user's directories, read with that user's rights.
   *
   * @param image begins it
   */
  InputStream packed(String user, Users.Work<InputStream> image) throws IOException {
    return users.reading(user, users.as(user, image));
  }

  /**
   * A blob under a name by which this user's programs can open it, and nobody else's. It is the
   * same file, which they can't change.
   */
  Path lend(String user, String sha256) throws IOException {
    return lend(users.account(user), sha256);
  }

  /** The same; null is whoever runs the daemon. */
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
    // Nobody else can get at it until it is complete; from then on it is only its user's.
    Path made = images().resolve("lent-" + number);
    Files.createDirectory(
        made, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
    String file = put(blob, made);
    Files.setAttribute(made, "unix:gid", account.group());
    Files.setAttribute(made, "unix:uid", account.user());
    try {
      Files.move(made, place, StandardCopyOption.ATOMIC_MOVE);
    } catch (FileSystemException lentMeanwhile) {
      DirectoryCleanup.delete(made); // where it is, nobody can have put anything into it
    }
    return place.resolve(file);
  }

  /** As a link; as a copy where the data directory is on another file system. */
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

  /** Null when it is not there: its user may have taken it away, or put something else there. */
  private static Path lent(Path place, Path blob) throws IOException {
    Path copy = place.resolve(COPY);
    if (Files.isRegularFile(copy, LinkOption.NOFOLLOW_LINKS)) {
      return copy;
    }
    Path content = place.resolve(CONTENT);
    boolean isThere = Files.isRegularFile(content, LinkOption.NOFOLLOW_LINKS);
    return isThere && Files.isSameFile(content, blob) ? content : null;
  }

  /** What is no blob any more is of no use to any program here. */
  private void takeBack() throws IOException {
    for (Path place : in(root.resolve(LENT))) {
      String name = place.getFileName().toString();
      if (!blobs.has(name.substring(name.indexOf('-') + 1))) {
        delete(place);
      }
    }
  }
}
