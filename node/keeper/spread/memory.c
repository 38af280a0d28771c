#define _GNU_SOURCE
#include "copy.h"

#include "calls.h"

#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>

/* The kernel keeps 1 MiB free below a stack. */
enum { STACK_STEP_BYTES = 64 << 10, STACK_GAP_BYTES = 2 * MIB, LAZY_FREE = 8 };

bool is_memory_call(uint64_t number) {
  return number == SYS_mmap || number == SYS_munmap || number == SYS_mprotect || number == SYS_mremap || number == SYS_madvise || number == SYS_brk;
}

static bool is_plain(const struct region *region) { return !(region->flags & (FLAG_SPECIAL | FLAG_STACK)) && !(region->protection & PROT_EXEC); }

static bool is_anonymous(const struct region *region) { return region->kind == KIND_ANONYMOUS && is_plain(region); }

/* To the program, inherited memory is anonymous too. */
static bool is_changeable(const struct region *region) { return (region->kind == KIND_ANONYMOUS || region->kind == KIND_INHERITED) && is_plain(region); }

static bool is_not_removable(const struct region *region) { return !is_changeable(region) || region->flags & FLAG_HEAP; }

static bool is_any(const struct region *region) { return region != NULL; }

static bool is_range(uint64_t start, uint64_t size) { return start % PAGE_BYTES == 0 && size > 0 && size <= ADDRESS_END && start <= ADDRESS_END - page_ceiling(size); }

/* The deputy still has the regions of the departure, so a mapping that it makes must avoid those too. */
static uint64_t choose_address(const struct copy *copy, uint64_t hint, uint64_t size, bool is_forwarded) {
  bool is_usable = hint >= MIB && is_range(hint, size) && hint + size <= copy->mapping_ceiling;
  if (is_usable && space_is_free(&copy->space, hint, hint + size) && (!is_forwarded || space_is_free(&copy->departure, hint, hint + size))) return hint;
  for (uint64_t ceiling = copy->mapping_ceiling;;) {
    uint64_t start = space_find_free(&copy->space, ceiling, size);
    if (!start || !is_forwarded || space_is_free(&copy->departure, start, start + size)) return start;
    ceiling = space_next(&copy->departure, start)->start;
  }
}

static bool add_region(struct copy *copy, struct region region) {
  if (!copy_map(copy, &region)) return false;
  space_put(&copy->space, region);
  return true;
}

static bool remove_range(struct copy *copy, uint64_t start, uint64_t end) {
  if (INJECT(&copy->tracee, SYS_munmap, start, end - start) != 0) return false;
  space_remove(&copy->space, start, end);
  return true;
}

/* Once the deputy has the mapping, only a replay can undo a failure. */
static bool map_by_deputy(struct copy *copy, struct call call, int64_t *result) {
  struct mapped mapped;
  uint64_t size = call.arguments[1], start = call.arguments[0] = choose_address(copy, call.arguments[0], size, true);
  bool is_copied = !(call.arguments[3] & MAP_SHARED && call.arguments[2] & PROT_WRITE);
  if (is_copied && !copy->visit.replay_count && !fits_slot(copy->object_bytes + size, copy->memory_limit)) return false;
  if (!start || !request(copy, FRAME_CALL, &call, sizeof call)) return false;
  copy->is_dropped = copy->link->in.count != sizeof(struct reply) + sizeof mapped;
  if (copy->is_dropped) return false;
  memcpy(&mapped, copy->link->in.items + sizeof(struct reply), sizeof mapped);
  mapped.region.mapping = copy->next_mapping++;
  copy->is_dropped = !region_is_valid(&mapped.region, OBJECTS_MAX) || mapped.region.start != start || mapped.region.end != start + size;
  /* The object's file may change before it has been sent, and then the process returns without using it. */
  if (!copy->is_dropped && has_object(&mapped.region) && !cache_obtain(copy, &mapped.object, mapped.region.object, 1)) {
    mapped.region.kind = KIND_HOME_ONLY;
    copy->reason = REASON_FILE_CHANGED;
  }
  copy->is_dropped = copy->is_dropped || !add_region(copy, mapped.region);
  *result = (int64_t)start;
  return true;
}

static bool map(struct copy *copy, struct call call, int64_t *result) {
  uint64_t start = call.arguments[0], size = page_ceiling(call.arguments[1]), protection = call.arguments[2], flags = (uint32_t)call.arguments[3];
  if (!is_range(0, call.arguments[1])) return false;
  call.arguments[1] = size;
  call.arguments[3] = flags;
  if (is_forwarded_mapping(protection, flags)) return map_by_deputy(copy, call, result);
  if ((flags & ~(uint64_t)(MAP_FIXED | MAP_NORESERVE | MAP_POPULATE)) != (MAP_PRIVATE | MAP_ANONYMOUS) || call.arguments[5]) return false;
  if (protection & ~(uint64_t)(PROT_READ | PROT_WRITE) || size > copy->visit.mapping_bytes_max) return false;
  if (!(flags & MAP_FIXED)) start = choose_address(copy, start, size, false);
  else if (!is_range(start, size) || !space_is_all(&copy->space, start, start + size, is_any) || space_has_any(&copy->space, start, start + size, is_not_removable))
    return false;
  struct region region = {start, start + size, .mapping = copy->next_mapping++, .protection = (uint16_t)protection, .origin = ORIGIN_FRESH};
  region.flags = flags & MAP_NORESERVE ? FLAG_NO_RESERVE : 0;
  *result = (int64_t)start;
  return start && add_region(copy, region);
}

/* A file that stayed mapped on the home could keep its locks. */
static bool unmap(struct copy *copy, uint64_t start, uint64_t size) {
  if (!space_has_any(&copy->space, start, start + size, is_not_removable)) return remove_range(copy, start, start + size);
  struct call call = {.number = SYS_munmap, .arguments = {start, size}};
  if (!space_is_all(&copy->space, start, start + size, is_unmapped_by_deputy) || !request(copy, FRAME_CALL, &call, sizeof call)) return false;
  copy->is_dropped = !remove_range(copy, start, start + size);
  return true;
}

static bool protect(struct copy *copy, uint64_t start, uint64_t size, uint64_t protection) {
  if (protection & ~(uint64_t)(PROT_READ | PROT_WRITE) || size > copy->visit.mapping_bytes_max || !space_is_all(&copy->space, start, start + size, is_changeable)) return false;
  /* A failed call may have changed a part of the range, and the process repeats all of it. */
  if (INJECT(&copy->tracee, SYS_mprotect, start, size, protection) != 0) return false;
  space_protect(&copy->space, start, start + size, (int)protection);
  return true;
}

/* The whole result counts as fresh, so that it is one mapping on the home too. */
static bool remap(struct copy *copy, const uint64_t *arguments, int64_t *result) {
  uint64_t start = arguments[0], old_size = page_ceiling(arguments[1]), size = page_ceiling(arguments[2]), flags = (uint32_t)arguments[3];
  const struct region *old = space_at(&copy->space, start);
  if (flags & ~(uint64_t)MREMAP_MAYMOVE || !is_range(0, arguments[2]) || size > copy->visit.mapping_bytes_max) return false;
  if (!old || !is_anonymous(old) || is_not_removable(old) || start + old_size > old->end) return false;
  *result = (int64_t)start;
  if (size <= old_size) return size == old_size || remove_range(copy, start + size, start + old_size);
  bool stays = start + size <= copy->mapping_ceiling && space_is_free(&copy->space, start + old_size, start + size);
  uint64_t target = stays ? start : flags & MREMAP_MAYMOVE ? choose_address(copy, 0, size, false) : 0;
  if (!target || INJECT(&copy->tracee, SYS_mremap, start, old_size, size, stays ? 0 : MREMAP_MAYMOVE | MREMAP_FIXED, target) != (int64_t)target) return false;
  struct region region = {target, target + size, .mapping = copy->next_mapping++, .protection = old->protection, .origin = ORIGIN_FRESH, .flags = old->flags};
  space_remove(&copy->space, start, start + old_size);
  space_put(&copy->space, region);
  *result = (int64_t)target;
  return true;
}

/* Advice that the kernel is free to ignore does not reach the home. Huge pages are allowed in whole regions, so that none is split. */
static bool advise(struct copy *copy, uint64_t start, uint64_t size, int advice) {
  const struct region *region = space_at(&copy->space, start);
  bool is_anonymous_range = space_is_all(&copy->space, start, start + size, is_anonymous);
  switch (advice) {
    case MADV_DONTNEED: return is_anonymous_range && INJECT(&copy->tracee, SYS_madvise, start, size, MADV_DONTNEED) == 0;
    case LAZY_FREE: return is_anonymous_range;
    case MADV_HUGEPAGE:
      if (is_anonymous_range && !(region->flags & FLAG_HEAP)) INJECT(&copy->tracee, SYS_madvise, region->start, region->end - region->start, MADV_HUGEPAGE);
      return space_is_all(&copy->space, start, start + size, is_changeable);
    case MADV_NORMAL:
    case MADV_RANDOM:
    case MADV_SEQUENTIAL:
    case MADV_WILLNEED: return space_is_all(&copy->space, start, start + size, is_any);
    default: return false;
  }
}

static bool is_heap(const struct region *region) { return region->flags & FLAG_HEAP && is_changeable(region); }

static bool move_break(struct copy *copy, uint64_t wanted, int64_t *result) {
  struct state *state = &copy->visit.state;
  uint64_t old_end = page_ceiling(state->program_break), end = page_ceiling(wanted);
  *result = (int64_t)(wanted ? wanted : state->program_break);
  if (!wanted) return true;
  /* The last byte below the break must be the heap's, which otherwise may have an unknown start. */
  if (wanted < state->program_break && !space_is_all(&copy->space, wanted - 1, old_end, is_heap)) return false;
  if (end < old_end && !remove_range(copy, end, old_end)) return false;
  if (wanted > state->program_break) {
    struct region region = {old_end, end, .protection = PROT_READ | PROT_WRITE, .origin = ORIGIN_FRESH, .flags = FLAG_HEAP};
    if (wanted - state->program_break > copy->visit.mapping_bytes_max || !space_is_free(&copy->space, old_end, end + STACK_GAP_BYTES)) return false;
    if (end > old_end && !add_region(copy, region)) return false;
  }
  state->program_break = wanted;
  state->lowest_break = MIN(state->lowest_break, wanted);
  return true;
}

bool memory_call(struct copy *copy, struct call call, int64_t *result) {
  uint64_t start = call.arguments[0], size = page_ceiling(call.arguments[1]);
  *result = 0;
  if (copy->space.count + 2 >= REGIONS_MAX) return false;
  if (call.number == SYS_brk) return move_break(copy, start, result);
  if (call.number == SYS_mmap) return map(copy, call, result);
  if (!is_range(start, call.arguments[1])) return false;
  if (call.number == SYS_munmap) return unmap(copy, start, size);
  if (call.number == SYS_mprotect) return protect(copy, start, size, call.arguments[2]);
  return call.number == SYS_mremap ? remap(copy, call.arguments, result) : advise(copy, start, size, (int)call.arguments[2]);
}

bool memory_grow_stack(struct copy *copy, uint64_t address) {
  const struct region *stack = space_next(&copy->space, address);
  if (!stack || !(stack->flags & FLAG_STACK) || stack->flags & FLAG_SPECIAL || address >= stack->start || address < STACK_GAP_BYTES + STACK_STEP_BYTES) return false;
  struct region added = *stack;
  added.end = stack->start;
  added.start = address & -(uint64_t)STACK_STEP_BYTES;
  bool is_allowed = stack->end - added.start <= MIN(copy->visit.stack_limit, copy->visit.mapping_bytes_max);
  return is_allowed && space_is_free(&copy->space, added.start - STACK_GAP_BYTES, added.end) && add_region(copy, added);
}
