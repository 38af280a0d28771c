package dev.mosey.node.admission;

import dev.mosey.node.route.ApiException;
import dev.mosey.protocol.api.SubmitRequest;
import dev.mosey.protocol.job.Kind;
import dev.mosey.protocol.job.Staging;
import java.net.URI;
import java.net.URISyntaxException;
import java.nio.file.FileSystems;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.PatternSyntaxException;
import org.jspecify.annotations.NullUnmarked;

/** Validates the file staging and notification options of a submit request. */
@NullUnmarked
final class StagingRules {
  private static final int PATTERNS_MAX = 100;
  private static final int PATTERN_LENGTH_MAX = 250;
  private static final int NOTIFY_LENGTH_MAX = 2_000;

  private StagingRules() {}

  /**
   * Returns the files to stage in and out, or null if the job runs directly in its working
   * directory.
   */
  static Staging parseStaging(SubmitRequest request, Kind kind) {
    List<String> out = request.out() == null ? List.of() : request.out();
    if (request.in() == null && out.isEmpty()) {
      return null;
    }
    if (kind != Kind.COMMAND || request.attached() != null) {
      throw ApiException.refused(
          "--in and --out work only for batch commands, not for attached jobs or Java programs",
          "omit --in and --out, or submit the program as a batch command");
    }
    if (out.size() > PATTERNS_MAX) {
      throw ApiException.refused(
          "too many --out patterns: the limit is " + PATTERNS_MAX,
          "use ** to match all files under a directory");
    }
    return new Staging(
        request.in(),
        out.stream().map(StagingRules::normalizePattern).toList(),
        Boolean.TRUE.equals(request.requireOut()) ? true : null,
        Boolean.TRUE.equals(request.collect()) ? true : null);
  }

  /** Validates an output pattern and removes any leading {@code ./} or trailing slash. */
  private static String normalizePattern(String rawPattern) {
    Path path = Path.of(rawPattern);
    boolean escapesDirectory = path.isAbsolute() || path.normalize().startsWith("..");
    if (rawPattern.isBlank() || rawPattern.length() > PATTERN_LENGTH_MAX || escapesDirectory) {
      throw ApiException.refused(
          "invalid --out pattern '"
              + rawPattern
              + "': expected a relative path inside the job's directory, at most "
              + PATTERN_LENGTH_MAX
              + " characters",
          "use a pattern such as result.csv, 'plots/*.png' or plots");
    }
    String pattern = path.normalize().toString();
    try {
      FileSystems.getDefault().getPathMatcher("glob:" + pattern);
    } catch (PatternSyntaxException e) {
      throw ApiException.refused(
          "invalid --out pattern '" + rawPattern + "': " + e.getDescription(),
          "escape special characters with a backslash");
    }
    return pattern.isEmpty() ? "*" : pattern;
  }

  /**
   * Validates the command or URL to notify when the job finishes. Returns null if there is none.
   */
  static String validateNotifyTarget(String target) {
    if (target == null) {
      return null;
    }
    boolean isUrl = target.startsWith("http://") || target.startsWith("https://");
    if (target.isBlank() || target.length() > NOTIFY_LENGTH_MAX || isUrl && !isValidUrl(target)) {
      throw ApiException.refused(
          "invalid value for --notify: expected a command or an http(s) URL of at most "
              + NOTIFY_LENGTH_MAX
              + " characters",
          "for example 'mail -s \"$MOSEY_ID $MOSEY_STATE\" ann' or https://example.org/finished");
    }
    return target;
  }

  private static boolean isValidUrl(String text) {
    try {
      return new URI(text).getHost() != null;
    } catch (URISyntaxException e) {
      return false;
    }
  }
}
