package dev.mosey.tools.slurm.step;

import dev.mosey.protocol.job.ThreadVariables;
import dev.mosey.protocol.option.Failure;
import dev.mosey.tools.slurm.option.Allocation;
import dev.mosey.tools.slurm.option.HostList;
import dev.mosey.tools.slurm.option.NodeSpread;
import dev.mosey.tools.slurm.option.OptionValues;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Sizes a step on a single node, and checks it against the job that the {@code SLURM_...} variables
 * describe.
 */
final class StepResources {
  /** The ledger of {@code mosd-step} has one bit per GPU. */
  static final int GPUS_MAX = 64;

  private static final String FIRST_NODE_ONLY =
      "only the job's first node can start tasks on other nodes";

  private final OptionValues values;
  private final Map<String, String> job;
  private final Allocation request;

  StepResources(OptionValues options, Map<String, String> job) {
    // Jobs of earlier releases have SLURM_NTASKS even if their submitter chose no task count.
    boolean overridesTaskCount =
        options.isFromEnvironment("ntasks")
            && (options.has("ntasks-per-node")
                || options.has("ntasks-per-gpu")
                || options.text("ntasks").equals("1")
                || isSecondary(job));
    this.values = overridesTaskCount ? options.without("ntasks") : options;
    this.job = job;
    this.request = Allocation.of(values);
  }

  int tasks() {
    return request.tasks();
  }

  void addTo(StepPlan plan) {
    checkNode();
    if (isLauncher(values)) {
      plan.flag("overlap", true).flag("mpi", false);
      addVariables(plan);
      return;
    }
    addCores(plan);
    addMemory(plan);
    addGpus(plan);
    addVariables(plan);
    addSharing(plan, values, request);
  }

  static void addSharing(StepPlan plan, OptionValues values, Allocation request) {
    plan.flag("overlap", values.has("overlap") || values.has("oversubscribe"));
    for (String name : request.named().keySet()) {
      plan.note("ignoring the request for " + name + ": all steps share the job's " + name);
    }
  }

  /** An mpirun starts one proxy through srun, which then starts all ranks. */
  static boolean isLauncher(OptionValues values) {
    return values.has("external-launcher")
        || values
            .operands()
            .getFirst()
            .matches("(.*/)?(hydra_(pmi|bstrap)_proxy|pmi_proxy|orted|prted)");
  }

  private static boolean isSecondary(Map<String, String> job) {
    return job.containsKey("MOSEY_STEP_ATTEMPT");
  }

  static void requireFirstNode(OptionValues values) {
    if (!values.text("relative", "0").equals("0")) {
      throw values.unsupported(
          "relative", "it applies only inside a multi-node job", /* hint= */ null);
    }
  }

  private void checkNode() {
    requireFirstNode(values);
    int nodes = new NodeSpread(values).nodesMin();
    if (nodes > 1) {
      throw cannotCreate(
          job,
          "Requested node configuration is not available",
          isSecondary(job)
              ? FIRST_NODE_ONLY
              : "the step needs " + nodes + " nodes and the job has 1; submit it with -N " + nodes);
    }
    List<String> names =
        List.of(
            job.getOrDefault("SLURMD_NODENAME", ""), job.getOrDefault("SLURM_JOB_NODELIST", ""));
    for (String key : List.of("nodelist", "exclude")) {
      String text = values.text(key, "");
      if (text.isEmpty()) {
        continue;
      }
      Predicate<String> isOwn =
          host -> names.stream().map(HostList::nodeName).anyMatch(HostList.nodeName(host)::equals);
      if (HostList.expand(text).stream().anyMatch(isOwn) == key.equals("exclude")) {
        throw cannotCreate(
            job,
            "Requested node configuration is not available",
            isSecondary(job)
                ? FIRST_NODE_ONLY
                : values.describe(key) + " rules out the job's only node, " + names.getFirst());
      }
    }
  }

  private void addCores(StepPlan plan) {
    long jobCores =
        number("SLURM_JOB_CPUS_PER_NODE", number("SLURM_CPUS_ON_NODE", request.cores()));
    if (request.cores() > jobCores && !values.has("overcommit")) {
      throw cannotCreate(
          job,
          "More processors requested than permitted",
          "the step needs "
              + request.cores()
              + " cores and the job has "
              + jobCores
              + "; request more, or add --overcommit");
    }
    boolean isExact = isExact(values, request);
    long wantedCores = request.cores() * (isExact ? 1 : number("SLURM_CPUS_PER_TASK", 1));
    long cores = values.has("whole") ? jobCores : Math.min(jobCores, wantedCores);
    addThreads(plan, values, job, request, jobCores);
    plan.put("cpus", cores)
        .put("job_cpus", jobCores)
        .set("SLURM_CPUS_ON_NODE", isExact ? cores : null)
        .set("SLURM_CPUS_PER_TASK", values.has("cpus-per-task") ? request.cpusPerTask() : null);
  }

  /** The request and the cores are those of one node. */
  static void addThreads(
      StepPlan plan,
      OptionValues values,
      Map<String, String> job,
      Allocation request,
      long jobCores) {
    long jobThreads = ThreadVariables.countIn(job);
    // A single task may be a launcher, if the job has no default for that reason.
    boolean hasOwnCount =
        values.has("cpus-per-task")
            && (jobThreads > 0 || request.tasks() > 1 || request.cpusPerTask() < jobCores);
    long threads =
        hasOwnCount
            ? request.cpusPerTask()
            : Math.min(jobThreads, Math.max(1, jobCores / request.tasks()));
    if (threads > 0) {
      ThreadVariables.defaults(job, threads).forEach(plan::set);
    }
  }

  /** A job without a memory request has no limit that its steps could divide. */
  private void addMemory(StepPlan plan) {
    long jobMemory = number("SLURM_MEM_PER_NODE", 0);
    if (jobMemory > 0 && request.memoryMb() > jobMemory) {
      throw cannotCreate(
          job,
          "Memory required by task is not available",
          "the step needs " + request.memoryMb() + " MB and the job has " + jobMemory + " MB");
    }
    plan.put("memory_mb", Math.min(request.memoryMb(), jobMemory)).put("job_memory_mb", jobMemory);
  }

  private void addGpus(StepPlan plan) {
    String devices = job.getOrDefault("MOSEY_GPU", "");
    long jobGpus =
        Math.min(
            GPUS_MAX,
            devices.isEmpty() ? number("SLURM_GPUS_ON_NODE", 0) : devices.split(",").length);
    if (hideGpus(plan, values)) {
      return;
    }
    if (request.gpus() > jobGpus) {
      throw cannotCreate(
          job,
          "Invalid generic resource (gres) specification",
          "the step requests gpu:" + request.gpus() + " and the job has gpu:" + jobGpus);
    }

    plan.put("gpus", request.gpus())
        .put("job_gpus", jobGpus)
        .put("gpus_per_task", gpusPerTask(values))
        .set("SLURM_GPUS_ON_NODE", request.gpus() > 0 ? request.gpus() : null);
  }

  static boolean isExact(OptionValues values, Allocation request) {
    return values.has("exact")
        || request.isExclusive()
        || values.has("cpus-per-task")
        || values.has("cpus-per-gpu");
  }

  /** Hides the GPUs and returns true if the step asks for none. */
  static boolean hideGpus(StepPlan plan, OptionValues values) {
    boolean wantsNone =
        values.text("gres", "").matches("(?i)none|gpu:0") || "0".equals(values.text("gpus"));
    if (wantsNone) {
      plan.set("CUDA_VISIBLE_DEVICES", "")
          .set("ROCR_VISIBLE_DEVICES", "")
          .set("SLURM_STEP_GPUS", "")
          .set("MOSEY_GPU", "");
    }
    return wantsNone;
  }

  static int gpusPerTask(OptionValues values) {
    return values.has("gpus-per-task") && !"none".equals(values.text("gpu-bind"))
        ? Allocation.of(values.without("gres", "gpus", "gpus-per-node").with("ntasks", "1")).gpus()
        : 0;
  }

  private void addVariables(StepPlan plan) {
    if (!values.has("preserve-env")) {
      plan.set("SLURM_NTASKS", tasks()).set("SLURM_NPROCS", tasks());
      // An mpirun that is the only task takes its number of slots from the job's value.
      plan.set("SLURM_TASKS_PER_NODE", tasks() > 1 ? tasks() : null);
    }
    plan.set("SLURM_STEP_NUM_TASKS", tasks())
        .set("SLURM_STEP_TASKS_PER_NODE", tasks())
        .set("SLURM_NTASKS_PER_NODE", values.text("ntasks-per-node"))
        .set("SLURM_STEP_NUM_NODES", 1)
        .set(
            "SLURM_STEP_NODELIST",
            job.get(isSecondary(job) ? "SLURMD_NODENAME" : "SLURM_JOB_NODELIST"))
        .set(
            "SLURM_GTIDS",
            IntStream.range(0, tasks())
                .mapToObj(Integer::toString)
                .collect(Collectors.joining(",")))
        .set("SLURM_LAUNCH_NODE_IPADDR", "127.0.0.1")
        .set("SLURM_SRUN_COMM_HOST", "127.0.0.1");
  }

  private long number(String variable, long defaultValue) {
    String text = job.getOrDefault(variable, "");
    return text.matches("\\d{1,9}") ? Long.parseLong(text) : defaultValue;
  }

  /** Uses Slurm's wording, for which scripts search. */
  static Failure cannotCreate(Map<String, String> job, String reason, String hint) {
    return Failure.refused(
        "error: Unable to create step for job " + job.get("SLURM_JOB_ID") + ": " + reason, hint);
  }
}
