package dev.mosey.node.boot;

/** A fatal daemon error, with a one-line message for the user and an optional hint. */
final class DaemonException extends RuntimeException {
  private static final long serialVersionUID = 1L;

  /** Exit status for invalid arguments or settings. */
  static final int USAGE = 2;

  /**
   * Exit status for a valid invocation that failed because of the environment or was refused by
   * other nodes.
   */
  static final int REFUSED = 1;

  private final String hint;
  private final int exitStatus;

  DaemonException(int exitStatus, String message) {
    this(exitStatus, message, /* hint= */ null);
  }

  DaemonException(int exitStatus, String message, String hint) {
    super(message);
    this.exitStatus = exitStatus;
    this.hint = hint;
  }

  /** Returns advice on how to fix the error, or null. */
  String hint() {
    return hint;
  }

  int exitStatus() {
    return exitStatus;
  }
}
