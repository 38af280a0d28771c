package dev.mosey.tools.slurm.option;

import dev.mosey.protocol.job.NodeRequest;
import dev.mosey.tools.client.Response;
import dev.mosey.tools.json.JsonValue;
import java.util.Set;
import java.util.function.Supplier;

/** Submits a Slurm job to an older node, which rejects the settings that are only recorded. */
public final class SlurmFallback {
  private static final int BAD_REQUEST = 400;
  private static final Set<String> ESSENTIAL_FIELDS =
      Set.of("signal", "signal_seconds", "batch", "append", "partition");

  private SlurmFallback() {}

  /** Sends the body. If the node cannot parse it, sends it again without those settings. */
  public static Response send(JsonValue.Members body, Supplier<Response> sender) {
    Response response = sender.get();
    if (response.status() == BAD_REQUEST && removeOptionalNodes(body)) {
      response = sender.get();
    }
    boolean isWorthRetrying =
        response.status() == BAD_REQUEST
            && body.has("slurm")
            && body.get("slurm").members().keySet().retainAll(ESSENTIAL_FIELDS);
    return isWorthRetrying ? sender.get() : response;
  }

  /** An older node rejects all options, but can run a job for which one node is acceptable. */
  private static boolean removeOptionalNodes(JsonValue.Members body) {
    JsonValue options = body.get("options");
    return options.text(NodeRequest.NODES, "").startsWith("1-")
        && Set.of(
                NodeRequest.NODES,
                NodeRequest.RANKS,
                NodeRequest.RANKS_PER_NODE,
                NodeRequest.DIVIDED)
            .containsAll(options.members().keySet())
        && body.entries().remove("options") != null;
  }
}
