package dev.mosey.sim.cluster;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/** Collects the statistics of one simulation run. */
final class ResultRecorder {
  /** Above this many load samples, every second sample is dropped and the interval doubles. */
  private static final int SAMPLES_MAX = 600;

  /** A migration back to the previous machine within this time counts as a quick return. */
  private static final long QUICK_RETURN_MILLIS = 60_000;

  private final double[] slowdowns;
  private double makespan;
  private double totalResponseSeconds;
  private long migrationCount;
  private long returnCount;
  private long quickReturnCount;
  private long killCount;
  private long evaluatedCount;
  private double predictedGainSum;
  private double realisedGainSum;
  private double ageSum;
  private long ageMax;
  private long ageCount;
  private final int machineCount;
  private List<float[]> samples = new ArrayList<>();
  private float[] sample;
  private long sampleMillis = 1_000;

  ResultRecorder(int tasks, int machineCount) {
    this.slowdowns = new double[tasks];
    this.machineCount = machineCount;
    this.sample = new float[machineCount];
  }

  void recordFinish(int task, double finish, double arrival, double cpu) {
    slowdowns[task] = (finish - arrival) / cpu;
    makespan = Math.max(makespan, finish);
    totalResponseSeconds += finish - arrival;
  }

  void recordMigration(long returnDelayMillis) {
    migrationCount++;
    if (returnDelayMillis != Long.MAX_VALUE) {
      returnCount++;
      if (returnDelayMillis <= QUICK_RETURN_MILLIS) {
        quickReturnCount++;
      }
    }
  }

  void recordKill() {
    killCount++;
  }

  void recordGain(double predictedGain, double realisedGain) {
    evaluatedCount++;
    predictedGainSum += predictedGain;
    realisedGainSum += realisedGain;
  }

  /** Records the age of a load report that a decision used. */
  void recordReportAge(long ageMillis) {
    ageCount++;
    ageSum += ageMillis;
    ageMax = Math.max(ageMax, ageMillis);
  }

  void recordLoad(int machine, double load) {
    sample[machine] = (float) load;
  }

  /** Stores the current load sample and returns the milliseconds until the next. */
  long completeSample() {
    samples.add(sample);
    sample = new float[machineCount];
    if (samples.size() > SAMPLES_MAX) {
      List<float[]> downsampled = new ArrayList<>();
      for (int i = 0; i < samples.size(); i += 2) {
        downsampled.add(samples.get(i));
      }
      samples = downsampled;
      sampleMillis *= 2;
    }
    return sampleMillis;
  }

  SimulationResult toResult(String workload, String policy, long seed) {
    double[] sorted = slowdowns.clone();
    Arrays.sort(sorted);
    int count = Math.max(1, sorted.length);
    return new SimulationResult(
        workload,
        policy,
        seed,
        machineCount,
        slowdowns.length,
        makespan,
        Arrays.stream(sorted).sum() / count,
        sorted.length == 0 ? 0 : sorted[count / 2],
        sorted.length == 0 ? 0 : sorted[p95Index(count)],
        totalResponseSeconds / count,
        migrationCount / (double) count,
        migrationCount == 0 ? 0 : returnCount / (double) migrationCount,
        migrationCount == 0 ? 0 : quickReturnCount / (double) migrationCount,
        killCount,
        evaluatedCount == 0 ? 0 : predictedGainSum / evaluatedCount,
        evaluatedCount == 0 ? 0 : realisedGainSum / evaluatedCount,
        ageCount == 0 ? 0 : ageSum / ageCount / 1_000,
        ageMax / 1_000.0);
  }

  /** Returns the nearest rank of the 95th percentile among this many sorted values. */
  static int p95Index(int count) {
    return (int) Math.ceilDiv(95L * count, 100) - 1;
  }

  LoadHeatmap toHeatmap(String title) {
    return new LoadHeatmap(title, sampleMillis, samples);
  }
}
