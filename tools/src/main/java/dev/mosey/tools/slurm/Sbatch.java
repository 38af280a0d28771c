package dev.mosey.tools.slurm;

import dev.mosey.protocol.id.JobNumber;
import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Parser;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.caller.Caller;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.queue.Mosq;
import dev.mosey.tools.slurm.option.SbatchOptions;
import dev.mosey.tools.submit.SubmitCommand;
import java.io.ByteArrayInputStream;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Implements the Slurm-compatible {@code sbatch} command on top of {@code mosq submit --script}.
 */
public final class Sbatch {
  private static final String NAME = "sbatch";

  private Sbatch() {}

  public static Command<CommandContext> command() {
    return SlurmTool.baseCommand(NAME, "Submit a batch script (Slurm-compatible)")
        .details(
            "sbatch submits SCRIPT as a Mosey job and prints its numeric job ID, which all Mosey"
                + " commands accept. Options can also be given in #SBATCH lines before the script's"
                + " first command; the command line overrides them. The job gets the usual SLURM_*"
                + " environment variables.",
            "Each task runs on a single node. Partitions correspond to node labels; the default"
                + " partition 'mosey' contains all nodes. Mosey has no accounts, QOS or"
                + " reservations.",
            "Rejected, because the job would not run as requested: --nodes above 1, --ntasks above"
                + " 1 without -N 1, --bb, --bbf, --cluster-constraint, --container and"
                + " --export-file.",
            "Ignored with a warning: a --partition that does not exist, --account, --qos,"
                + " --reservation, --clusters, --priority, --licenses, --exclusive,"
                + " --oversubscribe, --overcommit, --deadline, --time-min, --tmp, --cpus-per-gpu,"
                + " --mem-per-gpu, and Slurm's options for CPU topology, binding, frequency,"
                + " profiling and networking, such as --hint, --distribution and --switches."
                + " Ignored silently: --comment, --requeue, --verbose and --wckey.",
            SlurmTool.COMMON_HELP)
        .operands(
            Operand.maybe("SCRIPT", Values.FILE, "The batch script (default: stdin)."),
            Operand.any("ARG", Values.ANY, "An argument for the script."))
        .options(resourceOptions())
        .options(schedulingOptions())
        .options(inputOutputOptions())
        .examples(
            "sbatch job.sh",
            "sbatch -c 4 --mem 8G --array 1-100%8 job.sh",
            "sbatch --wrap 'make -j4' -c 4",
            "sbatch -d afterok:17384729102 report.sh")
        .does(Sbatch::run);
  }

  private static Option[] resourceOptions() {
    return new Option[] {
      Option.value("-c, --cpus-per-task", "N", "Request N cores per task (default: 1)."),
      Option.value("-N, --nodes", "N", "Request N nodes. Only 1 is supported."),
      Option.value(
          "-n, --ntasks",
          "N",
          "Request cores for N programs that srun starts on one node. Requires -N 1 if N is above"
              + " 1."),
      Option.value("--ntasks-per-node", "N", "Same as --ntasks."),
      Option.value("--mem", "SIZE", "Request memory, in MB or with a suffix K, M, G or T."),
      Option.value("--mem-per-cpu", "SIZE", "Request memory per core, unless --mem is given."),
      Option.value("-G, --gpus", "N", "Request N GPUs. In TYPE:N, the type is ignored."),
      Option.value("--gpus-per-node", "N", "Same as --gpus."),
      Option.value("--gpus-per-task", "N", "Request N GPUs for each of --ntasks."),
      Option.value(
          "--gres", "NAME[:TYPE][:N]", "Request named resources, e.g. gpu:2. TYPE is ignored."),
      Option.value(
          "-t, --time",
          "TIME",
          "Limit the run time: MINUTES, MM:SS, HH:MM:SS or DAYS-HH[:MM[:SS]] (default:"
              + " unlimited)."),
      Option.value(
          "--signal",
          "SIG[@SECONDS]",
          "Send SIG to the programs that srun started, SECONDS before the time limit (default: 60)."
              + " Write B:SIG to signal the script instead."),
      Option.value("-p, --partition", "LIST", "Run on a node that has one of these labels."),
      Option.value(
          "-C, --constraint",
          "LIST",
          "Run on a node that has all these labels, joined by &. The operators |, * and [] are"
              + " rejected."),
      Option.value("-w, --nodelist", "LIST", "Run on any one of these nodes."),
      Option.value("-x, --exclude", "LIST", "Do not run on these nodes.")
    };
  }

  private static Option[] schedulingOptions() {
    return new Option[] {
      Option.value("-J, --job-name", "NAME", "Name the job (default: the script's file name)."),
      Option.value(
          "-a, --array",
          "INDICES",
          "Submit an array, e.g. 1,5,7-9 or 0-9:2. Append %N to run at most N tasks at once."),
      Option.value(
          "-d, --dependency",
          "TYPE:ID",
          "Wait for other jobs. TYPE is afterok, afterany or aftercorr; separate several"
              + " dependencies with commas. Other types and '?' are rejected."),
      Option.value("-b, --begin", "TIME", "Do not start before TIME, e.g. 22:30 or now+1hour."),
      Option.flag("-H, --hold", "Hold the job until 'scontrol release'."),
      Option.maybe(
          "--nice",
          "=N",
          "Lower the job's priority from 50 to 80, whatever the size of N. Zero and negative values"
              + " have no effect."),
      Option.flag("--no-requeue", "Fail the job instead of requeueing it if its node is lost."),
      Option.value(
          "--mail-type",
          "LIST",
          "Send mail when the job finishes (END, ALL) or does not succeed (FAIL). Other types are"
              + " ignored. Needs the mail command on the job's home node."),
      Option.value("--mail-user", "ADDRESS", "Send the mail to ADDRESS (default: your account)."),
      Option.flag("-W, --wait", "Wait until the job finishes, and exit with its status."),
      Option.flag(
          "--test-only", "Check the job and show where it would run, without submitting it.")
    };
  }

  private static Option[] inputOutputOptions() {
    return new Option[] {
      Option.value("--wrap", "COMMAND", "Run COMMAND with /bin/sh instead of a script."),
      Option.value(
          "-D, --chdir", "DIR", "Run in DIR (default: the current directory). Also --workdir."),
      Option.value(
          "--export",
          "LIST",
          "Pass these environment variables: ALL, NONE, NAME or NAME=VALUE (default: ALL). PATH,"
              + " HOME, USER, SHELL and LANG are always passed."),
      Option.value("-i, --input", "FILE", "Use FILE as stdin. The file is copied at submission."),
      Option.value(
          "-o, --output",
          "FILE",
          "Write stdout to FILE on the job's home node, expanding %A, %a, %j, %N, %u and %x"
              + " (default: slurm-%j.out, or slurm-%A_%a.out for an array)."),
      Option.value("-e, --error", "FILE", "Write stderr to FILE (default: the stdout file)."),
      Option.value("--open-mode", "MODE", "Open the output files with append or truncate."),
      Option.flag("--parsable", "Print only the job ID."),
      Option.flag("-Q, --quiet", "Do not print the job ID.")
    };
  }

  private static int run(CommandContext context) {
    SbatchOptions options = new SbatchOptions();
    List<String> operands = options.parse(context.arguments().operands());
    if (SlurmTool.handleHelpOrVersion(context, options.toResult())) {
      return 0;
    }
    boolean hasWrap = options.has("wrap");
    String script = hasWrap || operands.isEmpty() ? "-" : operands.getFirst();
    options.setScriptName(
        hasWrap ? "wrap" : script.equals("-") ? NAME : Path.of(script).getFileName().toString());
    List<String> submitArguments = new ArrayList<>(List.of("submit", "--script", script, "--"));
    submitArguments.addAll(
        operands.isEmpty() || hasWrap ? operands : operands.subList(1, operands.size()));
    Command<CommandContext> tool =
        CommandContext.command(NAME, "")
            .verbs(List.of(Mosq.submit())); // so that messages start with "sbatch"
    try (CommandContext submitContext =
        new CommandContext(
            Parser.parse(tool, submitArguments), callerForSubmit(context.caller(), options))) {
      return SubmitCommand.submitScript(
          submitContext, options, id -> printJobId(context, options, id));
    }
  }

  /**
   * Returns a caller without the SLURM variables of an enclosing job. With --wrap, its stdin is the
   * generated script.
   */
  private static Caller callerForSubmit(Caller original, SbatchOptions options) {
    Map<String, String> environment = new TreeMap<>(original.environment());
    environment.keySet().removeIf(name -> name.startsWith("SLURM_") || name.startsWith("SLURMD_"));
    environment.remove("MOSEY_FORMAT");
    InputStream in =
        options.has("wrap")
            ? new ByteArrayInputStream(
                ("#!/bin/sh\n" + options.text("wrap") + "\n").getBytes(StandardCharsets.UTF_8))
            : original.in();
    return new Caller(
        environment,
        original.directory(),
        in,
        original.out(),
        original.err(),
        original.terminal(),
        original.signals());
  }

  private static void printJobId(CommandContext context, SbatchOptions options, String id) {
    if (options.has("quiet")) {
      return;
    }
    long number = JobNumber.of(ProcessId.parse(id));
    context.out().println(options.has("parsable") ? "" + number : "Submitted batch job " + number);
    context.out().flush();
  }
}
