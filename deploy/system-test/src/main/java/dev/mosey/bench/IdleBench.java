package dev.mosey.bench;

import java.util.List;

/** Measures the startup and idle cost per node, including its keeper, in a three-node cluster. */
final class IdleBench {
  private static final long SETTLING_MILLIS = 30_000;
  private static final long MEASUREMENT_MILLIS = 60_000;
  private static final int ARRAY_SIZE = 10_000;
  private static final int QUICK_DIVISOR = 15;

  /** A node frees memory within 20 s, and the JVM returns it to the kernel within another 30. */
  private static final long RELEASE_MILLIS = 60_000;

  private IdleBench() {}

  static List<BenchResult> run(BenchCluster cluster, boolean quick) {
    long millis = quick ? MEASUREMENT_MILLIS / QUICK_DIVISOR : MEASUREMENT_MILLIS;
    Measurements residentMebibytes = new Measurements();
    Measurements cpuPercent = new Measurements();
    BenchCluster.pause(quick ? SETTLING_MILLIS / QUICK_DIVISOR : SETTLING_MILLIS);
    List<ProcessHandle> daemons = cluster.daemons();
    List<Double> cpuMillisBefore = daemons.stream().map(IdleBench::cpuMillis).toList();
    BenchCluster.pause(millis);
    for (int i = 0; i < daemons.size(); i++) {
      cpuPercent.add((cpuMillis(daemons.get(i)) - cpuMillisBefore.get(i)) * 100 / millis);
      residentMebibytes.add(ProcessUsage.residentMebibytes(List.of(daemons.get(i))));
    }
    Measurements startupCpu = new Measurements();
    cluster.startupCpuMillis.forEach(startupCpu::add);
    return List.of(
        new BenchResult("idle", "start of three nodes", cluster.startupMillis, "ms", "< 5000", 1),
        new BenchResult("idle", "CPU time of a start", startupCpu.median(), "ms", 3),
        new BenchResult("idle", "resident memory", residentMebibytes.median(), "MiB", "< 220", 3),
        new BenchResult("idle", "CPU use of one core", cpuPercent.median(), "%", "< 1", 3),
        memoryAfterWork(cluster, quick ? QUICK_DIVISOR : 1));
  }

  private static BenchResult memoryAfterWork(BenchCluster cluster, int divisor) {
    cluster.runNoOpArray(ARRAY_SIZE / divisor);
    BenchCluster.pause(RELEASE_MILLIS / divisor);
    double mebibytes = ProcessUsage.residentMebibytes(List.of(cluster.daemons().getFirst()));
    return new BenchResult(
        "idle", "resident memory of a home after an array", mebibytes, "MiB", "< 220", 1);
  }

  private static double cpuMillis(ProcessHandle daemon) {
    return ProcessUsage.cpuMillis(List.of(daemon));
  }
}
