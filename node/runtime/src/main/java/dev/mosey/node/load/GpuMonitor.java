package dev.mosey.node.load;

import dev.mosey.node.host.GpuSamples;
import dev.mosey.node.host.workload.GpuInventory;
import dev.mosey.node.host.workload.HostSettings;
import dev.mosey.node.kernel.PowerSupplies;
import dev.mosey.policy.host.GpuReading;
import dev.mosey.policy.host.HostInput;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Measures the GPUs that this node offers, on a thread of its own. A measurement wakes a GPU, so a
 * laptop without GPU tasks measures only once a minute, and not while its GPUs are powered down.
 */
public final class GpuMonitor implements GpuSamples {
  private static final Logger LOG = LoggerFactory.getLogger(GpuMonitor.class);

  /** A driver that is slow now and then must not release an occupied GPU. */
  private static final int FAILURES_TOLERATED = 3;

  /** Longer than the idle time after which the drivers power a GPU down. */
  private static final long IDLE_INTERVAL_MILLIS = 60_000;

  private final Path root;
  private final List<String> devices;
  private final HostSettings.Gpus settings;

  /** Null if there is nothing to measure. */
  private final Callable<DriverReport> driver;

  /** The devices that the driver has listed, and whose absence is therefore a fault. */
  private final Set<String> listed = new HashSet<>();

  private volatile Map<String, String> faults = Map.of();
  private boolean hasSampled;
  private int failures;
  private volatile boolean hasTasks;

  /** True if a task has had a GPU since the last measurement. */
  private volatile boolean hadTasks;

  private long skippedMillis;
  private Map<String, GpuReading> lastReadings = Map.of();

  /** The root directory is {@code /} except in tests. */
  public GpuMonitor(Path root, List<String> devices, HostSettings.Gpus settings) {
    this.root = root;
    this.devices = devices;
    this.settings = settings;
    if (devices.isEmpty() || settings.interval().isZero()) {
      this.driver = null;
    } else if (devices.getFirst().startsWith("rocr:")) {
      this.driver = () -> new DriverReport(new AmdGpus(root).read(), /* error= */ null);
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

  @Override
  public GpuInventory inventory() {
    NvidiaGpus nvidia = new NvidiaGpus(root);
    List<GpuProbe.Gpu> gpus =
        devices.stream().anyMatch(name -> name.startsWith("rocr:"))
            ? new AmdGpus(root).find()
            : nvidia.find();
    return new GpuInventory(
        gpus.stream()
            .map(gpu -> new GpuInventory.Device(gpu.index(), gpu.id(), gpu.file()))
            .toList(),
        faults.isEmpty() && !nvidia.hasMigInstances());
  }

  /** Reports whether a task on this node has a GPU. Thread-safe. */
  public void setHasTasks(boolean isInUse) {
    hasTasks = isInUse;
    if (isInUse) {
      hadTasks = true;
    }
  }

  /** Returns nothing if the previous result still stands. */
  Optional<HostInput.GpusSampled> sample() {
    if (hasSampled && !hadTasks && faults.isEmpty() && new PowerSupplies(root).hasBattery()) {
      skippedMillis += settings.interval().toMillis();
      if (arePoweredDown()) {
        Map<String, GpuReading> idle = new HashMap<>(lastReadings);
        idle.replaceAll((_, gpu) -> new GpuReading(gpu.index(), 0L, 0L, gpu.memoryTotalMb(), 0, 0));
        return Optional.of(new HostInput.GpusSampled(idle, faults, settings.occupiedAbove()));
      }
      if (skippedMillis < IDLE_INTERVAL_MILLIS) {
        return Optional.empty();
      }
    }
    skippedMillis = 0;
    hadTasks = hasTasks;
    return measure();
  }

  private boolean arePoweredDown() {
    String driverName = devices.getFirst().startsWith("rocr:") ? "amdgpu" : "nvidia";
    List<Path> cards = ActivityFiles.list(root.resolve("sys/bus/pci/drivers/" + driverName), "*:*");
    return !cards.isEmpty()
        && cards.stream()
            .allMatch(card ->
                ActivityFiles.read(card.resolve("power/runtime_status"))
                    .strip()
                    .equals("suspended"));
  }

  private Optional<HostInput.GpusSampled> measure() {
    try {
      DriverReport report = driver.call();
      failures = 0;
      return Optional.of(toSample(report));
    } catch (Exception e) {
      failures++;
      // The host waits for a first result.
      if (hasSampled && failures != FAILURES_TOLERATED + 1) {
        return Optional.empty();
      }
      LOG.warn("event=gpu-unmeasured reason=\"{}\"", e.getMessage());
      listed.clear();
      return Optional.of(
          toSample(
              new DriverReport(
                  Map.of(),
                  hasSampled && e.getCause() instanceof TimeoutException ? e.getMessage() : null)));
    }
  }

  private HostInput.GpusSampled toSample(DriverReport report) {
    hasSampled = true;
    Map<String, GpuReading> readings = new HashMap<>();
    Map<String, String> newFaults = new TreeMap<>();
    for (String device : devices) {
      String name = device.substring(device.indexOf(':') + 1);
      // CUDA also accepts the start of a UUID.
      report
          .readings()
          .forEach((id, gpu) -> {
            if (name.equals(Integer.toString(gpu.index()))
                || (name.startsWith("GPU-") && id.startsWith(name))) {
              readings.put(device, gpu);
            }
          });
      // Other names, such as those of MIG instances, are never listed.
      boolean isExpected = name.matches("\\d+|GPU-.*") || report.readings().isEmpty();
      if (readings.containsKey(device)) {
        listed.add(device);
      } else if (report.error() != null && isExpected) {
        newFaults.put(device, report.error());
      } else if (listed.contains(device)) {
        newFaults.put(device, "the driver no longer lists it");
      }
    }
    if (!newFaults.equals(faults)) {
      faults = newFaults;
      if (faults.isEmpty()) {
        LOG.info("event=gpus-recovered");
      } else {
        LOG.warn("event=gpus-withheld faults=\"{}\"", faults);
      }
    }
    lastReadings = readings;
    return new HostInput.GpusSampled(readings, faults, settings.occupiedAbove());
  }
}
