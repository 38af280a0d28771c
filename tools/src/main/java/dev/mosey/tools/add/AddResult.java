package dev.mosey.tools.add;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.json.JsonValue;

/**
 * The result of adding one machine.
 *
 * @param remoteMachine the facts that the machine reported; empty if it was not reached
 * @param step the chosen step; null after a failure
 * @param node the machine's node name; null if it has none
 * @param isDryRun whether this was a dry run
 * @param failure null on success
 */
record AddResult(
    SshDestination destination,
    RemoteMachine remoteMachine,
    AddStep step,
    String node,
    boolean isDryRun,
    Failure failure) {
  private static final int MB_PER_GB = 1024;

  private String state() {
    if (failure != null) {
      return "failed";
    }
    return step.action() == AddStep.Action.STOP ? "member" : isDryRun ? "found" : "joined";
  }

  JsonValue json() {
    JsonValue.Members json = new JsonValue.Members().put("machine", destination.account());
    json.put("state", state()).put("node", node);
    if (remoteMachine.number("cores") > 0) {
      json.put("cores", remoteMachine.number("cores"))
          .put("memory_mb", remoteMachine.megabytes("memory_kb"));
    }
    return failure == null
        ? json.put("copies", step.needsCopy())
        : json.put("message", failure.getMessage()).put("hint", failure.hint());
  }

  private String formatHardware() {
    long cores = remoteMachine.number("cores");
    long memoryMb = remoteMachine.megabytes("memory_kb");
    String memoryText =
        memoryMb < MB_PER_GB ? memoryMb + " MB" : Math.round(1.0 * memoryMb / MB_PER_GB) + " GB";
    return cores + (cores == 1 ? " core, " : " cores, ") + memoryText;
  }

  /** Returns a summary such as {@code joined: 8 cores, 32 GB}. */
  @Override
  public String toString() {
    return switch (state()) {
      case "failed" ->
          "failed: " + failure.getMessage() + (failure.hint() == null ? "" : "; " + failure.hint());
      case "member" -> "already a node: " + formatHardware();
      case "found" ->
          "can join"
              + (step.needsCopy() ? " (Mosey will be installed): " : ": ")
              + formatHardware();
      default -> "joined: " + formatHardware();
    };
  }
}
