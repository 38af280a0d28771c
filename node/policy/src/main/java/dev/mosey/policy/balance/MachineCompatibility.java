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
 * What a machine must have in common with the one on which a running program was packed: the
 * program has found out what its processor can do, and has the C library in its memory. Every node
 * that moves any program says of which kind it is, beside its labels; an image says it as its
 * format.
 *
 * @param features a bit for each of {@link #FEATURES} that the processor has
 * @param library C library by distribution and version, like {@code debian-glibc-2.36}; empty in
 *     images of the first release
 * @param build tells one build of that library and those beside it from another; {@link #ANY} of an
 *     image that brings its libraries along
 * @param criu version of CRIU, by which programs are packed: an older one can't read what a newer
 *     one has packed. 4002 = 4.2; 0 unknown
 * @param xsaveBytes the size of the CPU's register save area; 0 for nodes and images of versions
 *     that do not report it. Such nodes cannot restore the images of this version.
 */
public record MachineCompatibility(
    long features, String library, String build, int criu, int xsaveBytes) {
  /** Any build of the library will do. */
  public static final String ANY = "any";

  /**
   * Instructions that programs use where they find them, as Linux calls them. The place is the bit:
   * new ones come last.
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

  /** What the first release called the levels of x86-64: each has what those before it have. */
  private static final List<Set<String>> LEVELS =
      List.of(
          Set.of("sse4_2", "popcnt"),
          Set.of("avx2", "bmi2", "fma"),
          Set.of("avx512f", "avx512bw", "avx512vl"));

  private static final Pattern VERSION = Pattern.compile("([0-9]{1,3})\\.([0-9]{1,3})");
  private static final int MAJOR = 1_000;

  /** So many of the missing instructions are named. */
  private static final int NAMED_MOST = 3;

  /** Creates the kind that an older version reports. */
  public MachineCompatibility(long features, String library, String build, int criu) {
    this(features, library, build, criu, 0);
  }

  /** That of a machine with a processor that has these flags, among others. */
  public static MachineCompatibility of(Set<String> flags, String library, String build) {
    long features = 0;
    for (int bit = 0; bit < FEATURES.size(); bit++) {
      features |= flags.contains(FEATURES.get(bit)) ? 1L << bit : 0;
    }
    return new MachineCompatibility(features, library, build, 0);
  }

  /** The same with this version of CRIU, like {@code 4.1.1}; null = not known. */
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

  /** What the image needs that has this format; null when it goes on anywhere. */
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

  /** What a node says that has these resources; null when it says nothing. */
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

  /** As a node says it to all, beside what it has for jobs. */
  public Map<String, Double> published() {
    String main = RESOURCE + text(":");
    return xsaveBytes == 0
        ? Map.of(main, Resources.PLENTY)
        : Map.of(main, Resources.PLENTY, XSAVE_RESOURCE + xsaveBytes, Resources.PLENTY);
  }

  /** The format of images that are made there. */
  public String format() {
    return FORMAT + text(" ") + (xsaveBytes == 0 ? "" : " " + xsaveBytes);
  }

  private String text(String between) {
    return String.join(between, Long.toHexString(features), library, build, Integer.toString(criu));
  }

  /** The same for what brings its libraries along. */
  public MachineCompatibility carried() {
    return new MachineCompatibility(features, library, ANY, criu, xsaveBytes);
  }

  /** Whether machines of that kind have the same C library, but another build of it or its like. */
  public boolean isOtherBuildOf(MachineCompatibility other) {
    return other != null && library.equals(other.library) && !build.equals(other.build);
  }

  /**
   * Why a program that needs this can't go on at that node, or null; also while that is not known.
   */
  public String obstacle(NodeState node) {
    MachineCompatibility there = in(node.has());
    return there == null ? null : obstacle(node.name().value(), there);
  }

  /**
   * Why a program that needs this can't go on at a node of that kind, or null.
   *
   * @param node what it is called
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
    // The restore compares the very libraries that the job uses. An image of the first release does
    // not name its C library, so only an equal build proves that one.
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
