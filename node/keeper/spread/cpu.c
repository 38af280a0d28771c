#define _GNU_SOURCE
#include "cpu.h"

#include <cpuid.h>
#include <elf.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ptrace.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

enum { XSAVE_LEAF = 0xd, XSAVE_BYTES_MAX = 16384, SET_CPUID = 0x1012, FIRST_EXTENDED_COMPONENT = 2, AVX512_COMPONENT = 7, PKRU_COMPONENT = 9, COMPONENTS_MAX = 32 };
enum { X87_AND_SSE = 3, LAST_OPERATION_START = 6, MXCSR_START = 24, MXCSR_MASK_START = 28, REGISTERS_START = 32, REGISTERS_END = 416 };
enum { EAX, EBX, ECX, EDX };

/* "instructions" are the bits that name instruction sets, and "basic" those up to x86-64-v3, by which glibc selects its functions. */
static const struct {
  unsigned leaf, subleaf, word;
  uint32_t instructions, basic;
} FEATURES[FEATURE_WORDS] = {
    {1, 0, ECX, 0x7ed83203, 0x3cd83201},
    {7, 0, EBX, 0xfc2f0928, 0x00000128},
    {7, 0, ECX, 0x00005f42, 0},
    {7, 0, EDX, 0x03c0010c, 0},
    {7, 1, EAX, 0x00a000b7, 0},
    {7, 1, EDX, 0x00280430, 0},
    {0x80000001, 0, ECX, 0x00210861, 0x00000021},
};

/* The upper halves of AVX, and the masks, upper halves and further registers of AVX-512. */
static const struct {
  unsigned number, offset, size;
} PORTABLE[] = {{2, 0, 256}, {5, 256, 64}, {6, 320, 512}, {7, 832, 1024}};

static struct cpu local;
static struct {
  unsigned offset, size;
} local_areas[COMPONENTS_MAX];

static uint32_t query(unsigned leaf, unsigned subleaf, unsigned word) {
  unsigned words[4] = {0};
  __get_cpuid_count(leaf, subleaf, &words[EAX], &words[EBX], &words[ECX], &words[EDX]);
  return words[word];
}

/* The main thread calls this first. */
const struct cpu *cpu_local(void) {
  if (local.components) return &local;
  uint32_t enabled = X87_AND_SSE, upper;
  if (query(1, 0, ECX) & bit_OSXSAVE) __asm__ volatile("xgetbv" : "=a"(enabled), "=d"(upper) : "c"(0));
  local = (struct cpu){.components = enabled, .vendor = query(0, 0, EBX), .traps_cpuid = syscall(SYS_arch_prctl, SET_CPUID, 1) == 0};
  for (size_t i = 0; i < FEATURE_WORDS; i++) local.features[i] = query(FEATURES[i].leaf, FEATURES[i].subleaf, FEATURES[i].word) & FEATURES[i].instructions;
  for (unsigned i = FIRST_EXTENDED_COMPONENT; i < COMPONENTS_MAX; i++) {
    if (!(enabled >> i & 1)) continue;
    local_areas[i].offset = query(XSAVE_LEAF, i, EBX);
    local_areas[i].size = query(XSAVE_LEAF, i, EAX);
  }
  return &local;
}

const char *cpu_obstacle(const struct cpu *home, const struct cpu *host, bool is_strict) {
  bool has_more = false;
  for (size_t i = 0; i < FEATURE_WORDS; i++) {
    if (home->features[i] & FEATURES[i].basic & ~host->features[i]) return "its CPU lacks basic instructions of this machine's";
    has_more |= (host->features[i] & ~home->features[i]) != 0;
  }
  bool may_differ = home->vendor != host->vendor || (has_more && !host->traps_cpuid);
  return is_strict && may_differ ? "its CPU differs from this machine's, and MOSEY_STRICT_CPU is set" : NULL;
}

bool cpu_is_strict(void) {
  const char *value = getenv("MOSEY_STRICT_CPU");
  return value && *value && strcmp(value, "0") != 0;
}

/* ProcessCode.MASK has the same entry, and explains why it changes no result. */
void cpu_hide_avx512_from_glibc(void) {
  static const char MASK[] = "glibc.cpu.hwcaps=-AVX512F,-AVX512VL,-RTM,-Prefer_No_VZEROUPPER";
  const char *own = getenv("GLIBC_TUNABLES");
  char *value;
  if (!(cpu_local()->components >> AVX512_COMPONENT & 1) || cpu_is_strict() || (own && strstr(own, "glibc.cpu.hwcaps="))) return;
  if (asprintf(&value, "%s%s%s", own ? own : "", own && *own ? ":" : "", MASK) < 0) return;
  setenv("GLIBC_TUNABLES", value, 1);
  free(value);
}

bool cpu_can_hold(const struct cpu *cpu, const struct vectors *vectors) {
  for (size_t i = 0; i < LENGTH(PORTABLE); i++)
    if (!(cpu->components >> PORTABLE[i].number & 1) && !is_zero(vectors->extended + PORTABLE[i].offset, PORTABLE[i].size)) return false;
  return true;
}

struct area {
  uint8_t legacy[LEGACY_AREA_BYTES];
  uint64_t used_components;
  uint8_t rest[XSAVE_BYTES_MAX];
};

static uintptr_t register_set(void) { return cpu_local()->components == X87_AND_SSE ? NT_PRFPREG : NT_X86_XSTATE; }

static uint8_t *component_in(struct area *area, unsigned number) { return (uint8_t *)area + local_areas[number].offset; }

bool vectors_read(pid_t thread, struct vectors *vectors) {
  struct area area;
  area.used_components = 0;
  if (ptrace(PTRACE_GETREGSET, thread, register_set(), &(struct iovec){&area, sizeof area}) < 0) return false;
  /* The bytes that stay zero differ between CPUs, and would make a replay differ. */
  *vectors = (struct vectors){0};
  memcpy(vectors->legacy, area.legacy, LAST_OPERATION_START);
  memcpy(vectors->legacy + MXCSR_START, area.legacy + MXCSR_START, MXCSR_MASK_START - MXCSR_START);
  memcpy(vectors->legacy + REGISTERS_START, area.legacy + REGISTERS_START, REGISTERS_END - REGISTERS_START);
  uint64_t others = area.used_components & ~(1ULL << PKRU_COMPONENT);
  for (size_t i = 0; i < LENGTH(PORTABLE); i++) {
    if (others >> PORTABLE[i].number & 1) memcpy(vectors->extended + PORTABLE[i].offset, component_in(&area, PORTABLE[i].number), PORTABLE[i].size);
    others &= ~(1ULL << PORTABLE[i].number);
  }
  for (unsigned i = FIRST_EXTENDED_COMPONENT; i < COMPONENTS_MAX; i++)
    if (others >> i & 1 && !is_zero(component_in(&area, i), local_areas[i].size)) return false;
  return true;
}

bool vectors_write(pid_t thread, const struct vectors *vectors) {
  struct area area;
  struct iovec extent = {&area, sizeof area};
  area.used_components = 0;
  if (!cpu_can_hold(cpu_local(), vectors) || ptrace(PTRACE_GETREGSET, thread, register_set(), &extent) < 0) return false;
  memcpy(area.legacy, vectors->legacy, MXCSR_MASK_START);
  memcpy(area.legacy + REGISTERS_START, vectors->legacy + REGISTERS_START, REGISTERS_END - REGISTERS_START);
  area.used_components |= X87_AND_SSE;
  for (size_t i = 0; i < LENGTH(PORTABLE); i++) {
    const uint8_t *registers = vectors->extended + PORTABLE[i].offset;
    area.used_components &= ~(1ULL << PORTABLE[i].number);
    if (is_zero(registers, PORTABLE[i].size)) continue;
    area.used_components |= 1ULL << PORTABLE[i].number;
    memcpy(component_in(&area, PORTABLE[i].number), registers, PORTABLE[i].size);
  }
  return ptrace(PTRACE_SETREGSET, thread, register_set(), &extent) == 0;
}
