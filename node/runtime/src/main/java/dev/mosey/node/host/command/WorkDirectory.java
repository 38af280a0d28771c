package dev.mosey.node.host.command;

import dev.mosey.node.host.workload.ErrorMessages;
import dev.mosey.node.host.workload.WorkloadEvent.StoredImage;
import dev.mosey.node.host.workload.WorkloadRequest;
import dev.mosey.node.host.workload.WorkloadServices;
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
  private static final int STATUS_TOOL_FAILED = 125;

  /** A command's exit status and its archived result files, which may be null. */
  record Results(Exit exit, StoredImage files) {}

  private final Staging staging;
  private final WorkloadServices services;
  private final String user;
  private final Path path;

  WorkDirectory(WorkloadRequest request, WorkloadServices services) {
    this.staging = request.spec().staging();
    this.services = services;
    this.user = request.spec().user();
    boolean isLive = request.spec().move() == MoveMode.LIVE;
    this.path = (isLive ? request.privateDirectory() : request.directory()).resolve("work");
  }

  Path path() {
    return path;
  }

  /** Resets the directory to contain only the input files. */
  void stageInputs() throws IOException {
    if (staging.in() == null) {
      services.files().users().runAs(user, this::clear);
      return;
    }
    try (InputStream image = services.blobs().open(staging.in().sha256())) {
      services
          .files()
          .users()
          .runAs(
              user,
              () -> {
                clear();
                DirectoryImage.unpack(image, path, services.settings().checkpointBounds());
              });
    }
  }

  private void clear() throws IOException {
    Trees.delete(path);
    Files.createDirectories(path);
  }

  /**
   * Archives the result files. If that fails, the task fails regardless of its exit code, because
   * its results would be missing.
   */
  Results collectResults(Exit exit) {
    if (staging.out().isEmpty()) {
      return new Results(exit, /* files= */ null);
    }
    List<String> unmatchedPatterns = new ArrayList<>(staging.out());
    DirectoryImage.Bounds bounds = services.settings().checkpointBounds();
    try (InputStream image =
        services
            .files()
            .openAsUser(
                user, () -> DirectoryImage.packWithTimes(findResults(unmatchedPatterns), bounds))) {
      StoredImage archive =
          new StoredImage(services.blobs().put(image), DirectoryImage.FORMAT, -1, -1);
      return new Results(exit.cause() == null ? exit.without(unmatchedPatterns) : exit, archive);
    } catch (IOException | RuntimeException e) {
      Exit failedExit =
          ExitClassifier.of(exit) == ExitClassifier.SUCCESS ? Exit.code(STATUS_TOOL_FAILED) : exit;
      return new Results(
          failedExit.withReason(ExitReasons.resultsNotStored(ErrorMessages.of(e))),
          /* files= */ null);
    }
  }

  /**
   * Returns the files that match the output patterns, keyed by relative name.
   *
   * @param unmatchedPatterns initially all patterns; those that match a file are removed
   */
  private Map<String, Path> findResults(List<String> unmatchedPatterns) throws IOException {
    Map<String, PathMatcher> patterns = new LinkedHashMap<>();
    for (String glob : staging.out()) {
      patterns.put(glob, FileSystems.getDefault().getPathMatcher("glob:" + glob));
    }
    Map<String, Path> matches = new TreeMap<>();
    Files.walkFileTree(
        path,
        new SimpleFileVisitor<>() {
          @Override
          public FileVisitResult preVisitDirectory(Path directory, BasicFileAttributes attributes)
              throws IOException {
            if (!directory.equals(path)) {
              addIfMatching(directory);
            }
            return FileVisitResult.CONTINUE;
          }

          @Override
          public FileVisitResult visitFile(Path file, BasicFileAttributes attributes)
              throws IOException {
            addIfMatching(file);
            return FileVisitResult.CONTINUE;
          }

          private void addIfMatching(Path file) throws IOException {
            Path name = path.relativize(file);
            for (Map.Entry<String, PathMatcher> pattern : patterns.entrySet()) {
              if (!pattern.getValue().matches(name)) {
                continue;
              }
              unmatchedPatterns.remove(pattern.getKey());
              matches.put(DirectoryImage.name(name), file);
            }
          }
        });
    return matches;
  }
}
