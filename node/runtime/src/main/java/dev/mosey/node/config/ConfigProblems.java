package dev.mosey.node.config;

import com.typesafe.config.ConfigOrigin;
import java.util.ArrayList;
import java.util.List;

/**
 * Gathers whatever is wrong with the settings, so that a user hears of all of it at once. Not safe
 * for use by several threads.
 */
public final class ConfigProblems {
  private final List<Problem> refusals = new ArrayList<>();
  private final List<Problem> warnings = new ArrayList<>();

  /**
   * One thing that is wrong.
   *
   * @param what a line that says where and what
   * @param hint what to do about it, or null
   */
  public record Problem(String what, String hint) {}

  /** The settings can't be used because of this; said once, however many settings take it over. */
  public void refuse(String what, String hint) {
    Problem problem = new Problem(what, hint);
    if (!refusals.contains(problem)) {
      refusals.add(problem);
    }
  }

  /** The settings can be used, but the user should know this. */
  public void warn(String what, String hint) {
    warnings.add(new Problem(what, hint));
  }

  /** What forbids to go on, in the order found. */
  public List<Problem> refusals() {
    return List.copyOf(refusals);
  }

  /** What the user should know. */
  public List<Problem> warnings() {
    return List.copyOf(warnings);
  }

  /**
   * Where a value was written: {@code FILE:LINE}, a flag, an environment variable, or {@code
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

  /** Whether a value stands in one of the files of defaults. */
  static boolean isDefault(ConfigOrigin origin) {
    return origin.description().contains("reference.conf");
  }
}
