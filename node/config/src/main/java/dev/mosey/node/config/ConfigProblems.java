package dev.mosey.node.config;

import com.typesafe.config.ConfigOrigin;
import java.util.ArrayList;
import java.util.List;

/**
 * Collects configuration errors and warnings, so that all of them can be reported at once. Not
 * thread-safe.
 */
public final class ConfigProblems {
  private final List<Problem> errors = new ArrayList<>();
  private final List<Problem> warnings = new ArrayList<>();

  /**
   * An error or warning.
   *
   * @param message one line with the location and the problem
   * @param hint how to fix the problem, or null
   */
  public record Problem(String message, String hint) {}

  /**
   * Records an error that makes the settings unusable. Duplicates are dropped, because several
   * settings may inherit the same bad value.
   */
  public void addError(String message, String hint) {
    Problem problem = new Problem(message, hint);
    if (!errors.contains(problem)) {
      errors.add(problem);
    }
  }

  /** Records a problem that does not prevent the settings from being used. */
  public void addWarning(String message, String hint) {
    Problem problem = new Problem(message, hint);
    if (!warnings.contains(problem)) {
      warnings.add(problem);
    }
  }

  /** Returns the errors in the order in which they were found. */
  public List<Problem> errors() {
    return List.copyOf(errors);
  }

  public List<Problem> warnings() {
    return List.copyOf(warnings);
  }

  /**
   * Describes where a value was set: {@code FILE:LINE}, a flag, an environment variable, or {@code
   * default}.
   */
  static String describeOrigin(ConfigOrigin origin) {
    if (isDefault(origin)) {
      return "default";
    }
    String file = origin.filename() != null ? origin.filename() : origin.description();
    String line = ": " + origin.lineNumber();
    return origin.lineNumber() > 0 ? file.replace(line, "") + line.replace(" ", "") : file;
  }

  /**
   * Returns true if the value comes from {@code reference.conf} or {@code internal-reference.conf}.
   */
  static boolean isDefault(ConfigOrigin origin) {
    return origin.description().contains("reference.conf");
  }
}
