package dev.mosey.node.boot;

import dev.mosey.node.store.DataDirectory;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Holds back what waits in the books while they may be a copy whose original runs: both would start
 * the same. A data directory that is where it was opens the gate at once, so that a node which is
 * alone with its work goes on with it. One that is elsewhere waits until its node is a member: a
 * copy is not let in beside its original, and a node that is a cluster by itself founds it at once.
 */
final class PlacementGate {
  private static final Logger LOG = LoggerFactory.getLogger(PlacementGate.class);

  private final DataDirectory directory;
  private final Runnable placing;
  private boolean open;

  /**
   * Opens at once if it may.
   *
   * @param placing begins to place what waits; called once
   */
  PlacementGate(DataDirectory directory, Runnable placing) {
    this.directory = directory;
    this.placing = placing;
    if (directory.isElsewhere()) {
      LOG.warn(
          "event=data-elsewhere data={}: the data directory was moved or copied; no task is placed"
              + " until this node has joined its cluster",
          directory.path());
    } else {
      open();
    }
  }

  /** Tells whether the node is a member now; once is enough. */
  void membership(boolean member) {
    if (member && !open) {
      // First: whoever has begun to place must not be taken for a copy at its next start.
      directory.settle();
      open();
    }
  }

  private void open() {
    open = true;
    placing.run();
  }
}
