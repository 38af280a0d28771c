package dev.mosey.node.keeper;

/**
 * Thrown if a keeper cannot be started or cannot accept a workload. The message is suitable for
 * users.
 */
public final class KeeperException extends RuntimeException {
  private static final long serialVersionUID = 1;

  /** The kind of failure. */
  public enum Reason {
    /** The keeper has exited or could not be started. */
    ENDED,
    /** The keeper's request queue is full; the caller may retry later. */
    BUSY,
    /** The command and its environment exceed the frame size limit. */
    TOO_LARGE
  }

  private final Reason reason;

  KeeperException(Reason reason, String message) {
    super(message);
    this.reason = reason;
  }

  KeeperException(Reason reason, String message, Throwable cause) {
    super(message, cause);
    this.reason = reason;
  }

  public Reason reason() {
    return reason;
  }
}
