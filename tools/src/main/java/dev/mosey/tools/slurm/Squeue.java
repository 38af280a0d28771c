package dev.mosey.tools.slurm;

import static dev.mosey.tools.slurm.option.SlurmOption.flag;
import static dev.mosey.tools.slurm.option.SlurmOption.ignored;
import static dev.mosey.tools.slurm.option.SlurmOption.optional;
import static dev.mosey.tools.slurm.option.SlurmOption.rejected;
import static dev.mosey.tools.slurm.option.SlurmOption.satisfied;
import static dev.mosey.tools.slurm.option.SlurmOption.value;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.slurm.field.QueueFields;
import dev.mosey.tools.slurm.format.LineFormat;
import dev.mosey.tools.slurm.format.RowOrder;
import dev.mosey.tools.slurm.format.TimeFormat;
import dev.mosey.tools.slurm.job.JobCriteria;
import dev.mosey.tools.slurm.job.JobLookup;
import dev.mosey.tools.slurm.job.JobReference;
import dev.mosey.tools.slurm.job.JobState;
import dev.mosey.tools.slurm.job.SlurmJob;
import dev.mosey.tools.slurm.option.OptionTable;
import dev.mosey.tools.slurm.option.OptionValues;
import dev.mosey.tools.slurm.option.Partitions;
import dev.mosey.tools.slurm.option.SlurmCommand;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Stream;

/** Implements the Slurm-compatible {@code squeue} command, which lists the queue. */
public final class Squeue {
  /** How long finished jobs remain listed when {@code --states} selects them. */
  static final Duration MIN_JOB_AGE = Duration.ofHours(1);

  /**
   * How long the ID of a finished job otherwise stays valid, as by default in Slurm. Cromwell
   * considers a job alive for as long as {@code squeue -j} succeeds.
   */
  private static final Duration VALID_ID_AGE = Duration.ofMinutes(5);

  private static final String DEFAULT_FORMAT = "%.18i %.9P %.8j %.8u %.2t %.10M %.6D %R";
  private static final String LONG_FORMAT = "%.18i %.9P %.8j %.8u %.8T %.10M %.9l %.6D %R";
  private static final String START_FORMAT = "%.18i %.9P %.8j %.8u %.2t %.19S %.6D %20Y %R";

  static final OptionTable OPTIONS =
      OptionTable.of(
          "squeue",
          List.of(
              optional("-j, --jobs", "LIST", "List only the jobs with these IDs.").accumulating(),
              value("-u, --user, --users", "LIST", "List only these users' jobs.")
                  .env("SQUEUE_USERS")
                  .overriding("me"),
              flag("--me", "List only your jobs.").overriding("user"),
              value("-n, --name", "LIST", "List only jobs with these names.").env("SQUEUE_NAMES"),
              value(
                      "-p, --partition, --partitions",
                      "LIST",
                      "List only jobs submitted to these partitions.")
                  .env("SQUEUE_PARTITION"),
              value(
                      "-t, --states",
                      "LIST",
                      "List only jobs in these states: PD, R, S, CD, CA, F, TO, OOM, NF, their long"
                          + " names, or all (default: PD,R,S).")
                  .env("SQUEUE_STATES"),
              value("-w, --nodelist, --nodes", "NODES", "List only jobs on these nodes."),
              value("-A, --account, --accounts", "LIST", "List only jobs with these accounts.")
                  .env("SQUEUE_ACCOUNT"),
              value("-q, --qos", "LIST", "List only jobs with these QOS names.").env("SQUEUE_QOS"),
              value("-R, --reservation", "NAME", "List only jobs submitted with this reservation."),
              value("-L, --licenses", "LIST", "List only jobs that request these named resources.")
                  .env("SQUEUE_LICENSES"),
              flag("-r, --array", "Print one row for each pending array task.").env("SQUEUE_ARRAY"),
              flag("-P, --priority", "List a pending job once for each of its partitions.")
                  .env("SQUEUE_PRIORITY"),
              flag("--start", "List pending jobs with their expected start times."),
              value(
                      "-S, --sort",
                      "LIST",
                      "Sort by these fields; a minus sign reverses one (default: P,t,-p).")
                  .env("SQUEUE_SORT"),
              value(
                      "-O, --Format",
                      "LIST",
                      "Choose the columns by name, e.g. JobID:12,State,TimeUsed.")
                  .env("SQUEUE_FORMAT2")
                  .overriding("format"),
              value(
                      "-o, --format",
                      "FORMAT",
                      "Choose the columns as %[.][WIDTH]LETTER; a dot aligns right.")
                  .env("SQUEUE_FORMAT")
                  .overriding("Format"),
              flag("-l, --long", "Show the full state name and the time limit."),
              flag("-h, --noheader", "Omit the header line."),
              flag("--noconvert", "Print memory in MB instead of the largest fitting unit."),
              ClusterOptions.ITERATE,
              ClusterOptions.CLUSTERS,
              satisfied("-a, --all").env("SQUEUE_ALL"),
              satisfied("--array-unique"),
              satisfied("--federation").env("SQUEUE_FEDERATION"),
              satisfied("--hide"),
              satisfied("--local").env("SQUEUE_LOCAL"),
              satisfied("--only-job-state"),
              satisfied("--sibling").env("SQUEUE_SIBLING"),
              ignored("-v, --verbose"),
              rejected("-s, --steps[=]", "Mosey keeps no records of job steps")),
          ClusterOptions.structuredOutput("mosq listall"));

  private final CommandContext context;
  private final OptionValues values;
  private final LineFormat format;
  private final RowOrder order;
  private final Set<JobState> states;
  private final List<JobReference> references;
  private final JobCriteria criteria;

  private Squeue(CommandContext context, OptionValues values) {
    this.context = context;
    this.values = values;
    boolean showsStart = values.has("start");
    String preset = showsStart ? START_FORMAT : values.has("long") ? LONG_FORMAT : DEFAULT_FORMAT;
    boolean overridesVariable =
        !preset.equals(DEFAULT_FORMAT)
            && (values.isFromEnvironment("format") || values.isFromEnvironment("Format"));
    format =
        LineFormat.of(
            overridesVariable ? values.without("format", "Format") : values,
            QueueFields.TABLE,
            preset,
            /* upperCaseSuffix= */ "");
    order = new RowOrder(values.text("sort", showsStart ? "S" : "P,t,-p"), QueueFields.TABLE);
    states = JobState.parseList(values.text("states", showsStart ? "PD" : "PD,R,S"));
    // The value of --jobs is optional, so IDs in a separate argument arrive as operands.
    references =
        JobReference.parseAll(
            Stream.concat(Stream.of(values.text("jobs", "")), values.operands().stream()).toList());
    // batchtools passes --user=$USER, which is empty in many containers.
    criteria =
        JobCriteria.of(context, "".equals(values.text("user")) ? values.with("me", "") : values);
    criteria.resolveNodes(context);
  }

  public static Command<CommandContext> command() {
    return SlurmCommand.of(
            OPTIONS,
            "List jobs in the queue (Slurm-compatible)",
            Squeue::run,
            "squeue lists the pending, running and suspended jobs of all users in the cluster. The"
                + " pending tasks of an array share one row; tasks that a node has accepted but not"
                + " yet started are CONFIGURING. Priorities are Mosey's: lower values start"
                + " sooner.",
            "Finished jobs are listed for one hour if --states selects them. Otherwise a single job"
                + " ID is invalid five minutes after its job has finished. Use sacct for older"
                + " jobs.",
            "If a node that may have matching jobs is unreachable, squeue lists the other jobs and"
                + " exits with status 3.",
            QueueFields.TABLE.describe(),
            TimeFormat.HELP)
        .operands(Operand.any("JOB", Values.ANY, "A job ID, as for --jobs."))
        .examples("squeue --me", "squeue -j 1234 -l", "squeue -h -t all -o '%i %t'");
  }

  private static int run(CommandContext context, OptionValues values) {
    ClusterOptions.noteOtherCluster(context, values);
    return ClusterOptions.repeat(context, values, new Squeue(context, values)::list);
  }

  private void list() {
    JobLookup lookup = new JobLookup(context).awaitingResults();
    QueueFields fields = new QueueFields(context.caller(), values, lookup);
    boolean needsDetails =
        values.has("nodelist")
            || QueueFields.needTaskDetails(format.fields())
            || QueueFields.needTaskDetails(order.fields());
    List<SlurmJob> rows = new ArrayList<>();
    for (JobLookup.Match match : findJobs(lookup)) {
      lookup.forEachRow(
          match,
          states,
          needsDetails ? JobLookup.Detail.FULL : JobLookup.Detail.STATE,
          row -> addRow(row, rows));
    }
    ClusterOptions.printHeader(context, values, format);
    Consumer<SlurmJob> printer =
        row -> context.out().println(format.line(field -> fields.format(row, field)));
    order
        .sort(rows, fields::sortKey)
        .forEach(values.has("array") ? row -> row.forEachTask(printer) : printer);
    lookup.requireComplete();
  }

  private List<JobLookup.Match> findJobs(JobLookup lookup) {
    boolean listsFinished = states.stream().anyMatch(JobState::isTerminal);
    Instant since = Instant.now().minus(listsFinished ? MIN_JOB_AGE : VALID_ID_AGE);
    if (references.isEmpty()) {
      List<JobLookup.Match> matches = lookup.list(criteria, listsFinished ? since : null);
      lookup.noteIdleHomes();
      return matches;
    }
    List<JobLookup.Match> matches =
        lookup.find(references).stream()
            .filter(match ->
                match.job().ended() == null
                    || !match.job().state().isTerminal()
                    || match.job().ended().isAfter(since))
            .toList();
    // Slurm reports an unknown ID only if it is the only one, and Parsl relies on that.
    if (matches.isEmpty() && references.size() == 1) {
      throw lookup.unknownJob();
    }
    return matches.stream().filter(match -> criteria.matchesJob(match.job())).toList();
  }

  private void addRow(SlurmJob row, List<SlurmJob> rows) {
    if (!criteria.matchesNode(row)) {
      return;
    }
    if (values.has("priority") && row.state() == JobState.PD) {
      Stream.of(Partitions.ofJob(row.json()).split(","))
          .map(row::withPartition)
          .filter(criteria::matchesJob)
          .forEach(rows::add);
    } else {
      rows.add(row);
    }
  }
}
