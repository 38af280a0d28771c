package dev.mosey.node.home.output;

import dev.mosey.node.home.history.HistoryRow;
import dev.mosey.node.keeper.WorkloadSpec;
import dev.mosey.node.store.blob.BlobStore;
import dev.mosey.node.store.disk.StoreException;
import dev.mosey.node.store.output.OutputStore;
import dev.mosey.node.user.Account;
import dev.mosey.node.user.UserPath;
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
public final class OutputCopies {
  private static final Logger LOG = LoggerFactory.getLogger(OutputCopies.class);
  private static final int CHUNK_BYTES = 1 << 20;
  private static final Path DEV_NULL = Path.of("/dev/null");

  /** The mode bits of a directory such as /tmp. */
  private static final int STICKY_WORLD_WRITABLE = 01002;

  /** The same limit as in Linux. */
  private static final int LINKS_MAX = 40;

  private final OutputStore output;
  private final BlobStore blobs;
  private final Users users;

  /** The first task note of each array that has not finished yet. */
  private final Map<JobId, TaskNotes> firstNoteByArray = new HashMap<>();

  /**
   * The output and result files of a task, with their destinations.
   *
   * @param user the owner of the task
   * @param stdoutFile the expanded file name for stdout, or null
   * @param stderrFile the expanded file name for stderr, or null
   * @param resultDirectory the destination directory for result files
   * @param files the image of the result files, or null
   * @param env the submission environment, which holds the umask; may be null
   */
  public record CopyRequest(
      ProcessId id,
      String user,
      String stdoutFile,
      String stderrFile,
      String resultDirectory,
      Blob files,
      Blob env) {}

  /**
   * The outcome of a copy.
   *
   * @param failure the error message, or null on success
   * @param filesDelivered true if the result files were delivered
   */
  public record CopyResult(String failure, boolean filesDelivered) {
    public CopyResult withFailure(String earlierFailure) {
      return new CopyResult(joinNotes(earlierFailure, failure), filesDelivered);
    }
  }

  public OutputCopies(OutputStore output, BlobStore blobs, Users users) {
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
  public HistoryRow copy(HistoryRow row) {
    if (row.view().tasks() != null) {
      TaskNotes notes = firstNoteByArray.remove(row.id().jobId());
      return row.withPending(
          notes == null ? row.view().note() : notes.summary(),
          /* files= */ null,
          row.view().notice());
    }
    Blob files = row.filesTo() == null ? null : row.view().files();
    CopyResult result =
        copy(
            new CopyRequest(
                row.id(),
                row.user() == null ? row.view().user() : row.user(),
                expandFileName(row.stdoutFile(), row.id()),
                expandFileName(row.stderrFile(), row.id()),
                row.filesTo(),
                files,
                row.env()));
    String note = joinNotes(joinNotes(row.view().note(), result.failure), truncationNote(row));
    if (note != null && row.id().isElement()) {
      firstNoteByArray.merge(
          row.id().jobId(),
          new TaskNotes("task " + row.id() + ": " + note, 1),
          (earlier, _) -> new TaskNotes(earlier.first(), earlier.count() + 1));
    }
    // Undelivered result files are kept for the user to fetch.
    return row.withPending(
        note, result.filesDelivered ? null : row.view().files(), row.view().notice());
  }

  /** Copies the output and result files of a task. Thread-safe. */
  public CopyResult copy(CopyRequest request) {
    String streamsError = copyStreams(request);
    String filesError = request.files == null ? null : unpackFiles(request);
    return new CopyResult(
        joinNotes(streamsError, filesError), request.files != null && filesError == null);
  }

  private static String joinNotes(String first, String second) {
    return first == null ? second : second == null ? first : first + "; " + second;
  }

  /** Returns a note if a stream without a destination file was truncated, or else null. */
  private String truncationNote(HistoryRow row) {
    boolean isStdoutTruncated =
        isTruncated(row.id(), OutputStore.STDOUT) && row.stdoutFile() == null;
    boolean isStderrTruncated =
        isTruncated(row.id(), OutputStore.STDERR) && row.stderrFile() == null;
    return isStdoutTruncated || isStderrTruncated
        ? (isStdoutTruncated && isStderrTruncated
                ? "stdout and stderr were"
                : isStdoutTruncated ? "stdout was" : "stderr was")
            + " truncated; use --stdout and --stderr to write the complete output to files"
        : null;
  }

  private boolean isTruncated(ProcessId id, int stream) {
    return output.state(id, stream).truncated();
  }

  /** Returns null on success, or else the error message. */
  private String unpackFiles(CopyRequest request) {
    Path directory = Path.of(request.resultDirectory());
    try (InputStream image = blobs.open(request.files().sha256())) {
      users.runAs(
          request.user(),
          () -> {
            Path destination = UserPath.of(CopyRoot.resolve(directory));
            if (!Files.isDirectory(destination)) {
              throw new NoSuchFileException(request.resultDirectory());
            }
            DirectoryImage.unpackOver(image, destination, request.id().toString());
          });
      return null;
    } catch (IOException | RuntimeException e) {
      LOG.warn(
          "event=files-not-copied id={} to={} why=\"{}\"", request.id(), directory, e.toString());
      return "cannot copy the result files to "
          + directory
          + ": "
          + failedFilePrefix(directory, e)
          + reason(e)
          + "; run 'mosq logs "
          + request.id()
          + " --to DIR' to fetch them";
    }
  }

  /** Returns a message prefix that names the file that failed, if the exception identifies one. */
  private static String failedFilePrefix(Path directory, Exception failure) {
    return failure instanceof FileSystemException fileError && fileError.getOtherFile() != null
        ? directory.relativize(Path.of(fileError.getOtherFile())) + ": "
        : "";
  }

  private String copyStreams(CopyRequest request) {
    String stdout = request.stdoutFile();
    String stderr = request.stderrFile();
    List<String> failures = new ArrayList<>();
    if (stdout != null && stdout.equals(stderr)) {
      write(request, stdout, failures, OutputStore.STDOUT, OutputStore.STDERR);
    } else {
      if (stdout != null) {
        write(request, stdout, failures, OutputStore.STDOUT);
      }
      if (stderr != null) {
        write(request, stderr, failures, OutputStore.STDERR);
      }
    }
    return failures.isEmpty()
        ? null
        : "cannot copy the output to " + String.join("; cannot copy to ", failures);
  }

  public static String expandFileName(String pattern, ProcessId id) {
    if (pattern == null || pattern.isEmpty()) {
      return null;
    }
    String name = expandIds(pattern, id);
    return id.isElement() && !pattern.contains("%t") ? name + "." + id.task() : name;
  }

  /** Replaces {@code %j} and {@code %t} without adding a suffix. */
  public static String expandIds(String pattern, ProcessId id) {
    return pattern
        .replace("%j", id.jobId().toString())
        .replace("%t", id.isElement() ? String.valueOf(id.task()) : "0");
  }

  private void write(CopyRequest request, String name, List<String> failures, int... streams) {
    ProcessId id = request.id();
    String user = request.user();
    try {
      Integer umask = umask(request.env());
      Destination destination =
          users.callAs(user, () -> resolveDestination(user, Path.of(name), id, umask));
      if (destination == null) {
        return;
      }
      try (OutputStream out =
          users.wrapOutput(user, users.callAs(user, () -> openTempFile(destination)))) {
        writeStreams(id, out, streams);
      } catch (IOException | StoreException e) {
        users.callAs(user, () -> Files.deleteIfExists(destination.tempFile));
        throw e;
      }
      users.runAs(user, () -> moveIntoPlace(destination));
    } catch (IOException | StoreException | IllegalArgumentException e) {
      LOG.warn("event=output-not-copied process={} to={} why=\"{}\"", id, name, e.toString());
      failures.add(name + ": " + reason(e));
    }
  }

  /**
   * The destination of a copy.
   *
   * @param target the final path
   * @param tempFile the temporary file, which is renamed so that readers never see partial content
   * @param mode the file mode, or null for the daemon's default
   */
  private record Destination(Path target, Path tempFile, Integer mode) {}

  /** Returns null if the name resolves to /dev/null. */
  private Destination resolveDestination(String user, Path name, ProcessId id, Integer umask)
      throws IOException {
    Path target = resolveFile(user, name);
    return target.endsWith(DEV_NULL)
        ? null
        : new Destination(
            target,
            target.resolveSibling("." + target.getFileName() + "." + id + ".part"),
            modeOf(target, umask));
  }

  private static OutputStream openTempFile(Destination destination) throws IOException {
    Files.deleteIfExists(destination.tempFile);
    // Keep the file private until its final mode is set.
    String initialPermissions = destination.mode == null ? "rw-rw-rw-" : "rw-------";
    Files.createFile(
        destination.tempFile,
        PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString(initialPermissions)));
    return Files.newOutputStream(destination.tempFile, StandardOpenOption.WRITE);
  }

  private static void moveIntoPlace(Destination destination) throws IOException {
    try {
      if (destination.mode != null) {
        Files.setAttribute(destination.tempFile, "unix:mode", destination.mode);
      }
      Files.move(
          destination.tempFile,
          destination.target,
          StandardCopyOption.ATOMIC_MOVE,
          StandardCopyOption.REPLACE_EXISTING);
    } catch (IOException e) {
      Files.deleteIfExists(destination.tempFile);
      throw e;
    }
  }

  /**
   * Resolves the name to a regular file, a nonexistent path or /dev/null, and rejects anything
   * else.
   */
  private Path resolveFile(String user, Path name) throws IOException {
    Path target = followLinks(user, UserPath.of(CopyRoot.resolve(name)));
    if (exists(target) && !Files.isRegularFile(target) && !target.endsWith(DEV_NULL)) {
      // A pipe without a reader would block history writes for all users.
      String problem = Files.isDirectory(target) ? "is a directory" : "not a regular file";
      throw new FileSystemException(name.toString(), null, problem);
    }
    return target;
  }

  /**
   * Checks existence as the job's user. The usual access(2) check would use the daemon's
   * credentials.
   */
  private static boolean exists(Path file) throws IOException {
    try {
      Files.readAttributes(file, BasicFileAttributes.class);
      return true;
    } catch (NoSuchFileException e) {
      return false;
    }
  }

  /**
   * Opens a file for writing in place, so that readers see it grow. Returns null for /dev/null.
   * Writes must go through {@link Users#callAs}.
   *
   * @param extraOptions options in addition to CREATE and WRITE
   */
  FileChannel openInPlace(String user, Path name, Blob env, OpenOption... extraOptions)
      throws IOException {
    Integer umask = umask(env);
    Set<OpenOption> options = new HashSet<>(List.of(extraOptions));
    options.addAll(List.of(StandardOpenOption.CREATE, StandardOpenOption.WRITE));
    return users.callAs(
        user,
        () -> {
          Path target = resolveFile(user, name);
          if (target.endsWith(DEV_NULL)) {
            return null;
          }
          Integer mode = exists(target) ? null : modeOf(target, umask);
          FileChannel file = FileChannel.open(target, options);
          if (mode != null) {
            Files.setAttribute(target, "unix:mode", mode);
          }
          return file;
        });
  }

  /** Follows symbolic links. The final target need not exist. */
  private Path followLinks(String user, Path name) throws IOException {
    Path file = name;
    for (int links = 0; Files.isSymbolicLink(file); links++) {
      if (links == LINKS_MAX) {
        throw new FileSystemException(name.toString(), null, "too many levels of symbolic links");
      }
      if (isUntrustedLink(user, file)) {
        throw new FileSystemException(
            name.toString(), null, "refusing to follow another user's symbolic link");
      }
      file = file.resolveSibling(Files.readSymbolicLink(file));
    }
    return file;
  }

  /** Applies the kernel's protected_symlinks rule, which a rename would bypass. */
  private boolean isUntrustedLink(String user, Path link) throws IOException {
    Path directory = link.toAbsolutePath().getParent();
    int mode = (int) Files.getAttribute(directory, "unix:mode");
    Object owner = Files.getAttribute(link, "unix:uid", LinkOption.NOFOLLOW_LINKS);
    Account account = users.account(user);
    Object userId =
        account == null
            ? Files.getAttribute(Path.of("/proc/self"), "unix:uid")
            : (Object) account.uid();
    return (mode & STICKY_WORLD_WRITABLE) == STICKY_WORLD_WRITABLE
        && !owner.equals(Files.getAttribute(directory, "unix:uid"))
        && !owner.equals(userId);
  }

  /**
   * Returns the mode of an existing file, or else the mode given by the umask. Null means the
   * daemon's default.
   */
  private static Integer modeOf(Path target, Integer umask) throws IOException {
    if (exists(target)) {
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
      case NoSuchFileException e -> "no such directory";
      case AccessDeniedException e -> "permission denied";
      case FileSystemException e when e.getReason() != null -> e.getReason();
      case Exception e -> e.getMessage();
    };
  }

  private void writeStreams(ProcessId id, OutputStream out, int... streams) throws IOException {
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

  private record TaskNotes(String first, int count) {
    String summary() {
      return count == 1 ? first : first + " (the first of " + count + " tasks with a note)";
    }
  }
}
