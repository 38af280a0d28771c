package dev.mosey.node.host;

import dev.mosey.node.host.workload.GpuInventory;
import dev.mosey.policy.host.HostInput;
import java.util.function.Consumer;

/** The source of a host's GPU measurements. */
public interface GpuSamples {
  /** Starts to send {@link HostInput.GpusSampled} on any thread, or returns false if it cannot. */
  boolean subscribe(Consumer<HostInput> host);

  /** Lists the machine's GPUs. Blocks, and is thread-safe. */
  default GpuInventory inventory() {
    return GpuInventory.NONE;
  }
}
