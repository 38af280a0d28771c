package dev.mosey.tools.mon;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Option;
import dev.mosey.tools.Caller;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.json.JsonValue;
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

  private static final Map<Option, BarMetric> BEGINNINGS = new LinkedHashMap<>();

  static {
    BEGINNINGS.put(LOAD, BarMetric.BOTH);
    BEGINNINGS.put(MEMORY, BarMetric.MEMORY);
    BEGINNINGS.put(SPEED, BarMetric.SPEED);
    BEGINNINGS.put(SLOTS, BarMetric.SLOTS);
  }

  private static final double EVERY_DEFAULT = 2;
  private static final double EVERY_LEAST = 0.5;
  private static final double EVERY_MOST = 3600;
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

  private static int run(CommandContext run) {
    double every = every(run);
    BarMetric display = display(run);
    if (run.in().has(WEB)) {
      if (run.in().has(ONCE)) {
        throw Failure.usage(
            "--once and --web cannot be used together", "remove one of the two options");
      }
      return web(run);
    }
    if (run.mode() == OutputFormat.JSON) {
      run.json(ClusterReader.of(run.client()).json());
      return 0;
    }
    if (run.mode() == OutputFormat.QUIET) {
      ClusterReader.of(run.client()).nodes().forEach(node -> run.out().println(node.text("name")));
      return 0;
    }
    if (run.in().has(ONCE)) {
      return once(run, display);
    }
    Caller.Terminal terminal = run.caller().terminal();
    String type = run.caller().variable("TERM");
    if (!terminal.in() || !terminal.out()) {
      throw Failure.refused(
          "the full-screen view needs a terminal on stdin and stdout",
          "run 'mon --once' to print a single snapshot");
    }
    if (type == null || type.equals("dumb")) {
      throw Failure.refused(
          "this terminal (TERM="
              + (type == null ? "" : type)
              + ") does not support the full-screen view",
          "run 'mon --once' to print a single snapshot");
    }
    return FullScreen.show(run, ViewState.first(display), every);
  }

  private static double every(CommandContext run) {
    String typed = run.in().text(EVERY);
    double every = typed == null ? EVERY_DEFAULT : Units.seconds("--every", typed);
    if (every < EVERY_LEAST || every > EVERY_MOST) {
      throw Failure.usage("invalid value '" + typed + "' for --every: expected 0.5s to 1h", null);
    }
    return every;
  }

  private static BarMetric display(CommandContext run) {
    BarMetric display = BarMetric.ALL;
    Option given = null;
    for (Map.Entry<Option, BarMetric> each : BEGINNINGS.entrySet()) {
      if (run.in().has(each.getKey())) {
        if (given != null) {
          throw Failure.usage(
              given.name() + " and " + each.getKey().name() + " cannot be used together",
              "choose one starting view, then press l, m, u or s in mon to switch");
        }
        given = each.getKey();
        display = each.getValue();
      }
    }
    return display;
  }

  private static int once(CommandContext run, BarMetric display) {
    Caller caller = run.caller();
    ClusterSnapshot cluster = ClusterReader.of(run.client()).local(caller.zone());
    Screen screen =
        ScreenRenderer.once(
            cluster, ViewState.first(display), Instant.now(), caller.columns(), lines(caller));
    Screen.Dress dress = new Screen.Dress(caller.colours(), caller.utf8());
    for (Screen.Line line : screen.lines()) {
      // Output that is not a terminal gets no bold or reverse video either.
      run.out().println(caller.terminal().out() ? line.dressed(dress) : line.text());
    }
    return 0;
  }

  private static int lines(Caller caller) {
    String set = caller.variable("LINES");
    try {
      return set == null ? LINES_DEFAULT : Math.max(4, Integer.parseInt(set.trim()));
    } catch (NumberFormatException notANumber) {
      return LINES_DEFAULT;
    }
  }

  private static int web(CommandContext run) {
    run.client().ask(Request.get("/status")).orFail();
    String url = run.client().current() + "/#token=" + run.keys().lastingToken();
    if (run.mode() == OutputFormat.JSON) {
      run.json(new JsonValue.Members().put("url", url));
    } else {
      run.out().println(url);
    }
    return 0;
  }
}
