package dev.mosey.node.host.workload;

import dev.mosey.node.keeper.WorkloadSpec;
import dev.mosey.node.user.Account;
import dev.mosey.policy.script.SearchPath;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.ThreadVariables;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Completes a job's submitted environment on the host. */
public final class TaskEnvironment {
  private static final List<String> LOGIN_VARIABLES =
      List.of("HOME", "LOGNAME", "PATH", "SHELL", "USER");

  private TaskEnvironment() {}

  /**
   * Returns a modifiable environment with the defaults and the task's own variables.
   *
   * @param account the account to run as, or null for the daemon's user
   */
  public static Map<String, String> of(
      JobSpec spec, Map<String, String> submitted, Account account) {
    return of(spec, submitted, account, System.getenv());
  }

  static Map<String, String> of(
      JobSpec spec,
      Map<String, String> submitted,
      Account account,
      Map<String, String> daemonVariables) {
    Map<String, String> variables = new HashMap<>(submitted);
    if (spec.attached() == null || spec.attached().beside() == null) {
      ThreadVariables.removeDefaults(variables);
      GpuNumbering.removeInherited(variables);
    }
    LiveVariables.removeInherited(variables);
    variables.putAll(spec.taskVariables());
    if (spec.options().setsThreads()) {
      variables.putAll(ThreadVariables.defaults(variables, threadCount(spec)));
    }
    // The tools always send the umask, and their users choose the variables with --export.
    if (!submitted.containsKey("PATH") && !submitted.containsKey(WorkloadSpec.UMASK)) {
      variables.putIfAbsent("LANG", daemonVariables.getOrDefault("LANG", "C.UTF-8"));
      if (spec.exports() != null && spec.exports().home() != null) {
        variables.putIfAbsent("HOME", spec.exports().home());
      }
      if (account == null) {
        LOGIN_VARIABLES.stream()
            .filter(daemonVariables::containsKey)
            .forEach(name -> variables.putIfAbsent(name, daemonVariables.get(name)));
        variables.putIfAbsent("HOME", System.getProperty("user.home"));
        variables.putIfAbsent("USER", System.getProperty("user.name"));
      }
    }
    Map<String, String> environment = WorkloadSpec.environmentOf(account, variables);
    environment.putIfAbsent("PATH", SearchPath.DEFAULT);
    return environment;
  }

  private static long threadCount(JobSpec spec) {
    long cores = (long) Math.ceil(spec.resources().cores());
    return Math.max(
        1,
        spec.slurm() == null || spec.slurm().cpusPerTask() == null
            ? cores
            : Math.min(cores, spec.slurm().cpusPerTask()));
  }
}
