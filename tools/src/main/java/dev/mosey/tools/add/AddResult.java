package dev.mosey.tools.add;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.json.JsonValue;

/**
 * The result of adding one machine.
 *
 * @param there the facts that the machine reported; empty if it was not reached
 * @param step the chosen step; null after a failure
 * @param node the machine's node name; null if it has none
 * @param looked whether this was a dry run
 * @param failure null on success
 */
record AddResult(
    SshDestination to,
    RemoteMachine there,
    AddStep step,
    String node,
    boolean looked,
    Failure failure) {
  private static final int MB_OF_GB = 1024;

  private String state() {
    if (failure != null) {
      return "failed";
    }
    return step.action() == AddStep.Action.STOP ? "member" : looked ? "found" : "joined";
  }

  JsonValue json() {
    JsonValue.Members json = new JsonValue.Members().put("machine", to.account());
    json.put("state", state()).put("node", node);
    if (there.number("cores") > 0) {
      json.put("cores", there.number("cores")).put("memory_mb", there.megabytes("memory_kb"));
    }
    return failure == null
        ? json.put("copies", step.copies())
        : json.put("message", failure.getMessage()).put("hint", failure.hint());
  }

  private String size() {
    long cores = there.number("cores");
    long memory = there.megabytes("memory_kb");
    String gigabytes =
        memory < MB_OF_GB ? memory + " MB" : Math.round(1.0 * memory / MB_OF_GB) + " GB";
    return cores + (cores == 1 ? " core, " : " cores, ") + gigabytes;
  }

  /** Returns a summary such as {@code joined: 8 cores, 32 GB}. */
  @Override
  public String toString() {
    return switch (state()) {
      case "failed" ->
          "failed: " + failure.getMessage() + (failure.hint() == null ? "" : "; " + failure.hint());
      case "member" -> "already a node: " + size();
      case "found" -> "can join" + (step.copies() ? " (Mosey will be installed): " : ": ") + size();
      default -> "joined: " + size();
    };
  }
}
