package dev.mosey.tools.add;

import dev.mosey.protocol.id.NodeAddress;
import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.json.NodeKey;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * Cleans up after a join that timed out just as the cluster admitted the node. The machine has then
 * deleted the node, whose name would stay reserved.
 */
final class AbandonedNodes {
  private static final double DEPARTURE_TIMEOUT_SECONDS = 30;

  private AbandonedNodes() {}

  /** Forgets the nodes that have appeared on machines whose addition failed, once they are gone. */
  static void forget(CommandContext context, Set<String> earlierNodes, List<AddResult> results) {
    List<AddResult> failed = results.stream().filter(result -> result.failure() != null).toList();
    if (failed.isEmpty()) {
      return;
    }
    Set<String> kept = new HashSet<>(earlierNodes);
    results.forEach(result -> kept.add(result.node()));
    try {
      ManagedCluster cluster = new ManagedCluster(context);
      cluster
          .nodes()
          .forEach((name, node) -> {
            if (!kept.contains(name)
                && failed.stream()
                    .anyMatch(
                        result -> isOn(result.remoteMachine(), node) && isStopped(cluster, result))
                && cluster.awaitState(name, /* shouldBeUp= */ false, DEPARTURE_TIMEOUT_SECONDS)) {
              context.client().execute(Request.post("/nodes/" + name + "/forget")).orFail();
            }
          });
    } catch (Failure e) {
      context.printNote("if 'mosctl status' lists a machine that failed, run 'mosctl forget NODE'");
    }
  }

  /**
   * A node that is only cut off may be running tasks, so its machine must confirm that it is gone.
   */
  private static boolean isStopped(ManagedCluster cluster, AddResult result) {
    try (SshLogin login = cluster.login(result.destination())) {
      boolean isRunning = login.readFacts().hasRunningNode();
      login.stop();
      return !isRunning;
    }
  }

  private static boolean isOn(RemoteMachine machine, JsonValue node) {
    String host = NodeAddress.parse(node.text(NodeKey.ADDRESS).replaceFirst(".*@", "")).host();
    return host.equals(machine.text("reached"))
        || node.text(NodeKey.NAME).equalsIgnoreCase(machine.text("host").replaceFirst("\\..*", ""));
  }
}
