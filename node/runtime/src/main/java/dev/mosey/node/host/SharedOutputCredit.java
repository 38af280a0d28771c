package dev.mosey.node.host;

/**
 * Credit for output that goes two ways, to a client and to the home: more of it may come once both
 * have taken what came before, so that the slower one sets the pace. Safe for several threads.
 */
final class SharedOutputCredit {
  private long client;
  private long home;
  private long given;
  private boolean homeAlone;

  /** By how much the client is ahead of the home; less than 0 where the home is. */
  synchronized long ahead() {
    return client - home;
  }

  /** Goes on where another one has stood. */
  synchronized void ahead(long bytes) {
    client = Math.max(0, bytes);
    home = Math.max(0, -bytes);
  }

  /** The client has taken so many more bytes; how many more may come for that. */
  synchronized int client(int bytes) {
    client += bytes;
    return next();
  }

  /** The home has taken so many more bytes; how many more may come for that. */
  synchronized int home(int bytes) {
    home += bytes;
    return next();
  }

  /** The program is being ended: no client can hold that up any more. */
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
