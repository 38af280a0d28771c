package dev.mosey.tools.slurm.option;

import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.NodeKey;
import java.util.List;

/** Matches the names that users pass to Slurm commands with the cluster's nodes. */
public final class NodeNames {
  private NodeNames() {}

  /** Returns the names of the cluster's nodes. */
  public static List<String> fetch(CommandContext context) {
    return Partitions.fetch(context.client()).nodes().get(Partitions.DEFAULT).stream()
        .map(node -> node.text(NodeKey.NAME))
        .toList();
  }

  /**
   * Inside a job, replaces the value of {@code SLURM_JOB_NODELIST} with the name of the job's node,
   * unless another node has that name. The variable holds the host name, because programs connect
   * to it.
   */
  public static List<String> resolve(CommandContext context, List<String> names) {
    String host = context.caller().variable("SLURM_JOB_NODELIST");
    String node = context.caller().variable("SLURMD_NODENAME");
    if (host == null || node == null || host.equals(node) || !names.contains(host)) {
      return names;
    }
    List<String> known = fetch(context);
    return known.contains(host) || !known.contains(node)
        ? names
        : names.stream().map(name -> name.equals(host) ? node : name).toList();
  }

  /** Prints a notice if a listing's filter has names that are not nodes. */
  public static void noteUnknown(CommandContext context, List<String> names) {
    if (names.isEmpty()) {
      return;
    }
    List<String> known = fetch(context);
    List<String> unknown = names.stream().filter(name -> !known.contains(name)).toList();
    if (!unknown.isEmpty()) {
      context.printNote(
          "no current node is named " + String.join(",", unknown) + "; 'sinfo -N' lists the nodes");
    }
  }
}
