package dev.mosey.demo;

import java.util.ArrayDeque;
import java.util.Deque;

/**
 * A cleanup action that runs once, on close or else at JVM shutdown. At shutdown the actions run in
 * reverse order, because nodes cannot be stopped once their network is gone.
 */
public final class CleanUp implements AutoCloseable {
  private static final Run THIS_RUN = new Run();

  static {
    Runtime.getRuntime().addShutdownHook(new Thread(THIS_RUN::interrupt));
  }

  /** The cleanup actions of one run. */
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
   * Registers the action. Call this before creating the resource that it removes.
   *
   * @throws DemoFailure if shutdown has begun, because the resource would leak
   */
  public CleanUp(Runnable removal) {
    this(THIS_RUN, removal);
  }

  CleanUp(Run run, Runnable removal) {
    this.removal = removal;
    run.add(this);
  }

  /** Runs the action. A concurrent caller blocks until the action has completed. */
  @Override
  public synchronized void close() {
    if (!closed) {
      closed = true;
      removal.run();
    }
  }
}
