package dev.mosey.node.config;

import com.typesafe.config.ConfigOrigin;
import java.util.ArrayList;
import java.util.List;

/**
 * Collects configuration errors and warnings, so that all of them can be reported at once. Not
 * thread-safe.
 */
public final class ConfigProblems {
  private final List<Problem> refusals = new ArrayList<>();
  private final List<Problem> warnings = new ArrayList<>();

  /**
   * An error or warning.
   *
   * @param what one line with the location and the problem
   * @param hint how to fix the problem, or null
   */
  public record Problem(String what, String hint) {}

  /**
   * Records an error that makes the settings unusable. Duplicates are dropped, because several
   * settings may inherit the same bad value.
   */
  public void refuse(String what, String hint) {
    Problem problem = new Problem(what, hint);
    if (!refusals.contains(problem)) {
      refusals.add(problem);
    }
  }

  /** Records a problem that does not prevent the settings from being used. */
  public void warn(String what, String hint) {
    warnings.add(new Problem(what, hint));
  }

  /** Returns the errors in the order in which they were found. */
  public List<Problem> refusals() {
    return List.copyOf(refusals);
  }

  public List<Problem> warnings() {
    return List.copyOf(warnings);
  }

  /**
   * Describes where a value was set: {@code FILE:LINE}, a flag, an environment variable, or {@code
   * default}.
   */
  static String place(ConfigOrigin origin) {
    if (isDefault(origin)) {
      return "default";
    }
    String file = origin.filename() != null ? origin.filename() : origin.description();
    String line = ": " + origin.lineNumber();
    return origin.lineNumber() > 0 ? file.replace(line, "") + line.replace(" ", "") : file;
  }

  /** Returns true if the value comes from a {@code reference.conf} file. */
  static boolean isDefault(ConfigOrigin origin) {
    return origin.description().contains("reference.conf");
  }
}
