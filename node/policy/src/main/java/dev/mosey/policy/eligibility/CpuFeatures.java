package dev.mosey.policy.eligibility;

import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/** Names the x86-64 instruction sets that Mosey compares, and encodes groups of them as bits. */
public final class CpuFeatures {
  /**
   * The names in {@code /proc/cpuinfo}. The index is the bit position, which images store. The last
   * free bit is {@link #NEWER}.
   */
  static final List<String> NAMES =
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

  /**
   * Stands for all sets that {@code /proc/cpuinfo} does not name: AVX-IFMA, AVX-VNNI-INT8 and
   * INT16, AVX-NE-CONVERT, CMPCCXADD, SHA512, SM3, SM4 and APX.
   */
  public static final long NEWER = 1L << 63;

  /** The parts of AVX-512 that make up x86-64-v4. Programs test for one and use the others. */
  public static final long AVX512 = of("avx512f avx512bw avx512vl avx512dq avx512cd");

  /**
   * The sets that every process needs if its CPU has them. glibc and the kernel's vDSO choose their
   * code by them, also for libraries that are loaded later, and some decode as other instructions
   * on a CPU that lacks them.
   */
  public static final long BASIC =
      of(
          "pni ssse3 sse4_1 sse4_2 popcnt cx16 lahf_lm movbe xsave xsavec xgetbv1 avx f16c fma fma4"
              + " abm bmi1 bmi2 avx2 fsgsbase rdtscp");

  /** The sets that just-in-time compilers do not emit for ordinary programs. */
  static final long RARE =
      of(
          "sse4a clzero rtm pku ospke waitpkg movdiri movdir64b clwb avx512_vp2intersect amx_tile"
              + " amx_int8 amx_bf16");

  private static final int LISTED_MAX = 3;

  private CpuFeatures() {}

  /** Returns the bits of these known names, which are separated by spaces. */
  public static long of(String names) {
    Set<String> flags = Set.of(names.split(" "));
    if (!NAMES.containsAll(flags)) {
      throw new IllegalArgumentException("unknown CPU feature in: " + names);
    }
    return ofFlags(flags);
  }

  /** Returns the bits of a CPU's flags, and ignores unknown ones. */
  public static long ofFlags(Set<String> flags) {
    long features = 0;
    for (int bit = 0; bit < NAMES.size(); bit++) {
      features |= flags.contains(NAMES.get(bit)) ? 1L << bit : 0;
    }
    return features;
  }

  /** Lists the first few sets for a message. */
  public static String describe(long features) {
    Set<String> names = namesOf(features);
    return names.stream().limit(LISTED_MAX).collect(Collectors.joining(", "))
        + (names.size() > LISTED_MAX ? " and more" : "");
  }

  /** Returns the names for users, with one for all parts of AVX-512. */
  public static Set<String> namesOf(long features) {
    Set<String> names = new LinkedHashSet<>();
    boolean hasAvx512 = (features & of("avx512f")) != 0;
    for (int bit = 0; bit < NAMES.size(); bit++) {
      String name = NAMES.get(bit);
      if ((features & 1L << bit) != 0) {
        names.add(hasAvx512 && name.startsWith("avx512") ? "avx512" : name);
      }
    }
    if (names.contains("pku")) {
      names.remove("ospke");
    }
    if ((features & NEWER) != 0) {
      names.add("the newest instruction sets");
    }
    return names;
  }
}
