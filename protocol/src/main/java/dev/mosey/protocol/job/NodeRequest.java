package dev.mosey.protocol.job;

import dev.mosey.protocol.id.NodeName;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * The shape of a job whose tasks each span several nodes. The job's resources are the totals of all
 * its nodes, so limits and accounting need not know the shape.
 *
 * @param ranks the number of Slurm tasks, of which every node gets at least one
 * @param divided the resources that follow the ranks; all nodes get equal amounts of the others
 * @param required the nodes that must be among the job's
 */
public record NodeRequest(
    int nodes, int ranks, int ranksPerNodeMax, List<String> divided, List<NodeName> required) {
  /** The option with the number of nodes. A submission may give a range, MIN-MAX. */
  public static final String NODES = "nodes";

  /** The option with {@link #ranks}. */
  public static final String RANKS = "ranks";

  /** The option with {@link #ranksPerNodeMax}. */
  public static final String RANKS_PER_NODE = "ranks_per_node";

  /** The option with {@link #divided}, separated by commas. */
  public static final String DIVIDED = "divided";

  /** The option with {@link #required}, separated by commas. */
  public static final String REQUIRED = "required_nodes";

  /** The most nodes that one task can have. */
  public static final int NODES_MAX = 128;

  static final List<String> OPTIONS = List.of(NODES, RANKS, RANKS_PER_NODE, DIVIDED, REQUIRED);

  /** Returns the shape of an accepted job. */
  public static NodeRequest of(JobSpec spec) {
    return of(spec.options(), spec.options().nodeCount());
  }

  /** Returns the shape that the options give on this many nodes. */
  public static NodeRequest of(JobOptions options, int nodes) {
    int ranks = options.get(OptionKey.RANKS).orElse(nodes);
    int perNode = options.get(OptionKey.RANKS_PER_NODE).orElse(ranks);
    return new NodeRequest(
        nodes,
        ranks,
        Math.min(perNode, ranks - nodes + 1),
        options.get(OptionKey.DIVIDED).orElse(List.of()),
        options.get(OptionKey.REQUIRED_NODES).orElse(List.of()).stream().distinct().toList());
  }

  /** Returns the job with the least that it needs on any one of its nodes. */
  public static JobSpec smallestShare(JobSpec spec) {
    if (!spec.options().isMultiNode()) {
      return spec;
    }
    NodeRequest request = of(spec);
    return request.share(spec, request.ranksPerNodeMin());
  }

  /** Returns the ranks that remain for a node if all others are full. */
  public int ranksPerNodeMin() {
    return (int) Math.max(1, ranks - (nodes - 1L) * ranksPerNodeMax);
  }

  /** Returns the single-node job that holds the resources of a node with this many ranks. */
  public JobSpec share(JobSpec spec, int nodeRanks) {
    return spec.toBuilder()
        .resources(scale(spec.resources(), (double) nodeRanks / ranks, 1.0 / nodes))
        .options(spec.options().withNodeCount(1))
        .build();
  }

  /** Converts submitted resources, which count per node unless they are divided, to totals. */
  public Resources totalOf(Resources submitted) {
    return scale(submitted, 1, nodes);
  }

  /** Reverses {@link #totalOf}. */
  public Resources submittedFor(Resources total) {
    return scale(total, 1, 1.0 / nodes);
  }

  private Resources scale(Resources resources, double dividedFactor, double otherFactor) {
    Map<String, Double> amounts = new TreeMap<>(resources.amounts());
    amounts.replaceAll((name, amount) -> {
      String kind = Resources.gpuTypeIn(name) == null ? name : Resources.GPU;
      boolean isAmount = Resources.isName(kind) || name.equals(Resources.NODE_CORES);
      return isAmount ? amount * (divided.contains(kind) ? dividedFactor : otherFactor) : amount;
    });
    return Resources.of(amounts);
  }
}
