#define _GNU_SOURCE
#include "deputy.h"

#include "pages.h"

#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>

enum { FIXED_IF_FREE = 0x100000, RSEQ_SECTION_START = 8, RSEQ_SECTION_END = 16 };
/* Beyond this, only one process at a time may hold changed pages twice. */
enum { SHARED_STAGING_BYTES_MAX = 64 * MIB };

struct piece {
  uint64_t address;
  size_t size;
  uint8_t *data;
};

struct arrival {
  struct deputy *deputy;
  struct space space;    /* the copy's */
  struct space received; /* the ranges in which the copy has pages */
  LIST(struct piece) changes;
  uint64_t staged_bytes;
  bool has_turn;
};

static bool is_turn_taken;

static bool is_any(const struct region *region) { return region != NULL; }

static bool is_kept(const struct region *region) { return region->origin != ORIGIN_FRESH; }

static const struct region *find_flag(const struct space *space, int flag) {
  EACH(region, *space) {
    if (region->flags & flag) return region;
  }
  return NULL;
}

/* Every region that is not fresh must be one that the deputy has, except that the stack may have grown. */
static bool is_plausible(const struct arrival *arrival) {
  const struct space *present = &arrival->deputy->present;
  const struct region *stack = find_flag(present, FLAG_STACK);
  EACH(region, arrival->space) {
    uint64_t start = stack && region->flags & FLAG_STACK && region->end > stack->start ? MAX(region->start, stack->start) : region->start;
    if (is_kept(region) && !space_is_all(present, start, region->end, is_private(region) ? is_private : is_any)) return false;
  }
  EACH(region, *present) {
    if (!is_private(region) && !space_is_all(&arrival->space, region->start, region->end, is_kept)) return false;
  }
  return true;
}

static void await_turn(struct arrival *arrival) {
  struct deputy *deputy = arrival->deputy;
  while (!arrival->has_turn && !deputy->link->is_lost) {
    arrival->has_turn = !__atomic_test_and_set(&is_turn_taken, __ATOMIC_ACQUIRE);
    if (!arrival->has_turn) await_tick();
    deputy->tracee.on_tick(deputy);
  }
}

static void stage(struct arrival *arrival, uint64_t address, const uint8_t *data, size_t size) {
  *APPEND(arrival->changes) = (struct piece){address, size, memcpy(allocate(size), data, size)};
  arrival->staged_bytes += size;
}

/*
 * An equal page stays shared with the process's relatives. One that is not shared is written at once, which leaves the
 * checkpoint intact, because MADV_FREE may have allowed the kernel to discard it until its next write.
 */
static bool stage_changes(struct arrival *arrival, const struct region *region, uint64_t address, const uint8_t *data, size_t size) {
  struct tracee *tracee = &arrival->deputy->tracee;
  enum page_state states[CHUNK_PAGES];
  uint8_t *old = allocate(size);
  bool is_comparable = is_kept(region) && !(region->flags & FLAG_LAZY_FREE) && tracee_peek(tracee, address, old, size) &&
                       pages_read_states(tracee, address, address + size, states);
  bool is_written = true;
  for (size_t start = 0, end; start < size; start = end) {
    bool is_equal = is_comparable && memcmp(old + start, data + start, PAGE_BYTES) == 0;
    for (end = start + PAGE_BYTES; end < size; end += PAGE_BYTES)
      if (is_comparable && (is_equal != (memcmp(old + end, data + end, PAGE_BYTES) == 0) || states[end / PAGE_BYTES] != states[start / PAGE_BYTES])) break;
    if (!is_equal) stage(arrival, address + start, data + start, end - start);
    else if (states[start / PAGE_BYTES] == PAGE_OWN && region->protection & PROT_WRITE) is_written &= tracee_write(tracee, address + start, data + start, end - start);
  }
  free(old);
  return is_written;
}

static bool receive_pages(struct arrival *arrival) {
  struct deputy *deputy = arrival->deputy;
  struct link *link = deputy->link;
  enum frame_kind kind;
  for (uint64_t previous_end = 0; (kind = link_receive(link)) == FRAME_PAGES;) {
    uint64_t address = *(uint64_t *)link->in.items, size = link->in.count - sizeof address;
    const struct region *region = space_at(&arrival->space, address);
    if (address < previous_end || !region || !is_private(region) || address + size > region->end) return false;
    previous_end = address + size;
    space_put(&arrival->received, (struct region){.start = address, .end = address + size});
    if (!stage_changes(arrival, region, address, link->in.items + sizeof address, size) || arrival->staged_bytes > deputy->visit.mapping_bytes_max) return false;
    if (arrival->staged_bytes > SHARED_STAGING_BYTES_MAX) await_turn(arrival);
    sources_release_leases(deputy);
  }
  return kind == FRAME_END && ((struct end *)link->in.items)->is_complete;
}

/* Injects munmap or madvise for each part of the range that is in no matching region of the space. */
static bool each_gap(struct arrival *arrival, const struct space *space, bool (*matches)(const struct region *), uint64_t start, uint64_t end, uint64_t call) {
  while (start < end) {
    const struct region *next = space_next(space, start);
    while (next && next->start < end && !matches(next)) next = space_next(space, next->end);
    uint64_t gap_end = next ? MIN(next->start, end) : end;
    if (gap_end > start && INJECT(&arrival->deputy->tracee, call, start, gap_end - start, MADV_DONTNEED) != 0) return false;
    start = next ? next->end : end;
  }
  return true;
}

static bool discard_unreceived(void *context, uint64_t start, uint64_t end) {
  struct arrival *arrival = context;
  return each_gap(arrival, &arrival->received, is_any, start, end, SYS_madvise);
}

static bool remove_old_memory(struct arrival *arrival, const struct state *state) {
  struct deputy *deputy = arrival->deputy;
  if (state->lowest_break < deputy->visit.state.program_break && INJECT(&deputy->tracee, SYS_brk, state->lowest_break) != (int64_t)state->lowest_break) return false;
  EACH(region, deputy->present) {
    if (!each_gap(arrival, &arrival->space, is_kept, region->start, region->end, SYS_munmap)) return false;
  }
  EACH(region, arrival->space) {
    if (is_kept(region) && region->kind == KIND_ANONYMOUS && !pages_each_run(&deputy->tracee, region, discard_unreceived, arrival)) return false;
  }
  return true;
}

/* The parts of one mapping can later be joined by mprotect, as mremap requires, only if it had a page before it was split. */
static bool map_fresh(struct tracee *tracee, const struct region *first, const struct region *last) {
  int flags = MAP_PRIVATE | MAP_ANONYMOUS | FIXED_IF_FREE | (first->flags & FLAG_NO_RESERVE ? MAP_NORESERVE : 0);
  if (INJECT(tracee, SYS_mmap, first->start, last->end - first->start, first == last ? first->protection : PROT_NONE, flags, ~0ULL, 0) != (int64_t)first->start) return false;
  if (first != last) tracee_write(tracee, first->start, "", 1);
  for (const struct region *part = first; first != last && part <= last; part++)
    if (INJECT(tracee, SYS_mprotect, part->start, part->end - part->start, part->protection) != 0) return false;
  return true;
}

static bool has_protection(const struct space *space, const struct region *wanted) {
  for (const struct region *region = space_next(space, wanted->start); region && region->start < wanted->end; region = space_next(space, region->end))
    if (region->protection != wanted->protection) return false;
  return true;
}

static bool add_new_memory(struct arrival *arrival, const struct state *state) {
  struct tracee *tracee = &arrival->deputy->tracee;
  const struct region *stack = find_flag(&arrival->space, FLAG_STACK), *end = arrival->space.items + arrival->space.count;
  /* Only the process's own write extends its stack. */
  if (stack && !space_at(&arrival->deputy->present, stack->start) && (INJECT(tracee, SYS_time, stack->start) < 0 || !tracee_poke(tracee, stack->start, &(uint64_t){0}, 8)))
    return false;
  if (INJECT(tracee, SYS_brk, state->program_break) != (int64_t)state->program_break) return false;
  for (const struct region *region = arrival->space.items, *last; region < end; region = last + 1) {
    last = region;
    if (!is_kept(region) && !(region->flags & FLAG_HEAP)) {
      while (last + 1 < end && !is_kept(last + 1) && last[1].mapping == region->mapping && last[1].start == last->end) last++;
      if (!map_fresh(tracee, region, last)) return false;
    } else if (is_kept(region) ? !has_protection(&arrival->deputy->present, region) : region->protection != (PROT_READ | PROT_WRITE)) {
      if (INJECT(tracee, SYS_mprotect, region->start, region->end - region->start, region->protection) != 0) return false;
    }
  }
  return true;
}

/* The kernel keeps the number of the thread's CPU in its rseq area, and updates it only when that changes. */
static bool apply(struct arrival *arrival, const struct state *state) {
  struct tracee *tracee = &arrival->deputy->tracee;
  uint64_t rseq_address = arrival->deputy->visit.rseq_address;
  uint8_t rseq[RSEQ_BYTES];
  if (!remove_old_memory(arrival, state) || !add_new_memory(arrival, state)) return false;
  bool has_rseq = rseq_address && tracee_peek(tracee, rseq_address, rseq, sizeof rseq);
  EACH(piece, arrival->changes) {
    if (!tracee_write(tracee, piece->address, piece->data, piece->size)) return false;
    free(piece->data);
    piece->data = NULL;
    tracee->on_tick(tracee->context);
  }
  return !has_rseq || (tracee_poke(tracee, rseq_address, rseq, RSEQ_SECTION_START) &&
                       tracee_poke(tracee, rseq_address + RSEQ_SECTION_END, rseq + RSEQ_SECTION_END, sizeof rseq - RSEQ_SECTION_END));
}

enum restore_result restore(struct deputy *deputy, struct state *state) {
  const struct state *frame = (const struct state *)deputy->link->in.items;
  const struct user_regs_struct *own = &deputy->tracee.registers;
  struct arrival arrival = {.deputy = deputy, .space = space_copy((const struct region *)(frame + 1), frame->region_count)};
  *state = *frame;
  /* These checks make sure that the registers can be set once the memory has changed. */
  bool is_valid = is_plausible(&arrival) && state->registers.cs == own->cs && state->registers.ss == own->ss &&
                  tracee_set_registers(&deputy->tracee, &state->registers) && vectors_write(deputy->tracee.id, &state->vectors);
  enum restore_result result = !is_valid || !receive_pages(&arrival) ? NOT_RESTORED : apply(&arrival, state) ? RESTORED : DESTROYED;
  EACH(piece, arrival.changes) free(piece->data);
  CLEAR(arrival.changes);
  CLEAR(arrival.received);
  CLEAR(arrival.space);
  if (arrival.has_turn) __atomic_clear(&is_turn_taken, __ATOMIC_RELEASE);
  return result;
}
