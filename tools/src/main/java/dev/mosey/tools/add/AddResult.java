package dev.mosey.tools.add;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.json.JsonValue;
import java.util.Locale;

/**
 * The result of adding one machine.
 *
 * @param remoteMachine the facts that the machine reported; empty if it was not reached
 * @param step the chosen step; null after a failure
 * @param node the machine's node name; null if it has none
 * @param failure null on success
 */
record AddResult(
    State state,
    SshDestination destination,
    RemoteMachine remoteMachine,
    AddStep step,
    String node,
    Failure failure) {
  private static final int MB_PER_GB = 1024;

  /** The outcome. The JSON output contains these names in lower case. */
  enum State {
    /** The machine already was a node. */
    MEMBER,
    /** A dry run found that the machine can join. */
    FOUND,
    JOINED,
    FAILED
  }

  /** Returns the result of a dry run, or for a machine that already is a node. */
  static AddResult unchanged(SshDestination destination, RemoteMachine machine, AddStep step) {
    State state = step.action() == AddStep.Action.STOP ? State.MEMBER : State.FOUND;
    return new AddResult(state, destination, machine, step, step.node(), /* failure= */ null);
  }

  static AddResult joined(
      SshDestination destination, RemoteMachine machine, AddStep step, String node) {
    return new AddResult(State.JOINED, destination, machine, step, node, /* failure= */ null);
  }

  static AddResult failed(SshDestination destination, RemoteMachine machine, Failure failure) {
    return new AddResult(
        State.FAILED, destination, machine, /* step= */ null, /* node= */ null, failure);
  }

  JsonValue json() {
    JsonValue.Members json = new JsonValue.Members().put("machine", destination.account());
    json.put("state", state.name().toLowerCase(Locale.ROOT)).put("node", node);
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
    return switch (state) {
      case FAILED ->
          "failed: " + failure.getMessage() + (failure.hint() == null ? "" : "; " + failure.hint());
      case MEMBER -> "already a node: " + formatHardware();
      case FOUND ->
          "can join"
              + (step.needsCopy() ? " (Mosey will be installed): " : ": ")
              + formatHardware();
      case JOINED -> "joined: " + formatHardware();
    };
  }
}
