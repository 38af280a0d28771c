package dev.mosey.node.files.wire;

/**
 * Names one attempt of one task.
 *
 * @param task the task's id, such as {@code alpha.7.3}
 */
public record AttemptKey(String task, int incarnation) {
  /** Parses the result of {@link #toString}. */
  public static AttemptKey parse(String text) {
    int slash = text.lastIndexOf('/');
    return new AttemptKey(text.substring(0, slash), Integer.parseInt(text.substring(slash + 1)));
  }

  @Override
  public String toString() {
    return task + "/" + incarnation;
  }

  /** Returns the name under which the target of a task's migration has access before the commit. */
  public static String stagedName(String task) {
    return task + "+";
  }

  /** Returns the name under which a secondary node of a multi-node task has access. */
  public static String secondaryName(String task, String host) {
    return task + "@" + host;
  }

  /** Returns false for a {@link #stagedName} or a {@link #secondaryName}. */
  public static boolean isTaskName(String name) {
    return !name.endsWith("+") && !name.contains("@");
  }
}
