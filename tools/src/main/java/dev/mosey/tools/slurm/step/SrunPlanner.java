package dev.mosey.tools.slurm.step;

import dev.mosey.protocol.attach.StepPlanner;
import dev.mosey.protocol.job.ByteText;
import dev.mosey.protocol.job.NodeLayout;
import dev.mosey.protocol.option.Command;
import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.option.Help;
import dev.mosey.tools.output.Table;
import dev.mosey.tools.slurm.option.Distribution;
import dev.mosey.tools.slurm.option.JobVariables;
import dev.mosey.tools.slurm.option.OptionValues;
import dev.mosey.tools.slurm.option.SlurmCommand;
import dev.mosey.tools.slurm.option.SlurmTimes;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Parses the arguments of an {@code srun} inside a job, and replies with a {@link StepPlan}. A
 * request consists of NUL-terminated strings: the format's version, the number of arguments, the
 * arguments, and environment variables.
 */
public final class SrunPlanner implements StepPlanner {
  /** Must change with any new field of the plan, because a job can outlive an upgrade. */
  private static final String VERSION = "step-2";

  private static final int HELP_COLUMNS = 80;
  private static final int NAME_LENGTH_MAX = 255;

  /** The options that matter only while a job is scheduled. */
  private static final List<String> JOB_ONLY_OPTIONS =
      List.of(
          "account",
          "begin",
          "clusters",
          "comment",
          "constraint",
          "licenses",
          "mail-type",
          "mail-user",
          "nice",
          "partition",
          "qos",
          "reservation",
          "signal",
          "wckey",
          "dependency",
          "hold",
          "deadline",
          "uid",
          "gid");

  /** Answers one request on stdin, for a step whose daemon is unreachable or incompatible. */
  public static void main(String[] arguments) throws IOException {
    System.out.write(new SrunPlanner().plan(System.in.readAllBytes()));
    System.out.flush();
  }

  @Override
  public byte[] plan(byte[] request) {
    List<String> strings = List.of(ByteText.of(request).split("\0", -1));
    if (!strings.getFirst().equals(VERSION)) {
      return new StepPlan().flag("incompatible", true).toBytes();
    }
    int argumentsEnd = 2 + Integer.parseInt(strings.get(1));
    Map<String, String> environment = new HashMap<>();
    for (String variable : strings.subList(argumentsEnd, strings.size())) {
      String[] parts = variable.split("=", 2);
      if (parts.length == 2) {
        environment.put(parts[0], parts[1]);
      }
    }
    JobVariables.removeSubmittedExport(environment);
    try {
      return planStep(strings.subList(2, argumentsEnd), environment).toBytes();
    } catch (StepFiles.MissingException missing) {
      return missing.reply().toBytes();
    } catch (Failure failure) {
      String hint = failure.hint() == null ? null : Table.printable("hint: " + failure.hint());
      return new StepPlan()
          .note(failure.getMessage())
          .put("message", hint)
          .put("exit", failure.exit())
          .toBytes();
    }
  }

  private static StepPlan planStep(List<String> arguments, Map<String, String> environment) {
    OptionValues options = SrunOptions.STEP.parse(arguments, environment);
    StepPlan plan = new StepPlan();
    String information = information(options);
    if (information != null) {
      return plan.put("print", information).put("exit", 0);
    }
    MultiProgram programs = new MultiProgram(options, environment);
    // An mpirun places its ranks itself.
    OptionValues values =
        options.operands().isEmpty() || StepResources.isLauncher(options)
            ? options.without(Distribution.KEY)
            : programs.withTaskCount(
                Distribution.resolve(
                    options, environment, (key, file) -> StepFiles.lines(environment, key, file)));
    SrunOptions.checkJobId(values, environment.get("SLURM_JOB_ID"));
    plan.note(values.notice()).note(Distribution.notice(values));
    SrunOptions.notices(values, environment).forEach(plan::note);
    List<String> jobOnly =
        JOB_ONLY_OPTIONS.stream().filter(values::has).map(values::describe).toList();
    if (!jobOnly.isEmpty()) {
      plan.note("ignoring options that apply only to a new job: " + String.join(" ", jobOnly));
    }
    if (environment.containsKey(NodeLayout.VARIABLE)) {
      MultiNodeStep step = new MultiNodeStep(values, environment);
      TaskSettings.addTo(plan, values, step.tasks(), placeholderValues(values, environment));
      programs.addTo(plan, step.tasks());
      step.addTo(plan);
    } else {
      StepResources resources = new StepResources(values, environment);
      TaskSettings.addTo(plan, values, resources.tasks(), placeholderValues(values, environment));
      programs.addTo(plan, resources.tasks());
      resources.addTo(plan);
    }
    return plan.put("command", arguments.size() - values.operands().size())
        .put("directory", values.text("chdir"))
        .set("SLURM_JOB_NAME", values.text("job-name"))
        .put("queue_seconds", SrunOptions.queueSeconds(values))
        .put(
            "limit_seconds",
            values.has("time")
                ? SlurmTimes.limitSeconds(values.source("time"), values.text("time"))
                : null)
        .put("exit", values.has("test-only") ? 0 : null);
  }

  private static Map<String, String> placeholderValues(
      OptionValues values, Map<String, String> environment) {
    Map<String, String> variables = new HashMap<>(environment);
    if (values.has("job-name")) {
      variables.put("SLURM_JOB_NAME", values.text("job-name"));
    }
    variables.replaceAll((_, text) -> text.substring(0, Math.min(text.length(), NAME_LENGTH_MAX)));
    return variables;
  }

  /** Returns the text to print instead of running a step, or null. */
  private static String information(OptionValues values) {
    if (values.has("version")) {
      return SlurmCommand.VERSION + "\n";
    }
    if (values.has("help")) {
      Command<?> command = Srun.command();
      return Help.of(command, command, HELP_COLUMNS);
    }
    return "list".equals(values.text("mpi")) ? SrunOptions.MPI_TYPES : null;
  }
}
