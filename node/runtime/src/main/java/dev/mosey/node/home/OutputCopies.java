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
 * Copies the output of what ended to the files that its user named. The elements of an array write
 * to files of their own: {@code %t} in the name is the element's index, and a name without it gets
 * {@code .INDEX} at its end; {@code %j} is the job's id. As with a shell's {@code >}, a file that
 * is there keeps its mode, a new one has its submitter's umask, and links are followed. The files
 * that were left behind go to the directory that the job was submitted from, as if it had run
 * there.
 */
final class OutputCopies {
  private static final Logger LOG = LoggerFactory.getLogger(OutputCopies.class);
  private static final int CHUNK_BYTES = 1 << 20;
  private static final Path NOTHING = Path.of("/dev/null");

  /** As of /tmp: everybody may write, and nobody removes what is another's. */
  private static final int STICKY_FOR_ALL = 01002;

  /** As many as Linux follows. */
  private static final int LINKS_MAX = 40;

  private final OutputStore output;
  private final BlobStore blobs;
  private final Users users;

  /** Of arrays that have not ended whole, the first failure. */
  private final Map<JobId, String> ofArrays = new HashMap<>();

  /**
   * What a task leaves, and where to.
   *
   * @param user whose it is
   * @param stdoutFile where its standard output is copied to, or null
   * @param stderrFile the same for standard error
   * @param filesTo the directory to which the files go that it has left behind
   * @param files their image, or null
   * @param env the environment that it was submitted with, which names the umask; or null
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
   * What became of it.
   *
   * @param failure what could not be copied, and why; or null
   * @param files whether the files that it has left behind are in their place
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
   * Copies what the row asks for.
   *
   * @return the row with a note of what could not be copied, and why; with the row of a whole array
   *     the first of its elements' failures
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
    // What was not put in its place is kept until it is asked for.
    return row.left(note, copied.files ? null : row.view().files(), row.view().notice());
  }

  /** Copies what a task leaves; safe for use by several threads. */
  Copied copy(Wanted wanted) {
    String streams = copyStreams(wanted);
    String files = wanted.files == null ? null : unpackFiles(wanted);
    return new Copied(joined(streams, files), wanted.files != null && files == null);
  }

  private static String joined(String one, String other) {
    return one == null ? other : other == null ? one : one + "; " + other;
  }

  /** Of output that goes to no file only so much is kept; null when that was all. */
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

  /** Null when all went well. */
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

  /** The one that could not be put in its place, where it was one. */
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
   * Where something is written.
   *
   * @param target the file
   * @param part under which name first: a reader must never see half of it
   * @param mode which mode it gets; null: as this daemon makes files
   */
  private record Place(Path target, Path part, Integer mode) {}

  /** Null for nothing. */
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
    // Until it has its mode, nobody else may open it.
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

  /** What the name leads to: a file, or what can become one. */
  private Path file(String user, Path name) throws IOException {
    Path target = followed(user, name);
    if (isThere(target) && !Files.isRegularFile(target) && !target.equals(NOTHING)) {
      // A pipe without a reader would hold up everybody's history.
      String what = Files.isDirectory(target) ? "is a directory" : "not a regular file";
      throw new FileSystemException(name.toString(), null, what);
    }
    return target;
  }

  /** As far as its user can see: the kernel would answer for the daemon who asks "exists". */
  private static boolean isThere(Path file) throws IOException {
    try {
      Files.readAttributes(file, BasicFileAttributes.class);
      return true;
    } catch (NoSuchFileException none) {
      return false;
    }
  }

  /**
   * Opens a file that is written where it is, under the eyes of its readers; null for nothing. It
   * is to be written by {@link Users#as}.
   *
   * @param how beside that it is written, and made where it is not there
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

  /** What a link leads to, be it there or not. */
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

  /** As the kernel decides for who opens it (protected_symlinks), which a rename goes around. */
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

  /** Of the file that is there, or as its submitter creates one; null: as this daemon does. */
  private static Integer modeOf(Path target, Integer umask) throws IOException {
    if (isThere(target)) {
      return (int) Files.getAttribute(target, "unix:mode") & 0777;
    }
    return umask == null ? null : 0666 & ~umask;
  }

  /** That of the submitter; null when it is not known. */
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
