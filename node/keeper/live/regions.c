/* Finds and reads the memory that a direct migration copies. */
#define _GNU_SOURCE
#include "direct.h"
#include "live.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <unistd.h>

/* Smaller mappings and processes travel in the image. */
enum { REGION_BYTES_MIN = 128 << 10, PROCESS_KIB_MIN = 4 << 10, PAGE_WORDS = PAGE / 8 };

/* A larger mapping is a sparse reservation, whose page table entries would take too long to read. */
#define REGION_BYTES_MAX (1ULL << 40)
#define INACCESSIBLE_BYTES_MAX (16ULL << 30)

static struct regions found;
static uint64_t largest_kib;

static uint64_t private_kib(pid_t pid) { return status_number(pid, "RssAnon", 10) + status_number(pid, "VmSwap", 10); }

static int note_largest(pid_t pid) {
  uint64_t kib = private_kib(pid);
  if (kib > largest_kib) largest_kib = kib;
  return 0;
}

static bool may_be_in_region(const struct mapping *mapping) {
  return is_anonymous(mapping) && mapping->to - mapping->from <= (mapping->protection & PROT_READ ? REGION_BYTES_MAX : INACCESSIBLE_BYTES_MAX);
}

static void add_region(struct region run, bool is_readable) {
  if (is_readable && run.to - run.from >= REGION_BYTES_MIN) *APPEND(found) = run;
}

/* Adjacent mappings can be parts of one, which Linux joins again only if they also stay together on the target. */
static int add_regions(pid_t pid) {
  uint64_t kib = private_kib(pid);
  FILE *maps = kib >= PROCESS_KIB_MIN || kib >= largest_kib ? fopen(format("/proc/%d/maps", pid), "re") : NULL;
  char *line = NULL;
  size_t capacity = 0;
  struct region run = {0};
  bool is_readable = false;
  while (maps && getline(&line, &capacity, maps) > 0) {
    struct mapping mapping;
    if (!parse_mapping(line, &mapping) || !may_be_in_region(&mapping)) continue;
    if (mapping.from != run.to || mapping.to - run.from > REGION_BYTES_MAX) {
      add_region(run, is_readable);
      run = (struct region){.pid = pid, .from = mapping.from};
      is_readable = false;
    }
    run.to = mapping.to;
    is_readable |= mapping.protection & PROT_READ;
  }
  add_region(run, is_readable);
  if (maps) fclose(maps);
  free(line);
  return 0;
}

struct regions regions_find(void) {
  found = (struct regions){0};
  largest_kib = 0;
  each_process(note_largest);
  each_process(add_regions);
  return found;
}

/* This is the NH function of UMAC (RFC 4418) on 64-bit words. With a random key, two pages collide with a probability of 2^-64. */
page_hash hash_page(const void *page) {
  static uint64_t key[PAGE_WORDS];
  static size_t key_bytes;
  while (key_bytes < sizeof key) {
    ssize_t size = getrandom((char *)key + key_bytes, sizeof key - key_bytes, 0);
    if (size < 0) abort();
    key_bytes += (size_t)size;
  }
  const uint64_t *words = page;
  page_hash sum = 0;
  uint64_t bits = 0;
  for (size_t i = 0; i < PAGE_WORDS; i += 2) {
    sum += (page_hash)(words[i] + key[i]) * (words[i + 1] + key[i + 1]);
    bits |= words[i] | words[i + 1];
  }
  return bits ? sum : 0;
}

size_t block_pages(uint64_t address, uint64_t end) {
  uint64_t boundary = (address / HUGE_PAGE + 1) * HUGE_PAGE;
  return ((boundary < end ? boundary : end) - address) / PAGE;
}

int open_pagemap(pid_t pid) { return open(format("/proc/%d/pagemap", pid), O_RDONLY | O_CLOEXEC); }

bool read_page_entries(int pagemap, uint64_t address, size_t pages, uint64_t *entries) {
  return pread(pagemap, entries, pages * sizeof *entries, (off_t)(address / PAGE * sizeof *entries)) == (ssize_t)(pages * sizeof *entries);
}
