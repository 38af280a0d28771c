package dev.mosey.node.cluster;

import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.wire.WakeTarget;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/**
 * The facts that other parts of the daemon contribute to the rows that this node writes.
 *
 * @param activeUsers the users with unfinished jobs at this node and at each member. This node is
 *     missing until its queue has been read
 * @param wake how to wake this machine, or null
 */
@NullMarked
record LocalReports(Map<NodeName, Set<String>> activeUsers, @Nullable WakeTarget wake) {
  static final LocalReports NONE = new LocalReports(Map.of(), /* wake= */ null);
}
