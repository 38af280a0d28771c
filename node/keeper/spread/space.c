#include "space.h"

#include <string.h>
#include <sys/mman.h>

/* Programs expect low addresses to stay unused. */
#define ADDRESS_MIN (1ULL << 32)

bool has_object(const struct region *region) { return region->kind != KIND_ANONYMOUS && region->kind != KIND_HOME_ONLY; }

bool is_private(const struct region *region) { return region->kind != KIND_CONSTANT_FILE && region->kind != KIND_HOME_ONLY; }

struct space space_copy(const struct region *regions, size_t count) {
  struct space space = {0};
  RESERVE(space, count);
  if (count) memcpy(space.items, regions, count * sizeof *regions);
  space.count = count;
  return space;
}

static size_t index_above(const struct space *space, uint64_t address) {
  size_t low = 0, high = space->count;
  while (low < high) {
    size_t middle = (low + high) / 2;
    if (space->items[middle].end > address) high = middle;
    else low = middle + 1;
  }
  return low;
}

struct region *space_next(const struct space *space, uint64_t address) {
  size_t index = index_above(space, address);
  return index < space->count ? &space->items[index] : NULL;
}

struct region *space_at(const struct space *space, uint64_t address) {
  struct region *region = space_next(space, address);
  return region && region->start <= address ? region : NULL;
}

bool space_is_free(const struct space *space, uint64_t start, uint64_t end) {
  const struct region *region = space_next(space, start);
  return start <= end && end <= ADDRESS_END && (!region || region->start >= end);
}

bool space_is_all(const struct space *space, uint64_t start, uint64_t end, bool (*test)(const struct region *)) {
  if (start > end) return false;
  for (size_t i = index_above(space, start); start < end; start = space->items[i++].end)
    if (i == space->count || space->items[i].start > start || !test(&space->items[i])) return false;
  return true;
}

bool space_has_any(const struct space *space, uint64_t start, uint64_t end, bool (*test)(const struct region *)) {
  for (size_t i = index_above(space, start); i < space->count && space->items[i].start < end; i++)
    if (test(&space->items[i])) return true;
  return false;
}

uint64_t space_find_free(const struct space *space, uint64_t ceiling, uint64_t size) {
  for (size_t i = index_above(space, ceiling);; i--) {
    uint64_t top = i < space->count ? MIN(ceiling, space->items[i].start) : ceiling;
    uint64_t bottom = i > 0 ? MAX(ADDRESS_MIN, space->items[i - 1].end) : ADDRESS_MIN;
    if (top > bottom && top - bottom >= size) return top - size;
    if (i == 0) return 0;
  }
}

struct region region_part(struct region region, uint64_t start, uint64_t end) {
  if (start > region.start && has_object(&region)) region.offset += start - region.start;
  region.start = MAX(region.start, start);
  region.end = MIN(region.end, end);
  return region;
}

static void splice(struct space *space, size_t index, size_t removed, const struct region *added, size_t added_count) {
  RESERVE(*space, space->count + added_count);
  memmove(space->items + index + added_count, space->items + index + removed, (space->count - index - removed) * sizeof *added);
  for (size_t i = 0; i < added_count; i++) space->items[index + i] = added[i];
  space->count += added_count - removed;
}

void space_remove(struct space *space, uint64_t start, uint64_t end) {
  size_t first = index_above(space, start), after = first, kept = 0;
  while (after < space->count && space->items[after].start < end) after++;
  if (after == first || start >= end) return;
  struct region rest[2];
  if (space->items[first].start < start) rest[kept++] = region_part(space->items[first], 0, start);
  if (space->items[after - 1].end > end) rest[kept++] = region_part(space->items[after - 1], end, UINT64_MAX);
  splice(space, first, after - first, rest, kept);
}

static bool continues(const struct region *lower, const struct region *upper) {
  bool is_alike = lower->mapping == upper->mapping && lower->protection == upper->protection && lower->kind == upper->kind &&
                  lower->origin == upper->origin && lower->flags == upper->flags && lower->object == upper->object;
  return is_alike && lower->end == upper->start && (!has_object(lower) || lower->offset + (lower->end - lower->start) == upper->offset);
}

static void join_with_previous(struct space *space, size_t index) {
  if (index == 0 || index >= space->count || !continues(&space->items[index - 1], &space->items[index])) return;
  space->items[index - 1].end = space->items[index].end;
  splice(space, index, 1, NULL, 0);
}

void space_put(struct space *space, struct region region) {
  if (region.start >= region.end) return;
  if (region.protection & PROT_WRITE) region.flags |= FLAG_MAY_HAVE_PAGES;
  space_remove(space, region.start, region.end);
  size_t index = index_above(space, region.start);
  splice(space, index, 0, &region, 1);
  join_with_previous(space, index + 1);
  join_with_previous(space, index);
}

void space_protect(struct space *space, uint64_t start, uint64_t end, int protection) {
  for (const struct region *region; start < end && (region = space_next(space, start)) && region->start < end;) {
    struct region part = region_part(*region, start, end);
    part.protection = (uint16_t)protection;
    space_put(space, part);
    start = part.end;
  }
}
