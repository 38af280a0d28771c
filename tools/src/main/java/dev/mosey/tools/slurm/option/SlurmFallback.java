package dev.mosey.tools.slurm.option;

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
    boolean isWorthRetrying =
        response.status() == BAD_REQUEST
            && body.has("slurm")
            && body.get("slurm").members().keySet().retainAll(ESSENTIAL_FIELDS);
    return isWorthRetrying ? sender.get() : response;
  }
}
