package dev.mosey.tools.slurm.step;

import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Operand;
import dev.mosey.protocol.option.Values;
import dev.mosey.tools.caller.Caller;
import dev.mosey.tools.caller.FileArgument;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.run.AttachedRun.Connection;
import dev.mosey.tools.slurm.option.Distribution;
import dev.mosey.tools.slurm.option.NodeSpread;
import dev.mosey.tools.slurm.option.OptionValues;
import dev.mosey.tools.slurm.option.SlurmCommand;
import dev.mosey.tools.slurm.option.SlurmOption;
import dev.mosey.tools.submit.WorkingDirectory;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Implements {@code srun} outside a job, by submitting a job that runs {@code srun} again. Inside a
 * job, the launcher starts {@code mosd-step} instead of this command.
 */
public final class Srun {
  private Srun() {}

  public static Command<CommandContext> command() {
    return SlurmCommand.of(
            SrunOptions.JOB,
            "Run parallel tasks as a job step (Slurm-compatible)",
            Srun::run,
            "Inside a job, srun waits until the job's other steps leave enough cores, memory and"
                + " GPUs, and then runs the tasks on the job's nodes. Options that only affect"
                + " scheduling, such as --dependency, are ignored there with a notice. Outside a"
                + " job, srun first queues a job of the requested size.",
            "srun passes on stdin, stdout, stderr and signals. The tasks of an MPICH or Open MPI"
                + " program form one MPI world. See docs/users/job-steps.md.")
        .operands(Operand.any("COMMAND", Values.COMMAND, "The program to run and its arguments."))
        .exits(
            "0-255:the highest exit status of the tasks; 128+N for signal N",
            "1:the step cannot be created",
            "2:usage error",
            "125:Mosey could not run the job",
            "126:the program cannot be executed",
            "127:the program was not found")
        .examples(
            "srun hostname",
            "srun -c 4 --mem 8G ./simulate",
            "srun -n 4 -l ./mpi-program",
            "srun --pty bash");
  }

  private static int run(CommandContext context, OptionValues options) {
    if ("list".equals(options.text("mpi"))) {
      context.out().print(SrunOptions.MPI_TYPES);
      return 0;
    }
    Caller caller = context.caller();
    if (options.isFromEnvironment("jobid")) {
      context.printNote(
          "submitting a new job: this process is not part of " + options.describe("jobid"));
    }
    Map<String, String> environment = stepEnvironment(caller);
    if (MultiProgram.isUsedIn(options)) {
      StepFiles.add(
          environment,
          MultiProgram.KEY,
          new FileArgument(caller, options.operands().getFirst()).readBytes(StepFiles.BYTES_MAX));
    }
    MultiProgram programs = new MultiProgram(options, environment);
    OptionValues resolved =
        Distribution.resolve(
            options, caller.environment(), (_, file) -> new FileArgument(caller, file).readLines());
    if (options.has("jobid") && !options.isFromEnvironment("jobid")) {
      return RemoteStep.run(context, resolved, environment);
    }
    return runNewJob(context, programs.withTaskCount(resolved), programs, environment);
  }

  private static int runNewJob(
      CommandContext context,
      OptionValues options,
      MultiProgram programs,
      Map<String, String> environment) {
    Caller caller = context.caller();
    int tasks = new NodeSpread(options).tasks();
    TaskSettings.validate(options, tasks);
    programs.addTo(new StepPlan(), tasks);
    StepResources.requireFirstNode(options);
    SrunOptions.notices(options, caller.environment()).forEach(context::printNote);
    OptionValues values = ForegroundJob.withDefaultName(options, options.operands().getFirst());
    try (LocalFiles files = new LocalFiles(caller, values, tasks)) {
      files.check();
      JsonValue.Members request =
          ForegroundJob.request(
              context,
              values,
              stepCommand(files.forHost(values)),
              environment,
              files.isEmpty() ? connection(caller, values, tasks) : Connection.RELAY);
      if (values.has("test-only")) {
        JsonValue result =
            WorkingDirectory.submit(
                    request,
                    () ->
                        context
                            .client()
                            .submit(Request.json("POST", "/jobs?dry_run=true", request)))
                .json();
        context.printWarning(result);
        context.printNoteIfAny(result.text("note"));
        context.printNote(result.text("message", result.text("node", "-")));
        return 0;
      }
      ForegroundJob job = new ForegroundJob(context, values, request);
      return job.await(
          files.isEmpty() ? caller : open(files, job, caller, values),
          () -> {
            if (values.has("verbose")) {
              job.reportAllocation();
            }
          });
    }
  }

  private static Caller open(
      LocalFiles files, ForegroundJob job, Caller caller, OptionValues values) {
    try {
      return files.open(
          Map.of(
              "SLURM_JOB_ID",
              job.number(),
              "SLURM_JOB_NAME",
              values.text("job-name"),
              "USER",
              caller.environment().getOrDefault("USER", "")));
    } catch (Failure failure) {
      job.cancel();
      throw failure;
    }
  }

  /** A single task gets the terminal even without --pty, unless make may be running several. */
  private static Connection connection(Caller caller, OptionValues values, int tasks) {
    boolean isInteractive =
        tasks == 1 && !values.has("label") && caller.variable("MAKELEVEL") == null;
    return values.has("pty") || isInteractive ? Connection.TERMINAL : Connection.PIPES;
  }

  /** The host puts its own srun on the PATH. The step takes its size from the job's variables. */
  private static List<String> stepCommand(OptionValues values) {
    List<String> command = new ArrayList<>(List.of("srun"));
    for (SlurmOption option : SrunOptions.TASK_OPTIONS) {
      if (values.has(option.key())) {
        command.add(
            option.name() + (option.syntax().isFlag() ? "" : "=" + values.text(option.key())));
      }
    }
    if ("none".equals(values.text("gpu-bind"))) {
      command.add("--gpu-bind=none");
    }
    command.add("--");
    command.addAll(values.operands());
    return command;
  }

  /** Removes the input variables, which would otherwise be applied or reported twice. */
  private static Map<String, String> stepEnvironment(Caller caller) {
    Map<String, String> environment = new HashMap<>(caller.environment());
    SrunOptions.STEP.options().forEach(option -> option.variables().forEach(environment::remove));
    SrunOptions.IGNORED_VARIABLES.forEach(environment::remove);
    environment.remove(Distribution.HOST_FILE_VARIABLE);
    return environment;
  }
}
