package dev.mosey.tools.slurm.option;

import dev.mosey.protocol.job.Resources;
import dev.mosey.tools.client.Client;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.json.JobKey;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.json.NodeKey;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import java.util.stream.Stream;

/**
 * Emulates Slurm partitions: a default partition with all nodes, and one partition per node label.
 *
 * @param nodes the nodes by partition name, with the default partition first
 */
public record Partitions(Map<String, List<JsonValue>> nodes) {
  /** The default partition, which contains all nodes. */
  public static final String DEFAULT = "mosey";

  public static Partitions fetch(Client client) {
    List<JsonValue> allNodes = client.execute(Request.get("/nodes")).json().get("items").items();
    Map<String, List<JsonValue>> nodes = new LinkedHashMap<>(Map.of(DEFAULT, allNodes));
    for (String label : new TreeSet<>(allNodes.stream().flatMap(Partitions::labels).toList())) {
      nodes.put(
          label, allNodes.stream().filter(node -> labels(node).anyMatch(label::equals)).toList());
    }
    return new Partitions(nodes);
  }

  public static List<String> ofNode(JsonValue node) {
    return Stream.concat(Stream.of(DEFAULT), labels(node)).toList();
  }

  private static Stream<String> labels(JsonValue node) {
    return node.texts(NodeKey.LABELS).stream().filter(label -> !label.equals(Resources.MOVES_ANY));
  }

  /** Keeps only the partitions in a comma-separated list. A null list keeps all. */
  public Partitions filter(String partitionList) {
    if (partitionList == null) {
      return this;
    }
    Map<String, List<JsonValue>> selected = new LinkedHashMap<>(nodes);
    selected.keySet().retainAll(List.of(partitionList.split(",")));
    return new Partitions(selected);
  }

  /** Returns the partition that a job was submitted to, whether or not it exists. */
  public static String ofJob(JsonValue job) {
    return job.text(JobKey.PARTITION, DEFAULT);
  }
}
