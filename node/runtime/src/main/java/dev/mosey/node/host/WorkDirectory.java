package dev.mosey.node.host;

import dev.mosey.node.host.WorkloadEvent.Packed;
import dev.mosey.policy.end.ExitClassifier;
import dev.mosey.policy.reason.ExitReasons;
import dev.mosey.protocol.image.DirectoryImage;
import dev.mosey.protocol.image.Trees;
import dev.mosey.protocol.job.Exit;
import dev.mosey.protocol.job.MoveMode;
import dev.mosey.protocol.job.Staging;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.FileSystems;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.PathMatcher;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * The working directory of a command with staged files, which belongs to one attempt. Input files
 * are unpacked into it before the start, and result files are archived after the exit.
 */
final class WorkDirectory {
  /** The exit code reported when the program succeeded but its result files cannot be stored. */
  private static final int OWN_FAILURE = 125;

  /** A command's exit status and its archived result files, which may be null. */
  record Left(Exit exit, Packed files) {}

  private final Staging staging;
  private final WorkloadServices place;
  private final String user;
  private final Path path;

  WorkDirectory(WorkloadRequest order, WorkloadServices place) {
    this.staging = order.spec().staging();
    this.place = place;
    this.user = order.spec().user();
    boolean travels = order.spec().move() == MoveMode.LIVE;
    this.path = (travels ? CriuCheckpointer.travels(order) : order.directory()).resolve("work");
  }

  Path path() {
    return path;
  }

  /** Resets the directory to contain only the input files. */
  void lay() throws IOException {
    if (staging.in() == null) {
      place.files().users().run(user, this::empty);
      return;
    }
    try (InputStream image = place.blobs().open(staging.in().sha256())) {
      place
          .files()
          .users()
          .run(
              user,
              () -> {
                empty();
                DirectoryImage.unpack(image, path, place.settings().checkpointBounds());
              });
    }
  }

  private void empty() throws IOException {
    Trees.delete(path);
    Files.createDirectories(path);
  }

  /**
   * Archives the result files. If that fails, the task fails regardless of its exit code, because
   * its results would be missing.
   */
  Left leave(Exit exit) {
    if (staging.out().isEmpty()) {
      return new Left(exit, null);
    }
    List<String> missed = new ArrayList<>(staging.out());
    DirectoryImage.Bounds bounds = place.settings().checkpointBounds();
    try (InputStream image =
        place.files().packed(user, () -> DirectoryImage.packWithTimes(named(missed), bounds))) {
      Packed packed = new Packed(place.blobs().put(image), DirectoryImage.FORMAT, -1, -1);
      return new Left(exit.cause() == null ? exit.without(missed) : exit, packed);
    } catch (IOException | RuntimeException e) {
      Exit ended = ExitClassifier.of(exit) == ExitClassifier.GOOD ? Exit.code(OWN_FAILURE) : exit;
      return new Left(ended.withReason(ExitReasons.resultsNotStored(ErrorMessages.of(e))), null);
    }
  }

  /**
   * Returns the files that match the output patterns, keyed by relative name.
   *
   * @param missed initially all patterns; those that match a file are removed
   */
  private Map<String, Path> named(List<String> missed) throws IOException {
    Map<String, PathMatcher> patterns = new LinkedHashMap<>();
    for (String each : staging.out()) {
      patterns.put(each, FileSystems.getDefault().getPathMatcher("glob:" + each));
    }
    Map<String, Path> found = new TreeMap<>();
    Files.walkFileTree(
        path,
        new SimpleFileVisitor<>() {
          @Override
          public FileVisitResult preVisitDirectory(Path directory, BasicFileAttributes attributes)
              throws IOException {
            if (!directory.equals(path)) {
              look(directory);
            }
            return FileVisitResult.CONTINUE;
          }

          @Override
          public FileVisitResult visitFile(Path file, BasicFileAttributes attributes)
              throws IOException {
            look(file);
            return FileVisitResult.CONTINUE;
          }

          private void look(Path file) throws IOException {
            Path name = path.relativize(file);
            for (Map.Entry<String, PathMatcher> pattern : patterns.entrySet()) {
              if (!pattern.getValue().matches(name)) {
                continue;
              }
              missed.remove(pattern.getKey());
              found.put(DirectoryImage.name(name), file);
            }
          }
        });
    return found;
  }
}
