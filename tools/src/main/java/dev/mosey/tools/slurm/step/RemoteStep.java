package dev.mosey.tools.slurm.step;

import dev.mosey.tools.caller.Caller;
import dev.mosey.tools.client.Request;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.job.JobIds;
import dev.mosey.tools.json.JobKey;
import dev.mosey.tools.json.JsonValue;
import dev.mosey.tools.run.AttachedRun;
import dev.mosey.tools.run.AttachedRun.Connection;
import dev.mosey.tools.slurm.option.JobVariables;
import dev.mosey.tools.slurm.option.OptionValues;
import dev.mosey.tools.slurm.option.SlurmOption;
import dev.mosey.tools.submit.ExportedEnvironment;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/**
 * Implements {@code srun --jobid} outside a job, by running {@code srun} beside the job's script.
 */
final class RemoteStep {
  /** The variables whose values must remain the job's, besides Slurm's own. */
  private static final Pattern HOST_VARIABLE =
      Pattern.compile(
          "MOSEY_.*|.*_VISIBLE_DEVICES|CUDA_DEVICE_ORDER|GPU_DEVICE_ORDINAL"
              + "|HOSTNAME|TMPDIR|XDG_RUNTIME_DIR");

  private RemoteStep() {}

  /** Returns the step's exit status. */
  static int run(CommandContext context, OptionValues values, Map<String, String> environment) {
    Caller caller = context.caller();
    String id = JobIds.resolveOne(context, values.text("jobid"));
    if (!context.client().execute(Request.get("/jobs/" + id)).json().has(JobKey.SLURM)) {
      throw values.unsupported(
          "jobid",
          "only a job of sbatch, salloc or srun has steps",
          "use 'mosq exec " + id + " -- COMMAND'");
    }
    List<String> command =
        new ArrayList<>(
            List.of("srun", "--chdir=" + caller.resolveDirectory(values.text("chdir", "."))));
    OptionValues stepValues = values.without("jobid", "chdir");
    for (SlurmOption option : SrunOptions.STEP.options()) {
      String key = option.key();
      boolean isForNewJob = stepValues.isFromEnvironment(key) && option.variables().isEmpty();
      if (stepValues.has(key)
          && !isForNewJob
          && option.support() == SlurmOption.Support.IMPLEMENTED) {
        command.add(option.name() + (option.syntax().isFlag() ? "" : "=" + values.text(key)));
      }
    }
    command.add("--");
    command.addAll(values.operands());
    Map<String, String> variables =
        ExportedEnvironment.exportable(JobVariables.withoutEnclosingJob(environment));
    variables.keySet().removeIf(HOST_VARIABLE.asMatchPredicate());
    JsonValue.Members request =
        AttachedRun.requestBeside(
            caller, command, id, values.has("pty") ? Connection.TERMINAL : Connection.PIPES);
    return new AttachedRun(context, request.put("env", variables))
        .await(caller, () -> {}, () -> {});
  }
}
