package dev.mosey.node.host.workload;

import dev.mosey.policy.eligibility.ProcessCode;
import dev.mosey.protocol.job.JobSpec;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/** The variables that Mosey gives to live commands, and that the jobs they submit must not get. */
public final class LiveVariables {
  /** Disables Open MPI's helper daemon and network transports, which cannot be checkpointed. */
  private static final Map<String, String> OPEN_MPI =
      Map.of("OMPI_MCA_ess_singleton_isolated", "1", "OMPI_MCA_btl", "^tcp,ofi,usnic,openib,uct");

  /** Matches the directories of {@code node/keeper/live/layout.h}, which end with their task. */
  private static final Pattern TASK_DIRECTORY =
      Pattern.compile("(/dev/shm/job|/tmp/mosey-task-\\w+)(/.*)?");

  /** Julia and Node.js use libuv. Every live job has this variable. */
  private static final String LIBUV = "UV_USE_IO_URING";

  private static final String TUNABLES = "GLIBC_TUNABLES";

  private LiveVariables() {}

  /** True if the user lets the job migrate only to CPUs with every set of its current CPU. */
  public static boolean requiresWholeCpu(Map<String, String> environment) {
    return !List.of("", "0").contains(environment.getOrDefault("MOSEY_STRICT_CPU", ""));
  }

  /** Keeps common libraries from using features that prevent migration. */
  public static void addDefaults(Map<String, String> environment, JobSpec spec) {
    environment.putIfAbsent(LIBUV, "0");
    String tunables = environment.getOrDefault(TUNABLES, "");
    if (!requiresWholeCpu(environment) && !tunables.contains("glibc.cpu.hwcaps=")) {
      environment.put(TUNABLES, (tunables.isEmpty() ? "" : tunables + ":") + ProcessCode.MASK);
    }
    // These break MPI_Comm_spawn, so only the sandbox of --move live sets them.
    if (!spec.options().liveIfPossible() && !spec.options().startsPlain()) {
      OPEN_MPI.forEach(environment::putIfAbsent);
    }
  }

  /** Removes the values that a submitted environment has from an enclosing live job. */
  static void removeInherited(Map<String, String> submitted) {
    for (String name : List.of("TMPDIR", "MOSEY_TMPDIR", "XDG_RUNTIME_DIR")) {
      if (TASK_DIRECTORY.matcher(submitted.getOrDefault(name, "")).matches()) {
        submitted.remove(name);
      }
    }
    submitted.remove("MOSEY_STEP_LIVE");
    String tunables = submitted.getOrDefault(TUNABLES, "");
    for (String mask : List.of(ProcessCode.MASK, ProcessCode.EARLIER_MASK)) {
      if (submitted.containsKey(LIBUV) && tunables.endsWith(mask)) {
        int end = tunables.length() - mask.length() - 1;
        submitted.compute(TUNABLES, (_, _) -> end <= 0 ? null : tunables.substring(0, end));
      }
    }
    if (submitted.containsKey("MOSEY_ID")
        && submitted.entrySet().containsAll(OPEN_MPI.entrySet())) {
      submitted.keySet().removeAll(OPEN_MPI.keySet());
    }
  }
}
