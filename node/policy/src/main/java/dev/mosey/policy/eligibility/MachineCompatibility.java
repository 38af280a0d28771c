package dev.mosey.policy.eligibility;

import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Resources;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The properties that determine whether a machine can restore a checkpoint from another machine.
 * They matter because a running program has already detected its CPU features and mapped the C
 * library. Nodes that support live migration publish these properties with their labels, and images
 * record them in their format string.
 *
 * @param features a bit mask of the {@link #FEATURES} that the CPU supports
 * @param library the C library's distribution and version, such as {@code debian-glibc-2.36}; empty
 *     in images of the first release
 * @param build identifies the build of the C library and related libraries; {@link #ANY_BUILD} for
 *     an image that bundles its libraries
 * @param criuVersion the CRIU version (4002 means 4.2), or 0 if unknown. CRIU cannot restore the
 *     dumps of a newer version.
 * @param xsaveBytes the size of the CPU's register save area; 0 for nodes and images of versions
 *     that do not report it. Such nodes cannot restore the images of this version.
 * @param imageVersion the version of Mosey's own files in an image, or the latest that a node reads
 */
public record MachineCompatibility(
    long features,
    String library,
    String build,
    int criuVersion,
    int xsaveBytes,
    int imageVersion) {
  /** The image version of this release; see {@code node/keeper/live/images.c}. */
  public static final int IMAGE_VERSION = 4;

  /** The version of a sandbox's images, and of the nodes and images that state none. */
  private static final int SANDBOX_IMAGE_VERSION = 3;

  /** Nodes from this version on adapt a job to their CPU; see {@code live/registers.c}. */
  private static final int ADAPTING_IMAGE_VERSION = 4;

  /** Matches any build of the C library. */
  public static final String ANY_BUILD = "any";

  /**
   * The Linux names of CPU features that programs use when available. The index is the bit
   * position, so append new features at the end, up to 64 in all.
   */
  static final List<String> FEATURES =
      List.of(
          """
          pni ssse3 sse4_1 sse4_2 popcnt cx16 lahf_lm movbe aes pclmulqdq xsave xsavec avx f16c \
          fma rdrand abm bmi1 bmi2 avx2 adx rdseed fsgsbase rtm sha_ni clflushopt clwb avx512f \
          avx512bw avx512vl avx512dq avx512cd avx512ifma avx512vbmi avx512_vbmi2 avx512_vnni \
          avx512_bitalg avx512_vpopcntdq avx512_bf16 avx512_fp16 gfni vaes vpclmulqdq avx_vnni \
          amx_tile amx_int8 amx_bf16 rdpid movdiri movdir64b serialize waitpkg sse4a xop fma4 tbm \
          clzero rdtscp pku ospke xsaveopt xgetbv1 avx512_vp2intersect\
          """
              .split(" "));

  private static final String SNAPSHOT_LIBRARY = "snapshot";
  private static final String FORMAT_PREFIX = "live/2 ";
  private static final String V1_FORMAT_PREFIX = "live/1 ";
  private static final String RESOURCE_PREFIX = "machine:";

  /**
   * Sorts after the main {@code machine:} resource, which is the only one that older nodes read.
   */
  private static final String XSAVE_RESOURCE = RESOURCE_PREFIX + "xsave:";

  /** Also sorts after the main resource, which starts with a hexadecimal digit. */
  private static final String IMAGE_RESOURCE = RESOURCE_PREFIX + "image:";

  private static final Pattern RESOURCE_PATTERN =
      Pattern.compile(RESOURCE_PREFIX + "([0-9a-f]+):([^:]+):([^:]+)(?::([0-9]+))?");

  /**
   * The features that each x86-64 level adds to the previous one, as defined by the first release.
   */
  private static final List<Set<String>> X86_64_LEVELS =
      List.of(
          Set.of("sse4_2", "popcnt"),
          Set.of("avx2", "bmi2", "fma"),
          Set.of("avx512f", "avx512bw", "avx512vl"));

  private static final Pattern VERSION = Pattern.compile("([0-9]{1,3})\\.([0-9]{1,3})");
  private static final int MAJOR_VERSION_FACTOR = 1_000;

  /** The maximum number of missing CPU features to list in a message. */
  private static final int LISTED_FEATURES_MAX = 3;

  /** Creates the properties that an older version reports, which lack the XSAVE size. */
  public MachineCompatibility(long features, String library, String build, int criuVersion) {
    this(features, library, build, criuVersion, 0, SANDBOX_IMAGE_VERSION);
  }

  /** Creates the properties of a machine with the given CPU flags. Unknown flags are ignored. */
  public static MachineCompatibility of(Set<String> flags, String library, String build) {
    long features = 0;
    for (int bit = 0; bit < FEATURES.size(); bit++) {
      features |= flags.contains(FEATURES.get(bit)) ? 1L << bit : 0;
    }
    return new MachineCompatibility(features, library, build, 0);
  }

  /** Returns a copy with the given CRIU version, such as {@code 4.1.1}; null means unknown. */
  public MachineCompatibility withCriu(@Nullable String version) {
    Matcher matcher = VERSION.matcher(version == null ? "" : version);
    int encodedVersion =
        matcher.lookingAt()
            ? Integer.parseInt(matcher.group(1)) * MAJOR_VERSION_FACTOR
                + Integer.parseInt(matcher.group(2))
            : 0;
    return new MachineCompatibility(
        features, library, build, encodedVersion, xsaveBytes, imageVersion);
  }

  /** Returns a copy with this size of the register save area. */
  public MachineCompatibility withXsaveBytes(int bytes) {
    return new MachineCompatibility(features, library, build, criuVersion, bytes, imageVersion);
  }

  /** Returns a copy with this image version. */
  public MachineCompatibility withImageVersion(int version) {
    return new MachineCompatibility(features, library, build, criuVersion, xsaveBytes, version);
  }

  /**
   * Parses the requirements from an image format. Returns null if any node can restore the image.
   */
  public static @Nullable MachineCompatibility ofImage(@Nullable String imageFormat) {
    String format = imageFormat == null ? null : Image.withoutOlder(imageFormat);
    if (format != null && format.startsWith(FORMAT_PREFIX)) {
      String[] fields = format.substring(FORMAT_PREFIX.length()).split(" ");
      int criuVersion = fields.length > 3 ? Integer.parseInt(fields[3]) : 0;
      int xsaveBytes = fields.length > 4 ? Integer.parseInt(fields[4]) : 0;
      return new MachineCompatibility(
          Long.parseUnsignedLong(fields[0], 16),
          fields[1],
          fields[2],
          criuVersion,
          xsaveBytes,
          fields.length > 5 ? Integer.parseInt(fields[5]) : SANDBOX_IMAGE_VERSION);
    }
    if (format == null || !format.startsWith(V1_FORMAT_PREFIX)) {
      return null;
    }
    String[] fields = format.substring(V1_FORMAT_PREFIX.length()).split(" ", 2);
    Set<String> flags = new LinkedHashSet<>();
    X86_64_LEVELS.subList(0, Integer.parseInt(fields[0]) - 1).forEach(flags::addAll);
    return of(flags, "", fields[1]);
  }

  /** Parses the properties from a node's resources. Returns null if the node publishes none. */
  public static @Nullable MachineCompatibility fromResources(Resources resources) {
    for (String name : resources.amounts().tailMap(RESOURCE_PREFIX).keySet()) {
      Matcher matcher = RESOURCE_PATTERN.matcher(name);
      if (!matcher.matches()) {
        return null;
      }
      long features = Long.parseUnsignedLong(matcher.group(1), 16);
      int criuVersion = matcher.group(4) == null ? 0 : Integer.parseInt(matcher.group(4));
      return new MachineCompatibility(
          features,
          matcher.group(2),
          matcher.group(3),
          criuVersion,
          numberIn(resources, XSAVE_RESOURCE, 0),
          numberIn(resources, IMAGE_RESOURCE, SANDBOX_IMAGE_VERSION));
    }
    return null;
  }

  private static int numberIn(Resources resources, String prefix, int defaultValue) {
    SortedMap<String, Double> tail = resources.amounts().tailMap(prefix);
    return !tail.isEmpty() && tail.firstKey().startsWith(prefix)
        ? Integer.parseInt(tail.firstKey().substring(prefix.length()))
        : defaultValue;
  }

  /** Encodes the properties as entries that a node publishes with its resources. */
  public Map<String, Double> toResources() {
    Map<String, Double> resources = new TreeMap<>();
    resources.put(RESOURCE_PREFIX + joinFields(":"), Resources.PLENTY);
    if (xsaveBytes > 0) {
      resources.put(XSAVE_RESOURCE + xsaveBytes, Resources.PLENTY);
    }
    if (imageVersion > SANDBOX_IMAGE_VERSION) {
      resources.put(IMAGE_RESOURCE + imageVersion, Resources.PLENTY);
    }
    return resources;
  }

  /** Returns the format string for images created on this machine. */
  public String format() {
    if (imageVersion > SANDBOX_IMAGE_VERSION) {
      return FORMAT_PREFIX + joinFields(" ") + " " + xsaveBytes + " " + imageVersion;
    }
    return FORMAT_PREFIX + joinFields(" ") + (xsaveBytes == 0 ? "" : " " + xsaveBytes);
  }

  private String joinFields(String separator) {
    return String.join(
        separator, Long.toHexString(features), library, build, Integer.toString(criuVersion));
  }

  /** Returns the requirements of a job. One that runs in a snapshot brings its own C library. */
  public MachineCompatibility forJob(JobSpec spec) {
    int version = spec.options().startsPlain() ? imageVersion : SANDBOX_IMAGE_VERSION;
    return spec.options().snapshot() == null
        ? withImageVersion(version)
        : new MachineCompatibility(
            features, SNAPSHOT_LIBRARY, ANY_BUILD, criuVersion, xsaveBytes, version);
  }

  /** Returns the requirements of an image that bundles its libraries. */
  public MachineCompatibility withBundledLibraries() {
    return new MachineCompatibility(
        features, library, ANY_BUILD, criuVersion, xsaveBytes, imageVersion);
  }

  /**
   * True if the other machine has the same C library version but different system library builds.
   */
  public boolean isOtherBuildOf(@Nullable MachineCompatibility other) {
    return other != null && library.equals(other.library) && !build.equals(other.build);
  }

  /**
   * Returns why the node cannot restore a program with these requirements, or null if the node is
   * compatible or its properties are unknown.
   */
  public @Nullable String findIncompatibility(NodeProfile node) {
    MachineCompatibility target = fromResources(node.totalResources());
    if (target == null
        && node.totalResources().get(Resources.NODE_CORES) > 0
        && !LiveDefault.isSupported(node.totalResources())) {
      return node.name() + " does not support live migration";
    }
    return target == null ? null : findIncompatibility(node.name().value(), target);
  }

  /**
   * Returns why the target cannot restore a program with these requirements, or null if it can.
   *
   * @param node the target's name, for the message
   */
  public @Nullable String findIncompatibility(String node, MachineCompatibility target) {
    // This check comes first, because an older node also reports fewer CPU features.
    if ((xsaveBytes > 0 && target.xsaveBytes == 0) || imageVersion > target.imageVersion) {
      return node + " runs an older Mosey, which cannot restore this version's checkpoints";
    }
    long missingFeatures = features & ~target.features;
    if (missingFeatures != 0) {
      return node + "'s CPU lacks " + describeFeatures(missingFeatures);
    }
    if (!library.isEmpty()
        && !library.equals(SNAPSHOT_LIBRARY)
        && !library.equals(target.library)) {
      return node + " has a different C library (" + target.library + ")";
    }
    if (target.criuVersion > 0 && target.criuVersion < criuVersion) {
      return node
          + " has an older CRIU ("
          + target.criuVersion / MAJOR_VERSION_FACTOR
          + "."
          + target.criuVersion % MAJOR_VERSION_FACTOR
          + ")";
    }
    if (target.imageVersion < ADAPTING_IMAGE_VERSION && savesRegistersUnlike(target)) {
      return node + " runs an older Mosey, which cannot adapt a job to its CPU's registers (XSAVE)";
    }
    // The restore compares the exact libraries that the job uses. Images of the first release do
    // not name their C library, so they require an identical build.
    boolean librariesMatch = !library.isEmpty() || build.equals(target.build);
    return librariesMatch ? null : node + " has different builds of the system libraries";
  }

  /** The size alone does not tell, because protection keys lie behind AVX-512's registers. */
  private boolean savesRegistersUnlike(MachineCompatibility target) {
    return hasFeature("xsave")
        && ((xsaveBytes > 0 && xsaveBytes != target.xsaveBytes)
            || hasFeature("avx512f") != target.hasFeature("avx512f")
            || hasFeature("xsavec") != target.hasFeature("xsavec"));
  }

  private boolean hasFeature(String feature) {
    return (features & 1L << FEATURES.indexOf(feature)) != 0;
  }

  private static String describeFeatures(long missingFeatures) {
    Set<String> names = new LinkedHashSet<>();
    boolean lacksAvx512 = (missingFeatures & 1L << FEATURES.indexOf("avx512f")) != 0;
    for (int bit = 0; bit < FEATURES.size(); bit++) {
      if ((missingFeatures & 1L << bit) != 0) {
        String name = FEATURES.get(bit);
        names.add(lacksAvx512 && name.startsWith("avx512") ? "avx512" : name);
      }
    }
    List<String> listedNames =
        new ArrayList<>(names).subList(0, Math.min(LISTED_FEATURES_MAX, names.size()));
    return String.join(", ", listedNames) + (names.size() > LISTED_FEATURES_MAX ? " and more" : "");
  }
}
