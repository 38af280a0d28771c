package dev.mosey.node.stream;

import java.io.IOException;

/**
 * Thrown if a blob or stream cannot be obtained from another node. The message is a single line for
 * users.
 */
public final class StreamException extends IOException {
  private static final long serialVersionUID = 1L;

  private final boolean lasting;

  /**
   * @param lasting true if retrying the same node would fail in the same way
   */
  StreamException(String message, boolean lasting, Throwable cause) {
    super(message, cause);
    this.lasting = lasting;
  }

  /** Returns true if retrying the same node would fail in the same way. */
  public boolean lasting() {
    return lasting;
  }
}
