package dev.mosey.policy.owner;

import java.util.Locale;

/** A reason why the machine is about to stop running tasks. */
public enum PowerEvent {
  /** The machine suspends or hibernates, and its processes survive. */
  SLEEP,
  /** The machine powers off or reboots. */
  SHUTDOWN;

  /** Returns the name that logind and the log use. */
  public String word() {
    return name().toLowerCase(Locale.ROOT);
  }
}
