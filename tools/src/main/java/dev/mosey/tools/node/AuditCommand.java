package dev.mosey.tools.node;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Option;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.OutputFormat;
import dev.mosey.tools.output.Table;
import java.util.ArrayList;
import java.util.List;

/** {@code mosctl audit}: shows the audit log of a multi-user cluster. */
final class AuditCommand {
  private static final Option LIMIT =
      Option.value("-n, --limit", "N", "Show the newest N entries, 1 to 1000 (default: 100).");
  private static final int LIMIT_MAX = 1_000;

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

  private static int run(CommandContext context) {
    String limitText = context.arguments().text(LIMIT);
    if (limitText != null
        && (!limitText.matches("[1-9]\\d{0,3}") || Integer.parseInt(limitText) > LIMIT_MAX)) {
      throw Failure.usage(
          "invalid value '" + limitText + "' for --limit: expected 1 to " + LIMIT_MAX,
          /* hint= */ null);
    }
    JsonValue page =
        context
            .client()
            .execute(Request.get("/audit" + (limitText == null ? "" : "?limit=" + limitText)))
            .json();
    return context.printPage(
        page, "request", items -> context.printTable(buildTable(context, items)));
  }

  private static Table buildTable(CommandContext context, List<JsonValue> items) {
    boolean isWide = context.format() == OutputFormat.WIDE;
    Table table = new Table().column("AT").column("USER").column("NODE");
    if (isWide) {
      table.column("FROM").column("JOB");
    }
    table.column("REQUEST").column("ACTION");
    if (!isWide) {
      table.column("JOB");
    }
    table.column("OUTCOME");
    for (JsonValue item : items) {
      String user = item.text("user") + (item.isTrue("key") ? " (key)" : "");
      List<String> cells =
          new ArrayList<>(List.of(context.localizeTimes(item.text("at")), user, item.text("node")));
      if (isWide) {
        cells.add(item.text("from"));
        cells.add(item.text("job"));
      }
      cells.add(item.text("request"));
      cells.add(item.text("action"));
      if (!isWide) {
        cells.add(item.text("job"));
      }
      cells.add(item.text("outcome"));
      table.row(cells);
    }
    return table;
  }
}
