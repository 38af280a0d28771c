package dev.mosey.node.metrics;

import java.math.BigDecimal;
import java.util.LinkedHashMap;
import java.util.Map;

/** A Prometheus histogram of durations in seconds, with fixed buckets. Thread-safe. */
public final class Histogram {
  private final String name;
  private final String labels;
  private final double[] upperBounds;

  /** Not cumulative. The last element counts the values above the highest bound. */
  private final long[] counts;

  private double sum;

  /**
   * Creates an empty histogram.
   *
   * @param labels escaped label pairs without braces, such as {@code a="b"}; empty for none
   * @param upperBounds inclusive, in ascending order and without infinity
   */
  public Histogram(String name, String labels, double... upperBounds) {
    this.name = name;
    this.labels = labels;
    this.upperBounds = upperBounds.clone();
    this.counts = new long[upperBounds.length + 1];
  }

  /** Creates a histogram for operations that usually take milliseconds, such as disk writes. */
  public static Histogram forShortOperations(String name, String labels) {
    return new Histogram(
        name, labels, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 10);
  }

  /** Records a duration. A negative one, caused by a clock adjustment, counts as zero. */
  public synchronized void observe(double seconds) {
    int bucket = 0;
    while (bucket < upperBounds.length && seconds > upperBounds[bucket]) {
      bucket++;
    }
    counts[bucket]++;
    sum += Math.max(0, seconds);
  }

  /** Records the time since an earlier value of {@link System#nanoTime}. */
  public void observeSince(long startNanos) {
    observe((System.nanoTime() - startNanos) / 1e9);
  }

  /** Returns the {@code _bucket}, {@code _sum} and {@code _count} samples, keyed by series. */
  public Map<String, Double> samples() {
    long[] snapshot;
    double snapshotSum;
    synchronized (this) {
      snapshot = counts.clone();
      snapshotSum = sum;
    }
    Map<String, Double> samples = new LinkedHashMap<>();
    String bucketPrefix = name + "_bucket{" + (labels.isEmpty() ? "" : labels + ",") + "le=\"";
    long total = 0;
    for (int bucket = 0; bucket < snapshot.length; bucket++) {
      total += snapshot[bucket];
      samples.put(bucketPrefix + boundText(bucket) + "\"}", (double) total);
    }
    String suffix = labels.isEmpty() ? "" : "{" + labels + "}";
    samples.put(name + "_sum" + suffix, snapshotSum);
    samples.put(name + "_count" + suffix, (double) total);
    return samples;
  }

  private String boundText(int bucket) {
    return bucket == upperBounds.length
        ? "+Inf"
        : BigDecimal.valueOf(upperBounds[bucket]).stripTrailingZeros().toPlainString();
  }
}
