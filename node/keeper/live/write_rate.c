/* Estimates how much of its memory a job changes, from a random sample of pages. The job is neither stopped nor slowed. */
#define _GNU_SOURCE
#include "direct.h"
#include "live.h"
#include "remote.h"

#include <stdlib.h>
#include <unistd.h>

enum { SAMPLES = 1024 };

struct sample {
  pid_t pid;
  uint64_t address;
  page_hash hash;
};

static LIST(struct sample) samples;

/* Each sample stands for this many pages. */
static int64_t stride;

/* The size of what a direct migration cannot copy in advance. */
static int64_t other_bytes;

static int64_t memory_bytes;

static page_hash hash_at(pid_t pid, uint64_t address) {
  uint64_t page[PAGE / sizeof(uint64_t)];
  return read_memory(pid, address, page, PAGE) ? hash_page(page) : 0;
}

/* Takes one page at random from each stride of resident pages. Swapped pages are not read back for this. */
static void sample_region(const struct region *region, int64_t *resident, int64_t *next) {
  uint64_t entries[BLOCK_PAGES];
  int pagemap = open_pagemap(region->pid);
  for (uint64_t address = region->from; pagemap >= 0 && address < region->to;) {
    size_t pages = block_pages(address, region->to);
    if (!read_page_entries(pagemap, address, pages, entries)) break;
    for (size_t i = 0; i < pages; i++, address += PAGE) {
      if (!(entries[i] & PAGEMAP_PRESENT) || (*resident)++ != *next) continue;
      *APPEND(samples) = (struct sample){region->pid, address, hash_at(region->pid, address)};
      *next = (int64_t)samples.count * stride + random() % stride;
    }
  }
  if (pagemap >= 0) close(pagemap);
}

void write_rate_sample(const struct options *options) {
  struct image_size size = size_estimate(options);
  struct regions regions = regions_find();
  int64_t resident = 0, next = 0;
  CLEAR(samples);
  stride = size.memory / PAGE / SAMPLES + 1;
  if (precopy_obstacle()) CLEAR(regions);
  EACH(region, regions) sample_region(region, &resident, &next);
  CLEAR(regions);
  memory_bytes = size_in_memory();
  other_bytes = size.other + (size.memory > resident * PAGE ? size.memory - resident * PAGE : 0);
}

void write_rate_report(void) {
  int64_t changed = 0;
  EACH(sample, samples) changed += hash_at(sample->pid, sample->address) != sample->hash;
  reply("changed %ld %ld %ld", changed * stride * PAGE, memory_bytes, other_bytes);
}
