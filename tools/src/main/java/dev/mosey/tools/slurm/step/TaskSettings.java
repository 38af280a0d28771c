package dev.mosey.tools.slurm.step;

import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.slurm.option.ExportList;
import dev.mosey.tools.slurm.option.OptionValues;
import java.util.List;
import java.util.Map;

/** Translates {@link SrunOptions#TASK_OPTIONS}, which do not depend on the job's resources. */
final class TaskSettings {
  static final int TASKS_MAX = 4096;

  /** With {@link SrunPlanner}'s limit on variables, this bounds the size of an expanded name. */
  private static final int PATTERN_LENGTH_MAX = 4096;

  private TaskSettings() {}

  /** Fails for the values that a step would reject, so that no job is submitted for them. */
  static void validate(OptionValues values, int tasks) {
    addTo(new StepPlan(), values, tasks, Map.of());
  }

  static void addTo(StepPlan plan, OptionValues values, int tasks, Map<String, String> variables) {
    if (values.operands().isEmpty()) {
      throw Failure.usage(
          "no command given", "put the command after the options, e.g. 'srun hostname'");
    }
    if (isHeterogeneous(values.operands())) {
      throw Failure.usage("heterogeneous steps (':') are not supported", "use --multi-prog");
    }
    if (tasks > TASKS_MAX) {
      throw Failure.usage(
          "a step can have at most " + TASKS_MAX + " tasks", "submit an array with 'sbatch -a'");
    }

    String mpi = values.text("mpi", "pmi2");
    if (!mpi.matches("none|pmi2|pmix(_v\\d)?|openmpi|cray_shasta")) {
      throw values.invalid("mpi", "expected none, pmi2, pmix or list");
    }
    String killMode = values.text("kill-on-bad-exit", "0");
    if (!killMode.matches("=?[01]?")) {
      throw values.invalid("kill-on-bad-exit", "expected 0 or 1");
    }
    plan.put("tasks", tasks)
        // The commands of an interactive shell are not ranks of one program.
        .flag("mpi", !mpi.equals("none") && !isShell(values))
        .flag("pmix", mpi.startsWith("pmix"))
        .flag("kill_on_failure", !killMode.endsWith("0"))
        .put("straggler_seconds", SrunOptions.seconds(values, "wait"))
        .flag("verbose", values.has("verbose"))
        .flag("quiet", values.has("quiet"));
    addStreams(plan, values, tasks, variables);
    ExportList exports = ExportList.parse(values.text("export", "ALL"));
    plan.flag("clear_environment", !exports.isAll());
    exports.names().forEach(name -> plan.put("keep", name + "="));
    exports.assignments().forEach(plan::set);
  }

  /** A colon is an ordinary argument, as in {@code cut -d :}, unless a task count follows. */
  private static boolean isHeterogeneous(List<String> command) {
    int colon = command.indexOf(":");
    return colon >= 0
        && String.join(" ", command.subList(colon + 1, command.size()))
            .matches("(?s)(-[nN] ?|--(ntasks|nodes)[ =])\\d+ .+");
  }

  private static boolean isShell(OptionValues values) {
    List<String> command = values.operands();
    return values.has("pty")
        && command.getFirst().matches("(.*/)?(ba|da|z|k|t?c|fi)?sh")
        && command.stream().skip(1).allMatch(argument -> argument.startsWith("-"));
  }

  private static void addStreams(
      StepPlan plan, OptionValues values, int tasks, Map<String, String> variables) {
    plan.flag("label", values.has("label"))
        .flag("unbuffered", values.has("unbuffered"))
        .flag("append", appends(values));
    for (String key : StreamMode.KEYS) {
      StreamMode mode = StreamMode.of(values, key);
      if (mode.text().length() > PATTERN_LENGTH_MAX) {
        throw Failure.usage("the file name of --" + key + " is too long", /* hint= */ null);
      }
      plan.put(key, mode.isFile(tasks) ? mode.pattern(variables) : null)
          .put(key + "_task", mode.task(tasks));
    }
  }

  static boolean appends(OptionValues values) {
    String mode = values.text("open-mode", "truncate");
    if (!mode.matches("a(ppend)?|t(runcate)?")) {
      throw values.invalid("open-mode", "expected append or truncate");
    }
    return mode.startsWith("a");
  }
}
