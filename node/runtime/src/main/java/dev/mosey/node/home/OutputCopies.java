package dev.mosey.node.home;

import dev.mosey.node.keeper.WorkloadSpec;
import dev.mosey.node.store.BlobStore;
import dev.mosey.node.store.OutputStore;
import dev.mosey.node.store.StoreException;
import dev.mosey.node.user.Account;
import dev.mosey.node.user.Users;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.image.DirectoryImage;
import dev.mosey.protocol.job.Blob;
import dev.mosey.protocol.json.Json;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.channels.FileChannel;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Copies the output of finished tasks to the requested files, and result files to the submit
 * directory.
 *
 * <p>In a file name, {@code %j} is the job ID and {@code %t} is the array index. For an array task,
 * a name without {@code %t} gets the suffix {@code .INDEX}. As with shell redirection, an existing
 * file keeps its mode, a new file gets the submitter's umask, and symbolic links are followed.
 */
final class OutputCopies {
  private static final Logger LOG = LoggerFactory.getLogger(OutputCopies.class);
  private static final int CHUNK_BYTES = 1 << 20;
  private static final Path NOTHING = Path.of("/dev/null");

  /** The mode bits of a directory such as /tmp. */
  private static final int STICKY_FOR_ALL = 01002;

  /** The same limit as in Linux. */
  private static final int LINKS_MAX = 40;

  private final OutputStore output;
  private final BlobStore blobs;
  private final Users users;

  /** The first task note of each array that has not finished yet. */
  private final Map<JobId, String> ofArrays = new HashMap<>();

  /**
   * The output and result files of a task, with their destinations.
   *
   * @param user the owner of the task
   * @param stdoutFile the destination of stdout, or null
   * @param stderrFile the destination of stderr, or null
   * @param filesTo the destination directory for result files
   * @param files the image of the result files, or null
   * @param env the submission environment, which holds the umask; may be null
   */
  record Wanted(
      ProcessId id,
      String user,
      String stdoutFile,
      String stderrFile,
      String filesTo,
      Blob files,
      Blob env) {}

  /**
   * The outcome of a copy.
   *
   * @param failure the error message, or null on success
   * @param files true if the result files were delivered
   */
  record Copied(String failure, boolean files) {
    Copied and(String other) {
      return new Copied(joined(other, failure), files);
    }
  }

  OutputCopies(OutputStore output, BlobStore blobs, Users users) {
    this.output = output;
    this.blobs = blobs;
    this.users = users;
  }

  /**
   * Performs the copies that the row requests.
   *
   * @return the row with any errors added to its note; an array's row gets the first note of its
   *     tasks
   */
  HistoryRow copy(HistoryRow row) {
    if (row.view().tasks() != null) {
      String ofElements = ofArrays.remove(row.id().jobId());
      return row.left(
          ofElements == null ? row.view().note() : ofElements, null, row.view().notice());
    }
    Blob files = row.filesTo() == null ? null : row.view().files();
    Copied copied =
        copy(
            new Wanted(
                row.id(),
                row.view().user(),
                row.stdoutFile(),
                row.stderrFile(),
                row.filesTo(),
                files,
                row.env()));
    String note = joined(joined(row.view().note(), copied.failure), lost(row));
    if (note != null && row.id().isElement()) {
      ofArrays.putIfAbsent(row.id().jobId(), "task " + row.id() + ": " + note);
    }
    // Undelivered result files are kept for the user to fetch.
    return row.left(note, copied.files ? null : row.view().files(), row.view().notice());
  }

  /** Copies the output and result files of a task. Thread-safe. */
  Copied copy(Wanted wanted) {
    String streams = copyStreams(wanted);
    String files = wanted.files == null ? null : unpackFiles(wanted);
    return new Copied(joined(streams, files), wanted.files != null && files == null);
  }

  private static String joined(String one, String other) {
    return one == null ? other : other == null ? one : one + "; " + other;
  }

  /** Returns a note if a stream without a destination file was truncated, or else null. */
  private String lost(HistoryRow row) {
    boolean stdout = isCut(row.id(), OutputStore.STDOUT) && row.stdoutFile() == null;
    boolean stderr = isCut(row.id(), OutputStore.STDERR) && row.stderrFile() == null;
    return stdout || stderr
        ? (stdout && stderr ? "stdout and stderr were" : stdout ? "stdout was" : "stderr was")
            + " truncated; use --stdout and --stderr to write the complete output to files"
        : null;
  }

  private boolean isCut(ProcessId id, int stream) {
    return output.state(id, stream).truncated();
  }

  /** Returns null on success, or else the error message. */
  private String unpackFiles(Wanted row) {
    Path directory = Path.of(row.filesTo());
    try (InputStream image = blobs.open(row.files().sha256())) {
      users.run(
          row.user(),
          () -> {
            if (!Files.isDirectory(directory)) {
              throw new NoSuchFileException(row.filesTo());
            }
            DirectoryImage.unpackOver(image, directory, row.id().toString());
          });
      return null;
    } catch (IOException | RuntimeException e) {
      LOG.warn("event=files-not-copied id={} to={} why=\"{}\"", row.id(), directory, e.toString());
      return "cannot copy the result files to "
          + directory
          + ": "
          + which(directory, e)
          + reason(e)
          + "; run 'mosq logs "
          + row.id()
          + " --to DIR' to fetch them";
    }
  }

  /** Returns a message prefix that names the file that failed, if the exception identifies one. */
  private static String which(Path directory, Exception failure) {
    return failure instanceof FileSystemException one && one.getOtherFile() != null
        ? directory.relativize(Path.of(one.getOtherFile())) + ": "
        : "";
  }

  private String copyStreams(Wanted row) {
    String stdout = nameOf(row.stdoutFile(), row.id());
    String stderr = nameOf(row.stderrFile(), row.id());
    List<String> failures = new ArrayList<>();
    if (stdout != null && stdout.equals(stderr)) {
      write(row, stdout, failures, OutputStore.STDOUT, OutputStore.STDERR);
    } else {
      if (stdout != null) {
        write(row, stdout, failures, OutputStore.STDOUT);
      }
      if (stderr != null) {
        write(row, stderr, failures, OutputStore.STDERR);
      }
    }
    return failures.isEmpty()
        ? null
        : "cannot copy the output to " + String.join("; cannot copy to ", failures);
  }

  static String nameOf(String pattern, ProcessId id) {
    if (pattern == null || pattern.isEmpty()) {
      return null;
    }
    String index = id.isElement() ? String.valueOf(id.task()) : "0";
    String name = pattern.replace("%j", id.jobId().toString()).replace("%t", index);
    return id.isElement() && !pattern.contains("%t") ? name + "." + index : name;
  }

  private void write(Wanted row, String name, List<String> failures, int... streams) {
    ProcessId id = row.id();
    String user = row.user();
    try {
      Integer umask = umask(row.env());
      Place place = users.as(user, () -> place(user, Path.of(name), id, umask));
      if (place == null) {
        return;
      }
      try (OutputStream out = users.writing(user, users.as(user, () -> opened(place)))) {
        pour(id, out, streams);
      } catch (IOException | StoreException e) {
        users.as(user, () -> Files.deleteIfExists(place.part));
        throw e;
      }
      users.run(user, () -> finish(place));
    } catch (IOException | StoreException | IllegalArgumentException e) {
      LOG.warn("event=output-not-copied process={} to={} why=\"{}\"", id, name, e.toString());
      failures.add(name + ": " + reason(e));
    }
  }

  /**
   * The destination of a copy.
   *
   * @param target the final path
   * @param part the temporary file, which is renamed so that readers never see partial content
   * @param mode the file mode, or null for the daemon's default
   */
  private record Place(Path target, Path part, Integer mode) {}

  /** Returns null if the name resolves to /dev/null. */
  private Place place(String user, Path name, ProcessId id, Integer umask) throws IOException {
    Path target = file(user, name);
    return target.equals(NOTHING)
        ? null
        : new Place(
            target,
            target.resolveSibling("." + target.getFileName() + "." + id + ".part"),
            modeOf(target, umask));
  }

  private static OutputStream opened(Place place) throws IOException {
    Files.deleteIfExists(place.part);
    // Keep the file private until its final mode is set.
    String first = place.mode == null ? "rw-rw-rw-" : "rw-------";
    Files.createFile(
        place.part, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString(first)));
    return Files.newOutputStream(place.part, StandardOpenOption.WRITE);
  }

  private static void finish(Place place) throws IOException {
    try {
      if (place.mode != null) {
        Files.setAttribute(place.part, "unix:mode", place.mode);
      }
      Files.move(
          place.part,
          place.target,
          StandardCopyOption.ATOMIC_MOVE,
          StandardCopyOption.REPLACE_EXISTING);
    } catch (IOException e) {
      Files.deleteIfExists(place.part);
      throw e;
    }
  }

  /**
   * Resolves the name to a regular file, a nonexistent path or /dev/null, and rejects anything
   * else.
   */
  private Path file(String user, Path name) throws IOException {
    Path target = followed(user, name);
    if (isThere(target) && !Files.isRegularFile(target) && !target.equals(NOTHING)) {
      // A pipe without a reader would block history writes for all users.
      String what = Files.isDirectory(target) ? "is a directory" : "not a regular file";
      throw new FileSystemException(name.toString(), null, what);
    }
    return target;
  }

  /**
   * Checks existence as the job's user. The usual access(2) check would use the daemon's
   * credentials.
   */
  private static boolean isThere(Path file) throws IOException {
    try {
      Files.readAttributes(file, BasicFileAttributes.class);
      return true;
    } catch (NoSuchFileException none) {
      return false;
    }
  }

  /**
   * Opens a file for writing in place, so that readers see it grow. Returns null for /dev/null.
   * Writes must go through {@link Users#as}.
   *
   * @param how options in addition to CREATE and WRITE
   */
  FileChannel inPlace(String user, Path name, Blob env, OpenOption... how) throws IOException {
    Integer umask = umask(env);
    Set<OpenOption> options = new HashSet<>(List.of(how));
    options.addAll(List.of(StandardOpenOption.CREATE, StandardOpenOption.WRITE));
    return users.as(
        user,
        () -> {
          Path target = file(user, name);
          if (target.equals(NOTHING)) {
            return null;
          }
          Integer mode = isThere(target) ? null : modeOf(target, umask);
          FileChannel file = FileChannel.open(target, options);
          if (mode != null) {
            Files.setAttribute(target, "unix:mode", mode);
          }
          return file;
        });
  }

  /** Follows symbolic links. The final target need not exist. */
  private Path followed(String user, Path name) throws IOException {
    Path file = name;
    for (int links = 0; Files.isSymbolicLink(file); links++) {
      if (links == LINKS_MAX) {
        throw new FileSystemException(name.toString(), null, "too many levels of symbolic links");
      }
      if (isPlanted(user, file)) {
        throw new FileSystemException(
            name.toString(), null, "refusing to follow another user's symbolic link");
      }
      file = file.resolveSibling(Files.readSymbolicLink(file));
    }
    return file;
  }

  /** Applies the kernel's protected_symlinks rule, which a rename would bypass. */
  private boolean isPlanted(String user, Path link) throws IOException {
    Path directory = link.toAbsolutePath().getParent();
    int mode = (int) Files.getAttribute(directory, "unix:mode");
    Object owner = Files.getAttribute(link, "unix:uid", LinkOption.NOFOLLOW_LINKS);
    Account account = users.account(user);
    Object own =
        account == null
            ? Files.getAttribute(Path.of("/proc/self"), "unix:uid")
            : (Object) account.user();
    return (mode & STICKY_FOR_ALL) == STICKY_FOR_ALL
        && !owner.equals(Files.getAttribute(directory, "unix:uid"))
        && !owner.equals(own);
  }

  /**
   * Returns the mode of an existing file, or else the mode given by the umask. Null means the
   * daemon's default.
   */
  private static Integer modeOf(Path target, Integer umask) throws IOException {
    if (isThere(target)) {
      return (int) Files.getAttribute(target, "unix:mode") & 0777;
    }
    return umask == null ? null : 0666 & ~umask;
  }

  /** Returns the submitter's umask, or null if unknown. */
  private Integer umask(Blob env) throws IOException {
    if (env == null) {
      return null;
    }
    try (InputStream variables = blobs.open(env.sha256())) {
      String umask = Json.MAPPER.readTree(variables).path(WorkloadSpec.UMASK).asText();
      return umask.matches("[0-7]{1,4}") ? Integer.valueOf(umask, 8) : null;
    }
  }

  static String reason(Exception failure) {
    return switch (failure) {
      case NoSuchFileException none -> "no such directory";
      case AccessDeniedException denied -> "permission denied";
      case FileSystemException other when other.getReason() != null -> other.getReason();
      case Exception other -> other.getMessage();
    };
  }

  private void pour(ProcessId id, OutputStream out, int... streams) throws IOException {
    for (int stream : streams) {
      long offset = 0;
      OutputStore.Chunk chunk = output.read(id, stream, offset, CHUNK_BYTES);
      while (chunk.bytes().length > 0) {
        out.write(chunk.bytes());
        offset = chunk.from() + chunk.bytes().length;
        chunk = output.read(id, stream, offset, CHUNK_BYTES);
      }
      if (chunk.truncated()) {
        throw new IOException("the home node had space for only the first " + offset + " bytes");
      }
    }
  }
}
