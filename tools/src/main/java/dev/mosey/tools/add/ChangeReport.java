package dev.mosey.tools.add;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.OutputFormat;
import dev.mosey.tools.output.Table;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;

/** Prints the result for each machine of {@code moskey upgrade} or {@code moskey remove}. */
final class ChangeReport {
  /** The outcome. The JSON output contains these names in lower case. */
  enum State {
    UPGRADED,
    CURRENT,
    REMOVED,
    PLANNED,
    SKIPPED,
    FAILED
  }

  private final CommandContext context;
  private final List<JsonValue> items = new ArrayList<>();
  private final Set<State> states = new LinkedHashSet<>();

  ChangeReport(CommandContext context) {
    this.context = context;
  }

  void add(String machine, State state, String message) {
    states.add(state);
    items.add(
        new JsonValue.Members()
            .put("machine", machine)
            .put("state", state.name().toLowerCase(Locale.ROOT))
            .put("message", message));
    String line = Table.printable(machine + "  " + message);
    switch (context.format()) {
      case JSON -> {}
      case QUIET -> {
        if (state == State.FAILED || state == State.SKIPPED) {
          context.printNote(line);
        } else {
          context.out().println(machine);
        }
      }
      case TABLE, WIDE -> context.out().println(line);
    }
    context.out().flush();
  }

  void addFailure(String machine, Failure failure) {
    add(
        machine,
        State.FAILED,
        "failed: " + failure.getMessage() + (failure.hint() == null ? "" : "; " + failure.hint()));
  }

  boolean hasFailure() {
    return states.contains(State.FAILED);
  }

  /** Completes the output and returns the exit status. */
  int finish() {
    if (context.format() == OutputFormat.JSON) {
      context.printJson(new JsonValue.Members().put("items", items));
    }
    return hasFailure() || states.contains(State.SKIPPED) ? Failure.REFUSED : 0;
  }
}
