package dev.mosey.demo;

import java.util.ArrayDeque;
import java.util.Deque;

/**
 * Removes what a run has set up, once: when it is closed, or else when the run is interrupted. Then
 * the last goes first, since nodes can't be stopped when their network is gone.
 */
public final class CleanUp implements AutoCloseable {
  private static final Run THIS_RUN = new Run();

  static {
    Runtime.getRuntime().addShutdownHook(new Thread(THIS_RUN::interrupt));
  }

  /** All of one run. */
  static final class Run {
    private final Deque<CleanUp> all = new ArrayDeque<>();
    private boolean interrupted;

    private synchronized void add(CleanUp one) {
      if (interrupted) {
        throw new DemoFailure("interrupted");
      }
      all.push(one);
    }

    void interrupt() {
      synchronized (this) {
        interrupted = true;
      }
      for (CleanUp each : all) {
        try {
          each.close();
        } catch (RuntimeException failed) {
          System.err.println("clean-up failed: " + failed.getMessage());
        }
      }
    }
  }

  private final Runnable removal;
  private boolean closed;

  /**
   * To be made before what it removes.
   *
   * @throws DemoFailure when the run was interrupted: what is set up now would stay
   */
  public CleanUp(Runnable removal) {
    this(THIS_RUN, removal);
  }

  CleanUp(Run run, Runnable removal) {
    this.removal = removal;
    run.add(this);
  }

  /** Who comes second waits until it is done. */
  @Override
  public synchronized void close() {
    if (!closed) {
      closed = true;
      removal.run();
    }
  }
}
