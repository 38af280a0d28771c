package dev.mosey.node.stream;

import java.io.IOException;

/**
 * Thrown if a blob or stream cannot be obtained from another node. The message is a single line for
 * users.
 */
public final class StreamException extends IOException {
  private static final long serialVersionUID = 1L;

  private final boolean isPermanent;

  /**
   * @param isPermanent true if retrying the same node would fail in the same way
   */
  StreamException(String message, boolean isPermanent, Throwable cause) {
    super(message, cause);
    this.isPermanent = isPermanent;
  }

  static StreamException permanent(String message) {
    return permanent(message, /* cause= */ null);
  }

  static StreamException permanent(String message, Throwable cause) {
    return new StreamException(message, /* isPermanent= */ true, cause);
  }

  static StreamException retriable(String message) {
    return retriable(message, /* cause= */ null);
  }

  static StreamException retriable(String message, Throwable cause) {
    return new StreamException(message, /* isPermanent= */ false, cause);
  }

  /** Returns true if retrying the same node would fail in the same way. */
  public boolean isPermanent() {
    return isPermanent;
  }
}
