package dev.mosey.policy.load;

import dev.mosey.protocol.job.Resources;
import java.util.Map;

/**
 * Describes how a machine's cores slow down as more of them are busy. A core, in Mosey's sense, is
 * a hardware thread. Linux fills the fast physical cores first; each further busy core, an
 * efficiency core or a second thread, then adds the same smaller amount of throughput.
 *
 * @param cores the hardware threads
 * @param fastCores how many can be busy at full speed
 * @param throughput the work that all of them do together, in fast cores
 */
public record SpeedCurve(int cores, int fastCores, double throughput) {
  /** The curve of a machine whose cores do not slow each other down. */
  public static final SpeedCurve FLAT = new SpeedCurve(1, 1, 1);

  /** The work that a physical core gains from its further threads. */
  private static final double MULTITHREADING_GAIN = 0.25;

  /** The speed of an efficiency core relative to a performance core. */
  private static final double EFFICIENCY_CORE_SPEED = 0.6;

  private static final String CORES = "cpu:threads";
  private static final String FAST_CORES = "cpu:fast";
  private static final String THROUGHPUT = "cpu:throughput";

  /** Limits the values to possible ones, because they come from other machines. */
  public SpeedCurve {
    cores = Math.max(1, cores);
    fastCores = Math.clamp(fastCores, 1, cores);
    throughput = throughput >= fastCores ? Math.min(throughput, cores) : fastCores;
  }

  /**
   * Estimates the curve from a CPU's topology.
   *
   * @param threads all hardware threads
   * @param performanceCores the physical cores, other than efficiency cores
   */
  public static SpeedCurve ofTopology(int threads, int performanceCores, int efficiencyCores) {
    int coresWithSiblings =
        Math.clamp(threads - performanceCores - efficiencyCores, 0, performanceCores);
    return performanceCores == 0
        ? FLAT
        : new SpeedCurve(
            threads,
            performanceCores,
            performanceCores
                + MULTITHREADING_GAIN * coresWithSiblings
                + EFFICIENCY_CORE_SPEED * efficiencyCores);
  }

  /**
   * Returns the curve that a node publishes with its resources. A node that has only a share of its
   * machine's cores has a flat one, because the load on the others is not its own.
   */
  public static SpeedCurve of(Resources resources, int nodeCores) {
    return resources.get(CORES) == nodeCores
        ? new SpeedCurve(nodeCores, (int) resources.get(FAST_CORES), resources.get(THROUGHPUT))
        : FLAT;
  }

  /** Encodes the curve for {@link #of}. */
  public Map<String, Double> toResources() {
    return Map.of(CORES, (double) cores, FAST_CORES, (double) fastCores, THROUGHPUT, throughput);
  }

  /** False for a node of a version that takes all cores for equal. */
  public static boolean isPublishedIn(Resources resources) {
    return resources.get(CORES) > 0;
  }

  /** Returns the resources without a curve. */
  public static Resources flattened(Resources resources) {
    return isPublishedIn(resources) ? resources.with(CORES, 0) : resources;
  }

  /** True if every core runs at full speed under any load. */
  public boolean isFlat() {
    return throughput == cores;
  }

  /**
   * Returns the mean speed of the busy cores, relative to a fast core.
   *
   * @param runnablePerCore the runnable threads divided by all cores
   */
  public double relativeSpeed(double runnablePerCore) {
    double busyCores = Math.min(1, runnablePerCore) * cores;
    if (busyCores <= fastCores || isFlat()) {
      return 1;
    }
    double furtherCoreSpeed = (throughput - fastCores) / (cores - fastCores);
    return (fastCores + (busyCores - fastCores) * furtherCoreSpeed) / busyCores;
  }
}
