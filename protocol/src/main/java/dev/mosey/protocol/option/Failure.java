package dev.mosey.protocol.option;

/** Terminates a command with an exit status, a one-line message and an optional hint. */
public final class Failure extends RuntimeException {
  private static final long serialVersionUID = 1L;

  /** Exit status when a request is refused or its object is not found. */
  public static final int REFUSED = 1;

  /** Exit status for a usage error. */
  public static final int USAGE = 2;

  /** Exit status when no node is reachable. */
  public static final int UNREACHED = 3;

  /** Exit status when {@code --timeout} expires. */
  public static final int TIMEOUT = 124;

  /**
   * Exit status for an error in Mosey itself, used by commands that pass on a task's own status.
   */
  public static final int OWN = 125;

  private final int exitStatus;
  private final String code;
  private final String hint;

  /**
   * Creates a failure.
   *
   * @param exitStatus the command's exit status
   * @param code a stable, machine-readable code
   * @param message a one-line description
   * @param hint advice on how to fix the error, or null
   */
  public Failure(int exitStatus, String code, String message, String hint) {
    // Skip the stack trace, which is slow to capture and never shown.
    super(message, null, false, false);
    this.exitStatus = exitStatus;
    this.code = code;
    this.hint = hint;
  }

  /** Creates a usage error. */
  public static Failure usage(String message, String hint) {
    return new Failure(USAGE, "usage", message, hint);
  }

  /** Creates a failure for a request that the command itself refuses. */
  public static Failure refused(String message, String hint) {
    return new Failure(REFUSED, "refused", message, hint);
  }

  /** Returns the command's exit status. */
  public int exit() {
    return exitStatus;
  }

  /** Returns the stable, machine-readable error code. */
  public String code() {
    return code;
  }

  /** Returns advice on how to fix the error, or null. */
  public String hint() {
    return hint;
  }
}
