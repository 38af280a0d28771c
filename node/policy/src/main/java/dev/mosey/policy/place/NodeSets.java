package dev.mosey.policy.place;

import dev.mosey.policy.balance.NodeState;
import dev.mosey.policy.eligibility.Eligibility;
import dev.mosey.policy.eligibility.Eligibility.Check;
import dev.mosey.protocol.id.JobId;
import dev.mosey.protocol.id.NodeName;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.NodeRequest;
import dev.mosey.protocol.job.NodeShare;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.IntSummaryStatistics;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;

/** Chooses the nodes of a multi-node task, and divides its ranks among them. */
public final class NodeSets {
  private final JobSpec spec;
  private final NodeRequest request;

  /** A node and the most ranks that it can take. */
  private record Choice(NodeState node, int ranksMax) {}

  /** Prepares the choice for one task of the job. */
  public NodeSets(JobSpec spec) {
    this.spec = spec;
    this.request = NodeRequest.of(spec);
  }

  /**
   * Returns the shares on hosts that have the capacity now, or none. Earlier hosts are preferred.
   */
  public List<NodeShare> onFreeHosts(
      JobId job, Eligibility eligibility, List<OfferedCapacity> hosts) {
    return choose(
        hosts.stream()
            .filter(host -> host.state().open() && eligibility.allows(host.state()))
            .map(host -> new Choice(host.state(), ranksMax(share -> host.fitCount(job, share) > 0)))
            .toList());
  }

  /**
   * Returns the shares on nodes for which the task can wait, or none. Earlier ones are preferred.
   */
  List<NodeShare> toReserve(List<NodeState> nodes) {
    // An idle node that lacks the memory or GPUs would keep the others reserved indefinitely.
    return choose(
        nodes.stream()
            .map(node ->
                new Choice(
                    node,
                    ranksMax(share ->
                        node.running() == 0
                            ? node.fits(share.resources())
                            : isLargeEnough(node, share)
                                && !ReservationRequests.awaitsOccupiedGpu(share, node))))
            .toList());
  }

  /** Returns why the task would not fit on these eligible nodes even if they were idle. */
  public Optional<String> findShortage(List<NodeState> nodes) {
    for (NodeName name : request.required()) {
      if (nodes.stream().noneMatch(node -> node.name().equals(name))) {
        return Optional.of("needs the node " + name);
      }
    }
    if (nodes.size() < request.nodes()) {
      return Optional.of(
          "needs "
              + request.nodes()
              + " nodes, but "
              + switch (nodes.size()) {
                case 0 -> "none is";
                case 1 -> "only 1 is";
                default -> "only " + nodes.size() + " are";
              }
              + " up and suitable");
    }
    List<Choice> choices =
        nodes.stream()
            .map(node -> new Choice(node, ranksMax(share -> isLargeEnough(node, share))))
            .toList();
    return choose(choices).isEmpty()
        ? Optional.of(
            "has "
                + request.ranks()
                + " tasks, which fit on no "
                + request.nodes()
                + " nodes that are up")
        : Optional.empty();
  }

  /** True if the task would fit once further nodes like the largest of these have joined. */
  public boolean fitsWithMoreNodes(List<NodeState> nodes) {
    IntSummaryStatistics ranks =
        nodes.stream()
            .mapToInt(node -> ranksMax(share -> isLargeEnough(node, share)))
            .filter(count -> count > 0)
            .summaryStatistics();
    long missing = request.nodes() - ranks.getCount();
    return ranks.getCount() > 0
        && missing > 0
        && ranks.getSum() + missing * ranks.getMax() >= request.ranks();
  }

  /** Returns the job with the most that a node gets if the ranks are divided evenly. */
  JobSpec evenShare() {
    return request.share(spec, Math.ceilDiv(request.ranks(), request.nodes()));
  }

  private static boolean isLargeEnough(NodeState node, JobSpec share) {
    return Eligibility.of(share).without(Check.SYSTEM).allows(node);
  }

  /** Returns 0 if not even the smallest share fits. */
  private int ranksMax(Predicate<JobSpec> fits) {
    int best = 0;
    int low = request.ranksPerNodeMin();
    int high = request.ranksPerNodeMax();
    while (low <= high) {
      int middle = best == 0 ? low : (low + high) / 2;
      if (fits.test(request.share(spec, middle))) {
        best = middle;
        low = middle + 1;
      } else {
        high = middle - 1;
      }
    }
    return best;
  }

  /**
   * Takes the first nodes, and replaces the smallest with later, larger ones until the ranks fit.
   */
  private List<NodeShare> choose(List<Choice> candidates) {
    List<Choice> usable =
        candidates.stream()
            .filter(choice -> choice.ranksMax() > 0)
            .sorted(Comparator.comparing(choice -> !isRequired(choice)))
            .toList();
    if (usable.size() < request.nodes()
        || usable.stream().filter(this::isRequired).count() < request.required().size()) {
      return List.of();
    }
    List<Choice> chosen = new ArrayList<>(usable.subList(0, request.nodes()));
    Iterator<Choice> others = usable.listIterator(request.nodes());
    while (chosen.stream().mapToLong(Choice::ranksMax).sum() < request.ranks()) {
      if (!others.hasNext()) {
        return List.of();
      }
      chosen.add(others.next());
      chosen.remove(
          chosen.reversed().stream()
              .filter(choice -> !isRequired(choice))
              .min(Comparator.comparingInt(Choice::ranksMax))
              .orElseThrow());
    }
    return divide(candidates.stream().filter(chosen::contains).toList());
  }

  private boolean isRequired(Choice choice) {
    return request.required().contains(choice.node().name());
  }

  /** Divides the ranks as evenly as the nodes' sizes allow. */
  private List<NodeShare> divide(List<Choice> chosen) {
    Map<NodeName, NodeShare> shares = new HashMap<>();
    int remaining = request.ranks();
    for (Choice choice :
        chosen.reversed().stream().sorted(Comparator.comparingInt(Choice::ranksMax)).toList()) {
      int ranks = Math.min(choice.ranksMax(), remaining / (chosen.size() - shares.size()));
      NodeState node = choice.node();
      shares.put(
          node.name(),
          new NodeShare(
              node.host(),
              ranks,
              node.sized(request.share(spec, ranks).resources()),
              /* witnesses= */ null));
      remaining -= ranks;
    }
    return chosen.stream().map(choice -> shares.get(choice.node().name())).toList();
  }
}
