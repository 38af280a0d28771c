package dev.mosey.policy.owner;

import com.fasterxml.jackson.annotation.JsonEnumDefaultValue;

/**
 * Whether a node can delay its machine's sleep and shutdown in order to save its tasks.
 *
 * @param delayMillis how long logind waits for the node; 0 unless the lock is held
 * @param error the system's error message, or null
 */
public record InhibitorStatus(State state, long delayMillis, String error) {
  /** The status of a machine without logind. */
  public static final InhibitorStatus NO_LOGIND =
      new InhibitorStatus(State.NO_LOGIND, 0, /* error= */ null);

  /** The result of the last attempt to take the delay lock. */
  public enum State {
    HELD,
    NO_LOGIND,
    DENIED,
    @JsonEnumDefaultValue
    FAILED
  }

  /** Returns the line that {@code features} shows. */
  public String describe() {
    String unprotected = "tasks are not saved before sleep or shutdown: ";
    return switch (state) {
      case HELD -> "delays sleep and shutdown by up to " + delayMillis / 1_000 + " s to save tasks";
      case NO_LOGIND -> unprotected + "systemd-logind is not running";
      case DENIED -> unprotected + "logind denied the delay lock";
      case FAILED -> unprotected + error;
    };
  }
}
