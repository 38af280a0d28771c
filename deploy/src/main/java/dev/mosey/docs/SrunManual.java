package dev.mosey.docs;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Option;
import dev.mosey.protocol.option.Values;
import java.util.List;

/** Describes {@code srun}, a shell script without a command model, for its manual page. */
final class SrunManual {
  private SrunManual() {}

  static Command<Void> command() {
    return Command.<Void>named("srun", "Run a command in the foreground, as in Slurm")
        .details(
            "Outside a job, srun passes the command to mosrun, which chooses a node and connects"
                + " the command to your terminal. Inside a job submitted with sbatch, srun starts"
                + " the command immediately on the job's node.",
            "All tasks run on one node. --multi-prog and --het-group are rejected. Other Slurm"
                + " options that are not listed below, including --time, --gres and --exclude, are"
                + " ignored without a notice. An unrecognized option is assumed to take a value, so"
                + " it consumes the next argument.")
        .common(List.of())
        .operands(Operand.some("COMMAND", Values.COMMAND, "The program to run and its arguments."))
        .options(
            Option.value("-n, --ntasks", "N", "Run N copies of the command."),
            Option.value("-N, --nodes", "N", "Set the number of nodes; only 1 is supported."),
            Option.value("-c, --cpus-per-task", "N", "Request N cores per task (outside a job)."),
            Option.value("--mem", "SIZE", "Request this much memory (outside a job)."),
            Option.value("-w, --nodelist", "NODE,..", "Run on one of these nodes (outside a job)."),
            Option.value("-J, --job-name", "NAME", "Name the job (outside a job)."),
            Option.value("-D, --chdir", "DIR", "Run in DIR."),
            Option.value("-i, --input", "FILE", "Read stdin from FILE."),
            Option.value(
                "-o, --output",
                "FILE",
                "Write stdout to FILE, and stderr too unless -e is given. Inside a job, patterns"
                    + " such as %j and %t are expanded."),
            Option.value("-e, --error", "FILE", "Write stderr to FILE."),
            Option.value(
                "--open-mode", "MODE", "Append to or truncate the output files (inside a job)."),
            Option.flag(
                "-l, --label",
                "Prefix stdout lines with the task number if there are several tasks."))
        .exits("0-255:the highest exit status of the tasks", "2:usage error")
        .examples("srun hostname", "srun -c 4 --mem 8G ./simulate", "srun -n 4 -l ./worker");
  }
}
