package dev.mosey.tools.mon;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Option;
import dev.mosey.tools.caller.Caller;
import dev.mosey.tools.client.Endpoint;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.json.NodeKey;
import dev.mosey.tools.output.OutputFormat;
import dev.mosey.tools.output.Units;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.Map;

/** {@code mon}: the full-screen monitor. */
public final class Mon {
  private static final Option ONCE =
      Option.flag("--once", "Print a single snapshot that includes all nodes, and exit.");
  private static final Option WEB =
      Option.flag("--web", "Print a link to the node's live web page, with the access token.");
  private static final Option EVERY =
      Option.value("--every", "D", "Refresh at this interval, 0.5s to 1h (default: 2s).");
  private static final Option LOAD =
      Option.flag("-l, --load", "Start with the load view, including frozen processes.");
  private static final Option MEMORY = Option.flag("-m, --memory", "Start with the memory view.");
  private static final Option SPEED = Option.flag("-s, --speed", "Start with the CPU speed view.");
  private static final Option SLOTS =
      Option.flag("-u, --utilisation", "Start with the utilisation view (slots in use).");

  private static final Map<Option, BarMetric> METRIC_BY_OPTION = new LinkedHashMap<>();

  static {
    METRIC_BY_OPTION.put(LOAD, BarMetric.BOTH);
    METRIC_BY_OPTION.put(MEMORY, BarMetric.MEMORY);
    METRIC_BY_OPTION.put(SPEED, BarMetric.SPEED);
    METRIC_BY_OPTION.put(SLOTS, BarMetric.SLOTS);
  }

  private static final double INTERVAL_DEFAULT_SECONDS = 2;
  private static final double INTERVAL_MIN_SECONDS = 0.5;
  private static final double INTERVAL_MAX_SECONDS = 3600;
  private static final int LINES_DEFAULT = 24;

  private Mon() {}

  public static Command<CommandContext> command() {
    return CommandContext.command("mon", "Monitor the cluster in a full-screen view")
        .alias("mosmon")
        .details(
            "Shows bars for the load, memory and slots of each node, followed by running processes,"
                + " pending jobs and recent migrations. In a bar, # is the part in use and ~ is the"
                + " load that frozen processes would add. A frozen process counts on the node where"
                + " it is suspended or, if it was checkpointed, on its home node. AGE is the time"
                + " since the node's last report.",
            "Keys for the bars: l shows load + frozen, m memory, u utilisation, s speed and a all;"
                + " press the same key again for related views. z adds a panel of bars (up to"
                + " three) and e closes it; the view keys change the last panel.",
            "Keys for lists: 1 shows nodes, 2 processes, 3 pending jobs, 4 migrations and 5"
                + " finished jobs; Tab goes to the next list. The arrow keys, PageUp and PageDown"
                + " select a row or scroll. Enter opens a row and Esc goes back. / filters rows by"
                + " text and Esc clears the filter. g goes to a row by name. o sorts nodes by load,"
                + " memory, running processes, speed or age, and processes by CPU, memory, time,"
                + " migrations or host; O reverses the order. d hides unreachable nodes. h shows"
                + " help, Ctrl-Z suspends mon and q quits.",
            "Migrations and job starts and exits appear as they happen; other figures refresh every"
                + " 2s by default. Bars use block characters in a UTF-8 locale, and # and ~"
                + " otherwise. NO_COLOR is respected, and no information is shown by colour alone.",
            "On a job, X cancels it and L follows its stdout; press L again for stderr.",
            "On a process, M migrates it, F freezes it and C resumes it. On a node, E migrates its"
                + " processes away (expel), B blocks new work and N unblocks it. Each action asks"
                + " for confirmation.",
            "Utilisation is the share of a node's slots in use. Utilisability (the MOSIX term for"
                + " usable time) is the share of time in which the node is not stalled waiting for"
                + " memory.",
            "If the connected node becomes unreachable, mon reports this and switches to another"
                + " node. If no node is reachable, mon shows the last data with its age and keeps"
                + " retrying. With -o json, mon prints one object with the fields nodes, processes,"
                + " jobs (pending jobs), moves, ended and notes, and exits.",
            "For MOSIX users: instead of -d, press d; instead of -L, press l again. -t is not"
                + " needed because totals are on the first line, and -w, -v and -V are not needed"
                + " because each node is a named row. MOSIX's key C is g here, and w is z. Instead"
                + " of the key f, run 'setcl' to list the clusters.")
        .options(ONCE, WEB, EVERY, LOAD, MEMORY, SPEED, SLOTS)
        .examples("mon", "mon -m", "mon --once", "mon --json | jq '.nodes[].load'", "mon --web")
        .does(Mon::run);
  }

  private static int run(CommandContext context) {
    double intervalSeconds = parseInterval(context);
    BarMetric metric = initialMetric(context);
    boolean printsOnce =
        context.arguments().has(WEB)
            || context.arguments().has(ONCE)
            || !context.format().isHumanReadable();
    if (printsOnce) {
      context.reportIgnored("only the full-screen view refreshes", EVERY);
    }
    if (context.arguments().has(WEB)) {
      if (context.arguments().has(ONCE)) {
        throw Failure.usage(
            "--once and --web cannot be used together", "remove one of the two options");
      }
      context.reportIgnored("the web page has its own views", LOAD, MEMORY, SPEED, SLOTS);
      return printWebLink(context);
    }
    if (context.format() == OutputFormat.JSON) {
      context.printJson(ClusterReader.fetch(context.client()).toJson());
      return 0;
    }
    if (context.format() == OutputFormat.QUIET) {
      ClusterReader.fetch(context.client())
          .nodes()
          .forEach(node -> context.out().println(node.text(NodeKey.NAME)));
      return 0;
    }
    if (context.arguments().has(ONCE)) {
      return printSnapshot(context, metric);
    }
    Caller.Terminal terminal = context.caller().terminal();
    String terminalType = context.caller().variable("TERM");
    if (!terminal.in() || !terminal.out()) {
      throw Failure.refused(
          "the full-screen view needs a terminal on stdin and stdout",
          "run 'mon --once' to print a single snapshot");
    }
    if (terminalType == null || terminalType.equals("dumb")) {
      throw Failure.refused(
          "this terminal (TERM="
              + (terminalType == null ? "" : terminalType)
              + ") does not support the full-screen view",
          "run 'mon --once' to print a single snapshot");
    }
    return FullScreen.show(context, ViewState.initial(metric), intervalSeconds);
  }

  private static double parseInterval(CommandContext context) {
    String text = context.arguments().text(EVERY);
    double intervalSeconds =
        text == null ? INTERVAL_DEFAULT_SECONDS : Units.parseSeconds("--every", text);
    if (intervalSeconds < INTERVAL_MIN_SECONDS || intervalSeconds > INTERVAL_MAX_SECONDS) {
      throw Failure.usage(
          "invalid value '" + text + "' for --every: expected 0.5s to 1h", /* hint= */ null);
    }
    return intervalSeconds;
  }

  private static BarMetric initialMetric(CommandContext context) {
    BarMetric metric = BarMetric.ALL;
    Option selectedOption = null;
    for (Map.Entry<Option, BarMetric> entry : METRIC_BY_OPTION.entrySet()) {
      if (context.arguments().has(entry.getKey())) {
        if (selectedOption != null) {
          throw Failure.usage(
              selectedOption.name() + " and " + entry.getKey().name() + " cannot be used together",
              "choose one starting view, then press l, m, u or s in mon to switch");
        }
        selectedOption = entry.getKey();
        metric = entry.getValue();
      }
    }
    return metric;
  }

  private static int printSnapshot(CommandContext context, BarMetric metric) {
    Caller caller = context.caller();
    ClusterSnapshot cluster = ClusterReader.fetch(context.client()).withLocalTimes(caller.zone());
    Screen screen =
        ScreenRenderer.renderOnce(
            cluster,
            ViewState.initial(metric),
            Instant.now(),
            caller.columns(),
            terminalHeight(caller));
    Screen.Capabilities capabilities =
        new Screen.Capabilities(caller.usesColour(), caller.supportsUtf8());
    for (Screen.Line line : screen.lines()) {
      // Output that is not a terminal gets no bold or reverse video either.
      context.out().println(caller.terminal().out() ? line.toAnsi(capabilities) : line.text());
    }
    return 0;
  }

  private static int terminalHeight(Caller caller) {
    String value = caller.variable("LINES");
    try {
      return value == null ? LINES_DEFAULT : Math.max(4, Integer.parseInt(value.trim()));
    } catch (NumberFormatException notANumber) {
      return LINES_DEFAULT;
    }
  }

  private static int printWebLink(CommandContext context) {
    context.client().execute(Request.get("/status")).orFail();
    String url = context.client().current() + "/#token=" + context.keys().longLivedToken();
    if (context.format() == OutputFormat.JSON) {
      context.printJson(new JsonValue.Members().put("url", url));
    } else {
      context.out().println(url);
      Endpoint node = context.client().current();
      if (!node.secure() && context.caller().terminal().out()) {
        context.printNote(
            "on another device, first run: ssh -N -L "
                + node.port()
                + ":"
                + node.host()
                + ":"
                + node.port()
                + " THIS-MACHINE");
      }
    }
    return 0;
  }
}
