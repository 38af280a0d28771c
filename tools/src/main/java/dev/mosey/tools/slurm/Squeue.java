package dev.mosey.tools.slurm;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.CommandContext;
import dev.mosey.tools.client.Pages;
import dev.mosey.tools.slurm.SlurmFields.Column;
import dev.mosey.tools.slurm.SlurmJob.State;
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
  static final Duration ENDED_SHOWN = Duration.ofHours(1);

  private static final SlurmArguments WORDS =
      new SlurmArguments(
          "squeue",
          false,
          "j,jobs:: u,user: me n,name: t,states: o,format: O,Format: h,noheader l,long r,array"
              + " w,nodelist: p,partition: A,account: q,qos: M,clusters: S,sort: a,all v,verbose"
              + " i,iterate: help usage V,version noconvert hide federation local sibling");

  private static final String USUAL = "%.18i %.9P %.8j %.8u %.2t %.10M %.6D %R";
  private static final String LONG = "%.18i %.9P %.8j %.8u %.8T %.10M %.9l %.6D %R";
  private static final Pattern SIGN = Pattern.compile("%(\\.?)(\\d*)([a-zA-Z])([^%]*)");
  private static final Pattern NAMED = Pattern.compile("([A-Za-z_]+)(?::([-.]?)(\\d*)([^,]*))?,?");
  private static final int NAMED_WIDTH = 20;

  /** Maps each {@code -o} letter to its field name and column header. */
  private static final Map<Character, String> LETTERS =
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
    return SlurmTool.of("squeue", "List jobs in the queue (Slurm-compatible)", WORDS, Squeue::run)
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

  private static int run(CommandContext run, SlurmArguments.Read read) {
    List<Column> columns = columns(read);
    List<String> names = columns.stream().map(Column::name).toList();
    Set<State> states = states(read.text("states"));
    SlurmJobs jobs = new SlurmJobs(run, SlurmFields.needDetails(names));
    // The value of --jobs is optional, so ids in a separate argument arrive as operands.
    List<String> ids = read.has("jobs") ? new ArrayList<>(read.operands()) : new ArrayList<>();
    ids.add(read.has("jobs") ? read.text("jobs") : "");
    boolean byId = !String.join("", ids).isEmpty();
    List<SlurmJob> found = byId ? jobs.named(ids) : jobs.listed(query(run, read, states));
    if (byId && found.isEmpty()) {
      throw Failure.refused("Invalid job id specified", null);
    }
    if (!read.has("noheader")) {
      print(run, columns.stream().map(column -> column.fit(column.head(), "")).toList());
    }
    SlurmFields fields = new SlurmFields(run.caller().zone(), false);
    for (SlurmJob job : found) {
      if (states.contains(job.state()) && isMeant(read, job, run)) {
        print(run, columns.stream().map(c -> c.fit(fields.of(job, c.name()), "")).toList());
      }
    }
    return 0;
  }

  private static void print(CommandContext run, List<String> cells) {
    run.out().println(String.join("", cells).stripTrailing());
  }

  private static String query(CommandContext run, SlurmArguments.Read read, Set<State> states) {
    StringBuilder query = new StringBuilder("&");
    String user = user(run, read);
    Pages.add(query, "user", user == null || user.contains(",") ? null : user);
    if (states.stream().anyMatch(State::isEnd)) {
      Pages.add(query, "ended", "true");
      Pages.add(query, "since", Instant.now().minus(ENDED_SHOWN).toString());
    }
    return query.substring(0, query.length() - 1);
  }

  private static String user(CommandContext run, SlurmArguments.Read read) {
    return read.has("me") ? run.caller().variable("USER") : read.text("user");
  }

  private static boolean isMeant(SlurmArguments.Read read, SlurmJob job, CommandContext run) {
    String user = user(run, read);
    boolean named = !read.has("name") || List.of(read.text("name").split(",")).contains(job.name());
    return named
        && Partitions.has(read.text("partition"), job.json())
        && (user == null || List.of(user.split(",")).contains(job.json().text("user")));
  }

  /**
   * Parses a state list such as {@code PD,running} or {@code all}. Null selects unfinished jobs.
   */
  static Set<State> states(String typed) {
    if (typed == null) {
      return EnumSet.range(State.PD, State.CG);
    }
    if (typed.equalsIgnoreCase("all")) {
      return EnumSet.allOf(State.class);
    }
    Set<State> states = EnumSet.noneOf(State.class);
    for (String word : typed.toUpperCase(Locale.ROOT).split(",")) {
      for (State state : State.values()) {
        if (state.name().equals(word) || state.word().equals(word)) {
          states.add(state);
        }
      }
    }
    return states;
  }

  private static List<Column> columns(SlurmArguments.Read read) {
    List<Column> columns = new ArrayList<>();
    if (read.has("Format")) {
      Matcher named = NAMED.matcher(read.text("Format"));
      while (named.find()) {
        String name = SlurmFields.lower(named.group(1));
        boolean sized = named.group(3) != null && !named.group(3).isEmpty();
        columns.add(
            new Column(
                name,
                named.group(1).toUpperCase(Locale.ROOT),
                sized ? Integer.parseInt(named.group(3)) : named.group(2) == null ? NAMED_WIDTH : 0,
                ".".equals(named.group(2)),
                named.group(4) == null ? "" : named.group(4)));
      }
      return columns;
    }
    String format = read.has("format") ? read.text("format") : read.has("long") ? LONG : USUAL;
    Matcher sign = SIGN.matcher(format);
    while (sign.find()) {
      String[] field = LETTERS.getOrDefault(sign.group(3).charAt(0), "none N/A").split(" ");
      int width = sign.group(2).isEmpty() ? 0 : Integer.parseInt(sign.group(2));
      columns.add(new Column(field[0], field[1], width, !sign.group(1).isEmpty(), sign.group(4)));
    }
    if (columns.isEmpty()) {
      throw Failure.usage(
          "invalid value '" + format + "' for --format: no fields found",
          "write each field as % and one of these letters: "
              + LETTERS.keySet().stream()
                  .sorted()
                  .map(String::valueOf)
                  .collect(Collectors.joining(" ")));
    }
    return columns;
  }
}
