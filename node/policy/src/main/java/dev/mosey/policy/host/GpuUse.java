package dev.mosey.policy.host;

import dev.mosey.protocol.api.GpuView;
import dev.mosey.protocol.id.ProcessId;
import java.util.List;
import java.util.Map;

/**
 * A snapshot of a host's GPUs.
 *
 * @param indicesByTask the GPUs of each task that has some, separated by commas
 * @param withheld the amount that neither tasks hold nor the host offers
 * @param faults one line for each GPU that is withheld because of an error
 */
public record GpuUse(
    List<GpuView> measured,
    Map<ProcessId, String> indicesByTask,
    double withheld,
    List<String> faults) {
  /** A host without GPUs. */
  public static final GpuUse NONE = new GpuUse(List.of(), Map.of(), 0, List.of());
}
