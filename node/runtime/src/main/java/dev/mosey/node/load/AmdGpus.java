package dev.mosey.node.load;

import static dev.mosey.node.load.DriverFiles.listSorted;
import static dev.mosey.node.load.DriverFiles.readProperties;
import static dev.mosey.node.load.DriverFiles.readText;

import dev.mosey.node.load.GpuProbe.Gpu;
import dev.mosey.node.load.GpuProbe.Problem;
import dev.mosey.policy.host.GpuReading;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * Finds discrete AMD GPUs for {@link GpuProbe}. Integrated GPUs are skipped, because most ROCm
 * programs contain no code for them.
 */
final class AmdGpus {
  /** The kernel's heap types for the GPU's own memory. */
  private static final Set<String> VRAM_HEAP_TYPES = Set.of("1", "2");

  /** The kernel's name for every chip that describes itself to the driver. */
  private static final Pattern PLACEHOLDER_NAME = Pattern.compile("(?i)ip.discovery");

  private static final List<String> MODEL_TABLES =
      List.of("opt/amdgpu/share/libdrm/amdgpu.ids", "usr/share/libdrm/amdgpu.ids");

  private final Path root;

  AmdGpus(Path root) {
    this.root = root;
  }

  List<Gpu> find() {
    return List.copyOf(deviceDirectories().keySet());
  }

  /** Returns the readings by UUID or, without one, by index. The driver names no processes. */
  Map<String, GpuReading> read() {
    Map<String, GpuReading> readings = new HashMap<>();
    deviceDirectories()
        .forEach((gpu, device) ->
            readings.put(
                Objects.toString(gpu.id(), Integer.toString(gpu.index())),
                new GpuReading(
                    gpu.index(),
                    DriverFiles.number(readText(device.resolve("gpu_busy_percent"))),
                    megabytes(device.resolve("mem_info_vram_used")),
                    megabytes(device.resolve("mem_info_vram_total")),
                    /* outsideMb= */ 0,
                    /* tasksMb= */ 0)));
    return readings;
  }

  private static Long megabytes(Path file) {
    Long bytes = DriverFiles.number(readText(file));
    return bytes == null ? null : bytes >> 20;
  }

  private Map<Gpu, Path> deviceDirectories() {
    Map<Gpu, Path> gpus = new LinkedHashMap<>();
    if (!Files.exists(root.resolve("dev/kfd"))) {
      return gpus;
    }
    int index = 0; // ROCm counts integrated GPUs too.
    for (Path node : listSorted(root.resolve("sys/class/kfd/kfd/topology/nodes"))) {
      if (readText(node.resolve("gpu_id")).matches("0?")) {
        continue; // CPU nodes have id 0.
      }
      Map<String, String> properties = readProperties(node.resolve("properties"), " ");
      Path device =
          root.resolve("sys/class/drm/renderD" + properties.get("drm_render_minor") + "/device");
      if (number(properties, "cpu_cores_count") == 0 && !hasNorthbridgeSensor(device)) {
        long id = number(properties, "unique_id");
        List<String> models =
            List.of(
                productName(device),
                PLACEHOLDER_NAME.matcher(readText(node.resolve("name"))).replaceAll(""),
                compilerTarget(number(properties, "gfx_target_version")));
        gpus.put(
            new Gpu(index, id == 0 ? null : "GPU-%016x".formatted(id), models, gigabytes(node)),
            device);
      }
      index++;
    }
    return gpus;
  }

  List<Problem> problems() {
    return find().isEmpty() || Files.isWritable(root.resolve("dev/kfd"))
        ? List.of()
        : List.of(
            new Problem(
                "the daemon's user cannot open /dev/kfd, so jobs cannot use the AMD GPUs",
                "add that user to the group render, then stop and start the node"));
  }

  /** The driver reports the northbridge voltage only for integrated GPUs. */
  private static boolean hasNorthbridgeSensor(Path device) {
    return listSorted(device.resolve("hwmon")).stream()
        .anyMatch(sensors -> readText(sensors.resolve("in1_label")).equals("vddnb"));
  }

  /** Only server cards store their name; libdrm lists the names by PCI device and revision. */
  private String productName(Path device) {
    String key =
        (readText(device.resolve("device")) + ",\t" + readText(device.resolve("revision")) + ",\t")
            .replace("0x", "")
            .toUpperCase(Locale.ROOT);
    return MODEL_TABLES.stream()
        .flatMap(table -> readText(root.resolve(table)).lines())
        .filter(line -> line.startsWith(key))
        .map(line -> line.substring(key.length()).strip())
        .findFirst()
        .orElseGet(() -> readText(device.resolve("product_name")));
  }

  /** Converts 90010 to {@code gfx90a}. */
  private static String compilerTarget(long version) {
    return version == 0
        ? ""
        : String.format(
            Locale.ROOT, "gfx%d%x%x", version / 10_000, version / 100 % 100, version % 100);
  }

  private static long gigabytes(Path node) {
    long bytes = 0;
    for (Path bank : listSorted(node.resolve("mem_banks"))) {
      Map<String, String> properties = readProperties(bank.resolve("properties"), " ");
      if (VRAM_HEAP_TYPES.contains(properties.getOrDefault("heap_type", ""))) {
        bytes += number(properties, "size_in_bytes");
      }
    }
    return Math.round(bytes / (double) (1 << 30));
  }

  private static long number(Map<String, String> properties, String key) {
    return Long.parseUnsignedLong(properties.getOrDefault(key, "0"));
  }
}
