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
 * The directory of a command that is brought its files: no other body sees it, and it goes with the
 * incarnation. What was given along is laid there before it begins; what it leaves behind is packed
 * when it has ended.
 */
final class WorkDirectory {
  /** What Mosey itself says when a program has done its part and its files can't be had. */
  private static final int OWN_FAILURE = 125;

  /** How a command has ended, with the files that it leaves behind, or null for none. */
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

  /** Makes it as it is when a program begins. */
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
   * Packs what the program leaves behind. When that can't be done it has not ended well, whatever
   * it says itself: who waits for its files would miss them.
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
   * What the patterns name, by its name there.
   *
   * @param missed the patterns; those that name something are taken out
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
