package dev.mosey.tools.slurm.option;

import dev.mosey.protocol.option.Failure;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * The resources that Slurm options request for a job or step.
 *
 * @param nodes the least number of nodes; if above 1, {@link NodeSpread} says which amounts count
 *     per node
 * @param cores the cores of all tasks together; the minimum if the job is exclusive
 * @param memoryMb the memory of all tasks together, or 0 for no request
 * @param gpuType the GPU type, or null for any
 * @param named the amounts of generic resources other than GPUs
 */
public record Allocation(
    int nodes,
    int tasks,
    int cpusPerTask,
    int cores,
    long memoryMb,
    int gpus,
    String gpuType,
    Map<String, Long> named,
    boolean isExclusive) {
  private static final int COUNT_MAX = 1_000_000;
  private static final List<String> GPU_OPTIONS =
      List.of("gres", "gpus", "gpus-per-node", "gpus-per-socket", "gpus-per-task");

  /**
   * Derives, for one node, the counts that the options leave open from those that they give.
   *
   * @throws Failure a usage error if a value is invalid
   */
  public static Allocation of(OptionValues values) {

    long gpus = Math.max(gpuCount(values, "gres"), gpuCount(values, "gpus"));
    gpus = Math.max(gpus, gpuCount(values, "gpus-per-node"));
    if (values.has("gpus-per-socket")) {
      gpus =
          Math.max(gpus, gpuCount(values, "gpus-per-socket") * values.count("sockets-per-node", 1));
    }
    long gpusPerTask = gpuCount(values, "gpus-per-task");
    int tasksPerGpu = values.count("ntasks-per-gpu", 0);
    int impliedTasks = bounded(gpusPerTask > 0 ? gpus / gpusPerTask : gpus * tasksPerGpu, "tasks");
    int tasks =
        bounded(
            values.count("ntasks", values.count("ntasks-per-node", Math.max(1, impliedTasks))),
            "tasks");
    gpus = Math.max(gpus, gpusPerTask * tasks);
    gpus = bounded(Math.max(gpus, tasksPerGpu == 0 ? 0 : Math.ceilDiv(tasks, tasksPerGpu)), "GPUs");

    int cpusPerTask = values.count("cpus-per-task", 1);
    long cores = (long) cpusPerTask * (values.has("overcommit") ? 1 : tasks);
    cores = Math.max(cores, gpus * minimum(values, "cpus-per-gpu"));
    cores = bounded(Math.max(cores, minimum(values, "mincpus")), "cores");
    return new Allocation(
        /* nodes= */ 1,
        tasks,
        cpusPerTask,
        (int) cores,
        memory(values, cores, gpus),
        (int) gpus,
        commonGpuType(values),
        namedResources(values),
        parseExclusive(values));
  }

  /** Returns the task count if the options give or imply one, or else null. */
  Integer requestedTasks(OptionValues values) {
    return values.has("ntasks") || values.has("ntasks-per-node") || tasks > nodes ? tasks : null;
  }

  private static int minimum(OptionValues values, String key) {
    return "0".equals(values.text(key)) ? 0 : values.count(key, 0);
  }

  static int bounded(long count, String unit) {
    if (count < 0 || count > COUNT_MAX) {
      throw Failure.usage("cannot request more than " + COUNT_MAX + " " + unit, /* hint= */ null);
    }
    return (int) count;
  }

  private static List<Gres> requests(OptionValues values, String key) {
    if (!values.has(key)) {
      return List.of();
    }
    return key.equals("gres")
        ? Gres.parse(values.source(key), values.text(key))
        : Gres.parseGpus(values.source(key), values.text(key));
  }

  static long gpuCount(OptionValues values, String key) {
    long count = 0;
    for (Gres request : requests(values, key)) {
      count += request.name().equals(Gres.GPU) ? bounded(request.count(), "GPUs") : 0;
    }
    return count;
  }

  private static String commonGpuType(OptionValues values) {
    String type = null;
    for (String key : GPU_OPTIONS) {
      for (Gres request : requests(values, key)) {
        if (request.type() == null) {
          continue;
        }
        if (!request.name().equals(Gres.GPU)) {
          throw values.unsupported(
              key, "only GPUs have types", "label the nodes, and select them with --constraint");
        }
        if (type != null && !type.equals(request.type())) {
          throw values.unsupported(
              key, "a job can request only one GPU type", "omit the types to accept any GPU");
        }
        type = request.type();
      }
    }
    return type;
  }

  private static Map<String, Long> namedResources(OptionValues values) {
    Map<String, Long> amounts = new LinkedHashMap<>();
    for (Gres request : requests(values, "gres")) {
      if (List.of("cores", "memory_mb", "help").contains(request.name())) {
        throw values.invalid("gres", "expected a resource that 'sinfo -o %G' lists");
      }
      amounts.merge(request.name(), request.count(), Long::sum);
    }
    amounts.remove(Gres.GPU);
    return amounts;
  }

  private static long memory(OptionValues values, long cores, long gpus) {
    if (values.has("mem")) {
      return megabytes(values, "mem");
    }
    return values.has("mem-per-cpu")
        ? megabytes(values, "mem-per-cpu") * cores
        : megabytes(values, "mem-per-gpu") * gpus;
  }

  static long megabytes(OptionValues values, String key) {
    return values.has(key) ? SlurmValues.megabytes(values.source(key), values.text(key)) : 0;
  }

  private static boolean parseExclusive(OptionValues values) {
    return switch (values.text("exclusive", "no").toLowerCase(Locale.ROOT)) {
      case "", "1", "yes", "exclusive", "user", "mcs", "topo" -> true;
      case "0", "no", "oversubscribe" -> false;
      default -> throw values.invalid("exclusive", "expected no value, user or mcs");
    };
  }
}
