package dev.mosey.tools.node;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.job.JobFilter;
import dev.mosey.tools.job.JobIds;
import dev.mosey.tools.job.JobText;
import dev.mosey.tools.json.JobKey;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.output.OutputFormat;
import dev.mosey.tools.output.Table;
import dev.mosey.tools.output.Units;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/** {@code mosps}: lists running tasks across the cluster, like ps. */
public final class Mosps {
  private static final Option USER =
      Option.value("-u, --user", "USER", "Show only this user's processes.");
  private static final Option HOST =
      Option.value("--host", "NODE", "Show only processes running on this node.").of(Values.NODE);
  private static final Option ALL = Option.flag("-a, --all", "Show the processes of all users.");
  private static final Option AT_HOME =
      Option.flag("-L", "Show only processes running on their home node.");
  private static final Option GUESTS =
      Option.flag("-O, -V", "Show only guests: processes running away from their home node.");

  private Mosps() {}

  public static Command<CommandContext> command() {
    return CommandContext.command("mosps", "List running processes across the cluster")
        .details(
            "By default, lists only your own processes. A process's home node is the node where it"
                + " was submitted.",
            "STATE is starting, running, moving or frozen. CPU is the average use of one core since"
                + " the process started, TIME is its CPU time, and MEM is its resident memory.",
            "-o wide adds the home node, attempt number (INC), number of migrations (NMIGS), lease,"
                + " job, CANTMOVE and FRZ. FRZ shows how the process was frozen: A (automatically"
                + " by its host, because of load or memory), M (manually, with migrate) or N/A (it"
                + " cannot be checkpointed, only suspended).",
            "CANTMOVE shows why the load balancer does not migrate the process: never (migration is"
                + " off for the job), attached (mosrun is streaming its output), locked (submitted"
                + " with --lock) or large (its checkpoint exceeds the tuning parameter"
                + " cost.image-max). For other reasons, run 'mosq why ID'.",
            "For MOSIX users: the WHERE column is now HOST, and FROM is HOME. Instead of -N, -D and"
                + " -P, use -o wide, which shows the number of migrations but no time estimates or"
                + " Linux PIDs. Instead of -I and -M, run 'mosctl whois' to see node addresses."
                + " Instead of -S, run 'mosq show ID' on an array.")
        .options(USER, HOST, JobFilter.JOB, ALL, AT_HOME, GUESTS)
        .examples(
            "mosps",
            "mosps --host beta",
            "mosps -J nightly",
            "mosps -o wide",
            "mosps --json | jq '.items[].host'")
        .does(Mosps::run);
  }

  private static int run(CommandContext context) {
    StringBuilder query = new StringBuilder("/processes?");
    Pages.addParameter(query, "user", context.arguments().text(USER));
    Pages.addParameter(
        query,
        "mine",
        context.arguments().has(ALL) || context.arguments().has(USER) ? null : "true");
    Pages.addParameter(
        query,
        "node",
        context.arguments().has(HOST)
            ? JobIds.parseNodeName(context.arguments().text(HOST))
            : null);
    query.setLength(query.length() - 1);
    JsonValue.Members page = Pages.fetchAll(context.client(), query.toString(), Long.MAX_VALUE);
    JobFilter.apply(context, page, Long.MAX_VALUE);
    boolean showsGuests = context.arguments().has(GUESTS);
    if (showsGuests != context.arguments().has(AT_HOME)) {
      page.put(
          "items",
          page.get("items").items().stream()
              .filter(
                  item -> showsGuests != item.text(JobKey.HOME, "").equals(item.text(JobKey.HOST)))
              .toList());
    }
    return context.printPage(page, "id", items -> print(context, items));
  }

  private static void print(CommandContext context, List<JsonValue> items) {
    boolean isWide = context.format() == OutputFormat.WIDE;
    Table table = new Table().column("PID").column("USER").column("HOST").column("STATE");
    table.numericColumn("CPU").numericColumn("MEM").numericColumn("TIME");
    if (isWide) {
      table
          .column("HOME")
          .numericColumn("INC")
          .numericColumn("NMIGS")
          .numericColumn("LEASE")
          .column("JOB");
      table.column("CANTMOVE").column("FRZ");
    }
    boolean hasNames = items.stream().anyMatch(item -> item.has(JobKey.NAME));
    if (hasNames) {
      table.column("NAME");
    }
    boolean hasProgress = items.stream().anyMatch(item -> new JobText(item).progress() != null);
    if (hasProgress) {
      table.column("PROGRESS");
    }
    table.column("COMMAND");
    Instant now = Instant.now();
    for (JsonValue item : items) {
      JobText job = new JobText(item);
      double cpuSeconds = item.number(JobKey.CPU_SECONDS);
      double cpuPercent = 100 * cpuSeconds / job.runSeconds(now);
      List<String> cells = new ArrayList<>(List.of(job.id(), item.text(JobKey.USER, "-")));
      cells.add(JobText.hosts(item, /* defaultValue= */ null));
      cells.add(job.blockedCount() > 0 ? "blocked" : job.state());
      cells.add(
          Double.isFinite(cpuPercent) && cpuPercent >= 0 ? Math.round(cpuPercent) + "%" : "-");
      cells.add(Units.formatSize(item.number(JobKey.RSS_BYTES) / 1024 / 1024));
      cells.add(Units.formatDuration(cpuSeconds));
      if (isWide) {
        cells.add(item.text(JobKey.HOME));
        cells.add(item.text(JobKey.INCARNATION));
        cells.add(Integer.toString(item.get(JobKey.MOVES).items().size()));
        cells.add(Units.formatDuration(item.number(JobKey.LEASE_SECONDS)));
        cells.add(item.text(JobKey.JOB));
        String obstacle = item.text(JobKey.CANT_MOVE);
        cells.add("attached".equals(obstacle) && canCheckpoint(item) ? null : obstacle);
        cells.add(freezeCode(item));
      }
      if (hasNames) {
        cells.add(item.text(JobKey.NAME));
      }
      if (hasProgress) {
        cells.add(job.progress());
      }
      cells.add(job.command());
      table.row(cells);
    }
    context.printTable(table);
  }

  /** Returns the value of the FRZ column, using MOSIX's letters. */
  private static String freezeCode(JsonValue item) {
    return switch (item.text(JobKey.FROZEN, "")) {
      case "hand" -> "M";
      case "" -> canCheckpoint(item) ? "-" : "N/A";
      default -> "A";
    };
  }

  private static boolean canCheckpoint(JsonValue item) {
    String migrationMode = item.text(JobKey.MOVE, "");
    return migrationMode.equals("checkpoint") || migrationMode.equals("live");
  }
}
