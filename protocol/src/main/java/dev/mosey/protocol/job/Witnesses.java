package dev.mosey.protocol.job;

import dev.mosey.protocol.id.NodeName;
import java.util.List;

/**
 * The nodes through which a host may extend an attempt's lease, and which the home must consult
 * before it declares the attempt lost. The two quorums always intersect.
 *
 * @param nodes empty if there is no third machine. The host then extends the lease on its own, and
 *     the home never reaches its quorum
 */
public record Witnesses(List<NodeName> nodes) {
  /** Copies the list. */
  public Witnesses {
    nodes = nodes == null ? List.of() : List.copyOf(nodes);
  }

  /** Returns the number of witnesses that must acknowledge an extension. */
  public int hostQuorum() {
    return nodes.isEmpty() ? 0 : nodes.size() / 2 + 1;
  }

  /** Returns the number of witnesses that must confirm that they acknowledged no extension. */
  public int homeQuorum() {
    return nodes.size() - hostQuorum() + 1;
  }
}
