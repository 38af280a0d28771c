package dev.mosey.bench;

/**
 * One row of the benchmark results.
 *
 * @param bench the name of the benchmark
 * @param name the measured quantity
 * @param value the measured value
 * @param unit for example {@code ms}, {@code /s}, {@code MiB} or {@code %}
 * @param aim the target, starting with {@code <} or {@code >}; null for a value that is reported
 *     only for comparison
 * @param samples the number of measurements
 */
public record BenchResult(
    String bench, String name, double value, String unit, String aim, int samples) {
  /** Creates a result that has no target and is reported only for comparison. */
  BenchResult(String bench, String name, double value, String unit, int samples) {
    this(bench, name, value, unit, /* aim= */ null, samples);
  }

  /** Returns a result without a value, for a skipped measurement. The name gives the reason. */
  static BenchResult absent(String bench, String name) {
    return new BenchResult(bench, name, Double.NaN, "", 0);
  }

  /** True if the value could not be measured on this machine. */
  boolean isAbsent() {
    return Double.isNaN(value);
  }

  /** True if the target is met or there is no target. */
  public boolean meetsTarget() {
    if (aim == null) {
      return true;
    }
    double bound = Double.parseDouble(aim.substring(1).strip());
    return aim.charAt(0) == '<' ? value < bound : value > bound;
  }
}
