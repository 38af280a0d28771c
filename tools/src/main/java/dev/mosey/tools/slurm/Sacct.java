package dev.mosey.tools.slurm;

import static dev.mosey.tools.slurm.option.SlurmOption.flag;
import static dev.mosey.tools.slurm.option.SlurmOption.ignored;
import static dev.mosey.tools.slurm.option.SlurmOption.rejected;
import static dev.mosey.tools.slurm.option.SlurmOption.satisfied;
import static dev.mosey.tools.slurm.option.SlurmOption.value;

import dev.mosey.protocol.option.Command;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.slurm.field.AccountingFields;
import dev.mosey.tools.slurm.format.AccountingTable;
import dev.mosey.tools.slurm.format.TimeFormat;
import dev.mosey.tools.slurm.job.AccountingFilter;
import dev.mosey.tools.slurm.job.JobCriteria;
import dev.mosey.tools.slurm.job.JobLookup;
import dev.mosey.tools.slurm.job.JobReference;
import dev.mosey.tools.slurm.job.JobState;
import dev.mosey.tools.slurm.job.SlurmJob;
import dev.mosey.tools.slurm.job.UserDirectory;
import dev.mosey.tools.slurm.option.OptionTable;
import dev.mosey.tools.slurm.option.OptionValues;
import dev.mosey.tools.slurm.option.SlurmCommand;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;

/** Implements the Slurm-compatible {@code sacct} command, which shows job accounting data. */
public final class Sacct {
  private static final String DEFAULT_FORMAT =
      "JobID,JobName,Partition,Account,AllocCPUS,State,ExitCode";
  private static final String BRIEF_FORMAT = "JobID,State,ExitCode";
  private static final String LONG_FORMAT =
      """
      JobID JobIDRaw JobName Partition MaxVMSize MaxVMSizeNode MaxVMSizeTask AveVMSize MaxRSS
      MaxRSSNode MaxRSSTask AveRSS MaxPages MaxPagesNode MaxPagesTask AvePages MinCPU MinCPUNode
      MinCPUTask AveCPU NTasks AllocCPUS Elapsed State ExitCode AveCPUFreq ReqCPUFreqMin
      ReqCPUFreqMax ReqCPUFreqGov ReqMem ConsumedEnergy MaxDiskRead MaxDiskReadNode MaxDiskReadTask
      AveDiskRead MaxDiskWrite MaxDiskWriteNode MaxDiskWriteTask AveDiskWrite ReqTRES AllocTRES
      TRESUsageInAve TRESUsageInMax TRESUsageInMaxNode TRESUsageInMaxTask TRESUsageInMin
      TRESUsageInMinNode TRESUsageInMinTask TRESUsageInTot TRESUsageOutMax TRESUsageOutMaxNode
      TRESUsageOutMaxTask TRESUsageOutAve TRESUsageOutTot
      """;
  private static final int HELP_COLUMN_WIDTH = 19;

  static final OptionTable OPTIONS =
      OptionTable.of(
          "sacct",
          List.of(
              value(
                      "-j, --jobs",
                      "LIST",
                      "Show the jobs with these IDs, by default regardless of user and time.")
                  .accumulating(),
              value("-u, --user, --uid", "LIST", "Show these users' jobs (default: your own).")
                  .accumulating(),
              flag("-a, --allusers", "Show the jobs of all users."),
              value(
                      "-g, --group, --gid",
                      "LIST",
                      "Show only jobs of users with these primary groups.")
                  .accumulating(),
              value("--name", "LIST", "Show only jobs with these names.").accumulating(),
              value("-r, --partition", "LIST", "Show only jobs submitted to these partitions.")
                  .accumulating(),
              value("-A, --account, --accounts", "LIST", "Show only jobs with these accounts.")
                  .accumulating(),
              value("-q, --qos", "LIST", "Show only jobs with these QOS names.").accumulating(),
              value("-W, --wckey, --wckeys", "LIST", "Show only jobs with these keys.")
                  .accumulating(),
              value("-N, --nodelist", "NODES", "Show only jobs that last ran on these nodes."),
              value("-C, --constraints", "LIST", "Show only jobs that name all of these labels.")
                  .accumulating(),
              value("-R, --reason", "LIST", "Show only jobs with these reason codes.")
                  .accumulating(),
              value("-I, --ncpus", "MIN[-MAX]", "Show only jobs with this many cores."),
              value("-i, --nnodes", "MIN[-MAX]", "Show only jobs with this many nodes."),
              value(
                  "-k, --timelimit-min",
                  "TIME",
                  "Show only jobs with this time limit, or at least this one with -K."),
              value("-K, --timelimit-max", "TIME", "Show only jobs with at most this time limit."),
              value(
                      "-s, --state",
                      "LIST",
                      "Show only jobs in these states: PD, R, S, CD, CA, F, TO, OOM, NF or their"
                          + " long names. With --endtime, select by the state during the period.")
                  .accumulating(),
              value(
                  "-S, --starttime",
                  "TIME",
                  "Start the reporting period at TIME, e.g. now-2days, 08:30, 2030-01-31 or"
                      + " 2030-01-31T08:30 (default: midnight)."),
              value("-E, --endtime", "TIME", "End the reporting period at TIME (default: now)."),
              flag("-T, --truncate", "Cut run times to the reporting period."),
              flag("--array", "Print one row for each pending array task."),
              value(
                      "-o, --format, --fields",
                      "LIST",
                      "Choose the columns, each as FIELD or FIELD%[-]WIDTH.")
                  .accumulating()
                  .env("SACCT_FORMAT"),
              flag("-b, --brief", "Show JobID, State and ExitCode."),
              flag("-l, --long", "Show Slurm's long list of fields."),
              flag("-e, --helpformat", "List the fields for --format."),
              value("--units", "UNIT", "Print sizes in K, M, G, T or P."),
              flag("--noconvert", "Print requested memory in MB and used memory in KB."),
              value("--delimiter", "TEXT", "Use TEXT instead of '|' with -p or -P."),
              ClusterOptions.CLUSTERS,
              satisfied("-X, --allocations"),
              satisfied("-L, --allclusters"),
              satisfied("--federation").env("SACCT_FEDERATION"),
              satisfied("--local").env("SACCT_LOCAL"),
              satisfied("--use-local-uid"),
              satisfied("--whole-hetjob[=]"),
              flag(
                  "-D, --duplicates",
                  "Also show a job's most recent earlier attempts, as REQUEUED."),
              flag("-c, --completion", "Show only finished jobs."),
              ignored("-v, --verbose"),
              rejected("-x, --associations=", "Mosey has no association IDs"),
              rejected("-B, --batch-script", "the job history keeps no scripts"),
              rejected("--env-vars", "the job history keeps no environments"),
              rejected("-f, --file=", "Mosey cannot read Slurm's completion logs"),
              rejected("-F, --flags=", "Mosey records no scheduling flags")),
          AccountingTable.OPTIONS,
          ClusterOptions.structuredOutput("mosq history"));

  private final OptionValues values;
  private final AccountingTable table;
  private final AccountingFields fields;
  private final AccountingFilter filter;
  private final JobCriteria criteria;
  private final JobLookup lookup;

  private Sacct(CommandContext context, OptionValues values) {
    this.values = values;
    table = new AccountingTable(context.out(), values, AccountingFields.CATALOG, format(values));
    fields = new AccountingFields(context.caller(), values);
    filter = new AccountingFilter(values, Instant.now(), context.caller().zone());
    criteria = JobCriteria.of(context, withDefaultUser(context, values));
    lookup = new JobLookup(context).awaitingResults();
  }

  public static Command<CommandContext> command() {
    return SlurmCommand.of(
            OPTIONS,
            "Show job accounting data (Slurm-compatible)",
            Sacct::run,
            "sacct lists current and finished jobs, by default your own since midnight. Finished"
                + " jobs are available for as long as the job history keeps them. Job steps have no"
                + " rows of their own: the job's row holds their CPU time and memory, and '-j"
                + " ID.batch' prints that row as the batch step.",
            "If a node that may have matching unfinished jobs is unreachable, sacct lists the other"
                + " jobs and exits with status 3.",
            "--helpformat lists the fields, which may be abbreviated. Those that Mosey does not"
                + " measure, such as disk traffic and energy, are empty.",
            TimeFormat.HELP)
        .examples(
            "sacct -X -P -o JobID,State -j 1234",
            "sacct -S now-1day",
            "sacct -a -s FAILED,TIMEOUT");
  }

  private static int run(CommandContext context, OptionValues values) {
    if (values.has("helpformat")) {
      AccountingTable.printNames(context.out(), AccountingFields.CATALOG, HELP_COLUMN_WIDTH);
    } else {
      ClusterOptions.noteOtherCluster(context, values);
      ClusterOptions.noteOperands(context, values, "separate the IDs after --jobs with commas");
      new Sacct(context, values).list(context);
    }
    return 0;
  }

  private static String format(OptionValues values) {
    String presets =
        (values.has("brief") ? "," + BRIEF_FORMAT : "")
            + (values.has("long") ? "," + LONG_FORMAT : "");
    if (presets.isEmpty()) {
      return values.text("format", DEFAULT_FORMAT);
    }
    return (values.isFromEnvironment("format") ? "" : values.text("format", "")) + presets;
  }

  private static OptionValues withDefaultUser(CommandContext context, OptionValues values) {
    if (values.has("allusers") || (values.has("user") && values.text("user").matches("|-1"))) {
      return values.without("user");
    }
    return values.has("user") || values.has("jobs")
        ? values
        : values.with("user", UserDirectory.currentUser(context.caller()));
  }

  private void list(CommandContext context) {
    criteria.noteUnknownNodes(context);
    List<JobReference> jobs = new ArrayList<>();
    List<JobReference> batchSteps = new ArrayList<>();
    for (JobReference reference : JobReference.parseAll(List.of(values.text("jobs", "")))) {
      if (reference.step() == null || reference.step().equals("extern")) {
        jobs.add(reference);
      } else if (reference.step().equals("batch")) {
        batchSteps.add(reference);
      } else {
        context.printNote(
            "step " + reference.text() + " has no record of its own; showing its job");
        jobs.add(reference);
      }
    }
    List<JobLookup.Match> matches =
        values.has("jobs") ? lookup.find(jobs) : lookup.list(criteria, filter.start());
    table.printHeader();
    print(matches, row -> table.printRow(field -> fields.format(row, field)));
    print(
        lookup.find(batchSteps),
        row ->
            table.printRow(field ->
                switch (field) {
                  case "JobID", "JobIDRaw" -> fields.format(row, field) + ".batch";
                  case "JobName" -> "batch";
                  default -> fields.format(row, field);
                }));
    lookup.noteIdleHomes();
    lookup.requireComplete();
  }

  /** Prints in the order of submission, without holding all tasks of an array in memory. */
  private void print(List<JobLookup.Match> matches, Consumer<SlurmJob> printer) {
    Consumer<SlurmJob> rows =
        row -> {
          if (values.has("duplicates")) {
            row.earlierAttempts().forEach(attempt -> printIfSelected(attempt, printer));
          }
          printIfSelected(row, printer);
        };
    Set<JobState> states = values.has("duplicates") ? JobState.ALL : filter.currentStates();
    matches.stream()
        .filter(match -> criteria.matchesJob(match.job()) && filter.isInPeriod(match.job()))
        .sorted(
            Comparator.comparing(
                match -> Objects.requireNonNullElse(match.job().submitted(), Instant.MAX)))
        .forEach(match -> lookup.forEachRow(match, states, JobLookup.Detail.FULL, rows));
  }

  private void printIfSelected(SlurmJob row, Consumer<SlurmJob> printer) {
    if (!criteria.matchesNode(row)
        || !filter.matches(row)
        || (values.has("completion") && !row.state().isTerminal())) {
      return;
    }
    if (values.has("array") && row.isGroup()) {
      row.forEachTask(printer);
    } else {
      printer.accept(values.has("truncate") ? filter.truncate(row, Instant.now()) : row);
    }
  }
}
