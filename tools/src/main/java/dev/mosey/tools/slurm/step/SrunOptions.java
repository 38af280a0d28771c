package dev.mosey.tools.slurm.step;

import static dev.mosey.tools.slurm.option.SlurmOption.flag;
import static dev.mosey.tools.slurm.option.SlurmOption.ignored;
import static dev.mosey.tools.slurm.option.SlurmOption.optional;
import static dev.mosey.tools.slurm.option.SlurmOption.rejected;
import static dev.mosey.tools.slurm.option.SlurmOption.satisfied;
import static dev.mosey.tools.slurm.option.SlurmOption.value;

import dev.mosey.tools.slurm.option.AllocationOptions;
import dev.mosey.tools.slurm.option.OptionTable;
import dev.mosey.tools.slurm.option.OptionValues;
import dev.mosey.tools.slurm.option.SlurmOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** The option table of {@code srun}. */
final class SrunOptions {
  private static final String USE_WRAPPER = "call the program from the script that srun starts";

  /** The options that control the tasks. Outside a job, srun passes them on to the job's step. */
  static final List<SlurmOption> TASK_OPTIONS =
      List.of(
          value(
                  "-i, --input",
                  "MODE",
                  "Give stdin to all tasks (all, the default), to none, or to the task with this"
                      + " number; or read the file MODE.")
              .env("SLURM_STDINMODE"),
          value(
                  "-o, --output",
                  "MODE",
                  "Write stdout to the file MODE, expanding %A, %a, %J, %j, %N, %n, %s, %t, %u and"
                      + " %x; or show the output of all, none or one task.")
              .env("SLURM_STDOUTMODE"),
          value("-e, --error", "MODE", "Redirect stderr likewise (default: as --output).")
              .env("SLURM_STDERRMODE"),
          value("--open-mode", "MODE", "Open the output files with append or truncate.")
              .env("SLURM_OPEN_MODE"),
          flag("-l, --label", "Prefix each line of output with its task number.")
              .env("SLURM_LABELIO"),
          flag("-u, --unbuffered", "Pass on the tasks' output without waiting for complete lines.")
              .env("SLURM_UNBUFFEREDIO"),
          flag("--pty", "Connect the first task to your terminal, and the others to /dev/null."),
          value(
                  "--export",
                  "LIST",
                  "Pass these variables besides the job's own: ALL, NONE, NAME or NAME=VALUE"
                      + " (default: ALL).")
              .env("SLURM_EXPORT_ENV", "SRUN_EXPORT_ENV"),
          flag("-E, --preserve-env", "Keep the job's SLURM_NTASKS."),
          optional("-K, --kill-on-bad-exit", "0|1", "Kill the other tasks when one fails.")
              .env("SLURM_KILL_BAD_EXIT"),
          value(
                  "-W, --wait",
                  "SECONDS",
                  "Kill the other tasks this long after the first has exited.")
              .env("SLURM_WAIT"),
          value(
                  "--mpi",
                  "TYPE",
                  "Use none to start independent tasks, or list to print the types. By default, and"
                      + " with any other type, both MPICH and Open MPI work.")
              .env("SLURM_MPI_TYPE"),
          flag(
              "--multi-prog",
              "Read each task's program from the file COMMAND, whose lines are RANKS PROGRAM"
                  + " [ARG]..."),
          flag("-Q, --quiet", "Print only errors and warnings."),
          flag("-v, --verbose", "Print the job's ID and each node's tasks.").env("SLURM_DEBUG"));

  private static final List<SlurmOption> OTHER_OPTIONS =
      List.of(
          value("-D, --chdir", "DIR", "Run in DIR.").env("SLURM_REMOTE_CWD", "SLURM_WORKING_DIR"),
          optional(
                  "--exclusive", "user|mcs", "Request a whole node. Inside a job, same as --exact.")
              .overriding("oversubscribe"),
          flag("--exact", "Reserve one core per task, or -c, instead of the job's cores per task.")
              .env("SLURM_EXACT"),
          flag("--whole", "Reserve all of the job's cores for the step."),
          flag(
              "--external-launcher",
              "Start a launcher such as mpirun's with all of the job's resources, and reserve"
                  + " none."),
          flag("--overlap", "Start the step without reserving resources.").env("SLURM_OVERLAP"),
          optional(
                  "-I, --immediate",
                  "SECONDS",
                  "Fail unless resources are free within SECONDS (default: 1).")
              .env("SLURM_IMMEDIATE"),
          value("--jobid", "ID", "Run the step in this running job."),
          value("-r, --relative", "N", "Skip the job's first N nodes."),
          value(
                  "--cpu-bind, --cpu_bind",
                  "TYPE",
                  "Do not bind tasks to cores (none). Other types are ignored with a notice.")
              .env("SLURM_CPU_BIND"),
          value(
              "--gpu-bind",
              "TYPE",
              "Show all of the step's GPUs to each task (none). Other types are ignored with a"
                  + " notice."),
          flag("--test-only", "Check the options without running anything."),
          satisfied("-X, --disable-status").env("SLURM_DISABLE_STATUS"),
          satisfied("--quit-on-interrupt"),
          satisfied("-T, --threads=").env("SLURM_THREADS"),
          ignored("--accel-bind="),
          ignored("--bcast[=]").env("SLURM_BCAST"),
          ignored("--bcast-exclude=").env("SLURM_BCAST_EXCLUDE"),
          ignored("--compress[=]").env("SLURM_COMPRESS"),
          ignored("--interactive"),
          ignored("--msg-timeout="),
          ignored("--propagate[=]"),
          ignored("--resv-ports[=]").env("SLURM_RESV_PORTS"),
          ignored("--send-libs[=]").env("SLURM_SEND_LIBS"),
          ignored("--slurmd-debug=").env("SLURMD_DEBUG"),
          ignored("--x11[=]"),
          rejected("--epilog=", "run the program after srun").env("SLURM_EPILOG"),
          rejected("--prolog=", "run the program before srun").env("SLURM_PROLOG"),
          rejected("--task-epilog=", USE_WRAPPER).env("SLURM_TASK_EPILOG"),
          rejected("--task-prolog=", USE_WRAPPER).env("SLURM_TASK_PROLOG"),
          rejected("--het-group=", "Mosey has no heterogeneous jobs"),
          rejected("-Z, --no-allocate", "use mosrun to bypass the queue"));

  /** The table inside a job, where most variables describe the job instead of setting options. */
  static final OptionTable STEP =
      OptionTable.of("srun", AllocationOptions.ALL, TASK_OPTIONS, OTHER_OPTIONS)
          .stoppingAtOperand()
          .withVariables(
              """
              SLURM_NPROCS=ntasks SLURM_NTASKS=ntasks SRUN_CPUS_PER_TASK=cpus-per-task
              SLURM_GPUS_PER_TASK=gpus-per-task SLURM_STEP_GRES=gres SLURM_EXCLUSIVE=exclusive
              SLURM_OVERCOMMIT=overcommit SLURM_TIMELIMIT=time SRUN_CONTAINER=container
              SLURM_CPU_FREQ_REQ=cpu-freq SLURM_DISTRIBUTION=distribution SLURM_HINT=hint
              SLURM_GPU_BIND=gpu-bind SLURM_GPU_FREQ=gpu-freq SLURM_MEM_BIND=mem-bind
              """);

  /** The table outside a job. */
  static final OptionTable JOB =
      STEP.withVariables(
          """
          SLURM_ACCOUNT=account SLURM_ACCTG_FREQ=acctg-freq SLURM_BURST_BUFFER=bb
          SLURM_CLUSTERS=clusters SLURM_CONSTRAINT=constraint SLURM_CORE_SPEC=core-spec
          SLURM_CPUS_PER_GPU=cpus-per-gpu SLURM_DELAY_BOOT=delay-boot SLURM_DEPENDENCY=dependency
          SLURM_GPUS=gpus SLURM_GPUS_PER_NODE=gpus-per-node SLURM_GRES=gres
          SLURM_GRES_FLAGS=gres-flags SLURM_JOB_ID=jobid SLURM_JOB_NAME=job-name
          SLURM_NNODES=nodes SLURM_JOB_NUM_NODES=nodes SLURM_MEM_PER_CPU=mem-per-cpu
          SLURM_MEM_PER_GPU=mem-per-gpu SLURM_MEM_PER_NODE=mem SLURM_NETWORK=network
          SLURM_NO_KILL=no-kill SLURM_NTASKS_PER_CORE=ntasks-per-core
          SLURM_NTASKS_PER_GPU=ntasks-per-gpu SLURM_NTASKS_PER_NODE=ntasks-per-node
          SLURM_NTASKS_PER_SOCKET=ntasks-per-socket SLURM_PARTITION=partition SLURM_POWER=power
          SLURM_PROFILE=profile SLURM_QOS=qos SLURM_REQ_SWITCH=switches
          SLURM_WAIT4SWITCH=switches SLURM_RESERVATION=reservation SLURM_SIGNAL=signal
          SLURM_SPREAD_JOB=spread-job SLURM_THREAD_SPEC=thread-spec
          SLURM_THREADS_PER_CORE=threads-per-core SLURM_USE_MIN_NODES=use-min-nodes
          SLURM_WCKEY=wckey
          """);

  /** Input variables that would matter, but correspond to no option. */
  static final List<String> IGNORED_VARIABLES =
      List.of("SLURM_EXIT_ERROR", "SLURM_EXIT_IMMEDIATE", "SLURM_UMASK");

  static final String MPI_TYPES = "none\npmi2\npmix\n";

  private SrunOptions() {}

  /** Returns the notices that depend on more than the presence of an option. */
  static List<String> notices(OptionValues values, Map<String, String> environment) {
    List<String> notices = new ArrayList<>();
    if (!values.list("cpu-bind").stream().allMatch(type -> type.matches("no(ne)?|q(uiet)?"))) {
      notices.add("ignoring " + values.describe("cpu-bind") + ": tasks are not bound to cores");
    }
    if (!values.text("gpu-bind", "none").equals("none")) {
      notices.add("ignoring " + values.describe("gpu-bind") + ": use --gpus-per-task");
    }
    IGNORED_VARIABLES.stream()
        .filter(environment::containsKey)
        .forEach(name -> notices.add("ignoring " + name + ", which has no effect in Mosey"));
    return notices;
  }

  /** Returns the limit of {@code --immediate} in seconds, or 0 to wait indefinitely. */
  static int queueSeconds(OptionValues values) {
    return "".equals(values.text("immediate")) ? 1 : seconds(values, "immediate");
  }

  static int seconds(OptionValues values, String key) {
    return "0".equals(values.text(key)) ? 0 : values.count(key, 0);
  }

  /**
   * Rejects a step in another job, which {@code mosd-step} cannot enter.
   *
   * @param enclosingJob the number of the job in which srun runs
   */
  static void checkJobId(OptionValues values, String enclosingJob) {
    if (values.has("jobid") && !values.text("jobid").equals(enclosingJob)) {
      throw values.unsupported(
          "jobid",
          "srun runs inside another job",
          "run it from a login shell, or use 'mosq exec "
              + values.text("jobid")
              + " -- srun COMMAND'");
    }
  }
}
