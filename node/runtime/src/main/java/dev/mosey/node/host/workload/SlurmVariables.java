package dev.mosey.node.host.workload;

import dev.mosey.protocol.id.JobNumber;
import dev.mosey.protocol.id.ProcessId;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;

/** Sets the {@code SLURM_...} variables whose values are not known at submission. */
final class SlurmVariables {
  private SlurmVariables() {}

  static void addTo(Map<String, String> environment, WorkloadRequest request, String host) {
    ProcessId id = request.id();
    String jobNumber = Long.toString(JobNumber.of(id));
    environment.put("SLURM_JOB_ID", jobNumber);
    environment.put("SLURM_JOBID", jobNumber);
    if (id.isElement()) {
      environment.put("SLURM_ARRAY_JOB_ID", Long.toString(JobNumber.of(id.jobId().process(-1))));
      environment.put("SLURM_ARRAY_TASK_ID", Integer.toString(id.task()));
    }
    environment.put("SLURMD_NODENAME", host);
    // Distributed programs derive their rendezvous address from the node list, so use the hostname.
    environment.put("SLURM_JOB_NODELIST", hostname());
    environment.put("SLURM_NODELIST", hostname());
    if (request.incarnation() > 1) {
      environment.put("SLURM_RESTART_COUNT", Integer.toString(request.incarnation() - 1));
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
