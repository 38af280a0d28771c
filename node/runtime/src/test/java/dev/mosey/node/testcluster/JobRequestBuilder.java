package dev.mosey.node.testcluster;

import dev.mosey.protocol.json.Json;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Builds the JSON body of a submit request. */
public final class JobRequestBuilder {
  private final Map<String, Object> fields = new TreeMap<>();

  private JobRequestBuilder() {}

  /** Starts a request that runs the command in the root directory. */
  public static JobRequestBuilder command(String... arguments) {
    return new JobRequestBuilder().set("command", List.of(arguments)).set("cwd", "/");
  }

  /** Sets an arbitrary field of the request. */
  public JobRequestBuilder set(String name, Object value) {
    fields.put(name, value);
    return this;
  }

  /** Sets the migration mode: {@code never}, {@code restart} or {@code checkpoint}. */
  public JobRequestBuilder move(String mode) {
    return set("move", mode);
  }

  /** Sets how long a host may run the task without hearing from the home. */
  public JobRequestBuilder lease(int seconds) {
    return set("lease_seconds", seconds);
  }

  /** Restricts the job to the given nodes. */
  public JobRequestBuilder on(String... nodes) {
    return set("on", List.of(nodes));
  }

  /** Excludes the given nodes. */
  public JobRequestBuilder notOn(String... nodes) {
    return set("not", List.of(nodes));
  }

  /** Makes the job an array with the given number of tasks. */
  public JobRequestBuilder arraySize(int tasks) {
    return set("array", "1-" + tasks);
  }

  String json() {
    return new String(Json.bytes(fields), StandardCharsets.UTF_8);
  }
}
