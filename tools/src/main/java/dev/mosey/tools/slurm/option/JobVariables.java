package dev.mosey.tools.slurm.option;

import dev.mosey.protocol.job.ArraySpec;
import dev.mosey.tools.caller.Caller;
import dev.mosey.tools.command.CommandContext;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;

/** Builds the {@code SLURM_...} variables that are known at submission. The host adds the rest. */
public final class JobVariables {
  /** The variables that describe a job or step, unlike a user's own, such as SLURM_TMPDIR. */
  private static final Pattern JOB_VARIABLE =
      Pattern.compile(
          "SLURMD_.*|MOSEY_STEP_.*|SLURM_(JOB|ARRAY_|STEP|NTASKS|TASK_PID|TASKS_"
              + "|CPUS_|GPU|MEM_PER_|SUBMIT_|SRUN_|PTY_|TOPOLOGY_).*"
              + "|SLURM_(ARBITRARY_NODELIST|NODEID|NODELIST|NNODES|NPROCS|PROCID|LOCALID|GTIDS"
              + "|RESTART_COUNT|OPEN_MODE|OVERCOMMIT|LABELIO|UNBUFFEREDIO|LAUNCH_NODE_IPADDR)");

  /** Options whose value is passed on unchanged, in the variable of the same name. */
  private static final List<String> COPIED_OPTIONS =
      List.of(
          "cpus-per-task",
          "cpus-per-gpu",
          "gpus",
          "gpus-per-node",
          "gpus-per-socket",
          "gpus-per-task",
          "ntasks-per-core",
          "ntasks-per-gpu",
          "ntasks-per-node",
          "ntasks-per-socket");

  private static final String EXPORT = "SLURM_EXPORT_ENV";
  private static final String SUBMITTED_EXPORT = "MOSEY_STEP_EXPORT";

  private JobVariables() {}

  static Map<String, String> ofExport(String list) {
    return Map.of(EXPORT, list, SUBMITTED_EXPORT, Integer.toString(list.hashCode()));
  }

  /**
   * Removes sbatch's own {@code --export}, which scripts can read, but which does not restrict
   * their steps.
   */
  public static void removeSubmittedExport(Map<String, String> environment) {
    if (environment
        .entrySet()
        .containsAll(ofExport(environment.getOrDefault(EXPORT, "")).entrySet())) {
      environment.remove(EXPORT);
    }
  }

  /**
   * Returns the environment without the variables that describe the job in which the caller runs.
   */
  public static Map<String, String> withoutEnclosingJob(Map<String, String> environment) {
    Map<String, String> remaining = new TreeMap<>(environment);
    removeSubmittedExport(remaining);
    remaining.keySet().removeIf(name -> JOB_VARIABLE.matcher(name).matches());
    if (environment.containsKey("SLURM_STEP_ID")) {
      remaining.keySet().removeIf(name -> name.startsWith("PMI_"));
    }
    if (remaining.remove("MOSEY_GPU") != null) {
      remaining.keySet().removeAll(List.of("CUDA_VISIBLE_DEVICES", "ROCR_VISIBLE_DEVICES"));
    }
    return remaining;
  }

  static Map<String, String> of(
      OptionValues values, Allocation allocation, CommandContext context) {
    Caller caller = context.caller();
    Map<String, String> variables = new TreeMap<>();
    put(variables, "mosey", "CLUSTER_NAME");
    put(variables, caller.directory(), "SUBMIT_DIR");
    put(variables, hostname(), "SUBMIT_HOST");
    put(variables, values.text("partition", Partitions.DEFAULT), "JOB_PARTITION");
    put(variables, values.text("job-name", "sbatch"), "JOB_NAME");
    put(variables, caller.variable("USER"), "JOB_USER");
    put(variables, ownId("uid"), "JOB_UID");
    put(variables, ownId("gid"), "JOB_GID");
    put(variables, 1, "JOB_NUM_NODES", "NNODES");
    // The command of salloc is not a task, and so has no rank.
    put(
        variables,
        context.arguments().tool().name().equals("salloc") ? null : 0,
        "PROCID",
        "LOCALID",
        "NODEID",
        "GTIDS");
    put(variables, allocation.tasks(), "TASKS_PER_NODE");
    // Programs such as PyTorch Lightning take these as proof that srun has started all their ranks.
    put(variables, allocation.requestedTasks(values), "NTASKS", "NPROCS");
    put(variables, allocation.cores(), "CPUS_ON_NODE", "JOB_CPUS_PER_NODE");
    put(variables, values.has("overcommit") ? 1 : null, "OVERCOMMIT");
    put(variables, allocation.memoryMb() > 0 ? allocation.memoryMb() : null, "MEM_PER_NODE");
    for (String key : List.of("mem-per-cpu", "mem-per-gpu")) {
      put(variables, values.has(key) ? Allocation.megabytes(values, key) : null, suffix(key));
    }
    for (String key : COPIED_OPTIONS) {
      put(variables, values.text(key), suffix(key));
    }
    for (String key : List.of("account", "qos", "reservation", "dependency")) {
      put(variables, values.text(key), "JOB_" + suffix(key));
    }
    put(
        variables,
        values.has(Distribution.KEY) ? Distribution.method(values) : null,
        "DISTRIBUTION");
    if (!Distribution.hostsByRank(values).isEmpty()) {
      variables.put(Distribution.HOSTS_VARIABLE, values.text("nodelist"));
    }
    put(variables, values.text("constraint"), "JOB_CONSTRAINTS");
    return variables;
  }

  static Map<String, String> ofArray(ArraySpec array, int step) {
    Map<String, String> variables = new TreeMap<>();
    put(variables, array.size(), "ARRAY_TASK_COUNT");
    put(variables, array.indexAt(0), "ARRAY_TASK_MIN");
    put(variables, array.indexAt(array.size() - 1), "ARRAY_TASK_MAX");
    put(variables, step, "ARRAY_TASK_STEP");
    return variables;
  }

  private static String suffix(String key) {
    return key.toUpperCase(Locale.ROOT).replace('-', '_');
  }

  private static void put(Map<String, String> variables, Object value, String... suffixes) {
    if (value != null) {
      for (String suffix : suffixes) {
        variables.put("SLURM_" + suffix, value.toString());
      }
    }
  }

  private static Object ownId(String attribute) {
    try {
      return Files.getAttribute(Path.of("/proc/self"), "unix:" + attribute);
    } catch (IOException e) {
      return null;
    }
  }

  private static String hostname() {
    try {
      return Files.readString(Path.of("/proc/sys/kernel/hostname")).strip();
    } catch (IOException e) {
      return "localhost";
    }
  }
}
