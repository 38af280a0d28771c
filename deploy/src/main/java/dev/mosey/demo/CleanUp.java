package dev.mosey.demo;

import java.util.Deque;
import java.util.concurrent.ConcurrentLinkedDeque;

/**
 * Removes what a run has set up, once: when it is closed, or else when the run is interrupted. Then
 * the last goes first, since nodes can't be stopped when their network is gone.
 */
public final class CleanUp implements AutoCloseable {
  private static final Deque<CleanUp> OPEN = new ConcurrentLinkedDeque<>();

  static {
    Runtime.getRuntime().addShutdownHook(new Thread(CleanUp::closeAll));
  }

  private final Runnable removal;

  /** To be made before what it removes. */
  public CleanUp(Runnable removal) {
    this.removal = removal;
    OPEN.push(this);
  }

  static void closeAll() {
    for (CleanUp each : OPEN) {
      try {
        each.close();
      } catch (RuntimeException failed) {
        System.err.println("not all could be removed: " + failed.getMessage());
      }
    }
  }

  /** Who comes second waits until it is done. */
  @Override
  public synchronized void close() {
    try {
      if (OPEN.contains(this)) {
        removal.run();
      }
    } finally {
      OPEN.remove(this);
    }
  }
}
