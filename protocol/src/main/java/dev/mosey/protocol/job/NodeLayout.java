package dev.mosey.protocol.job;

import java.util.ArrayList;
import java.util.List;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;

/** The nodes of a running multi-node task, as its hosts and {@code srun} see them. */
public record NodeLayout(List<Node> nodes) {
  /** The variable that passes the layout to {@code srun} on the first node. */
  public static final String VARIABLE = "MOSEY_STEP_NODES";

  /** A node's name, and its share in whole numbers. */
  public record Node(String name, long ranks, long cores, long memoryMb, long gpus) {}

  /** Describes a placement. */
  public static NodeLayout of(List<NodeShare> shares) {
    return new NodeLayout(
        shares.stream()
            .map(share ->
                new Node(
                    share.host().node().value(),
                    share.ranks(),
                    Math.max(1, (long) Math.ceil(share.resources().cores())),
                    (long) Math.ceil(share.resources().memoryMb()),
                    (long) Math.ceil(share.resources().get(Resources.GPU))))
            .toList());
  }

  /** Parses the result of {@link #toString}, or throws {@link IllegalArgumentException}. */
  public static NodeLayout parse(String text) {
    List<Node> nodes = new ArrayList<>();
    for (String entry : text.split(",", NodeRequest.NODES_MAX)) {
      if (!entry.matches("[^:]+(:\\d{1,13}){4}")) {
        throw new IllegalArgumentException("invalid list of nodes in " + VARIABLE);
      }
      String[] fields = entry.split(":", -1);
      nodes.add(
          new Node(
              fields[0],
              Long.parseLong(fields[1]),
              Long.parseLong(fields[2]),
              Long.parseLong(fields[3]),
              Long.parseLong(fields[4])));
    }
    return new NodeLayout(List.copyOf(nodes));
  }

  /** Returns the nodes' names, in order. */
  public List<String> names() {
    return nodes.stream().map(Node::name).toList();
  }

  /** Lists a number for each node in Slurm's notation, such as {@code 2(x3),1}. */
  public String counts(ToLongFunction<Node> count) {
    List<String> runs = new ArrayList<>();
    int start = 0;
    for (int end = 1; end <= nodes.size(); end++) {
      long value = count.applyAsLong(nodes.get(start));
      if (end == nodes.size() || count.applyAsLong(nodes.get(end)) != value) {
        runs.add(value + (end - start > 1 ? "(x" + (end - start) + ")" : ""));
        start = end;
      }
    }
    return String.join(",", runs);
  }

  @Override
  public String toString() {
    return nodes.stream()
        .map(node ->
            node.name + ":" + node.ranks + ":" + node.cores + ":" + node.memoryMb + ":" + node.gpus)
        .collect(Collectors.joining(","));
  }
}
