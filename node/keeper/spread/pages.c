#define _GNU_SOURCE
#include "pages.h"

#include <string.h>
#include <unistd.h>

/* The bits of /proc/PID/pagemap. */
enum { EXCLUSIVE_BIT = 56, GUARD_BIT = 58, FILE_BIT = 61, SWAPPED_BIT = 62, PRESENT_BIT = 63 };

static enum page_state state_of(uint64_t entry) {
  if (entry >> GUARD_BIT & 1) return PAGE_GUARD;
  if (entry >> FILE_BIT & 1) return PAGE_ABSENT;
  if (entry >> PRESENT_BIT & 1) return entry >> EXCLUSIVE_BIT & 1 ? PAGE_OWN : PAGE_SHARED;
  return entry >> SWAPPED_BIT & 1 ? PAGE_OWN : PAGE_ABSENT;
}

bool pages_read_states(struct tracee *tracee, uint64_t start, uint64_t end, enum page_state *states) {
  uint64_t entries[CHUNK_PAGES];
  size_t count = MIN((end - start) / PAGE_BYTES, (size_t)CHUNK_PAGES), size = count * sizeof *entries;
  if (pread(tracee->pagemap, entries, size, (off_t)(start / PAGE_BYTES * sizeof *entries)) != (ssize_t)size) return false;
  for (size_t i = 0; i < count; i++) states[i] = state_of(entries[i]);
  return true;
}

bool pages_each_run(struct tracee *tracee, const struct region *region, bool (*action)(void *context, uint64_t start, uint64_t end), void *context) {
  if (!is_private(region) || !(region->flags & FLAG_MAY_HAVE_PAGES)) return true;
  for (uint64_t start = region->start; start < region->end; start += CHUNK_BYTES) {
    enum page_state states[CHUNK_PAGES];
    size_t count = MIN(region->end - start, (uint64_t)CHUNK_BYTES) / PAGE_BYTES;
    if (tracee->on_tick) tracee->on_tick(tracee->context);
    if (!pages_read_states(tracee, start, start + count * PAGE_BYTES, states)) return false;
    for (size_t first = 0, after; first < count; first = MAX(after, first + 1)) {
      for (after = first; after < count && states[after] >= PAGE_OWN && after - first < PIECE_BYTES / PAGE_BYTES;) after++;
      if (after > first && !action(context, start + first * PAGE_BYTES, start + after * PAGE_BYTES)) return false;
    }
  }
  return true;
}

struct sending {
  struct tracee *tracee;
  struct link *link;
};

static bool send_run(void *context, uint64_t start, uint64_t end) {
  struct sending *sending = context;
  size_t size = sizeof start + (end - start);
  uint8_t *payload = link_queue(sending->link, FRAME_PAGES, size);
  memcpy(payload, &start, sizeof start);
  if (tracee_read(sending->tracee, start, payload + sizeof start, end - start)) return !sending->link->is_lost;
  link_unqueue(sending->link, size);
  return false;
}

bool pages_send(struct tracee *tracee, const struct space *space, bool is_copy, struct link *link) {
  struct end end = {.is_complete = true};
  EACH(region, *space) {
    if (end.is_complete && (is_copy || region->kind != KIND_INHERITED)) end.is_complete = pages_each_run(tracee, region, send_run, &(struct sending){tracee, link});
  }
  link_send(link, FRAME_END, &end, sizeof end);
  return end.is_complete;
}
