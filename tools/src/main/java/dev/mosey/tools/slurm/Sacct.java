package dev.mosey.tools.slurm;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Option;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.slurm.SlurmFields.Column;
import dev.mosey.tools.slurm.SlurmJob.State;
import dev.mosey.tools.slurm.option.Partitions;
import dev.mosey.tools.slurm.option.SlurmArguments;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.zone.ZoneRules;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Implements the Slurm-compatible {@code sacct} command, which shows job accounting data. */
public final class Sacct {
  private static final SlurmArguments PARSER =
      new SlurmArguments(
          "sacct",
          /* stopsAtOperand= */ false,
          "j,jobs: u,user: uid: name: s,state: S,starttime: E,endtime: o,format: X,allocations"
              + " n,noheader p,parsable P,parsable2 delimiter: a,allusers M,clusters: L,allclusters"
              + " A,accounts: r,partition: q,qos: D,duplicates l,long b,brief T,truncate"
              + " N,nodelist: v,verbose units: noconvert completion h,help usage V,version");

  private static final String DEFAULT_FORMAT =
      "JobID,JobName,Partition,Account,AllocCPUS,State,ExitCode";
  private static final String BRIEF_FORMAT = "JobID,State,ExitCode";
  private static final Pattern FIELD = Pattern.compile("(\\w+)(?:%(-?)(\\d+))?");

  /** Column widths that differ from the default. */
  private static final Map<String, Integer> WIDTHS =
      Map.of("jobid", 12, "jobidraw", 12, "exitcode", 8, "submit", 19, "start", 19, "end", 19);

  private static final int DEFAULT_WIDTH = 10;

  private Sacct() {}

  public static Command<CommandContext> command() {
    return SlurmTool.of("sacct", "Show job accounting data (Slurm-compatible)", PARSER, Sacct::run)
        .details(
            "sacct lists current and finished jobs, by default your own since midnight. Finished"
                + " jobs are available for as long as the job history keeps them. Mosey has no job"
                + " steps, so the output is always like that of Slurm's 'sacct -X'.",
            "Fields for --format: JobID, JobIDRaw, JobName, User, Partition, Cluster, State,"
                + " Reason, ExitCode, DerivedExitCode, Submit, Start, End, Elapsed, ElapsedRaw,"
                + " Timelimit, NodeList, NNodes, AllocNodes, NCPUS, AllocCPUS, ReqCPUS, ReqMem,"
                + " MaxRSS, TotalCPU, CPUTime, CPUTimeRaw, Priority and WorkDir. Other fields, such"
                + " as Account and QOS, are empty.",
            "Accepted but ignored: --accounts, --allclusters, --allocations (-X), --clusters,"
                + " --completion, --duplicates, --long, --noconvert, --nodelist, --qos, --truncate,"
                + " --units and --verbose.",
            SlurmTool.COMMON_HELP)
        .options(options())
        .examples(
            "sacct -X -P -o JobID,State -j 17384729102",
            "sacct -S now-1day",
            "sacct -a -s FAILED,TIMEOUT");
  }

  private static Option[] options() {
    return new Option[] {
      Option.value(
          "-j, --jobs", "LIST", "Show the jobs with these IDs, regardless of user and time."),
      Option.value("-u, --user", "USER", "Show this user's jobs (default: your own). Also --uid."),
      Option.flag("-a, --allusers", "Show the jobs of all users."),
      Option.value("--name", "LIST", "Show only jobs with these names."),
      Option.value("-r, --partition", "LIST", "Show only jobs submitted to these partitions."),
      Option.value(
          "-s, --state",
          "LIST",
          "Show only jobs in these states: PD, R, S, CD, CA, F, TO, OOM, NF or their long names."),
      Option.value(
          "-S, --starttime",
          "TIME",
          "Start the reporting period at TIME, e.g. now-2days, 08:30, 2030-01-31 or"
              + " 2030-01-31T08:30 (default: midnight)."),
      Option.value("-E, --endtime", "TIME", "End the reporting period at TIME (default: now)."),
      Option.value("-o, --format", "LIST", "Choose the columns, each as FIELD or FIELD%WIDTH."),
      Option.flag("-b, --brief", "Show only JobID, State and ExitCode."),
      Option.flag("-n, --noheader", "Omit the header."),
      Option.flag("-p, --parsable", "End each field with '|'."),
      Option.flag(
          "-P, --parsable2", "Separate the fields with '|', with none at the end of the line."),
      Option.value("--delimiter", "TEXT", "Use TEXT instead of '|' with -p or -P.")
    };
  }

  private static int run(CommandContext context, SlurmArguments.Result arguments) {
    boolean parsable = arguments.has("parsable") || arguments.has("parsable2");
    List<Column> columns = columns(arguments, parsable);
    List<String> names = columns.stream().map(Column::name).toList();
    String delimiter = arguments.has("delimiter") ? arguments.text("delimiter") : "|";
    if (!arguments.has("noheader")) {
      printRow(
          context,
          arguments,
          columns.stream().map(column -> column.fit(column.header(), "")).toList(),
          delimiter);
      if (!parsable) {
        printRow(
            context,
            arguments,
            columns.stream().map(column -> "-".repeat(column.width())).toList(),
            delimiter);
      }
    }
    SlurmJobs jobs =
        new SlurmJobs(context, SlurmFields.needsTaskDetails(names) || names.contains("state"));
    Set<State> states =
        Squeue.parseStates(arguments.has("state") ? arguments.text("state") : "all");
    SlurmFields fields = new SlurmFields(context.caller().zone(), /* accounting= */ true);
    List<SlurmJob> candidates =
        arguments.has("jobs")
            ? jobs.fetchByIds(List.of(arguments.text("jobs")))
            : jobs.fetchByQuery(query(context, arguments));
    for (SlurmJob job : candidates) {
      boolean matchesName =
          !arguments.has("name") || List.of(arguments.text("name").split(",")).contains(job.name());
      boolean matchesFilters =
          matchesName && Partitions.matches(arguments.text("partition"), job.json());
      if (matchesFilters && states.contains(job.state())) {
        List<String> cells =
            columns.stream()
                .map(column -> column.fit(fields.format(job, column.name()), "+"))
                .toList();
        printRow(context, arguments, cells, delimiter);
      }
    }
    return 0;
  }

  private static void printRow(
      CommandContext context,
      SlurmArguments.Result arguments,
      List<String> cells,
      String delimiter) {
    boolean parsable = arguments.has("parsable") || arguments.has("parsable2");
    String line = String.join(parsable ? delimiter : " ", cells);
    context.out().println(line + (arguments.has("parsable") ? delimiter : parsable ? "" : " "));
  }

  private static String query(CommandContext context, SlurmArguments.Result arguments) {
    StringBuilder query = new StringBuilder("&");
    String user = arguments.has("user") ? arguments.text("user") : arguments.text("uid");
    boolean allUsers = arguments.has("allusers") || user != null && user.isEmpty();
    Pages.addParameter(
        query, "user", allUsers ? null : user == null ? context.caller().variable("USER") : user);
    Pages.addParameter(query, "ended", "true");
    ZoneRules zone = context.caller().zone();
    Instant now = Instant.now();
    String since = arguments.has("starttime") ? arguments.text("starttime") : "00:00";
    Pages.addParameter(query, "since", parseTime("--starttime", since, now, zone).toString());
    if (arguments.has("endtime") && !arguments.text("endtime").equals("now")) {
      Pages.addParameter(
          query, "until", parseTime("--endtime", arguments.text("endtime"), now, zone).toString());
    }
    return query.substring(0, query.length() - 1);
  }

  /**
   * Parses a time such as {@code now-2days}, {@code 08:30} (today) or {@code 2030-01-31[T08:30]}.
   */
  static Instant parseTime(String option, String text, Instant now, ZoneRules zone) {
    try {
      LocalDateTime localNow = LocalDateTime.ofInstant(now, zone.getOffset(now));
      Matcher relativeTime = Pattern.compile("now(?:-(\\d+)(\\w*?)s?)?").matcher(text);
      if (relativeTime.matches()) {
        long count = relativeTime.group(1) == null ? 0 : Long.parseLong(relativeTime.group(1));
        long unitSeconds =
            switch (relativeTime.group(2) == null ? "" : relativeTime.group(2)) {
              case "minute" -> 60;
              case "hour" -> 3600;
              case "day" -> 86_400;
              case "week" -> 604_800;
              default -> 1;
            };
        return now.minusSeconds(count * unitSeconds);
      }
      LocalDateTime dateTime =
          text.equals("midnight") || text.equals("today")
              ? localNow.toLocalDate().atStartOfDay()
              : text.indexOf('-') < 0
                  ? LocalDateTime.parse(localNow.toLocalDate() + "T" + text)
                  : text.indexOf('T') < 0
                      ? LocalDate.parse(text).atStartOfDay()
                      : LocalDateTime.parse(text);
      return dateTime.toInstant(zone.getOffset(dateTime));
    } catch (DateTimeException e) {
      throw Failure.usage(
          "invalid time '" + text + "' for " + option,
          "use a time such as now-2days, 08:30 or 2030-01-31T08:30");
    }
  }

  private static List<Column> columns(SlurmArguments.Result arguments, boolean parsable) {
    String format =
        arguments.has("format")
            ? arguments.text("format")
            : arguments.has("brief") ? BRIEF_FORMAT : DEFAULT_FORMAT;
    List<Column> columns = new ArrayList<>();
    for (String fieldSpec : format.split(",")) {
      Matcher field = FIELD.matcher(fieldSpec.strip());
      if (!field.matches()) {
        throw Failure.usage(
            "invalid field '" + fieldSpec + "' in --format",
            "use field names such as JobID,State,ExitCode");
      }
      String name = SlurmFields.normalizeName(field.group(1));
      int width =
          field.group(3) == null
              ? WIDTHS.getOrDefault(name, DEFAULT_WIDTH)
              : Integer.parseInt(field.group(3));
      boolean rightAligned = !"-".equals(field.group(2)) && !name.startsWith("jobid");
      columns.add(
          new Column(name, header(name, field.group(1)), parsable ? 0 : width, rightAligned, ""));
    }
    return columns;
  }

  /** Returns a column header with Slurm's capitalization. */
  private static String header(String name, String originalName) {
    return switch (name) {
      case "jobid" -> "JobID";
      case "jobidraw" -> "JobIDRaw";
      case "state" -> "State";
      case "exitcode" -> "ExitCode";
      case "jobname" -> "JobName";
      default -> originalName;
    };
  }
}
