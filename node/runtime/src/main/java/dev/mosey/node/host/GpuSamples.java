package dev.mosey.node.host;

import dev.mosey.policy.host.HostInput;
import java.util.function.Consumer;

/** The source of a host's GPU measurements. */
public interface GpuSamples {
  /** Starts to send {@link HostInput.GpusSampled} on any thread, or returns false if it cannot. */
  boolean subscribe(Consumer<HostInput> host);
}
