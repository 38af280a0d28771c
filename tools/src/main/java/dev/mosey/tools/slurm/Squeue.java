package dev.mosey.tools.slurm;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.slurm.SlurmFields.Column;
import dev.mosey.tools.slurm.SlurmJob.State;
import dev.mosey.tools.slurm.option.Partitions;
import dev.mosey.tools.slurm.option.SlurmArguments;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** Implements the Slurm-compatible {@code squeue} command, which lists the queue. */
public final class Squeue {
  /** How long finished jobs remain listed when {@code --states} selects them. */
  static final Duration MIN_JOB_AGE = Duration.ofHours(1);

  private static final SlurmArguments PARSER =
      new SlurmArguments(
          "squeue",
          /* stopsAtOperand= */ false,
          "j,jobs:: u,user: me n,name: t,states: o,format: O,Format: h,noheader l,long r,array"
              + " w,nodelist: p,partition: A,account: q,qos: M,clusters: S,sort: a,all v,verbose"
              + " i,iterate: help usage V,version noconvert hide federation local sibling");

  private static final String DEFAULT_FORMAT = "%.18i %.9P %.8j %.8u %.2t %.10M %.6D %R";
  private static final String LONG_FORMAT = "%.18i %.9P %.8j %.8u %.8T %.10M %.9l %.6D %R";
  private static final Pattern FORMAT_SPECIFIER = Pattern.compile("%(\\.?)(\\d*)([a-zA-Z])([^%]*)");
  private static final Pattern NAMED_FIELD =
      Pattern.compile("([A-Za-z_]+)(?::([-.]?)(\\d*)([^,]*))?,?");
  private static final int NAMED_FIELD_WIDTH = 20;

  /** Maps each {@code -o} letter to its field name and column header. */
  private static final Map<Character, String> FIELDS_BY_LETTER =
      Map.ofEntries(
          Map.entry('i', "jobarrayid JOBID"),
          Map.entry('A', "jobid JOBID"),
          Map.entry('F', "arrayjobid ARRAY_JOB_ID"),
          Map.entry('K', "arraytaskid ARRAY_TASK_ID"),
          Map.entry('j', "name NAME"),
          Map.entry('u', "username USER"),
          Map.entry('t', "statecompact ST"),
          Map.entry('T', "state STATE"),
          Map.entry('M', "timeused TIME"),
          Map.entry('l', "timelimit TIME_LIMIT"),
          Map.entry('L', "timeleft TIME_LEFT"),
          Map.entry('D', "numnodes NODES"),
          Map.entry('C', "numcpus CPUS"),
          Map.entry('R', "reasonlist NODELIST(REASON)"),
          Map.entry('N', "nodelist NODELIST"),
          Map.entry('r', "reason REASON"),
          Map.entry('P', "partition PARTITION"),
          Map.entry('a', "account ACCOUNT"),
          Map.entry('q', "qos QOS"),
          Map.entry('k', "comment COMMENT"),
          Map.entry('S', "starttime START_TIME"),
          Map.entry('e', "endtime END_TIME"),
          Map.entry('V', "submittime SUBMIT_TIME"),
          Map.entry('Z', "workdir WORK_DIR"),
          Map.entry('o', "command COMMAND"),
          Map.entry('m', "minmemory MIN_MEMORY"),
          Map.entry('Q', "priority PRIORITY"),
          Map.entry('p', "priority PRIORITY"),
          Map.entry('B', "exechost EXEC_HOST"));

  private Squeue() {}

  public static Command<CommandContext> command() {
    return SlurmTool.of("squeue", "List jobs in the queue (Slurm-compatible)", PARSER, Squeue::run)
        .details(
            "squeue lists the pending, running and suspended jobs of all users in the cluster."
                + " Finished jobs are listed for one hour if --states selects them; use sacct for"
                + " older jobs. The pending tasks of an array share one row.",
            "Fields for --format: %i job ID, %A numeric job ID, %F array job ID, %K array task ID,"
                + " %j name, %u user, %t and %T state, %r reason, %R node or reason, %N and %B"
                + " node, %P partition, %M time used, %l time limit, %L time left, %V submit time,"
                + " %S start time, %e end time, %D node count, %C cores, %m memory, %p and %Q"
                + " priority, %Z working directory, %o command. %a, %k and %q print (null), and"
                + " other fields print N/A.",
            "Accepted but ignored: --account, --all, --array, --clusters, --federation, --hide,"
                + " --iterate, --local, --noconvert, --nodelist, --qos, --sibling, --sort and"
                + " --verbose.",
            SlurmTool.COMMON_HELP)
        .operands(
            Operand.any(
                "JOB", Values.ANY, "Another job ID for --jobs; ignored without that option."))
        .options(options())
        .examples("squeue --me", "squeue -j 17384729102 -l", "squeue -h -t all -o '%i %t'");
  }

  private static Option[] options() {
    return new Option[] {
      Option.value("-j, --jobs", "LIST", "List only the jobs with these IDs."),
      Option.value("-u, --user", "LIST", "List only these users' jobs."),
      Option.flag("--me", "List only your jobs."),
      Option.value("-n, --name", "LIST", "List only jobs with these names."),
      Option.value("-p, --partition", "LIST", "List only jobs submitted to these partitions."),
      Option.value(
          "-t, --states",
          "LIST",
          "List only jobs in these states: PD, R, S, CD, CA, F, TO, OOM, NF, their long names, or"
              + " all (default: PD,R,S)."),
      Option.value(
          "-o, --format", "FORMAT", "Choose the columns as %[.][WIDTH]LETTER; a dot aligns right."),
      Option.value(
          "-O, --Format", "LIST", "Choose the columns by name, e.g. JobID:12,State,TimeUsed."),
      Option.flag("-l, --long", "Show the full state name and the time limit."),
      Option.flag("-h, --noheader", "Omit the header line.")
    };
  }

  private static int run(CommandContext context, SlurmArguments.Result arguments) {
    List<Column> columns = columns(arguments);
    List<String> names = columns.stream().map(Column::name).toList();
    Set<State> states = parseStates(arguments.text("states"));
    SlurmJobs jobs = new SlurmJobs(context, SlurmFields.needsTaskDetails(names));
    // The value of --jobs is optional, so ids in a separate argument arrive as operands.
    List<String> ids =
        arguments.has("jobs") ? new ArrayList<>(arguments.operands()) : new ArrayList<>();
    ids.add(arguments.has("jobs") ? arguments.text("jobs") : "");
    boolean byId = !String.join("", ids).isEmpty();
    List<SlurmJob> candidates =
        byId ? jobs.fetchByIds(ids) : jobs.fetchByQuery(query(context, arguments, states));
    if (byId && candidates.isEmpty()) {
      throw Failure.refused("Invalid job id specified", /* hint= */ null);
    }
    if (!arguments.has("noheader")) {
      printRow(context, columns.stream().map(column -> column.fit(column.header(), "")).toList());
    }
    SlurmFields fields = new SlurmFields(context.caller().zone(), /* accounting= */ false);
    for (SlurmJob job : candidates) {
      if (states.contains(job.state()) && matchesFilters(arguments, job, context)) {
        printRow(
            context,
            columns.stream()
                .map(column -> column.fit(fields.format(job, column.name()), ""))
                .toList());
      }
    }
    return 0;
  }

  private static void printRow(CommandContext context, List<String> cells) {
    context.out().println(String.join("", cells).stripTrailing());
  }

  private static String query(
      CommandContext context, SlurmArguments.Result arguments, Set<State> states) {
    StringBuilder query = new StringBuilder("&");
    String user = user(context, arguments);
    Pages.addParameter(query, "user", user == null || user.contains(",") ? null : user);
    if (states.stream().anyMatch(State::isTerminal)) {
      Pages.addParameter(query, "ended", "true");
      Pages.addParameter(query, "since", Instant.now().minus(MIN_JOB_AGE).toString());
    }
    return query.substring(0, query.length() - 1);
  }

  private static String user(CommandContext context, SlurmArguments.Result arguments) {
    return arguments.has("me") ? context.caller().variable("USER") : arguments.text("user");
  }

  private static boolean matchesFilters(
      SlurmArguments.Result arguments, SlurmJob job, CommandContext context) {
    String user = user(context, arguments);
    boolean matchesName =
        !arguments.has("name") || List.of(arguments.text("name").split(",")).contains(job.name());
    return matchesName
        && Partitions.matches(arguments.text("partition"), job.json())
        && (user == null || List.of(user.split(",")).contains(job.json().text("user")));
  }

  /**
   * Parses a state list such as {@code PD,running} or {@code all}. Null selects unfinished jobs.
   */
  static Set<State> parseStates(String stateList) {
    if (stateList == null) {
      return EnumSet.range(State.PD, State.CG);
    }
    if (stateList.equalsIgnoreCase("all")) {
      return EnumSet.allOf(State.class);
    }
    Set<State> states = EnumSet.noneOf(State.class);
    for (String stateName : stateList.toUpperCase(Locale.ROOT).split(",")) {
      for (State state : State.values()) {
        if (state.name().equals(stateName) || state.longName().equals(stateName)) {
          states.add(state);
        }
      }
    }
    return states;
  }

  private static List<Column> columns(SlurmArguments.Result arguments) {
    List<Column> columns = new ArrayList<>();
    if (arguments.has("Format")) {
      Matcher namedField = NAMED_FIELD.matcher(arguments.text("Format"));
      while (namedField.find()) {
        String name = SlurmFields.normalizeName(namedField.group(1));
        boolean hasWidth = namedField.group(3) != null && !namedField.group(3).isEmpty();
        columns.add(
            new Column(
                name,
                namedField.group(1).toUpperCase(Locale.ROOT),
                hasWidth
                    ? Integer.parseInt(namedField.group(3))
                    : namedField.group(2) == null ? NAMED_FIELD_WIDTH : 0,
                ".".equals(namedField.group(2)),
                namedField.group(4) == null ? "" : namedField.group(4)));
      }
      return columns;
    }
    String format =
        arguments.has("format")
            ? arguments.text("format")
            : arguments.has("long") ? LONG_FORMAT : DEFAULT_FORMAT;
    Matcher specifier = FORMAT_SPECIFIER.matcher(format);
    while (specifier.find()) {
      String[] field =
          FIELDS_BY_LETTER.getOrDefault(specifier.group(3).charAt(0), "none N/A").split(" ");
      int width = specifier.group(2).isEmpty() ? 0 : Integer.parseInt(specifier.group(2));
      columns.add(
          new Column(field[0], field[1], width, !specifier.group(1).isEmpty(), specifier.group(4)));
    }
    if (columns.isEmpty()) {
      throw Failure.usage(
          "invalid value '" + format + "' for --format: no fields found",
          "write each field as % and one of these letters: "
              + FIELDS_BY_LETTER.keySet().stream()
                  .sorted()
                  .map(String::valueOf)
                  .collect(Collectors.joining(" ")));
    }
    return columns;
  }
}
