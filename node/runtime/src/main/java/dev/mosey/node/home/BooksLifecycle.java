package dev.mosey.node.home;

/**
 * Tracks whether a home's job records are open and writable. {@link HomeActor} reports each
 * transition, on the actor's thread.
 *
 * <pre>
 *   CLOSED --> REPLAYING --> OPENING --> OPEN --> CLOSING --> CLOSED
 *                               |
 *                               +--> OPEN_FAILED --> CLOSED
 * </pre>
 *
 * <p>A journal failure stops the {@link BooksEntity}, which leads to CLOSED from any state.
 */
final class BooksLifecycle {
  private enum State {
    /** No entity is running. */
    CLOSED,
    /** The entity is replaying the journal. */
    REPLAYING,
    /** The journal is replayed, but the batch that opens the job records is not yet committed. */
    OPENING,
    /** The opening batch threw an exception, and the entity is stopping. */
    OPEN_FAILED,
    /** The home processes batches. */
    OPEN,
    /** The entity is stopping, with a final snapshot or because a batch threw an exception. */
    CLOSING
  }

  private State state = State.CLOSED;
  private boolean hasOpenedBefore;

  void onEntityStarted() {
    state = State.REPLAYING;
  }

  void onRecovered() {
    state = State.OPENING;
  }

  void onOpened() {
    state = State.OPEN;
    hasOpenedBefore = true;
  }

  void onEntityStopping() {
    state = isOpen() ? State.CLOSING : State.OPEN_FAILED;
  }

  void onEntityStopped() {
    state = State.CLOSED;
  }

  /** True if the entity can persist a batch. */
  boolean isWritable() {
    return state == State.OPENING || state == State.OPEN;
  }

  /** True from the commit of the opening batch until the entity has stopped. */
  boolean isOpen() {
    return state == State.OPEN || state == State.CLOSING;
  }

  /** True if no entity is running. */
  boolean isClosed() {
    return state == State.CLOSED;
  }

  /** True if the job records have been open at any time since the home started. */
  boolean hasOpenedBefore() {
    return hasOpenedBefore;
  }
}
