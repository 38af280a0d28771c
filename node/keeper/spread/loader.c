/*
 * glibc's loader saves the vector registers on the stack, in an area whose size it has computed for the home's CPU. It
 * asks for more register sets than that CPU may have, so a host with AVX-512 would overwrite the stack. This file removes
 * the sets that the home lacks from the request, which changes nothing on the home itself.
 */
#define _GNU_SOURCE
#include "deputy.h"

#include <elf.h>
#include <string.h>
#include <sys/mman.h>

enum { AUXILIARY_WORDS_MAX = 128, LOAD_EAX = 0xb8, REQUEST_BYTES = 7, REQUEST_DISTANCE_MAX = 160, TRAMPOLINE_BYTES = 256 };

/* and $-64, %rsp; sub OFFSET(%rip), %rsp */
static const char RESERVATION[] = "\x48\x83\xe4\xc0\x48\x2b\x25";
/* xor %edx, %edx, which follows mov $SETS, %eax */
static const char CLEAR_EDX[] = "\x31\xd2";

/* A static program contains the loader's code. */
static struct region *find_loader(const struct deputy *deputy) {
  uint64_t words[AUXILIARY_WORDS_MAX] = {0}, base = 0, entry = 0;
  proc_read(deputy->process, "auxv", (char *)words, sizeof words);
  for (size_t i = 0; i < LENGTH(words) && words[i] != AT_NULL; i += 2) {
    if (words[i] == AT_BASE) base = words[i + 1];
    if (words[i] == AT_ENTRY) entry = words[i + 1];
  }
  struct region *region = space_next(&deputy->departure, base ? base : entry);
  while (region && !(region->protection & PROT_EXEC)) region = space_next(&deputy->departure, region->end);
  return region;
}

/* Matches XSAVE, XSAVEOPT and XSAVEC with an address that is relative to the stack pointer. */
static bool saves_to_stack(const uint8_t *code) {
  int operation = code[2] >> 3 & 7;
  bool saves = code[1] == 0xae ? operation == 4 || operation == 6 : code[1] == 0xc7 && operation == 4;
  return code[0] == 0x0f && saves && code[2] >> 6 != 3 && (code[2] & 7) == 4 && code[3] == 0x24;
}

static bool limit_request(struct deputy *deputy, struct region *loader, const uint8_t *code, size_t save) {
  size_t trampoline = save - MIN(save, (size_t)TRAMPOLINE_BYTES);
  if (!memmem(code + trampoline, save - trampoline, RESERVATION, strlen(RESERVATION))) return false;
  for (size_t distance = REQUEST_BYTES; distance <= MIN(save, (size_t)REQUEST_DISTANCE_MAX); distance++) {
    uint32_t sets;
    const uint8_t *request = code + save - distance;
    if (*request != LOAD_EAX || memcmp(request + 1 + sizeof sets, CLEAR_EDX, strlen(CLEAR_EDX)) != 0) continue;
    memcpy(&sets, request + 1, sizeof sets);
    if (!(sets & ~cpu_local()->components)) return true;
    sets &= (uint32_t)cpu_local()->components;
    loader->flags |= FLAG_MAY_HAVE_PAGES;
    return tracee_write(&deputy->tracee, loader->start + (uint64_t)(request + 1 - code), &sets, sizeof sets);
  }
  return false;
}

bool loader_limit_saved_registers(struct deputy *deputy) {
  struct region *loader = find_loader(deputy);
  if (!loader || !is_private(loader)) return false;
  size_t size = loader->end - loader->start;
  uint8_t *code = allocate(size);
  bool is_limited = tracee_read(&deputy->tracee, loader->start, code, size);
  for (size_t at = 0; is_limited && at + 4 <= size; at++)
    if (code[at] == 0x0f && saves_to_stack(code + at)) is_limited = limit_request(deputy, loader, code, at);
  free(code);
  return is_limited;
}
