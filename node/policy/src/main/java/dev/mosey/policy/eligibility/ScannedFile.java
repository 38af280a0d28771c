package dev.mosey.policy.eligibility;

import java.util.Set;

/**
 * The result of decoding a program or shared library.
 *
 * @param soname the library's own name, or "" if it has none
 * @param features the {@link CpuFeatures} of its instructions
 * @param symbols the relevant symbols that it imports or exports
 */
public record ScannedFile(String soname, long features, Set<Symbol> symbols) {
  /** The dynamic symbols that decide whether a library's optional code can run. */
  public enum Symbol {
    DLOPEN("dlopen\0", "dlmopen\0"),
    FORTRAN_MATMUL("_gfortran_matmul_"),
    LLVM("LLVM"),
    PROTECTION_KEYS("pkey_get\0", "pkey_set\0"),
    /**
     * From this version on, all of glibc's string functions obey {@link ProcessCode#MASK}. The
     * loader, which a starting process has alone, names only the next version.
     */
    GLIBC_2_33("GLIBC_2.33", "GLIBC_2.34");

    @SuppressWarnings("ImmutableEnumChecker") // Set.of is immutable
    private final Set<String> prefixes;

    Symbol(String... prefixes) {
      this.prefixes = Set.of(prefixes);
    }

    /**
     * True if an ELF string table may contain one of the symbols. A null byte ends each name, but
     * need not precede it, because the linker can store a name as the end of a longer one.
     */
    public boolean isIn(String stringTable) {
      return prefixes.stream().anyMatch(stringTable::contains);
    }
  }

  /** Copies the symbols. */
  public ScannedFile {
    symbols = Set.copyOf(symbols);
  }
}
