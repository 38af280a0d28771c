package dev.mosey.tools.slurm.step;

import static dev.mosey.tools.slurm.option.SlurmOption.flag;
import static dev.mosey.tools.slurm.option.SlurmOption.ignored;
import static dev.mosey.tools.slurm.option.SlurmOption.optional;
import static dev.mosey.tools.slurm.option.SlurmOption.rejected;
import static dev.mosey.tools.slurm.option.SlurmOption.satisfied;
import static dev.mosey.tools.slurm.option.SlurmOption.value;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.caller.Caller;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.run.AttachedRun;
import dev.mosey.tools.slurm.option.AllocationOptions;
import dev.mosey.tools.slurm.option.OptionTable;
import dev.mosey.tools.slurm.option.OptionValues;
import dev.mosey.tools.slurm.option.SlurmCommand;
import dev.mosey.tools.slurm.option.SlurmOption;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicBoolean;

/** Implements {@code salloc}, which runs a shell or command as a job that can start steps. */
public final class Salloc {
  private static final List<SlurmOption> OWN_OPTIONS =
      List.of(
          value("-D, --chdir", "DIR", "Run in DIR."),
          optional(
              "-I, --immediate",
              "SECONDS",
              "Fail unless resources are free within SECONDS (default: 1)."),
          flag("--bell", "Ring the terminal's bell when the job starts.").overriding("no-bell"),
          flag("-Q, --quiet", "Print only errors and warnings."),
          satisfied("--no-bell").overriding("bell"),
          satisfied("--wait-all-nodes="),
          ignored("--get-user-env[=]"),
          ignored("-K, --kill-command[=]"),
          ignored("-v, --verbose"),
          ignored("--x11[=]"),
          rejected("--no-shell", "a step must be started from within its job"));

  static final OptionTable OPTIONS =
      OptionTable.of("salloc", AllocationOptions.ALL, OWN_OPTIONS)
          .stoppingAtOperand()
          .withVariables(
              """
              SALLOC_ACCOUNT=account SALLOC_ACCTG_FREQ=acctg-freq SALLOC_BELL=bell
              SALLOC_BURST_BUFFER=bb SLURM_CLUSTERS=clusters SALLOC_CLUSTERS=clusters
              SALLOC_CONSTRAINT=constraint SALLOC_CONTAINER=container SALLOC_CORE_SPEC=core-spec
              SALLOC_CPUS_PER_GPU=cpus-per-gpu SALLOC_DEBUG=verbose SALLOC_DELAY_BOOT=delay-boot
              SALLOC_EXCLUSIVE=exclusive SALLOC_GPU_BIND=gpu-bind SALLOC_GPU_FREQ=gpu-freq
              SALLOC_GPUS=gpus SALLOC_GPUS_PER_NODE=gpus-per-node SALLOC_GRES=gres
              SALLOC_GPUS_PER_TASK=gpus-per-task SALLOC_GRES_FLAGS=gres-flags SLURM_HINT=hint
              SALLOC_HINT=hint SALLOC_IMMEDIATE=immediate SALLOC_KILL_CMD=kill-command
              SALLOC_MEM_BIND=mem-bind SALLOC_MEM_PER_CPU=mem-per-cpu SALLOC_MEM_PER_NODE=mem
              SALLOC_MEM_PER_GPU=mem-per-gpu SALLOC_NETWORK=network SALLOC_NO_BELL=no-bell
              SALLOC_NO_KILL=no-kill SALLOC_OVERCOMMIT=overcommit SALLOC_PARTITION=partition
              SALLOC_POWER=power SALLOC_PROFILE=profile SALLOC_QOS=qos SALLOC_REQ_SWITCH=switches
              SALLOC_WAIT4SWITCH=switches SALLOC_RESERVATION=reservation SALLOC_SIGNAL=signal
              SALLOC_SPREAD_JOB=spread-job SALLOC_THREAD_SPEC=thread-spec SALLOC_TIMELIMIT=time
              SALLOC_THREADS_PER_CORE=threads-per-core SALLOC_USE_MIN_NODES=use-min-nodes
              SALLOC_WAIT_ALL_NODES=wait-all-nodes SALLOC_WCKEY=wckey
              """);

  private Salloc() {}

  public static Command<CommandContext> command() {
    return SlurmCommand.of(
            OPTIONS,
            "Run a shell or command in a new allocation (Slurm-compatible)",
            Salloc::run,
            "salloc queues a job, runs COMMAND in it, and releases the resources when COMMAND"
                + " exits. Each srun that COMMAND starts is a step of that job. Unlike in Slurm's"
                + " default configuration, COMMAND runs on the first allocated node.")
        .operands(
            Operand.any(
                "COMMAND",
                Values.COMMAND,
                "The program to run and its arguments (default: $SHELL)."))
        .exits(
            "0-255:the command's exit status", "2:usage error", "125:Mosey could not run the job")
        .examples("salloc -c 4 --mem 8G -t 2:00:00", "salloc -n 4 mpirun ./program");
  }

  private static int run(CommandContext context, OptionValues options) {
    Caller caller = context.caller();
    SrunOptions.notices(options.without("gpu-bind"), caller.environment())
        .forEach(context::printNote);
    boolean runsShell = options.operands().isEmpty();
    List<String> command =
        runsShell
            ? List.of(Objects.requireNonNullElse(caller.variable("SHELL"), "/bin/sh"))
            : options.operands();
    // By this name, PyTorch Lightning knows that it has to start its ranks itself.
    OptionValues values = ForegroundJob.withDefaultName(options, "interactive");
    ForegroundJob job =
        new ForegroundJob(
            context,
            values,
            ForegroundJob.request(
                context, values, command, caller.environment(), AttachedRun.Connection.TERMINAL));
    AtomicBoolean wasGranted = new AtomicBoolean();
    int status =
        job.await(
            caller,
            () -> {
              wasGranted.set(true);
              if (values.has("bell") && caller.terminal().err()) {
                caller.err().print('\007');
              }
              job.report("Granted job allocation %s");
            });
    if (wasGranted.get()) {
      job.report("Relinquishing job allocation %s");
    }
    return status;
  }
}
