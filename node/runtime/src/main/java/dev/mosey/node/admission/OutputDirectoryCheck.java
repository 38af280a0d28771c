package dev.mosey.node.admission;

import dev.mosey.node.user.UserPath;
import dev.mosey.node.user.Users;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.JobSpec;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.NoSuchFileException;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.NullUnmarked;

/**
 * Warns at submission about output files without a directory. This is not an error, because the job
 * or one of its dependencies may create the directory.
 */
@NullUnmarked
final class OutputDirectoryCheck {
  private static final Pattern PLACEHOLDER = Pattern.compile("[%{\\\\]");
  private static final Pattern JOB_ID = Pattern.compile("(?<!%)%\\d*[AJj]");

  private OutputDirectoryCheck() {}

  /** Returns the warning for a job of this home, or null; blocks. */
  static String warning(JobSpec spec, Users users, NodeName home) {
    return Stream.of(spec.stdoutFile(), spec.stderrFile())
        .filter(Objects::nonNull)
        .map(OutputDirectoryCheck::requiredDirectory)
        .distinct()
        .filter(directory -> isMissing(directory, users, spec.user()))
        .map(directory -> home + " has no directory " + directory + " for the job's output")
        .reduce((first, second) -> first + "; " + second)
        .map(text -> text + "; create it, or the job will fail")
        .orElse(null);
  }

  /**
   * Returns the part of the file's directory that precedes any placeholder. A directory that
   * contains the job ID is returned whole, because it cannot exist before submission.
   */
  private static String requiredDirectory(String file) {
    String directory = file.substring(0, file.lastIndexOf('/') + 1);
    Matcher placeholder = PLACEHOLDER.matcher(directory);
    return placeholder.find() && !JOB_ID.matcher(directory).find()
        ? directory.substring(0, directory.lastIndexOf('/', placeholder.start()) + 1)
        : directory;
  }

  private static boolean isMissing(String directory, Users users, String user) {
    try {
      return !users.callAs(
          user,
          () ->
              Files.readAttributes(UserPath.of(directory), BasicFileAttributes.class)
                  .isDirectory());
    } catch (IOException | InvalidPathException e) {
      return e instanceof NoSuchFileException;
    }
  }
}
