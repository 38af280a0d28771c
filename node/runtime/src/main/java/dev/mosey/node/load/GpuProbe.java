package dev.mosey.node.load;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Detects this machine's GPUs from the NVIDIA and AMD driver files in {@code /proc} and {@code
 * /sys}. If both vendors are present, only NVIDIA GPUs are reported, because AMD programs also obey
 * the environment variable that hides NVIDIA GPUs.
 *
 * @param names each GPU's id in the vendor's libraries, prefixed with {@code cuda:} or {@code
 *     rocr:}
 * @param labels the models and, if known, memory sizes such as {@code gpu-80gb}
 * @param types the type names of each GPU, by id
 */
public record GpuProbe(List<String> names, Set<String> labels, Map<String, Set<String>> types) {
  private static final Pattern UUID = Pattern.compile("GPU-[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]+");

  /** The driver reports memory only in the model name, as in {@code NVIDIA H100 80GB HBM3}. */
  private static final Pattern MEMORY = Pattern.compile("(?<![0-9])([0-9]+) ?GB");

  /** The kernel's heap types for the GPU's own memory. */
  private static final Set<String> VRAM_HEAP_TYPES = Set.of("1", "2");

  /** Matches a model number with its series and variant, as in {@code rtx-2080-ti}. */
  private static final Pattern MODEL_NUMBER =
      Pattern.compile("\\b(?:([rg]tx)-)?([a-z]*\\d\\w*(?:-(?:ti|super|ada)\\b)*)");

  private record Gpu(String id, String model, long gigabytes) {}

  /** Detects the GPUs under the given root directory, which is {@code /} except in tests. */
  public static GpuProbe of(Path root) {
    List<Gpu> nvidiaGpus = findNvidiaGpus(root);
    return nvidiaGpus.isEmpty() ? of("rocr:", findAmdGpus(root)) : of("cuda:", nvidiaGpus);
  }

  private static GpuProbe of(String vendorPrefix, List<Gpu> gpus) {
    // A device list cannot mix indexes and UUIDs.
    boolean allHaveIds = gpus.stream().allMatch(gpu -> gpu.id() != null);
    List<String> names = new ArrayList<>();
    Set<String> labels = new TreeSet<>();
    Map<String, Set<String>> types = new HashMap<>();
    for (Gpu gpu : gpus) {
      names.add(vendorPrefix + (allHaveIds ? gpu.id() : names.size()));
      if (!gpu.model().isEmpty()) {
        String model = gpu.model().replaceAll("[^A-Za-z0-9_.]+", "-");
        labels.add(model);
        types.put(names.getLast(), typesOf(model));
      }
      if (gpu.gigabytes() > 0) {
        labels.add("gpu-" + gpu.gigabytes() + "gb");
      }
    }
    return new GpuProbe(List.copyOf(names), Set.copyOf(labels), Map.copyOf(types));
  }

  /** Returns the names by which users know a model: its label, and short forms such as a100. */
  static Set<String> typesOf(String modelLabel) {
    String model = modelLabel.toLowerCase(Locale.ROOT);
    Set<String> types = new TreeSet<>(Set.of(model));
    Matcher number = MODEL_NUMBER.matcher(model);
    if (number.find()) {
      types.add(number.group().replace("-", ""));
      types.add(number.group(2).replace("-", ""));
    }
    return types;
  }

  private static List<Gpu> findNvidiaGpus(Path root) {
    List<Gpu> gpus = new ArrayList<>();
    for (Path gpu : listSorted(root.resolve("proc/driver/nvidia/gpus"))) {
      Map<String, String> properties = readProperties(gpu.resolve("information"), ":");
      // A container sees all GPUs in /proc, but can use only those with a device file.
      Path device = root.resolve("dev/nvidia" + properties.get("Device Minor"));
      if (Files.exists(device) && !properties.getOrDefault("GPU Excluded", "No").equals("Yes")) {
        String id = properties.getOrDefault("GPU UUID", "");
        String model = properties.getOrDefault("Model", "");
        Matcher memory = MEMORY.matcher(model);
        // The UUID may contain question marks until the GPU is first used.
        String uuid = UUID.matcher(id).matches() ? id : null;
        gpus.add(new Gpu(uuid, model, memory.find() ? Long.parseLong(memory.group(1)) : 0));
      }
    }
    return gpus;
  }

  private static List<Gpu> findAmdGpus(Path root) {
    List<Gpu> gpus = new ArrayList<>();
    if (!Files.exists(root.resolve("dev/kfd"))) {
      return gpus;
    }
    for (Path node : listSorted(root.resolve("sys/class/kfd/kfd/topology/nodes"))) {
      if (!readText(node.resolve("gpu_id")).matches("0?")) { // CPU nodes have id 0.
        String id = readProperties(node.resolve("properties"), " ").getOrDefault("unique_id", "0");
        long bytes = 0;
        for (Path bank : listSorted(node.resolve("mem_banks"))) {
          Map<String, String> properties = readProperties(bank.resolve("properties"), " ");
          if (VRAM_HEAP_TYPES.contains(properties.get("heap_type"))) {
            bytes += Long.parseLong(properties.getOrDefault("size_in_bytes", "0"));
          }
        }
        gpus.add(
            new Gpu(
                id.equals("0") ? null : "GPU-%016x".formatted(Long.parseUnsignedLong(id)),
                readText(node.resolve("name")),
                Math.round(bytes / (double) (1 << 30))));
      }
    }
    return gpus;
  }

  /** Lists a directory in numeric order. Returns an empty list if the directory is unreadable. */
  private static List<Path> listSorted(Path directory) {
    List<Path> entries = new ArrayList<>();
    try (DirectoryStream<Path> stream = Files.newDirectoryStream(directory)) {
      stream.forEach(entries::add);
    } catch (IOException e) {
      return List.of();
    }
    entries.sort(
        Comparator.comparing((Path entry) -> entry.getFileName().toString().length())
            .thenComparing(Comparator.naturalOrder()));
    return entries;
  }

  private static Map<String, String> readProperties(Path file, String separator) {
    Map<String, String> properties = new HashMap<>();
    for (String line : readText(file).split("\n")) {
      int index = line.indexOf(separator);
      if (index > 0) {
        properties.put(line.substring(0, index).strip(), line.substring(index + 1).strip());
      }
    }
    return properties;
  }

  private static String readText(Path file) {
    try {
      return new String(Files.readAllBytes(file), StandardCharsets.UTF_8).strip();
    } catch (IOException e) {
      return "";
    }
  }
}
