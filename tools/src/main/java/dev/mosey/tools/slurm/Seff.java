package dev.mosey.tools.slurm;

import static dev.mosey.tools.slurm.option.SlurmOption.ignored;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.slurm.format.SlurmText;
import dev.mosey.tools.slurm.job.JobLookup;
import dev.mosey.tools.slurm.job.JobReference;
import dev.mosey.tools.slurm.job.JobState;
import dev.mosey.tools.slurm.job.SlurmJob;
import dev.mosey.tools.slurm.job.UserDirectory;
import dev.mosey.tools.slurm.option.OptionTable;
import dev.mosey.tools.slurm.option.OptionValues;
import dev.mosey.tools.slurm.option.SlurmCommand;
import java.io.PrintStream;
import java.util.List;
import java.util.Locale;

/** Implements the Slurm-compatible {@code seff} command, which compares usage with the request. */
public final class Seff {
  static final OptionTable OPTIONS = OptionTable.of("seff", List.of(ignored("-d, --debug")));

  private Seff() {}

  public static Command<CommandContext> command() {
    return SlurmCommand.of(
            OPTIONS,
            "Show a job's CPU and memory efficiency (Slurm-compatible)",
            Seff::run,
            "seff compares the CPU time and peak memory of a job with the cores and memory that the"
                + " job requested. For an array, it reports on each task.")
        .operands(Operand.any("JOB", Values.ANY, "A job ID or an array task (ID_3)."))
        .examples("seff 1234");
  }

  private static int run(CommandContext context, OptionValues values) {
    List<JobReference> references = JobReference.parseAll(values.operands());
    if (references.isEmpty()) {
      throw Failure.usage("no job ID given", "run 'sacct' to see job IDs");
    }
    JobLookup lookup = new JobLookup(context).awaitingResults();
    UserDirectory users = new UserDirectory();
    for (JobReference reference : references) {
      JobLookup.Match match =
          lookup.find(List.of(reference)).stream().findFirst().orElseThrow(lookup::unknownJob);
      lookup.forEachRow(
          match, JobState.ALL, JobLookup.Detail.FULL, job -> print(context.out(), job, users));
    }
    lookup.requireComplete();
    return 0;
  }

  private static void print(PrintStream out, SlurmJob job, UserDirectory users) {
    out.println("Job ID: " + job.number());
    if (job.tasks() != null) {
      out.println("Array Job ID: " + job.id());
    }
    out.println("Cluster: " + SlurmText.CLUSTER);
    out.println("User/Group: " + job.user() + "/" + users.find(job.user()).group());
    out.println(
        "State: "
            + job.state().longName()
            + (job.state().isTerminal() ? " (exit code " + job.exitCode() + ")" : ""));
    out.println(
        job.cores() == 1
            ? "Cores: 1"
            : "Nodes: "
                + job.nodeCount()
                + "\nCores per node: "
                + Math.ceilDiv(job.cores(), job.nodeCount()));
    if (job.state() == JobState.PD) {
      out.println("The job has not started.");
      return;
    }
    out.println("CPU Utilized: " + SlurmText.duration(Math.round(job.cpuSeconds())));
    out.println(
        "CPU Efficiency: "
            + percent(job.cpuSeconds(), job.runSeconds() * job.cores())
            + " of "
            + SlurmText.duration(job.elapsedSeconds() * job.cores())
            + " core-walltime");
    out.println("Job Wall-clock time: " + SlurmText.duration(job.elapsedSeconds()));
    double usedKb = job.peakBytes() / 1024.0;
    double requestedKb = job.memoryMb() * 1024.0;
    out.println("Memory Utilized: " + (usedKb == 0 ? "N/A" : size(usedKb)));
    out.println(
        "Memory Efficiency: "
            + (usedKb == 0 || requestedKb == 0
                ? "N/A"
                : percent(usedKb, requestedKb) + " of " + size(requestedKb)));
    if (!job.state().isTerminal()) {
      out.println("The job has not finished, so these figures are provisional.");
    }
  }

  private static String percent(double part, double whole) {
    return String.format(Locale.ROOT, "%.2f%%", whole > 0 ? 100 * part / whole : 0);
  }

  private static String size(double kilobytes) {
    int unit = Math.clamp(Math.getExponent(kilobytes) / 10, 0, SlurmText.UNITS.length() - 1);
    return String.format(
        Locale.ROOT, "%.2f %cB", Math.scalb(kilobytes, -10 * unit), SlurmText.UNITS.charAt(unit));
  }
}
