package dev.mosey.node.keeper;

import java.nio.file.Path;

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
  private final String hint;

  KeeperException(Reason reason, String message) {
    this(reason, message, /* cause= */ null);
  }

  KeeperException(Reason reason, String message, Throwable cause) {
    this(reason, message, cause, /* hint= */ null);
  }

  private KeeperException(Reason reason, String message, Throwable cause, String hint) {
    super(message, cause);
    this.reason = reason;
    this.hint = hint;
  }

  static KeeperException notInstalled(Path binary) {
    return new KeeperException(
        Reason.ENDED,
        "cannot start the task supervisor: " + binary + " is missing or not executable",
        /* cause= */ null,
        "reinstall Mosey, rebuild it with gcc and make, or set mosd.keeper.path");
  }

  /** Returns how to fix the failure, or null. */
  public String hint() {
    return hint;
  }

  public Reason reason() {
    return reason;
  }
}
