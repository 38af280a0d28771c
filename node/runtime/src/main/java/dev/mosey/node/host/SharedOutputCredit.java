package dev.mosey.node.host;

/**
 * Computes the credit for output that goes to both a client and the home. Credit is granted only
 * for bytes that both have acknowledged, so the slower one sets the pace. Thread-safe.
 */
final class SharedOutputCredit {
  private long client;
  private long home;
  private long given;
  private boolean homeAlone;

  /** Returns how many bytes the client is ahead of the home; negative if it is behind. */
  synchronized long ahead() {
    return client - home;
  }

  /** Restores the client's lead after a handover. */
  synchronized void ahead(long bytes) {
    client = Math.max(0, bytes);
    home = Math.max(0, -bytes);
  }

  /** Records bytes acknowledged by the client, and returns the credit to grant. */
  synchronized int client(int bytes) {
    client += bytes;
    return next();
  }

  /** Records bytes acknowledged by the home, and returns the credit to grant. */
  synchronized int home(int bytes) {
    home += bytes;
    return next();
  }

  /** Stops waiting for the client, which must not delay a kill. */
  synchronized void waitForHomeAlone() {
    homeAlone = true;
  }

  private int next() {
    long both = homeAlone ? home : Math.min(client, home);
    int more = (int) Math.max(0, both - given);
    given += more;
    return more;
  }
}
