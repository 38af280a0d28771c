package dev.mosey.node.boot;

import dev.mosey.node.store.disk.DataDirectory;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Delays the placement of pending tasks while the job records may be a copy of a running node's,
 * because both nodes would start the same tasks.
 *
 * <p>If the data directory has not moved, the gate opens immediately, so that an isolated node
 * keeps working. Otherwise it opens when the node becomes a member: a cluster does not admit a copy
 * beside its original, and a single-node cluster forms without delay.
 */
final class PlacementGate {
  private static final Logger LOG = LoggerFactory.getLogger(PlacementGate.class);

  private final DataDirectory directory;
  private final Runnable startPlacement;
  private boolean open;

  /**
   * Creates the gate, and opens it if the data directory has not moved.
   *
   * @param startPlacement starts placing pending tasks; called once
   */
  PlacementGate(DataDirectory directory, Runnable startPlacement) {
    this.directory = directory;
    this.startPlacement = startPlacement;
    if (directory.isRelocated()) {
      LOG.warn(
          "event=data-elsewhere data={}: the data directory was moved or copied, or the machine's"
              + " identity has changed; no task is placed until this node has joined its cluster",
          directory.path());
    } else {
      open();
    }
  }

  /** Opens the gate permanently the first time that the node is a member. */
  void onMembershipChanged(boolean isMember) {
    if (isMember && !open) {
      // Record the new location first, so that a node that has placed tasks is not mistaken for a
      // copy at its next start.
      directory.confirmLocation();
      open();
    }
  }

  private void open() {
    open = true;
    startPlacement.run();
  }
}
