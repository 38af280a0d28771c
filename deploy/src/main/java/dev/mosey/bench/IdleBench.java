package dev.mosey.bench;

import java.util.List;

/** Measures the startup and idle cost per node, including its keeper, in a three-node cluster. */
final class IdleBench {
  private static final long SETTLING_MILLIS = 30_000;
  private static final long MILLIS = 60_000;
  private static final int QUICK = 15;

  private IdleBench() {}

  static List<BenchResult> run(BenchCluster cluster, boolean quick) {
    long millis = quick ? MILLIS / QUICK : MILLIS;
    Measurements resident = new Measurements();
    Measurements processor = new Measurements();
    BenchCluster.pause(quick ? SETTLING_MILLIS / QUICK : SETTLING_MILLIS);
    List<ProcessHandle> daemons = cluster.daemons();
    List<Double> before = daemons.stream().map(IdleBench::processorMillis).toList();
    BenchCluster.pause(millis);
    for (int i = 0; i < daemons.size(); i++) {
      processor.add((processorMillis(daemons.get(i)) - before.get(i)) * 100 / millis);
      resident.add(ProcessUsage.residentMebibytes(List.of(daemons.get(i))));
    }
    Measurements starts = new Measurements();
    cluster.startCosts.forEach(starts::add);
    return List.of(
        new BenchResult("idle", "start of three nodes", cluster.startMillis, "ms", "< 5000", 1),
        new BenchResult("idle", "CPU time of a start", starts.median(), "ms", null, 3),
        new BenchResult("idle", "resident memory", resident.median(), "MiB", "< 150", 3),
        new BenchResult("idle", "CPU use of one core", processor.median(), "%", "< 1", 3));
  }

  private static double processorMillis(ProcessHandle daemon) {
    return ProcessUsage.processorMillis(List.of(daemon));
  }
}
