package dev.mosey.policy.files;

import dev.mosey.protocol.job.Exports;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.OptionKey;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/** Locates the files of a job that works on a copy, on its home's disk. */
@NullMarked
public final class CopyLayout {
  /** Holds a directory for each copy. The number is the format's version. */
  public static final String DIRECTORY = "copies-1";

  /** In a copy's directory, stands for the root directory of the submitter's machine. */
  public static final String ROOT = "root";

  /** In a copy's directory, holds a file for each set of copied paths. */
  public static final String VIEWS = "views";

  /** In the home directory of a copy, leads to the installation of Mosey on the task's host. */
  private static final String INSTALLATION_LINK = "/.mosey-installation";

  private static final Pattern INSIDE_COPY =
      Pattern.compile("(.*?/" + DIRECTORY + "/([0-9a-f]{32}))/.*", Pattern.DOTALL);

  private CopyLayout() {}

  /** Returns the job's file in {@link #VIEWS}, or null if the job does not work on a copy. */
  public static @Nullable String viewOf(JobSpec spec) {
    return spec.options().get(OptionKey.COPY_VIEW).orElse(null);
  }

  /**
   * Returns the paths in a job's copy that lead to each host's installation of Mosey. The first is
   * the one for {@code PATH}, which must stay valid after a migration.
   */
  public static List<String> installationLinks(JobSpec spec) {
    Exports exports = spec.exports();
    return !spec.options().has(OptionKey.COPY_FETCHES) || exports == null || exports.home() == null
        ? List.of()
        : Stream.concat(
                Stream.of(exports.home() + INSTALLATION_LINK),
                spec.options().get(OptionKey.INSTALLATION).stream())
            .toList();
  }

  /** Returns the ID of the copy that contains this file of the home, or null. */
  public static @Nullable String idOf(@Nullable String file) {
    Matcher copy = file == null ? null : INSIDE_COPY.matcher(file);
    return copy != null && copy.matches() ? copy.group(2) : null;
  }

  /** Returns the {@link #ROOT} of the copy that contains this file of the home, or "". */
  public static String rootOf(@Nullable String file) {
    Matcher copy = file == null ? null : INSIDE_COPY.matcher(file);
    return copy != null && copy.matches() ? copy.group(1) + "/" + ROOT : "";
  }

  /** Returns where the home has one of a job's paths. A null path stays null. */
  public static @Nullable String onHome(JobSpec spec, @Nullable String path) {
    return path == null || path.isEmpty() ? path : rootOf(viewOf(spec)) + path;
  }
}
