package dev.mosey.program.worker;

/**
 * Thrown when a program cannot be run, checkpointed or restored. The message is a single line for
 * the user.
 */
public final class ProgramException extends Exception {
  private static final long serialVersionUID = 1L;

  private final int status;

  /**
   * Creates an exception with exit status 1 for an error in the program itself, or 126 otherwise.
   */
  public ProgramException(int status, String message) {
    super(message);
    this.status = status;
  }

  /** Returns the status with which the task should exit. */
  public int status() {
    return status;
  }
}
