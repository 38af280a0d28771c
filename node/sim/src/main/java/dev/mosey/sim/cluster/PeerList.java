package dev.mosey.sim.cluster;

import dev.mosey.protocol.id.NodeName;
import java.util.AbstractList;
import java.util.List;
import java.util.RandomAccess;

/** A view of all node names except one, which avoids a copy per node. */
final class PeerList extends AbstractList<NodeName> implements RandomAccess {
  private final List<NodeName> names;
  private final int excludedIndex;

  PeerList(List<NodeName> names, int excludedIndex) {
    this.names = names;
    this.excludedIndex = excludedIndex;
  }

  @Override
  public NodeName get(int index) {
    return names.get(index < excludedIndex ? index : index + 1);
  }

  @Override
  public int size() {
    return names.size() - 1;
  }

  @Override
  public boolean contains(Object name) {
    return name != null && !name.equals(names.get(excludedIndex));
  }

  @Override
  public int indexOf(Object name) {
    int index = names.indexOf(name);
    return index == excludedIndex ? -1 : index > excludedIndex ? index - 1 : index;
  }
}
