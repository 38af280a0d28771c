package dev.mosey.policy.load;

import dev.mosey.protocol.api.GpuView;
import dev.mosey.protocol.job.Resources;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Encodes a node's GPU measurements as entries of a load report's free resources, which older nodes
 * pass on unchanged.
 */
public final class GpuLoads {
  private static final String PREFIX = "device:";

  /** The entry for the amount of GPUs that is neither allocated nor free. */
  public static final String WITHHELD = PREFIX + "withheld";

  private GpuLoads() {}

  /** Returns the entries. Each value is raised by 1, because resources omit zeros. */
  public static Resources toResources(List<GpuView> gpus) {
    Map<String, Double> amounts = new HashMap<>();
    for (GpuView gpu : gpus) {
      String name = PREFIX + gpu.index();
      amounts.put(name, gpu.occupied() ? 2.0 : 1.0);
      amounts.put(name + ":load", encode(gpu.loadPercent()));
      amounts.put(name + ":used", encode(gpu.memoryUsedMb()));
      amounts.put(name + ":total", encode(gpu.memoryTotalMb()));
    }
    return Resources.of(amounts);
  }

  /** Returns the GPUs in a load report, by index. */
  public static List<GpuView> listIn(Resources free) {
    return free.amounts().keySet().stream()
        .filter(name -> name.startsWith(PREFIX) && name.matches(PREFIX + "\\d+"))
        .map(name ->
            new GpuView(
                Integer.parseInt(name.substring(PREFIX.length())),
                decode(free.get(name + ":load")),
                decode(free.get(name + ":used")),
                decode(free.get(name + ":total")),
                free.get(name) > 1))
        .sorted(Comparator.comparingInt(GpuView::index))
        .toList();
  }

  /** Counts the GPUs in a load report that other programs occupy. */
  public static int occupiedCount(Resources free) {
    return (int) listIn(free).stream().filter(GpuView::occupied).count();
  }

  private static double encode(Long value) {
    return value == null ? 0 : value + 1.0;
  }

  private static Long decode(double amount) {
    return amount == 0 ? null : (long) amount - 1;
  }
}
