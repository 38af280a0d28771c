package dev.mosey.tools.node;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Option;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.OutputFormat;
import dev.mosey.tools.output.Table;
import java.util.ArrayList;
import java.util.List;

/** {@code mosctl audit}: shows the audit log of a multi-user cluster. */
final class AuditCommand {
  private static final Option LIMIT =
      Option.value("-n, --limit", "N", "Show the newest N entries, 1 to 1000 (default: 100).");
  private static final int LIMIT_MOST = 1_000;

  private AuditCommand() {}

  static Command<CommandContext> command() {
    return CommandContext.command("audit", "Show the audit log (administrators only)")
        .details(
            "On a multi-user cluster, the audit log records who changed what, which requests were"
                + " refused, and who read another user's job. Each node keeps its own log; this"
                + " command merges them, newest first.")
        .options(LIMIT)
        .examples("mosctl audit", "mosctl audit -n 1000 -o json")
        .does(AuditCommand::run);
  }

  private static int run(CommandContext run) {
    String typed = run.in().text(LIMIT);
    if (typed != null
        && (!typed.matches("[1-9]\\d{0,3}") || Integer.parseInt(typed) > LIMIT_MOST)) {
      throw Failure.usage(
          "invalid value '" + typed + "' for --limit: expected 1 to " + LIMIT_MOST, null);
    }
    JsonValue page =
        run.client().ask(Request.get("/audit" + (typed == null ? "" : "?limit=" + typed))).json();
    return run.page(page, "request", items -> run.table(table(run, items)));
  }

  private static Table table(CommandContext run, List<JsonValue> items) {
    boolean wide = run.mode() == OutputFormat.WIDE;
    Table table = new Table().column("AT").column("USER").column("NODE");
    if (wide) {
      table.column("FROM").column("JOB");
    }
    table.column("REQUEST").column("OUTCOME");
    for (JsonValue item : items) {
      String user = item.text("user") + (item.isTrue("key") ? " (key)" : "");
      List<String> cells =
          new ArrayList<>(List.of(run.local(item.text("at")), user, item.text("node")));
      if (wide) {
        cells.add(item.text("from"));
        cells.add(item.text("job"));
      }
      cells.add(item.text("request"));
      cells.add(item.text("outcome"));
      table.row(cells);
    }
    return table;
  }
}
