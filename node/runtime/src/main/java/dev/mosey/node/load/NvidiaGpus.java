package dev.mosey.node.load;

import static dev.mosey.node.load.DriverFiles.listSorted;
import static dev.mosey.node.load.DriverFiles.readProperties;
import static dev.mosey.node.load.DriverFiles.readText;

import dev.mosey.linux.MountTable;
import dev.mosey.node.load.GpuProbe.Gpu;
import dev.mosey.node.load.GpuProbe.Problem;
import dev.mosey.node.user.Launcher;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Finds NVIDIA GPUs for {@link GpuProbe}. */
final class NvidiaGpus {
  private static final Logger LOG = LoggerFactory.getLogger(NvidiaGpus.class);
  private static final Pattern UUID = Pattern.compile("GPU-[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]+");

  /** The driver reports memory only in the model name, as in {@code NVIDIA H100 80GB HBM3}. */
  private static final Pattern MEMORY = Pattern.compile("(?<![0-9])([0-9]+) ?GB");

  private static final String CAPABILITIES = "proc/driver/nvidia/capabilities";
  private static final String PCI_VENDOR = "0x10de";
  private static final String PCI_DISPLAY_CLASS = "0x03";
  private static final int TOOL_TIMEOUT_SECONDS = 10;

  private final Path root;

  NvidiaGpus(Path root) {
    this.root = root;
  }

  /**
   * On a headless machine, the first use of a GPU loads the driver, creates the device files and
   * reveals the UUIDs. That needs a setuid program, which jobs in user namespaces cannot run.
   */
  void initializeDriver() {
    if (!problems().isEmpty() || find().stream().anyMatch(gpu -> gpu.id() == null)) {
      runTool("nvidia-smi", "-L");
      runTool("nvidia-modprobe", "-u", "-c", "0");
    }
  }

  List<Gpu> find() {
    if (Files.exists(root.resolve("dev/dxg"))) {
      return findOnWsl();
    }
    List<Gpu> gpus = new ArrayList<>();
    for (Map<String, String> properties : driverEntries()) {
      // A container sees all GPUs in /proc, but can use only those with a device file.
      if (hasDeviceFile(properties) || !isContainer()) {
        String id = properties.getOrDefault("GPU UUID", "");
        String model = properties.getOrDefault("Model", "");
        Matcher memory = MEMORY.matcher(model);
        // The UUID may contain question marks until the GPU is first used.
        String uuid = UUID.matcher(id).matches() ? id : null;
        long gigabytes = memory.find() ? Long.parseLong(memory.group(1)) : 0;
        gpus.add(
            new Gpu(
                gpus.size(),
                uuid,
                List.of(model),
                gigabytes,
                "/dev/nvidia" + properties.get("Device Minor")));
      }
    }
    return gpus;
  }

  /** Replaces each partitioned card by its instances. Without any, the card can run nothing. */
  List<Gpu> withMigInstances(List<Gpu> cards) {
    Optional<NvidiaSmi> tool = NvidiaSmi.find(root);
    if (tool.isEmpty()
        || !Files.exists(root.resolve(CAPABILITIES))
        || cards.stream().anyMatch(card -> card.id() == null)) {
      return cards;
    }
    try {
      Map<String, List<Gpu>> instancesByCard = tool.get().listMigInstances();
      return cards.stream()
          .flatMap(card -> instancesByCard.getOrDefault(card.id(), List.of(card)).stream())
          .toList();
    } catch (IOException e) {
      LOG.warn("event=gpu-tool-failed tool=nvidia-smi reason=\"{}\"", e.getMessage());
      return cards;
    }
  }

  boolean hasMigInstances() {
    return listSorted(root.resolve(CAPABILITIES)).stream()
        .anyMatch(gpu -> !listSorted(gpu.resolve("mig")).isEmpty());
  }

  /** WSL2 has no driver files, because the driver runs in Windows. */
  private List<Gpu> findOnWsl() {
    try {
      Optional<NvidiaSmi> tool = NvidiaSmi.find(root);
      return tool.isEmpty() ? List.of() : tool.get().list();
    } catch (IOException e) {
      LOG.warn("event=gpu-tool-failed tool=nvidia-smi reason=\"{}\"", e.getMessage());
      return List.of();
    }
  }

  List<Problem> problems() {
    if (!Files.exists(root.resolve("proc/driver/nvidia")) && !isContainer() && hasCard()) {
      return List.of(
          new Problem(
              "an NVIDIA GPU is present, but NVIDIA's driver is not loaded",
              "install the driver, then run mosctl restart"));
    }
    boolean hasUnifiedMemory = Files.exists(root.resolve("dev/nvidia-uvm"));
    if (driverEntries().stream().allMatch(gpu -> hasUnifiedMemory && hasDeviceFile(gpu))
        || isContainer()) {
      return List.of();
    }
    return List.of(
        new Problem(
            "NVIDIA's device files are missing from /dev",
            "install nvidia-smi and nvidia-modprobe, then run mosctl restart"));
  }

  private List<Map<String, String>> driverEntries() {
    return listSorted(root.resolve("proc/driver/nvidia/gpus")).stream()
        .map(gpu -> readProperties(gpu.resolve("information"), ":"))
        .filter(gpu -> !gpu.isEmpty() && !"Yes".equals(gpu.get("GPU Excluded")))
        .toList();
  }

  private boolean hasDeviceFile(Map<String, String> properties) {
    return Files.exists(root.resolve("dev/nvidia" + properties.get("Device Minor")));
  }

  private boolean hasCard() {
    return listSorted(root.resolve("sys/bus/pci/devices")).stream()
        .filter(device -> readText(device.resolve("vendor")).equals(PCI_VENDOR))
        .anyMatch(device -> readText(device.resolve("class")).startsWith(PCI_DISPLAY_CLASS));
  }

  /** Containers have a private /dev instead of the kernel's. */
  private boolean isContainer() {
    return MountTable.readOrEmpty(root)
        .containing(Path.of("/dev"))
        .filter(mount -> mount.type().equals("devtmpfs"))
        .isEmpty();
  }

  private void runTool(String name, String... arguments) {
    List<String> command = new ArrayList<>(List.of(arguments));
    command.addFirst(root.resolve("usr/bin").resolve(name).toString());
    try {
      Process process = Launcher.inheriting(command).discardingOutput().start();
      // A slow tool keeps running, so that jobs find the device files later.
      if (!process.waitFor(TOOL_TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
        LOG.warn("event=gpu-tool-slow tool={}", name);
      }
    } catch (IOException e) {
      LOG.debug("event=gpu-tool-failed tool={} reason=\"{}\"", name, e.getMessage());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
