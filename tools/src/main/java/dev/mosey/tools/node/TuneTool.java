package dev.mosey.tools.node;

import dev.mosey.protocol.api.RecommendedTunes;
import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Option;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.client.Response;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.OutputFormat;
import dev.mosey.tools.output.Table;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** {@code tune}: shows and sets the tuning parameters of the load balancer. */
public final class TuneTool {
  private static final Option SET =
      Option.value(
              "--set", "NAME=VALUE", "Set a tuning parameter permanently for the whole cluster.")
          .many();

  private static final Map<String, String> RECOMMENDED_VALUES =
      new TreeMap<>(RecommendedTunes.VALUES);
  private static final Option RECOMMENDED =
      Option.flag(
          "--recommended",
          "Set and print the recommended values: "
              + describeRecommended()
              + ". --set takes precedence.");
  private static final int UNPROCESSABLE = 422;

  private TuneTool() {}

  public static Command<CommandContext> command() {
    return CommandContext.command("tune", "Show or set load balancer tuning parameters")
        .alias("mostune")
        .details(
            "Changes take effect on all nodes within seconds and persist across restarts. Use -o"
                + " wide to see the valid range of each parameter.")
        .verbs(subcommands())
        .options(SET, RECOMMENDED)
        .setsBy(SET)
        .examples(
            "tune",
            "tune -o wide",
            "tune --recommended",
            "tune --set differential=0.3 --set residency=5s")
        .does(context ->
            context.arguments().has(SET) || context.arguments().has(RECOMMENDED)
                ? set(context)
                : show(context));
  }

  private static List<Command<CommandContext>> subcommands() {
    List<Command<CommandContext>> subcommands = new ArrayList<>();
    subcommands.add(
        CommandContext.command("show", "List the tuning parameters and their values")
            .examples("tune show -o wide")
            .does(TuneTool::show));
    subcommands.addAll(MeasureSubcommands.subcommands());
    return subcommands;
  }

  /** Returns the definition of the {@code prep_tune} command. */
  public static Command<CommandContext> prepTuneCommand() {
    return MeasureSubcommands.prepTuneCommand();
  }

  /** Returns the definition of the {@code tune_mosix} command. */
  public static Command<CommandContext> tuneMosixCommand() {
    return MeasureSubcommands.tuneMosixCommand();
  }

  private static String describeRecommended() {
    List<String> pairs = new ArrayList<>();
    for (Map.Entry<String, String> tune : RECOMMENDED_VALUES.entrySet()) {
      pairs.add(tune.getKey() + "=" + tune.getValue());
    }
    return String.join(", ", pairs);
  }

  private static int set(CommandContext context) {
    JsonValue.Members body = new JsonValue.Members();
    if (context.arguments().has(RECOMMENDED)) {
      RECOMMENDED_VALUES.forEach(body::put);
    }
    for (String pair : context.arguments().all(SET)) {
      int equalsIndex = pair.indexOf('=');
      if (equalsIndex < 1 || equalsIndex == pair.length() - 1) {
        throw Failure.usage(
            "invalid value '" + pair + "' for --set: expected NAME=VALUE",
            "run 'tune' to list the parameters");
      }
      body.put(pair.substring(0, equalsIndex).strip(), pair.substring(equalsIndex + 1).strip());
    }
    Response response = context.client().execute(Request.json("PATCH", "/tunes", body));
    if (response.status() == UNPROCESSABLE) {
      // Only the nodes know the valid names and ranges, but an invalid value is still a usage
      // error.
      throw Failure.usage(response.failure().getMessage(), response.failure().hint());
    }
    JsonValue page = response.json();
    List<JsonValue> changedTunes = new ArrayList<>();
    for (JsonValue tune : page.get("items").items()) {
      if (body.members().containsKey(tune.text("name"))) {
        changedTunes.add(tune);
      }
    }
    print(context, page, changedTunes);
    return 0;
  }

  private static int show(CommandContext context) {
    JsonValue page = context.client().execute(Request.get("/tunes")).json();
    print(context, page, page.get("items").items());
    return 0;
  }

  private static void print(CommandContext context, JsonValue page, List<JsonValue> tunes) {
    if (context.format() == OutputFormat.JSON) {
      context.printJson(page);
      return;
    }
    if (context.format() == OutputFormat.QUIET) {
      tunes.forEach(tune -> context.out().println(tune.text("name") + "=" + tune.text("value")));
      return;
    }
    boolean isWide = context.format() == OutputFormat.WIDE;
    Table table = new Table().column("TUNE").column("VALUE").column("UNIT").column("DEFAULT");
    if (isWide) {
      table.column("RANGE");
    }
    table.column("MEANING");
    for (JsonValue tune : tunes) {
      List<String> cells = new ArrayList<>();
      for (String field : List.of("name", "value", "unit", "default_value")) {
        cells.add(tune.text(field));
      }
      if (isWide) {
        cells.add(tune.text("range"));
      }
      cells.add(tune.text("meaning"));
      table.row(cells);
    }
    context.printTable(table);
  }
}
