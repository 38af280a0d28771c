package dev.mosey.node.load;

import java.nio.file.Path;
import java.util.ArrayList;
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
  /** Matches a model number with its series and variant, as in {@code rtx-2080-ti}. */
  private static final Pattern MODEL_NUMBER =
      Pattern.compile("\\b(?:([rg]tx|rx)-)?([a-z]*\\d\\w*(?:-(?:ti|super|ada|xtx?)\\b)*)");

  /**
   * A detected GPU.
   *
   * @param index the position in the vendor's device list
   * @param id the UUID, or null if unknown
   * @param models the names of the product and its chip; unknown ones are empty
   * @param file NVIDIA's device file, or null
   */
  record Gpu(int index, String id, List<String> models, long gigabytes, String file) {
    Gpu(int index, String id, List<String> models, long gigabytes) {
      this(index, id, models, gigabytes, /* file= */ null);
    }
  }

  /** A reason why jobs cannot use a GPU of this machine, and how to fix it. */
  public record Problem(String text, String fix) {}

  /**
   * Detects the GPUs under the given root directory, which is {@code /} except in tests. Blocks for
   * seconds if NVIDIA's driver has to be initialized.
   */
  public static GpuProbe of(Path root) {
    NvidiaGpus nvidia = new NvidiaGpus(root);
    nvidia.initializeDriver();
    List<Gpu> nvidiaGpus = nvidia.find();
    return nvidiaGpus.isEmpty()
        ? of("rocr:", new AmdGpus(root).find())
        : of("cuda:", nvidia.withMigInstances(nvidiaGpus));
  }

  private static GpuProbe of(String vendorPrefix, List<Gpu> gpus) {
    // A device list cannot mix indexes and UUIDs.
    boolean allHaveIds = gpus.stream().allMatch(gpu -> gpu.id() != null);
    List<String> names = new ArrayList<>();
    Set<String> labels = new TreeSet<>();
    Map<String, Set<String>> types = new HashMap<>();
    for (Gpu gpu : gpus) {
      names.add(vendorPrefix + (allHaveIds ? gpu.id() : gpu.index()));
      for (String name : gpu.models()) {
        if (!name.isEmpty()) {
          String model = name.replaceAll("[^A-Za-z0-9_.]+", "-");
          labels.add(model);
          types.computeIfAbsent(names.getLast(), _ -> new TreeSet<>()).addAll(typesOf(model));
        }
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

  /** Checks the drivers and device files, without changing anything. */
  public static List<Problem> problems(Path root) {
    List<Problem> problems = new ArrayList<>(new NvidiaGpus(root).problems());
    problems.addAll(new AmdGpus(root).problems());
    return problems;
  }
}
