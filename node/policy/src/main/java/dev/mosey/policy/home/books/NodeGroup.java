package dev.mosey.policy.home.books;

import dev.mosey.protocol.event.BooksEvent.ShareEnded;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.NodeShare;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The nodes of a placed multi-node task, and how the attempt has ended on them so far.
 *
 * @param shares all nodes, of which the first runs the job's command
 * @param ends one event for each node on which the attempt has stopped, oldest first
 */
public record NodeGroup(List<NodeShare> shares, List<ShareEnded> ends) {
  /** Copies the lists. */
  public NodeGroup {
    shares = List.copyOf(shares);
    ends = ends == null ? List.of() : List.copyOf(ends);
  }

  /** Returns the index of the node's share, or -1. */
  public int indexOf(NodeName node) {
    return IntStream.range(0, shares.size())
        .filter(index -> nodeOf(index).equals(node))
        .findFirst()
        .orElse(-1);
  }

  /** Returns the node of a share. */
  public NodeName nodeOf(int share) {
    return shares.get(share).host().node();
  }

  /** Returns how the attempt has ended on one node. */
  public Optional<ShareEnded> endOf(int share) {
    return ends.stream().filter(end -> end.share() == share).findFirst();
  }

  /** Returns the first secondary node that stopped without being ordered to. */
  public Optional<ShareEnded> firstFailure() {
    return ends.stream().filter(end -> end.share() > 0 && end.verdict() != null).findFirst();
  }

  NodeGroup with(ShareEnded end) {
    return new NodeGroup(shares, Stream.concat(ends.stream(), Stream.of(end)).toList());
  }
}
