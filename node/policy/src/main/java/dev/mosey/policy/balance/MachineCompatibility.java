package dev.mosey.policy.balance;

import dev.mosey.protocol.job.Image;
import dev.mosey.protocol.job.Resources;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The properties that determine whether a machine can restore a checkpoint from another machine.
 * They matter because a running program has already detected its CPU features and mapped the C
 * library. Nodes that support live migration publish these properties with their labels, and images
 * record them in their format string.
 *
 * @param features a bit mask of the {@link #FEATURES} that the CPU supports
 * @param library the C library's distribution and version, such as {@code debian-glibc-2.36}; empty
 *     in images of the first release
 * @param build identifies the build of the C library and related libraries; {@link #ANY} for an
 *     image that bundles its libraries
 * @param criu the CRIU version (4002 means 4.2), or 0 if unknown. CRIU cannot restore the dumps of
 *     a newer version.
 * @param xsaveBytes the size of the CPU's register save area; 0 for nodes and images of versions
 *     that do not report it. Such nodes cannot restore the images of this version.
 */
public record MachineCompatibility(
    long features, String library, String build, int criu, int xsaveBytes) {
  /** Matches any build of the C library. */
  public static final String ANY = "any";

  /**
   * The Linux names of CPU features that programs use when available. The index is the bit
   * position, so append new features at the end.
   */
  static final List<String> FEATURES =
      List.of(
          """
          pni ssse3 sse4_1 sse4_2 popcnt cx16 lahf_lm movbe aes pclmulqdq xsave xsavec avx f16c \
          fma rdrand abm bmi1 bmi2 avx2 adx rdseed fsgsbase rtm sha_ni clflushopt clwb avx512f \
          avx512bw avx512vl avx512dq avx512cd avx512ifma avx512vbmi avx512_vbmi2 avx512_vnni \
          avx512_bitalg avx512_vpopcntdq avx512_bf16 avx512_fp16 gfni vaes vpclmulqdq avx_vnni \
          amx_tile amx_int8 amx_bf16 rdpid movdiri movdir64b serialize waitpkg sse4a xop fma4 tbm \
          clzero\
          """
              .split(" "));

  private static final String FORMAT = "live/2 ";
  private static final String FIRST_FORMAT = "live/1 ";
  private static final String RESOURCE = "machine:";

  /** Sorts after the main entry, which is the only one that older nodes read. */
  private static final String XSAVE_RESOURCE = RESOURCE + "xsave:";

  private static final Pattern PUBLISHED =
      Pattern.compile(RESOURCE + "([0-9a-f]+):([^:]+):([^:]+)(?::([0-9]+))?");

  /**
   * The features that each x86-64 level adds to the previous one, as defined by the first release.
   */
  private static final List<Set<String>> LEVELS =
      List.of(
          Set.of("sse4_2", "popcnt"),
          Set.of("avx2", "bmi2", "fma"),
          Set.of("avx512f", "avx512bw", "avx512vl"));

  private static final Pattern VERSION = Pattern.compile("([0-9]{1,3})\\.([0-9]{1,3})");
  private static final int MAJOR = 1_000;

  /** The maximum number of missing CPU features to list in a message. */
  private static final int NAMED_MOST = 3;

  /** Creates the properties that an older version reports, which lack the XSAVE size. */
  public MachineCompatibility(long features, String library, String build, int criu) {
    this(features, library, build, criu, 0);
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
  public MachineCompatibility withCriu(String version) {
    Matcher numbers = VERSION.matcher(version == null ? "" : version);
    int number =
        numbers.lookingAt()
            ? Integer.parseInt(numbers.group(1)) * MAJOR + Integer.parseInt(numbers.group(2))
            : 0;
    return new MachineCompatibility(features, library, build, number, xsaveBytes);
  }

  /** Returns a copy with this size of the register save area. */
  public MachineCompatibility withXsaveBytes(int bytes) {
    return new MachineCompatibility(features, library, build, criu, bytes);
  }

  /**
   * Parses the requirements from an image format. Returns null if any node can restore the image.
   */
  public static MachineCompatibility ofImage(String imageFormat) {
    String format = imageFormat == null ? null : Image.withoutOlder(imageFormat);
    if (format != null && format.startsWith(FORMAT)) {
      String[] words = format.substring(FORMAT.length()).split(" ");
      int criu = words.length > 3 ? Integer.parseInt(words[3]) : 0;
      int xsaveBytes = words.length > 4 ? Integer.parseInt(words[4]) : 0;
      return new MachineCompatibility(
          Long.parseUnsignedLong(words[0], 16), words[1], words[2], criu, xsaveBytes);
    }
    if (format == null || !format.startsWith(FIRST_FORMAT)) {
      return null;
    }
    String[] words = format.substring(FIRST_FORMAT.length()).split(" ", 2);
    Set<String> flags = new LinkedHashSet<>();
    LEVELS.subList(0, Integer.parseInt(words[0]) - 1).forEach(flags::addAll);
    return of(flags, "", words[1]);
  }

  /** Parses the properties from a node's resources. Returns null if the node publishes none. */
  public static MachineCompatibility in(Resources has) {
    for (String name : has.amounts().tailMap(RESOURCE).keySet()) {
      Matcher published = PUBLISHED.matcher(name);
      if (!published.matches()) {
        return null;
      }
      long features = Long.parseUnsignedLong(published.group(1), 16);
      int criu = published.group(4) == null ? 0 : Integer.parseInt(published.group(4));
      return new MachineCompatibility(
          features, published.group(2), published.group(3), criu, xsaveBytesIn(has));
    }
    return null;
  }

  private static int xsaveBytesIn(Resources has) {
    SortedMap<String, Double> after = has.amounts().tailMap(XSAVE_RESOURCE);
    return !after.isEmpty() && after.firstKey().startsWith(XSAVE_RESOURCE)
        ? Integer.parseInt(after.firstKey().substring(XSAVE_RESOURCE.length()))
        : 0;
  }

  /** Encodes the properties as entries that a node publishes with its resources. */
  public Map<String, Double> published() {
    String main = RESOURCE + text(":");
    return xsaveBytes == 0
        ? Map.of(main, Resources.PLENTY)
        : Map.of(main, Resources.PLENTY, XSAVE_RESOURCE + xsaveBytes, Resources.PLENTY);
  }

  /** Returns the format string for images created on this machine. */
  public String format() {
    return FORMAT + text(" ") + (xsaveBytes == 0 ? "" : " " + xsaveBytes);
  }

  private String text(String between) {
    return String.join(between, Long.toHexString(features), library, build, Integer.toString(criu));
  }

  /** Returns the requirements of an image that bundles its libraries. */
  public MachineCompatibility carried() {
    return new MachineCompatibility(features, library, ANY, criu, xsaveBytes);
  }

  /**
   * True if the other machine has the same C library version but different system library builds.
   */
  public boolean isOtherBuildOf(MachineCompatibility other) {
    return other != null && library.equals(other.library) && !build.equals(other.build);
  }

  /**
   * Returns why the node cannot restore a program with these requirements, or null if the node is
   * compatible or its properties are unknown.
   */
  public String obstacle(NodeState node) {
    MachineCompatibility there = in(node.has());
    return there == null ? null : obstacle(node.name().value(), there);
  }

  /**
   * Returns why the target cannot restore a program with these requirements, or null if it can.
   *
   * @param node the target's name, for the message
   */
  public String obstacle(String node, MachineCompatibility there) {
    long missing = features & ~there.features;
    if (missing != 0) {
      return node + "'s CPU lacks " + names(missing);
    }
    if (!library.isEmpty() && !library.equals(there.library)) {
      return node + " has a different C library (" + there.library + ")";
    }
    if (there.criu > 0 && there.criu < criu) {
      return node + " has an older CRIU (" + there.criu / MAJOR + "." + there.criu % MAJOR + ")";
    }
    if (xsaveBytes > 0 && there.xsaveBytes == 0) {
      return node + " runs an older Mosey, which cannot restore this version's checkpoints";
    }
    if (mayOverflowSaveArea(there)) {
      return node + "'s CPU has a larger or different register save area (XSAVE)";
    }
    // The restore compares the exact libraries that the job uses. Images of the first release do
    // not name their C library, so they require an identical build.
    boolean fits = !library.isEmpty() || build.equals(there.build);
    return fits ? null : node + " has different builds of the system libraries";
  }

  /**
   * Without XSAVEC, glibc reserves stack space for all registers of the CPU that the program
   * started on. Such a program must not reach a CPU with XSAVEC either: its next image would no
   * longer show the restriction.
   */
  private boolean mayOverflowSaveArea(MachineCompatibility there) {
    boolean isLarger = xsaveBytes > 0 && there.xsaveBytes > xsaveBytes;
    boolean hasMoreRegisters = isLarger || there.has("avx512f") && !has("avx512f");
    return has("xsave") && !has("xsavec") && (hasMoreRegisters || there.has("xsavec"));
  }

  private boolean has(String feature) {
    return (features & 1L << FEATURES.indexOf(feature)) != 0;
  }

  private static String names(long missing) {
    Set<String> names = new LinkedHashSet<>();
    boolean none512 = (missing & 1L << FEATURES.indexOf("avx512f")) != 0;
    for (int bit = 0; bit < FEATURES.size(); bit++) {
      if ((missing & 1L << bit) != 0) {
        String name = FEATURES.get(bit);
        names.add(none512 && name.startsWith("avx512") ? "avx512" : name);
      }
    }
    List<String> first = new ArrayList<>(names).subList(0, Math.min(NAMED_MOST, names.size()));
    return String.join(", ", first) + (names.size() > NAMED_MOST ? " and more" : "");
  }
}
