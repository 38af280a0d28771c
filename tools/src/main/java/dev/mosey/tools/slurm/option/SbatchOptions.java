package dev.mosey.tools.slurm.option;

import static dev.mosey.tools.slurm.option.SlurmOption.flag;
import static dev.mosey.tools.slurm.option.SlurmOption.ignored;
import static dev.mosey.tools.slurm.option.SlurmOption.optional;
import static dev.mosey.tools.slurm.option.SlurmOption.satisfied;
import static dev.mosey.tools.slurm.option.SlurmOption.value;

import dev.mosey.protocol.option.Failure;
import java.util.List;

/**
 * The option table of sbatch, and the options of one submission. The command line overrides the
 * environment, which overrides the script's {@code #SBATCH} directives.
 */
public final class SbatchOptions {
  private static final List<SlurmOption> BATCH_OPTIONS =
      List.of(
          value(
              "-a, --array",
              "INDICES",
              "Submit an array, e.g. 1,5,7-9 or 0-9:2. Append %N to run at most N tasks at once."),
          value("--batch", "LABELS", "Require these labels in addition to --constraint."),
          flag("--no-requeue", "Fail the job if its node is lost.").overriding("requeue"),
          flag("--requeue", "Requeue the job if its node is lost (default).")
              .overriding("no-requeue"),
          value(
              "--kill-on-invalid-dep",
              "yes|no",
              "Cancel the job if a dependency fails. Mosey always does, and ignores 'no' with a"
                  + " notice."),
          value("--wrap", "COMMAND", "Run COMMAND with /bin/sh instead of a script."),
          flag(
              "--ignore-pbs",
              "Accept #PBS and #BSUB lines, which Mosey does not read, as comments."),
          value(
              "-D, --chdir, --workdir",
              "DIR",
              "Run in DIR (default: the current directory). --input, --output and --error are"
                  + " relative to DIR."),
          value(
              "--export",
              "LIST",
              "Pass these environment variables: ALL, NONE, NAME or NAME=VALUE (default: ALL)."
                  + " PATH, HOME, USER, LOGNAME, SHELL, LANG, SLURM_* and the module command are"
                  + " always passed."),
          value(
              "--export-file",
              "FILE",
              "Pass the NUL-separated NAME=VALUE entries of FILE instead of your environment."),
          optional(
              "--propagate",
              "LIST",
              "Pass only these resource limits: ALL (default), NONE, AS, CORE, CPU, DATA, FSIZE,"
                  + " NOFILE or STACK."),
          value("-i, --input", "FILE", "Use FILE as stdin. The file is copied at submission."),
          value(
              "-o, --output",
              "FILE",
              "Write stdout to FILE on the job's home node, expanding %A, %a, %j, %N, %u and %x"
                  + " (default: slurm-%j.out, or slurm-%A_%a.out for an array)."),
          value("-e, --error", "FILE", "Write stderr to FILE (default: the stdout file)."),
          value("--open-mode", "MODE", "Open the output files with append or truncate."),
          flag("-W, --wait", "Wait until the job finishes, and exit with its status."),
          flag("--test-only", "Check the job and show where it would run, without submitting it."),
          flag("--parsable", "Print only the job ID."),
          flag("-Q, --quiet", "Do not print the job ID."),
          flag("-v, --verbose", "List the options in effect."),
          satisfied("--wait-all-nodes="),
          ignored("--get-user-env[=]"));

  private static final String VARIABLES =
      """
      SBATCH_ACCOUNT=account SBATCH_ACCTG_FREQ=acctg-freq SBATCH_ARRAY_INX=array SBATCH_BATCH=batch
      SBATCH_BURST_BUFFER=bb SLURM_CLUSTERS=clusters SBATCH_CLUSTERS=clusters
      SBATCH_CONSTRAINT=constraint SBATCH_CONTAINER=container SBATCH_CONTAINER_ID=container-id
      SBATCH_CORE_SPEC=core-spec SBATCH_CPUS_PER_GPU=cpus-per-gpu SBATCH_DEBUG=verbose
      SBATCH_DELAY_BOOT=delay-boot SBATCH_DISTRIBUTION=distribution SBATCH_ERROR=error
      SBATCH_EXCLUSIVE=exclusive SBATCH_EXPORT=export SBATCH_GET_USER_ENV=get-user-env
      SBATCH_GPU_BIND=gpu-bind SBATCH_GPU_FREQ=gpu-freq SBATCH_GPUS=gpus
      SBATCH_GPUS_PER_NODE=gpus-per-node SBATCH_GPUS_PER_SOCKET=gpus-per-socket
      SBATCH_GPUS_PER_TASK=gpus-per-task SBATCH_GRES=gres SBATCH_GRES_FLAGS=gres-flags
      SLURM_HINT=hint SBATCH_HINT=hint SBATCH_IGNORE_PBS=ignore-pbs SBATCH_INPUT=input
      SBATCH_JOB_NAME=job-name SBATCH_MEM_BIND=mem-bind SBATCH_MEM_PER_CPU=mem-per-cpu
      SBATCH_MEM_PER_GPU=mem-per-gpu SBATCH_MEM_PER_NODE=mem SBATCH_NETWORK=network
      SBATCH_NO_KILL=no-kill SBATCH_NO_REQUEUE=no-requeue SBATCH_OPEN_MODE=open-mode
      SBATCH_OUTPUT=output SBATCH_OVERCOMMIT=overcommit SBATCH_PARTITION=partition
      SBATCH_POWER=power SBATCH_PROFILE=profile SBATCH_QOS=qos SBATCH_REQ_SWITCH=switches
      SBATCH_REQUEUE=requeue SBATCH_RESERVATION=reservation SBATCH_SIGNAL=signal
      SBATCH_SPREAD_JOB=spread-job SBATCH_THREAD_SPEC=thread-spec
      SBATCH_THREADS_PER_CORE=threads-per-core SBATCH_TIMELIMIT=time SBATCH_TRES_BIND=tres-bind
      SBATCH_TRES_PER_TASK=tres-per-task SBATCH_USE_MIN_NODES=use-min-nodes SBATCH_WAIT=wait
      SBATCH_WAIT_ALL_NODES=wait-all-nodes SBATCH_WAIT4SWITCH=switches SBATCH_WCKEY=wckey
      """;

  public static final OptionTable TABLE =
      OptionTable.of("sbatch", AllocationOptions.ALL, BATCH_OPTIONS)
          .withVariables(VARIABLES)
          .stoppingAtOperand();

  private final String defaultName;
  private OptionValues values;

  /**
   * Starts with the options of the command line and the environment.
   *
   * @param defaultName the default job name, or null to apply none of sbatch's defaults
   */
  public SbatchOptions(OptionValues values, String defaultName) {
    this.values = values;
    this.defaultName = defaultName;
  }

  /** Adds the script's options and sbatch's defaults, which override nothing that is set. */
  public void addDirectives(OptionValues directives) {
    values =
        values
            .withDefaults(directives)
            .withoutEmpty(List.of("job-name", "array", "chdir", "input", "output", "error"));
    if (defaultName != null) {
      String defaultOutput = values.has("array") ? "slurm-%A_%a.out" : "slurm-%j.out";
      values = values.withDefaults(TABLE.parse(List.of("-J", defaultName, "-o", defaultOutput)));
    }
  }

  /** Returns the error for a job with several components. */
  public static Failure heterogeneousJobFailure() {
    return Failure.usage(
        "heterogeneous jobs are not supported", "submit each component as a job of its own");
  }

  public OptionValues values() {
    return values;
  }
}
