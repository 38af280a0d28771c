/*
 * Finds the trampolines in which glibc's loader saves all registers on the stack, to bind a function at its first call or
 * to allocate thread-local storage. A process computes their size once, for the CPU that it starts on.
 *
 * The size is a private variable without a stable address, so it is found through the instructions that read it.
 */
#define _GNU_SOURCE
#include "live.h"
#include "registers.h"
#include "remote.h"

#include <cpuid.h>
#include <elf.h>
#include <link.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/ptrace.h>

enum {
  TRAMPOLINE_BYTES = 256,
  OTHER_REGISTERS_BYTES = 256, /* a trampoline also saves general registers in its area */
  LOADER_STACK_BYTES = 4096,   /* the most that the loader uses below a trampoline */
  CALLEE_STACK_BYTES = 1024,   /* the same for an IFUNC resolver or malloc, which the loader calls */
  LINK_MAP_SELF_OFFSET = 40,   /* l_real */
  AUXILIARY_WORDS_MAX = 128,
  PUSH = 0x68,
};

/* and $-64, %rsp; sub OFFSET(%rip), %rsp */
static const char RESERVATION[] = "\x48\x83\xe4\xc0\x48\x2b\x25";
/* mov 16(%rbx), %rsi; mov 8(%rbx), %rdi */
static const char BINDING_ARGUMENTS[] = "\x48\x8b\x73\x10\x48\x8b\x7b\x08";

struct trampoline {
  uint64_t size_address;
  bool binds_functions;
};

const struct mapping *loader_of(const struct snapshot *snapshot, pid_t process) {
  uint64_t words[AUXILIARY_WORDS_MAX] = {0}, base = 0, entry = 0;
  read_proc_file(process, "auxv", (char *)words, sizeof words);
  for (size_t i = 0; i < LENGTH(words) && words[i] != AT_NULL; i += 2) {
    if (words[i] == AT_BASE) base = words[i + 1];
    if (words[i] == AT_ENTRY) entry = words[i + 1];
  }
  if (!base) return mapping_at(snapshot, process, entry);
  EACH(mapping, snapshot->mappings) {
    if (mapping->pid == process && mapping->from >= base && (mapping->protection & PROT_EXEC)) return mapping;
  }
  return NULL;
}

/* Finds the trampoline that contains this address, by searching backwards for its stack reservation. */
static bool find_trampoline(const struct mapping *loader, uint64_t address, struct trampoline *trampoline) {
  uint8_t code[2 * TRAMPOLINE_BYTES] = {0};
  if (address < loader->from || address >= loader->to) return false;
  uint64_t start = address - loader->from > TRAMPOLINE_BYTES ? address - TRAMPOLINE_BYTES : loader->from;
  if (!read_memory(loader->pid, start, code, loader->to - start < sizeof code ? loader->to - start : sizeof code)) return false;
  for (size_t at = address - start + 1; at-- > 0;) {
    int32_t offset;
    size_t end = at + strlen(RESERVATION) + sizeof offset;
    if (memcmp(code + at, RESERVATION, strlen(RESERVATION)) != 0) continue;
    memcpy(&offset, code + end - sizeof offset, sizeof offset);
    *trampoline = (struct trampoline){start + end + (uint64_t)offset, memmem(code + at, TRAMPOLINE_BYTES, BINDING_ARGUMENTS, strlen(BINDING_ARGUMENTS))};
    return true;
  }
  return false;
}

/* Until a function is bound, its slot in the GOT leads to code that pushes the number of its relocation. */
static bool is_unbound(pid_t process, uint64_t map_address, uint64_t number) {
  struct link_map map;
  Elf64_Dyn entry = {.d_tag = DT_NEEDED};
  Elf64_Rela relocation;
  uint64_t target;
  uint8_t code[9], push[5] = {PUSH};
  if (!read_memory(process, map_address, &map, sizeof map)) return false;
  for (uint64_t at = (uint64_t)map.l_ld; entry.d_tag != DT_JMPREL; at += sizeof entry)
    if (!read_memory(process, at, &entry, sizeof entry) || entry.d_tag == DT_NULL) return false;
  /* The loader relocates this entry unless it is read-only. */
  uint64_t table = entry.d_un.d_ptr < map.l_addr ? map.l_addr + entry.d_un.d_ptr : entry.d_un.d_ptr;
  memcpy(push + 1, &number, sizeof push - 1);
  return read_memory(process, table + number * sizeof relocation, &relocation, sizeof relocation) &&
         read_memory(process, map.l_addr + relocation.r_offset, &target, sizeof target) && read_memory(process, target, code, sizeof code) &&
         memmem(code, sizeof code, push, sizeof push);
}

/*
 * The stack may also hold the remains of a finished binding. Above its area, a binding has the address of a struct
 * link_map and the number of a relocation. Only the loader itself runs between the update of the GOT and the end.
 */
static bool is_binding_unfinished(pid_t process, const struct trampoline *trampoline, uint64_t area, bool is_in_loader) {
  uint64_t size, self, words[XSAVE_ALIGNMENT / 8 + 1];
  if (!read_memory(process, trampoline->size_address, &size, sizeof size) || !read_memory(process, area + size + 8, words, sizeof words)) return false;
  for (size_t i = 0; i + 1 < LENGTH(words); i++) {
    bool is_map = read_memory(process, words[i] + LINK_MAP_SELF_OFFSET, &self, sizeof self) && self == words[i];
    if (is_map && (is_in_loader || is_unbound(process, words[i], words[i + 1]))) return true;
  }
  return false;
}

/* Matches XSAVE, XSAVEOPT and XSAVEC with an address that is relative to the stack pointer. */
static bool saves_to_stack(const uint8_t *code) {
  int operation = code[2] >> 3 & 7;
  bool saves = code[1] == 0xae ? operation == 4 || operation == 6 : code[1] == 0xc7 && operation == 4;
  return code[0] == 0x0f && saves && code[2] >> 6 != 3 && (code[2] & 7) == 4 && code[3] == 0x24;
}

/* Returns the number of trampolines, or -1 if the action fails for one, or if other code saves registers on the stack. */
static int each_trampoline(const struct mapping *loader, bool (*action)(pid_t, const struct trampoline *)) {
  size_t size = loader->to - loader->from;
  uint8_t *code = allocate(size);
  int count = read_memory(loader->pid, loader->from, code, size) ? 0 : -1;
  for (size_t at = 0; count >= 0 && at + 4 <= size; at++) {
    struct trampoline trampoline;
    if (code[at] == 0x0f && saves_to_stack(code + at))
      count = find_trampoline(loader, loader->from + at, &trampoline) && action(loader->pid, &trampoline) ? count + 1 : -1;
  }
  free(code);
  return count;
}

static bool is_glibc(const struct mapping *loader) { return strstr(loader->path, "/ld-linux") || strstr(loader->path, "/ld-2."); }

static bool lacks_size(pid_t process, const struct trampoline *trampoline) {
  uint64_t size;
  return read_memory(process, trampoline->size_address, &size, sizeof size) && size == 0;
}

/* A process that has left the loader's first instruction, but has no size yet, may already have asked the old CPU for it. */
static bool is_computing_size(const struct mapping *loader, uint64_t instruction) {
  Elf64_Ehdr header;
  uint64_t base = loader->from - loader->offset;
  return is_glibc(loader) && read_memory(loader->pid, base, &header, sizeof header) && instruction != base + header.e_entry &&
         each_trampoline(loader, lacks_size) > 0;
}

/* An area is aligned, and the return address into the trampoline lies directly below it. */
bool loader_holds_registers(const struct mapping *loader, struct context context) {
  struct trampoline trampoline;
  if (find_trampoline(loader, context.instruction, &trampoline)) return true;
  bool is_in_loader = context.instruction >= loader->from && context.instruction < loader->to;
  if (is_in_loader && is_computing_size(loader, context.instruction)) return true;
  uint64_t end = context.stack + (is_in_loader ? LOADER_STACK_BYTES : CALLEE_STACK_BYTES), caller;
  for (uint64_t area = (context.stack + XSAVE_ALIGNMENT) & -(uint64_t)XSAVE_ALIGNMENT; area < end; area += XSAVE_ALIGNMENT) {
    if (!read_memory(loader->pid, area - sizeof caller, &caller, sizeof caller)) return false;
    if (find_trampoline(loader, caller, &trampoline) && (!trampoline.binds_functions || is_binding_unfinished(loader->pid, &trampoline, area, is_in_loader)))
      return true;
  }
  return false;
}

/* Lazy binding saves no AMX state, so the size of a signal frame suffices. The variable is read-only by now, so ptrace writes it. */
static bool raise_size(pid_t process, const struct trampoline *trampoline) {
  unsigned bytes = local_save_format().bytes, unused[3];
  if (!trampoline->binds_functions) __get_cpuid_count(XSAVE_LEAF, 0, &unused[0], &bytes, &unused[1], &unused[2]);
  uint64_t size, needed = (bytes + OTHER_REGISTERS_BYTES) & -(uint64_t)XSAVE_ALIGNMENT;
  if (!read_memory(process, trampoline->size_address, &size, sizeof size)) return false;
  /* A process without a size uses FXSAVE, or has yet to compute it. */
  if (size == 0 || size >= needed) return true;
  bool is_raised = attach(process, 0) && ptrace(PTRACE_POKEDATA, process, trampoline->size_address, needed) == 0;
  detach(process);
  return is_raised;
}

/* Other C libraries and languages have no trampolines. */
bool loader_reserve(const struct mapping *loader) { return each_trampoline(loader, raise_size) >= (is_glibc(loader) ? 1 : 0); }
