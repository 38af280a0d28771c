package dev.mosey.node.host.workload;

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

  private LiveVariables() {}

  /** Keeps common libraries from using what cannot be checkpointed. */
  public static void addDefaults(Map<String, String> environment, JobSpec spec) {
    environment.putIfAbsent("UV_USE_IO_URING", "0"); // for libuv, in Julia and Node.js
    // These break MPI_Comm_spawn, so the user must have asked for migration.
    if (!spec.options().liveIfPossible()) {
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
    if (submitted.containsKey("MOSEY_ID")
        && submitted.entrySet().containsAll(OPEN_MPI.entrySet())) {
      submitted.keySet().removeAll(OPEN_MPI.keySet());
    }
  }
}
