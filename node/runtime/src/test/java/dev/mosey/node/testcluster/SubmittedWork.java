package dev.mosey.node.testcluster;

import dev.mosey.protocol.json.Json;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Builds the JSON body of a submit request. */
public final class SubmittedWork {
  private final Map<String, Object> fields = new TreeMap<>();

  private SubmittedWork() {}

  /** Starts a request that runs the command in the root directory. */
  public static SubmittedWork command(String... words) {
    return new SubmittedWork().set("command", List.of(words)).set("cwd", "/");
  }

  /** Sets an arbitrary field of the request. */
  public SubmittedWork set(String name, Object value) {
    fields.put(name, value);
    return this;
  }

  /** Sets the migration mode: {@code never}, {@code restart} or {@code checkpoint}. */
  public SubmittedWork move(String how) {
    return set("move", how);
  }

  /** Sets how long a host may run the task without hearing from the home. */
  public SubmittedWork lease(int seconds) {
    return set("lease_seconds", seconds);
  }

  /** Restricts the job to the given nodes. */
  public SubmittedWork on(String... nodes) {
    return set("on", List.of(nodes));
  }

  /** Excludes the given nodes. */
  public SubmittedWork not(String... nodes) {
    return set("not", List.of(nodes));
  }

  /** Makes the job an array with the given number of tasks. */
  public SubmittedWork times(int tasks) {
    return set("array", "1-" + tasks);
  }

  String json() {
    return new String(Json.bytes(fields), StandardCharsets.UTF_8);
  }
}
