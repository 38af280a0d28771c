/* Compares CPUs, and converts the vector registers between their formats. */
#ifndef MOSEY_SPREAD_CPU_H
#define MOSEY_SPREAD_CPU_H

#include "util.h"

enum { FEATURE_WORDS = 7, LEGACY_AREA_BYTES = 512, EXTENDED_AREA_BYTES = 256 + 64 + 512 + 1024 };

struct cpu {
  uint64_t components; /* the register sets that the kernel has enabled (XCR0) */
  uint32_t vendor, features[FEATURE_WORDS];
  uint32_t traps_cpuid, unused;
};

/* The registers of x87, SSE, AVX and AVX-512, in one format for all CPUs. */
struct vectors {
  uint8_t legacy[LEGACY_AREA_BYTES], extended[EXTENDED_AREA_BYTES];
};

const struct cpu *cpu_local(void);
/*
 * Returns why the host may not run the home's processes, or NULL. Most missing instructions are no obstacle, because they
 * fault and send a process home. A strict user also excludes hosts on which a program could detect or compute anything else.
 */
const char *cpu_obstacle(const struct cpu *home, const struct cpu *host, bool is_strict);
/* True if the user has set MOSEY_STRICT_CPU. */
bool cpu_is_strict(void);
/* Changes the environment of future programs, so that glibc leaves the registers of AVX-512 empty. A host without them can then be used. */
void cpu_hide_avx512_from_glibc(void);
bool cpu_can_hold(const struct cpu *cpu, const struct vectors *vectors);

/* Returns false if the stopped thread uses registers that the format lacks, such as those of AMX. */
bool vectors_read(pid_t thread, struct vectors *vectors);
bool vectors_write(pid_t thread, const struct vectors *vectors);

#endif
