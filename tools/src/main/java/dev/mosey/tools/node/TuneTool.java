package dev.mosey.tools.node;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Option;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.client.Response;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.OutputFormat;
import dev.mosey.tools.output.Table;
import java.util.ArrayList;
import java.util.List;

/** {@code tune}: shows and sets the tuning parameters of the load balancer. */
public final class TuneTool {
  private static final Option SET =
      Option.value(
              "--set", "NAME=VALUE", "Set a tuning parameter permanently for the whole cluster.")
          .many();

  private static final int UNPROCESSABLE = 422;

  private TuneTool() {}

  public static Command<CommandContext> command() {
    return CommandContext.command("tune", "Show or set load balancer tuning parameters")
        .alias("mostune")
        .details(
            "Changes take effect on all nodes within seconds and persist across restarts. Use -o"
                + " wide to see the valid range of each parameter.")
        .verbs(verbs())
        .options(SET)
        .setsBy(SET)
        .examples("tune", "tune -o wide", "tune --set differential=0.3 --set residency=5s")
        .does(run -> run.in().has(SET) ? set(run) : show(run));
  }

  private static List<Command<CommandContext>> verbs() {
    List<Command<CommandContext>> verbs = new ArrayList<>();
    verbs.add(
        CommandContext.command("show", "List the tuning parameters and their values")
            .examples("tune show -o wide")
            .does(TuneTool::show));
    verbs.addAll(MeasureSubcommands.verbs());
    return verbs;
  }

  /** Returns the definition of the {@code prep_tune} command. */
  public static Command<CommandContext> prepare() {
    return MeasureSubcommands.prepare();
  }

  /** Returns the definition of the {@code tune_mosix} command. */
  public static Command<CommandContext> all() {
    return MeasureSubcommands.all();
  }

  private static int set(CommandContext run) {
    JsonValue.Members body = new JsonValue.Members();
    for (String pair : run.in().all(SET)) {
      int equals = pair.indexOf('=');
      if (equals < 1 || equals == pair.length() - 1) {
        throw Failure.usage(
            "invalid value '" + pair + "' for --set: expected NAME=VALUE",
            "run 'tune' to list the parameters");
      }
      body.put(pair.substring(0, equals).strip(), pair.substring(equals + 1).strip());
    }
    Response answer = run.client().ask(Request.send("PATCH", "/tunes", body));
    if (answer.status() == UNPROCESSABLE) {
      // Only the nodes know the valid names and ranges, but an invalid value is still a usage
      // error.
      throw Failure.usage(answer.failure().getMessage(), answer.failure().hint());
    }
    JsonValue page = answer.json();
    List<JsonValue> changed = new ArrayList<>();
    for (JsonValue tune : page.get("items").items()) {
      if (body.members().containsKey(tune.text("name"))) {
        changed.add(tune);
      }
    }
    print(run, page, changed);
    return 0;
  }

  private static int show(CommandContext run) {
    JsonValue page = run.client().ask(Request.get("/tunes")).json();
    print(run, page, page.get("items").items());
    return 0;
  }

  private static void print(CommandContext run, JsonValue page, List<JsonValue> tunes) {
    if (run.mode() == OutputFormat.JSON) {
      run.json(page);
      return;
    }
    if (run.mode() == OutputFormat.QUIET) {
      tunes.forEach(tune -> run.out().println(tune.text("name") + "=" + tune.text("value")));
      return;
    }
    boolean wide = run.mode() == OutputFormat.WIDE;
    Table table = new Table().column("TUNE").column("VALUE").column("UNIT").column("DEFAULT");
    if (wide) {
      table.column("RANGE");
    }
    table.column("MEANING");
    for (JsonValue tune : tunes) {
      List<String> cells = new ArrayList<>();
      for (String field : List.of("name", "value", "unit", "default_value")) {
        cells.add(tune.text(field));
      }
      if (wide) {
        cells.add(tune.text("range"));
      }
      cells.add(tune.text("meaning"));
      table.row(cells);
    }
    run.table(table);
  }
}
