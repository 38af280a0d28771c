package dev.mosey.policy.eligibility;

import dev.mosey.policy.eligibility.ScannedFile.Symbol;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Decides which instructions one process can execute, from the code that it has mapped.
 *
 * @param files the mapped programs and libraries, by path
 * @param hasGeneratedCode true if the process can execute memory that no file backs
 * @param isMasked true if the process was started with {@link #MASK}
 */
public record ProcessCode(
    Map<String, ScannedFile> files, boolean hasGeneratedCode, boolean isMasked) {
  /**
   * The entry of {@code GLIBC_TUNABLES} that keeps glibc's string functions from using AVX-512 and
   * RTM. libm does not use either, and libmvec selects by AVX512DQ, so no result changes.
   */
  public static final String MASK = ProcessCode.EARLIER_MASK + ",-Prefer_No_VZEROUPPER";

  /** The entry of version 0.4, which is as safe, but selects SSE2 on Intel CPUs with RTM. */
  public static final String EARLIER_MASK = "glibc.cpu.hwcaps=-AVX512F,-AVX512VL,-RTM";

  private static final Set<String> GLIBC =
      Set.of("libc.so.6", "libm.so.6", "libmvec.so.1", "libpthread.so.0", "ld-linux-x86-64.so.2");

  private static final long MASKED = CpuFeatures.AVX512 | CpuFeatures.of("rtm");
  static final long PROTECTION_KEYS = CpuFeatures.of("pku ospke");

  /** LLVM, as in Julia and Numba, detects the CPU before it generates code, and emits SSE4a. */
  private static final long LLVM_OUTPUT = ~CpuFeatures.RARE | CpuFeatures.of("sse4a");

  /** Distributions build their programs for every CPU, and detect the rest at each start. */
  private static final List<String> SYSTEM_DIRECTORIES =
      List.of("/usr/bin/", "/usr/sbin/", "/usr/lib", "/usr/share/", "/bin/", "/sbin/", "/lib");

  /** Returns the instructions of all files and of the generated code. */
  public InstructionUse use() {
    InstructionUse use = InstructionUse.BASIC;
    for (Map.Entry<String, ScannedFile> entry : files.entrySet()) {
      String path = entry.getKey();
      ScannedFile file = entry.getValue();
      String name =
          file.soname().isEmpty() ? path.substring(path.lastIndexOf('/') + 1) : file.soname();
      name += GLIBC.contains(file.soname()) && !isMasked ? " (without Mosey's GLIBC_TUNABLES)" : "";
      boolean isSystem = SYSTEM_DIRECTORIES.stream().anyMatch(path::startsWith);
      use = use.plus(new InstructionUse.Source(name, reachableFeatures(file), !isSystem));
    }
    return hasGeneratedCode ? use.plus(InstructionUse.Source.GENERATED) : use;
  }

  private long reachableFeatures(ScannedFile file) {
    if (GLIBC.contains(file.soname())) {
      return file.features() & ~PROTECTION_KEYS & (obeysMask() ? ~MASKED : ~0L);
    }
    if (isFortranRuntime(file) && !mayCallMatmul()) {
      return file.features() & ~CpuFeatures.AVX512;
    }
    return file.features()
        | (file.symbols().contains(Symbol.LLVM) ? LLVM_OUTPUT : 0)
        | (file.symbols().contains(Symbol.PROTECTION_KEYS) ? PROTECTION_KEYS : 0);
  }

  private boolean obeysMask() {
    return isMasked
        && files.values().stream()
            .anyMatch(file ->
                GLIBC.contains(file.soname()) && file.symbols().contains(Symbol.GLIBC_2_33));
  }

  private static boolean isFortranRuntime(ScannedFile file) {
    return file.soname().equals("libgfortran.so.5");
  }

  /**
   * libgfortran has AVX-512 only in MATMUL. It detects the CPU when it is loaded, so a caller that
   * is loaded later counts too.
   */
  private boolean mayCallMatmul() {
    return hasGeneratedCode
        || files.values().stream()
            .filter(file -> !GLIBC.contains(file.soname()) && !isFortranRuntime(file))
            .map(ScannedFile::symbols)
            .anyMatch(symbols ->
                symbols.contains(Symbol.FORTRAN_MATMUL) || symbols.contains(Symbol.DLOPEN));
  }
}
