package dev.mosey.tools.submit;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.command.CommandContext;

/** Declares {@code mosq submit} with its help text. */
public final class SubmitHelp {
  private SubmitHelp() {}

  /** Returns the subcommand, whose help ends with the given paragraph for Slurm users. */
  public static Command<CommandContext> command(String slurmHelp) {
    return withSlurmHints(
            SubmitOptions.addTo(CommandContext.command("submit", "Submit a job and print its ID")))
        .details(
            "The job runs on the node that is expected to finish it soonest, with your environment"
                + " and in your current directory (see --files). Options end at the first argument"
                + " that is not an option; the rest is the command.",
            "Durations are written as 90s, 5m, 2h, 1d or 01:30:00, and sizes as 200M or 2G. A bare"
                + " number means seconds, not minutes as in Slurm.",
            "In an array, placeholders are also replaced in --stdout, --stderr, --out and --env.",
            "The job inherits your umask and, up to the node's hard limits, your soft limits on CPU"
                + " time, file size, data size, stack size, core file size, open files and address"
                + " space. Mosey sets MOSEY_ID, MOSEY_JOB, MOSEY_TASK, MOSEY_ENTRY, MOSEY_HOME,"
                + " MOSEY_HOST, MOSEY_CORES, MOSEY_INCARNATION and MOSEY_CHECKPOINT_DIR.",
            "--script copies the file at submission, so later edits do not affect the job. The"
                + " script runs with the interpreter in its #! line, or with sh. Arguments for the"
                + " script go after --. #SBATCH lines, and lines such as '#MOSEY -c 4 --time-limit"
                + " 2h', before the first command set options. The command line overrides them,"
                + " option by option, and variable by variable for --env.",
            "--each-line accepts Windows line endings and skips empty lines. Each line is passed as"
                + " one value: in sh -c 'gzip {}' it stays a single word, whatever it contains. The"
                + " job is rejected if the line would be parsed as code in another language. An"
                + " unquoted $MOSEY_ENTRY is split into words by the shell. To run each line as a"
                + " command, use sh -c {}.",
            "With --in or --out, the job runs in a private directory that contains only the --in"
                + " files, so no shared directory is needed. Relative paths are kept, absolute"
                + " paths are reduced to their last component, and directories are copied"
                + " recursively. When the job finishes, the --out files are copied to the directory"
                + " that you submitted from. If that directory does not exist on the home node, the"
                + " job fails; fetch the files with 'mosq logs ID --to DIR'. A job that migrates"
                + " with --move checkpoint or restart gets a fresh copy of its input, so it must"
                + " keep intermediate results in its checkpoint.",
            "A task that exceeds --time-limit or --idle-limit receives SIGTERM, then SIGKILL after"
                + " --grace. It counts as failed, and an exit status of 0 is reported as 143.",
            "On a terminal, --wait shows a progress bar and the estimated remaining time. --follow"
                + " prints the job ID to stderr.",
            "A --notify target is called at least once, with retries on failure. A command receives"
                + " MOSEY_ID, MOSEY_JOB, MOSEY_STATE and MOSEY_EXIT.",
            slurmHelp)
        .operands(
            Operand.maybe("COMMAND", Values.COMMAND, "The program to run."),
            Operand.any("ARG", Values.FILE, "Arguments for the program, passed unchanged."))
        .takesCommandLine()
        .exits(
            "0:job accepted; with --wait or --follow, see 'mosq wait --help'",
            "1:job rejected",
            "2:usage error",
            "3:no node is reachable")
        .examples(
            "mosq submit -c 4 -m 8G -t 2h -- make -j4",
            "mosq submit -J sim -a 1-100 -- sh -c './sim --seed $MOSEY_TASK'",
            "mosq submit --after last -- ./report",
            "mosq submit --script job.sh          # reads #SBATCH lines, like sbatch",
            "find . -name '*.wav' -print0 | mosq submit -0 --each-line - -- flac {}",
            "mosq submit --need gpu=2 --where ssd -- ./train",
            "mosq submit --in model.dat --out 'result*.csv' -- /opt/sim/run model.dat",
            "mosq submit --notify 'mail -s \"$MOSEY_ID $MOSEY_STATE\" ann' -- ./report",
            "mosq submit --jar work.jar --class org.example.Work -- 1000",
            "mosq submit --wait --timeout 10m -- ./test && echo passed")
        .does(SubmitCommand::run);
  }

  private static Command<CommandContext> withSlurmHints(Command<CommandContext> submit) {
    return submit
        .hint(
            "--gres, --gpus, -G, --gpus-per-node, --gpus-per-task",
            "use --need gpu=N, and --gpu-type TYPE for one model")
        .hint(
            "-d, --dependency", "use --after ID, --after-any ID, --after-not-ok ID or --singleton")
        .hint(
            "-n, --ntasks, --ntasks-per-node",
            "use --cores N for one parallel program, or --array 1-N for N separate tasks")
        .hint("--cpus-per-task, --cpus, --cpu, --ncpus, --threads", "use --cores N")
        .hint("--resource, --resources", "use --need NAME=N")
        .hint(
            "-o, --output",
            "use --stdout FILE for the job's output; -o sets the format of mosq's own output")
        .hint("-e, --error", "use --stderr FILE")
        .hint("-w, --nodelist", "use --on NODE")
        .hint("-x, --exclude", "use --not NODE")
        .hint("-C, --constraint, --partition", "use --where LABEL")
        .hint("--mem-per-cpu", "use --memory SIZE, which is the total per task")
        .hint("--wrap", "put the command last: mosq submit -- sh -c 'COMMAND'");
  }
}
