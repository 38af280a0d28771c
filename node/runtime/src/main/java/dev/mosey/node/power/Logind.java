package dev.mosey.node.power;

import dev.mosey.policy.owner.PowerEvent;
import java.io.IOException;
import java.time.Duration;

/** The operations of systemd-logind that {@link SleepInhibitor} needs. Used by one thread. */
interface Logind {
  /** Returns the sleep or shutdown that is in progress, or null. */
  PowerEvent pendingEvent() throws IOException;

  /** Returns how long logind waits for delay locks. */
  Duration delayMax() throws IOException;

  /**
   * Takes the delay locks for sleep and shutdown, unless they are held. They outlive a restart of
   * logind.
   *
   * @throws java.nio.file.AccessDeniedException if this user may not take them
   */
  void lock() throws IOException;

  /** Releases the locks, if any are held. */
  void unlock();

  /** Waits until the pending event may have changed, logind restarts, or the timeout passes. */
  void awaitChange(Duration timeout) throws IOException;
}
