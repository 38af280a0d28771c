package dev.mosey.policy.eligibility;

import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.JobSpec;
import dev.mosey.protocol.job.Resources;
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
 * @param features the {@link CpuFeatures} that the CPU supports
 * @param library the C library's distribution and version, such as {@code debian-glibc-2.36}; empty
 *     in images of the first release
 * @param build identifies the build of the C library and related libraries; {@link #ANY_BUILD} for
 *     an image that bundles its libraries
 * @param criuVersion the CRIU version (4002 means 4.2), or 0 if unknown. CRIU cannot restore the
 *     dumps of a newer version.
 * @param xsaveBytes the size of the CPU's register save area; 0 for nodes and images of versions
 *     that do not report it. Such nodes cannot restore the images of this version.
 * @param imageVersion the version of Mosey's own files in an image, or the latest that a node reads
 * @param newerSets the CPU's sets that count as {@link CpuFeatures#NEWER}, as bits of CPUID leaf 7
 * @param code in a job's requirements, the instruction sets that the job can use
 */
public record MachineCompatibility(
    long features,
    String library,
    String build,
    int criuVersion,
    int xsaveBytes,
    int imageVersion,
    int newerSets,
    InstructionUse code) {
  /** The image version of this release; see {@code node/keeper/live/images.c}. */
  public static final int IMAGE_VERSION = 5;

  /** The version of an image whose base can be incremental too. */
  public static final int CHAINED_IMAGE_VERSION = 5;

  /** The version of the other images of a job that starts plain. */
  private static final int PLAIN_IMAGE_VERSION = 4;

  /** The version of a sandbox's images, and of the nodes and images that state none. */
  private static final int SANDBOX_IMAGE_VERSION = 3;

  /** Nodes from this version on adapt a job to their CPU; see {@code live/registers.c}. */
  private static final int ADAPTING_IMAGE_VERSION = 4;

  /** Matches any build of the C library. */
  public static final String ANY_BUILD = "any";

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

  private static final String NEWER_SETS_RESOURCE = RESOURCE_PREFIX + "sets:";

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

  /** Creates the properties that an older version reports, which lack the XSAVE size. */
  public MachineCompatibility(long features, String library, String build, int criuVersion) {
    this(features, library, build, criuVersion, 0, SANDBOX_IMAGE_VERSION, 0, InstructionUse.ALL);
  }

  /** Creates the properties of a machine with the given CPU flags. Unknown flags are ignored. */
  public static MachineCompatibility of(Set<String> flags, String library, String build) {
    return new MachineCompatibility(CpuFeatures.ofFlags(flags), library, build, 0);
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
        features, library, build, encodedVersion, xsaveBytes, imageVersion, newerSets, code);
  }

  /** Returns a copy with this size of the register save area. */
  public MachineCompatibility withXsaveBytes(int bytes) {
    return new MachineCompatibility(
        features, library, build, criuVersion, bytes, imageVersion, newerSets, code);
  }

  /** Returns a copy with this image version. */
  public MachineCompatibility withImageVersion(int version) {
    return new MachineCompatibility(
        features, library, build, criuVersion, xsaveBytes, version, newerSets, code);
  }

  /** Returns a copy with these newer instruction sets. */
  public MachineCompatibility withNewerSets(int sets) {
    return new MachineCompatibility(
        features, library, build, criuVersion, xsaveBytes, imageVersion, sets, code);
  }

  /** Returns the requirements of a job that can use only these instruction sets. */
  public MachineCompatibility withCode(InstructionUse use) {
    return new MachineCompatibility(
        features, library, build, criuVersion, xsaveBytes, imageVersion, newerSets, use);
  }

  /** True if the node compares a job's code with the target, instead of its whole CPU. */
  public boolean scansCode() {
    return imageVersion >= ADAPTING_IMAGE_VERSION;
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
          fields.length > 5 ? Integer.parseInt(fields[5]) : SANDBOX_IMAGE_VERSION,
          fields.length > 6 ? Integer.parseInt(fields[6]) : 0,
          fields.length > 8
              ? InstructionUse.ofImage(
                  Long.parseUnsignedLong(fields[7], 16), Long.parseUnsignedLong(fields[8], 16))
              : InstructionUse.ALL);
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
          numberIn(resources, IMAGE_RESOURCE, SANDBOX_IMAGE_VERSION),
          numberIn(resources, NEWER_SETS_RESOURCE, 0),
          InstructionUse.ALL);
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
    if (newerSets != 0) {
      resources.put(NEWER_SETS_RESOURCE + newerSets, Resources.PLENTY);
    }
    return resources;
  }

  /**
   * Returns the format string for images created on this machine. Older nodes ignore the later
   * fields, and so require the whole CPU.
   */
  public String format() {
    if (newerSets != 0 || !code.equals(InstructionUse.ALL)) {
      return FORMAT_PREFIX
          + joinFields(" ")
          + " %s %s %s %x %x"
              .formatted(
                  xsaveBytes, imageVersion, newerSets, code.features(), code.lasting().features());
    }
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
    int version =
        spec.options().startsPlain()
            ? Math.min(imageVersion, PLAIN_IMAGE_VERSION)
            : SANDBOX_IMAGE_VERSION;
    return spec.options().snapshot() == null
        ? withImageVersion(version)
        : new MachineCompatibility(
            features,
            SNAPSHOT_LIBRARY,
            ANY_BUILD,
            criuVersion,
            xsaveBytes,
            version,
            newerSets,
            code);
  }

  /** Returns the requirements of an image that bundles its libraries. */
  public MachineCompatibility withBundledLibraries() {
    return new MachineCompatibility(
        features, library, ANY_BUILD, criuVersion, xsaveBytes, imageVersion, newerSets, code);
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
    String missingInstructions = findMissingInstructions(node, target);
    if (missingInstructions != null) {
      return missingInstructions;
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

  /** Returns the instruction sets that the job needs and the target lacks as a reason, or null. */
  public @Nullable String findMissingInstructions(String node, MachineCompatibility target) {
    InstructionUse use = target.scansCode() ? code : InstructionUse.ALL;
    long missingFeatures = featuresMissingOn(target) & use.features();
    return missingFeatures == 0 ? null : node + "'s CPU lacks " + use.describe(missingFeatures);
  }

  /** Returns the sets of this CPU that the target lacks. An older node reports no newer sets. */
  public long featuresMissingOn(MachineCompatibility target) {
    boolean lacksNewerSets = target.scansCode() && (newerSets & ~target.newerSets) != 0;
    return (features & ~target.features) | (lacksNewerSets ? CpuFeatures.NEWER : 0);
  }

  /** Returns the sets that only one of the two CPUs has. */
  public long differingFeatures(MachineCompatibility other) {
    return featuresMissingOn(other) | other.featuresMissingOn(this);
  }

  /**
   * True if the job would gain an instruction set on the target that keeps it from coming back, and
   * the target's owner may need the machine.
   */
  public boolean isOneWayTrip(NodeProfile node) {
    MachineCompatibility target =
        node.totalResources().get(Resources.HAS_OWNER) > 0
            ? fromResources(node.totalResources())
            : null;
    return target != null && (target.featuresMissingOn(this) & code.features()) != 0;
  }

  /** The size alone does not tell, because protection keys lie behind AVX-512's registers. */
  private boolean savesRegistersUnlike(MachineCompatibility target) {
    return hasFeature("xsave")
        && ((xsaveBytes > 0 && xsaveBytes != target.xsaveBytes)
            || hasFeature("avx512f") != target.hasFeature("avx512f")
            || hasFeature("xsavec") != target.hasFeature("xsavec"));
  }

  private boolean hasFeature(String feature) {
    return (features & CpuFeatures.of(feature)) != 0;
  }
}
