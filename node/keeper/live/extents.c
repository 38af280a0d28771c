/* Keeps lists of extents, which map a job's addresses to places in its images. */
#define _GNU_SOURCE
#include "pages.h"

#include <stdlib.h>

static uint64_t end_of(const struct extent *extent) { return extent->address + extent->pages * (uint64_t)PAGE; }

void extents_add(struct extents *extents, struct extent extent) {
  struct extent *last = extents->count ? &extents->items[extents->count - 1] : NULL;
  bool is_contiguous = last && last->pid == extent.pid && last->depth == extent.depth && end_of(last) == extent.address &&
                       last->offset + last->pages * (uint64_t)PAGE == extent.offset && extent.pages < UINT32_MAX - last->pages;
  if (is_contiguous) last->pages += extent.pages;
  else *APPEND(*extents) = extent;
}

uint32_t extents_owner(const struct pagemap *map) { return map->pid ? (uint32_t)map->pid : UINT32_MAX - map->pages_id; }

void extents_add_pagemap(struct extents *extents, const struct pagemap *map, off_t offset) {
  for (const struct page_run *run = map->runs; run && run < map->runs + map->count; run++)
    if (run->is_present) extents_add(extents, (struct extent){run->address, (uint64_t)(offset + run->offset), extents_owner(map), (uint32_t)run->pages, 1});
}

static int compare(const void *left, const void *right) {
  const struct extent *a = left, *b = right;
  return a->pid != b->pid ? (a->pid < b->pid ? -1 : 1) : (a->address > b->address) - (a->address < b->address);
}

void extents_sort(struct extents *extents) {
  if (extents->count) qsort(extents->items, extents->count, sizeof *extents->items, compare);
}

struct extent extents_find(const struct extents *extents, uint32_t pid, uint64_t address, uint64_t pages_max) {
  size_t low = 0;
  for (size_t high = extents->count; low < high;) {
    size_t middle = (low + high) / 2;
    const struct extent *extent = &extents->items[middle];
    if (extent->pid < pid || (extent->pid == pid && end_of(extent) <= address)) low = middle + 1;
    else high = middle;
  }
  struct extent part = {address, 0, pid, (uint32_t)pages_max, NOT_STORED};
  if (low == extents->count || extents->items[low].pid != pid) return part;
  const struct extent *next = &extents->items[low];
  bool is_inside = next->address <= address;
  uint64_t pages = ((is_inside ? end_of(next) : next->address) - address) / PAGE;
  if (pages < pages_max) part.pages = (uint32_t)pages;
  if (is_inside) part.offset = next->offset + (address - next->address), part.depth = next->depth;
  return part;
}
