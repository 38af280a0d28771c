package dev.mosey.machines;

import java.util.ArrayDeque;
import java.util.Deque;

/**
 * A cleanup action that runs once, on close or else at JVM shutdown. At shutdown the actions run in
 * reverse order of registration, because nodes cannot be stopped once their network is gone.
 */
public final class CleanUp implements AutoCloseable {
  private static final Registry GLOBAL_REGISTRY = new Registry();

  static {
    Runtime.getRuntime().addShutdownHook(new Thread(GLOBAL_REGISTRY::interrupt));
  }

  /** The cleanup actions of one run. */
  static final class Registry {
    private final Deque<CleanUp> cleanUps = new ArrayDeque<>();
    private boolean isInterrupted;

    private synchronized void add(CleanUp cleanUp) {
      if (isInterrupted) {
        throw new TestbedException("interrupted");
      }
      cleanUps.push(cleanUp);
    }

    void interrupt() {
      synchronized (this) {
        isInterrupted = true;
      }
      for (CleanUp cleanUp : cleanUps) {
        try {
          cleanUp.close();
        } catch (RuntimeException e) {
          System.err.println("clean-up failed: " + e.getMessage());
        }
      }
    }
  }

  private final Runnable action;
  private boolean isClosed;

  /**
   * Registers the action. Call this before creating the resource that it removes.
   *
   * @throws TestbedException if shutdown has begun, because the resource would leak
   */
  public CleanUp(Runnable action) {
    this(GLOBAL_REGISTRY, action);
  }

  CleanUp(Registry registry, Runnable action) {
    this.action = action;
    registry.add(this);
  }

  /** Runs the action. A concurrent caller blocks until the action has completed. */
  @Override
  public synchronized void close() {
    if (!isClosed) {
      isClosed = true;
      action.run();
    }
  }
}
