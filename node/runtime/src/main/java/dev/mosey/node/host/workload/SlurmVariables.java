package dev.mosey.node.host.workload;

import dev.mosey.protocol.id.ProcessId;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.NodeLayout;
import dev.mosey.protocol.job.Resources;
import dev.mosey.protocol.job.SlurmSpec;
import dev.mosey.protocol.job.TaskNumber;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/** Sets the {@code SLURM_...} variables whose values are not known at submission. */
final class SlurmVariables {
  private SlurmVariables() {}

  static void addTaskVariables(Map<String, String> environment, WorkloadRequest request) {
    ProcessId id = request.id();
    String jobNumber = Long.toString(TaskNumber.of(id, request.spec()));
    environment.put("SLURM_JOB_ID", jobNumber);
    environment.put("SLURM_JOBID", jobNumber);
    if (id.isElement()) {
      environment.put("SLURM_ARRAY_JOB_ID", Long.toString(TaskNumber.ofJob(id, request.spec())));
      environment.put("SLURM_ARRAY_TASK_ID", Integer.toString(id.task()));
    }
    if (request.earlierRuns() > 0) {
      environment.put("SLURM_RESTART_COUNT", Integer.toString(request.earlierRuns()));
    }
  }

  static void addTo(Map<String, String> environment, WorkloadRequest request, String host) {
    environment.put("SLURMD_NODENAME", host);
    put(environment, host, "TOPOLOGY_ADDR");
    put(environment, "node", "TOPOLOGY_ADDR_PATTERN");
    put(environment, "unknown", "TASK_PID"); // The keeper fills this in.
    // Distributed programs derive their rendezvous address from the node list, so use the hostname.
    environment.put("SLURM_JOB_NODELIST", hostname());
    environment.put("SLURM_NODELIST", hostname());

    addAllocation(environment, request.spec());
    List<String> gpus = request.devices().getOrDefault(Resources.GPU, List.of());
    if (!gpus.isEmpty()) {
      put(environment, environment.get("MOSEY_GPU"), "JOB_GPUS");
    }
  }

  /** Replaces submitted values, which an update or the size of an exclusive node can outdate. */
  private static void addAllocation(Map<String, String> environment, JobSpec spec) {
    SlurmSpec slurm = spec.slurm();
    long cores = (long) Math.ceil(spec.resources().cores());
    long memoryMb = (long) Math.ceil(spec.resources().memoryMb());
    long gpus = (long) Math.ceil(spec.resources().get(Resources.GPU));
    put(environment, spec.name(), "JOB_NAME");
    put(environment, spec.user(), "JOB_USER");
    put(environment, cores, "CPUS_ON_NODE", "JOB_CPUS_PER_NODE");
    putSize(environment, memoryMb, "SLURM_MEM_PER_NODE");
    putSize(environment, slurm.memPerCpuMb(), "SLURM_MEM_PER_CPU");
    putSize(environment, slurm.memPerGpuMb(), "SLURM_MEM_PER_GPU");
    put(environment, gpus > 0 ? gpus : null, "GPUS_ON_NODE");
    put(environment, slurm.cpusPerTask(), "CPUS_PER_TASK");
    // Older versions record the cores per task only in the environment.
    String perTask = environment.getOrDefault("SLURM_CPUS_PER_TASK", "1");
    int cpusPerTask = perTask.matches("[1-9]\\d{0,8}") ? Integer.parseInt(perTask) : 1;
    // Without a task count, mpirun takes the number of slots from this variable.
    put(environment, Math.max(1, cores / cpusPerTask), "TASKS_PER_NODE");
    put(environment, slurm.ntasks(), "NTASKS", "NPROCS", "TASKS_PER_NODE");

    NodeLayout layout = spec.options().layout();
    if (layout != null) {
      // The job's hosts file makes these names resolvable.
      put(environment, String.join(",", layout.names()), "JOB_NODELIST", "NODELIST");
      put(environment, layout.nodes().size(), "JOB_NUM_NODES", "NNODES");
      put(environment, layout.counts(NodeLayout.Node::cores), "JOB_CPUS_PER_NODE");
      put(
          environment,
          layout.counts(node ->
              slurm.ntasks() == null ? Math.max(1, node.cores() / cpusPerTask) : node.ranks()),
          "TASKS_PER_NODE");
    }
    put(environment, slurm.partition(), "JOB_PARTITION");
    put(environment, slurm.account(), "JOB_ACCOUNT");
    put(environment, slurm.qos(), "JOB_QOS");
  }

  /** Removes the variable for the size 0, and keeps the submitted value for null. */
  private static void putSize(Map<String, String> environment, Long megabytes, String name) {
    if (megabytes != null) {
      environment.compute(name, (_, _) -> megabytes == 0 ? null : megabytes.toString());
    }
  }

  private static void put(Map<String, String> environment, Object value, String... suffixes) {
    if (value != null) {
      for (String suffix : suffixes) {
        environment.put("SLURM_" + suffix, value.toString());
      }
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
