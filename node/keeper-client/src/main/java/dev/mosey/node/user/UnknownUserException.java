package dev.mosey.node.user;

import java.io.IOException;

/**
 * Thrown when a user definitely cannot run jobs on this machine, as opposed to a lookup that
 * failed.
 */
public final class UnknownUserException extends IOException {
  private static final long serialVersionUID = 1L;

  UnknownUserException(String message) {
    super(message);
  }
}
