package dev.mosey.node.keeper;

/**
 * Describes why a workload could not be started.
 *
 * @param reason the kind of failure
 * @param errno the error number, or 0 if there is none
 * @param text the error message
 */
public record StartFailure(Reason reason, int errno, String text) {
  private static final int ENOENT = 2;
  private static final int ENOTDIR = 20;
  private static final int EKEYREJECTED = 129;

  /** The kind of start failure. */
  public enum Reason {
    /** The maximum number of workloads is already running. */
    FULL(1),
    /** The machine has run out of processes or file descriptors. */
    NO_PROCESS(2),
    /** The working directory cannot be entered. */
    DIRECTORY(3),
    /** The stdin file cannot be opened. */
    INPUT(4),
    /** A resource limit cannot be set. */
    LIMIT(5),
    /** The program does not exist. */
    NOT_FOUND(6),
    /** The program exists but cannot be executed. */
    NOT_EXECUTABLE(6),
    /** The lease expired before the start. */
    LEASE(7),
    /** The keeper cannot switch to the job's user. */
    USER(8);

    private final int stage;

    Reason(int stage) {
      this.stage = stage;
    }
  }

  /** Converts the fields of a REFUSED frame. */
  static StartFailure of(int stage, int errno, String text) {
    if (stage == Reason.NOT_FOUND.stage) {
      return new StartFailure(
          errno == ENOENT || errno == ENOTDIR ? Reason.NOT_FOUND : Reason.NOT_EXECUTABLE,
          errno,
          text);
    }
    for (Reason reason : Reason.values()) {
      if (reason.stage == stage) {
        return new StartFailure(reason, errno, text);
      }
    }
    throw new IllegalArgumentException(
        "mosd-keeper reported a start failure at unknown stage " + stage);
  }

  /** Returns a shell-style status: 127 if not found, 126 if not executable, and 125 otherwise. */
  public int shellStatus() {
    return switch (reason) {
      case NOT_FOUND -> 127;
      case NOT_EXECUTABLE -> 126;
      case FULL, NO_PROCESS, DIRECTORY, INPUT, LIMIT, LEASE, USER -> 125;
    };
  }

  /** Returns true if a retry on this or another node may succeed without intervention. */
  public boolean isTransient() {
    return reason == Reason.FULL || reason == Reason.NO_PROCESS || reason == Reason.LEASE;
  }

  /** True if PAM has denied access to the job's user, as for an expired account. */
  public boolean isAccountRejected() {
    return reason == Reason.USER && errno == EKEYREJECTED;
  }
}
