package dev.mosey.tools.slurm;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Option;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.slurm.SlurmFields.Column;
import dev.mosey.tools.slurm.SlurmJob.State;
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
  private static final SlurmArguments WORDS =
      new SlurmArguments(
          "sacct",
          false,
          "j,jobs: u,user: uid: name: s,state: S,starttime: E,endtime: o,format: X,allocations"
              + " n,noheader p,parsable P,parsable2 delimiter: a,allusers M,clusters: L,allclusters"
              + " A,accounts: r,partition: q,qos: D,duplicates l,long b,brief T,truncate"
              + " N,nodelist: v,verbose units: noconvert completion h,help usage V,version");

  private static final String USUAL = "JobID,JobName,Partition,Account,AllocCPUS,State,ExitCode";
  private static final String BRIEF = "JobID,State,ExitCode";
  private static final Pattern FIELD = Pattern.compile("(\\w+)(?:%(-?)(\\d+))?");

  /** Column widths that differ from the default. */
  private static final Map<String, Integer> WIDTHS =
      Map.of("jobid", 12, "jobidraw", 12, "exitcode", 8, "submit", 19, "start", 19, "end", 19);

  private static final int WIDTH = 10;

  private Sacct() {}

  public static Command<CommandContext> command() {
    return SlurmTool.of("sacct", "Show job accounting data (Slurm-compatible)", WORDS, Sacct::run)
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

  private static int run(CommandContext run, SlurmArguments.Read read) {
    boolean parsable = read.has("parsable") || read.has("parsable2");
    List<Column> columns = columns(read, parsable);
    List<String> names = columns.stream().map(Column::name).toList();
    String delimiter = read.has("delimiter") ? read.text("delimiter") : "|";
    if (!read.has("noheader")) {
      print(run, read, columns.stream().map(c -> c.fit(c.head(), "")).toList(), delimiter);
      if (!parsable) {
        print(run, read, columns.stream().map(c -> "-".repeat(c.width())).toList(), delimiter);
      }
    }
    SlurmJobs jobs = new SlurmJobs(run, SlurmFields.needDetails(names) || names.contains("state"));
    Set<State> states = Squeue.states(read.has("state") ? read.text("state") : "all");
    SlurmFields fields = new SlurmFields(run.caller().zone(), true);
    List<SlurmJob> found =
        read.has("jobs") ? jobs.named(List.of(read.text("jobs"))) : jobs.listed(query(run, read));
    for (SlurmJob job : found) {
      boolean named =
          !read.has("name") || List.of(read.text("name").split(",")).contains(job.name());
      boolean meant = named && Partitions.has(read.text("partition"), job.json());
      if (meant && states.contains(job.state())) {
        List<String> cells =
            columns.stream().map(c -> c.fit(fields.of(job, c.name()), "+")).toList();
        print(run, read, cells, delimiter);
      }
    }
    return 0;
  }

  private static void print(
      CommandContext run, SlurmArguments.Read read, List<String> cells, String delimiter) {
    boolean parsable = read.has("parsable") || read.has("parsable2");
    String line = String.join(parsable ? delimiter : " ", cells);
    run.out().println(line + (read.has("parsable") ? delimiter : parsable ? "" : " "));
  }

  private static String query(CommandContext run, SlurmArguments.Read read) {
    StringBuilder query = new StringBuilder("&");
    String user = read.has("user") ? read.text("user") : read.text("uid");
    boolean all = read.has("allusers") || user != null && user.isEmpty();
    Pages.add(query, "user", all ? null : user == null ? run.caller().variable("USER") : user);
    Pages.add(query, "ended", "true");
    ZoneRules zone = run.caller().zone();
    Instant now = Instant.now();
    String since = read.has("starttime") ? read.text("starttime") : "00:00";
    Pages.add(query, "since", time("--starttime", since, now, zone).toString());
    if (read.has("endtime") && !read.text("endtime").equals("now")) {
      Pages.add(query, "until", time("--endtime", read.text("endtime"), now, zone).toString());
    }
    return query.substring(0, query.length() - 1);
  }

  /**
   * Parses a time such as {@code now-2days}, {@code 08:30} (today) or {@code 2030-01-31[T08:30]}.
   */
  static Instant time(String option, String text, Instant now, ZoneRules zone) {
    try {
      LocalDateTime local = LocalDateTime.ofInstant(now, zone.getOffset(now));
      Matcher ago = Pattern.compile("now(?:-(\\d+)(\\w*?)s?)?").matcher(text);
      if (ago.matches()) {
        long count = ago.group(1) == null ? 0 : Long.parseLong(ago.group(1));
        long unit =
            switch (ago.group(2) == null ? "" : ago.group(2)) {
              case "minute" -> 60;
              case "hour" -> 3600;
              case "day" -> 86_400;
              case "week" -> 604_800;
              default -> 1;
            };
        return now.minusSeconds(count * unit);
      }
      LocalDateTime at =
          text.equals("midnight") || text.equals("today")
              ? local.toLocalDate().atStartOfDay()
              : text.indexOf('-') < 0
                  ? LocalDateTime.parse(local.toLocalDate() + "T" + text)
                  : text.indexOf('T') < 0
                      ? LocalDate.parse(text).atStartOfDay()
                      : LocalDateTime.parse(text);
      return at.toInstant(zone.getOffset(at));
    } catch (DateTimeException malformed) {
      throw Failure.usage(
          "invalid time '" + text + "' for " + option,
          "use a time such as now-2days, 08:30 or 2030-01-31T08:30");
    }
  }

  private static List<Column> columns(SlurmArguments.Read read, boolean parsable) {
    String format = read.has("format") ? read.text("format") : read.has("brief") ? BRIEF : USUAL;
    List<Column> columns = new ArrayList<>();
    for (String each : format.split(",")) {
      Matcher field = FIELD.matcher(each.strip());
      if (!field.matches()) {
        throw Failure.usage(
            "invalid field '" + each + "' in --format",
            "use field names such as JobID,State,ExitCode");
      }
      String name = SlurmFields.lower(field.group(1));
      int width =
          field.group(3) == null
              ? WIDTHS.getOrDefault(name, WIDTH)
              : Integer.parseInt(field.group(3));
      boolean right = !"-".equals(field.group(2)) && !name.startsWith("jobid");
      columns.add(new Column(name, head(name, field.group(1)), parsable ? 0 : width, right, ""));
    }
    return columns;
  }

  /** Returns a column header with Slurm's capitalization. */
  private static String head(String name, String typed) {
    return switch (name) {
      case "jobid" -> "JobID";
      case "jobidraw" -> "JobIDRaw";
      case "state" -> "State";
      case "exitcode" -> "ExitCode";
      case "jobname" -> "JobName";
      default -> typed;
    };
  }
}
