package dev.mosey.node.load;

import dev.mosey.node.host.GpuSamples;
import dev.mosey.node.host.workload.HostSettings;
import dev.mosey.policy.host.GpuReading;
import dev.mosey.policy.host.HostInput;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Measures the GPUs that this node offers, on a thread of its own. */
public final class GpuMonitor implements GpuSamples {
  private static final Logger LOG = LoggerFactory.getLogger(GpuMonitor.class);

  /** A driver that is slow now and then must not release an occupied GPU. */
  private static final int FAILURES_TOLERATED = 3;

  private final List<String> devices;
  private final HostSettings.Gpus settings;

  /** Returns the readings by UUID. Null if there is nothing to measure. */
  private final Callable<Map<String, GpuReading>> driver;

  /** Starts at the limit, because the host waits for the first result. */
  private int failures = FAILURES_TOLERATED;

  /** The root directory is {@code /} except in tests. */
  public GpuMonitor(Path root, List<String> devices, HostSettings.Gpus settings) {
    this.devices = devices;
    this.settings = settings;
    if (devices.isEmpty() || settings.interval().isZero()) {
      this.driver = null;
    } else if (devices.getFirst().startsWith("rocr:")) {
      this.driver = new AmdGpus(root)::read;
    } else {
      NvidiaSmi tool = NvidiaSmi.find(root).orElse(null);
      this.driver = tool == null ? null : tool::read;
    }
  }

  @Override
  public boolean subscribe(Consumer<HostInput> host) {
    if (driver == null) {
      return false;
    }
    Executors.newSingleThreadScheduledExecutor(
            Thread.ofPlatform().daemon().name("gpu-monitor").factory())
        .scheduleWithFixedDelay(
            () -> sample().ifPresent(host),
            0,
            settings.interval().toMillis(),
            TimeUnit.MILLISECONDS);
    return true;
  }

  /** Returns nothing if the previous result still stands. */
  Optional<HostInput.GpusSampled> sample() {
    Map<String, GpuReading> readings = new HashMap<>();
    try {
      Map<String, GpuReading> byId = driver.call();
      failures = 0;
      for (String device : devices) {
        String name = device.substring(device.indexOf(':') + 1);
        // CUDA also accepts the start of a UUID.
        byId.forEach(
            (id, gpu) -> {
              if (name.equals(Integer.toString(gpu.index()))
                  || (name.startsWith("GPU-") && id.startsWith(name))) {
                readings.put(device, gpu);
              }
            });
      }
    } catch (Exception e) {
      if (failures++ != FAILURES_TOLERATED) {
        return Optional.empty();
      }
      LOG.warn("event=gpu-unmeasured reason=\"{}\"", e.getMessage());
    }
    return Optional.of(new HostInput.GpusSampled(readings, settings.occupiedAbove()));
  }
}
