/* Records which pages the target of a direct migration has, and queues the records that bring it up to date. */
#define _GNU_SOURCE
#include "direct.h"
#include "live.h"
#include "remote.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

/* A window has space for its first region to grow, and for the neighbouring ones. Unused addresses cost no memory. */
#define MARGIN_BYTES_MAX (64ULL << 30)
enum { MARGIN_FACTOR = 256 };

/* Node.js scatters small mappings over the whole address space. They must leave windows for the large ones. */
enum { SMALL_REGION_BYTES = 4 << 20, SMALL_WINDOWS_MAX = WINDOWS_MAX - 512 };

static struct window windows[WINDOWS_MAX];
static uint32_t window_count;
static struct regions regions;

static struct {
  uint8_t *bytes;
  size_t size, sent, capacity;
} queue;

/* Allocated on demand, so that it does not stay in the supervisor after a failed migration. */
static uint8_t *block;

void windows_queue(const void *bytes, size_t size) {
  if (queue.size + size > queue.capacity) {
    queue.capacity = 2 * (queue.size + size);
    uint8_t *larger = realloc(queue.bytes, queue.capacity);
    if (!larger) abort();
    queue.bytes = larger;
  }
  memcpy(queue.bytes + queue.size, bytes, size);
  queue.size += size;
}

bool windows_has_queue(void) { return queue.size > 0; }

ssize_t windows_send(int socket) {
  ssize_t size = send(socket, queue.bytes + queue.sent, queue.size - queue.sent, MSG_DONTWAIT | MSG_NOSIGNAL);
  if (size < 0) return errno == EAGAIN || errno == EINTR ? 0 : -1;
  queue.sent += (size_t)size;
  if (queue.sent == queue.size) queue.sent = queue.size = 0;
  return size;
}

static void queue_record(enum record_kind kind, const struct window *window, uint64_t address, uint64_t size) {
  struct record record = {kind, window->id, address - window->from, size};
  windows_queue(&record, sizeof record);
}

static size_t table_bytes(const struct window *window) { return page_index(window, window->to) * (sizeof *window->hashes + sizeof *window->states); }

/* A carrier starts one huge page before its regions, so a window's first address can wrap around below zero. */
static bool fits(const struct window *window, const struct region *region) {
  return (int64_t)(window->from + HUGE_PAGE) <= (int64_t)region->from && region->to <= window->to;
}

static struct window *window_for(const struct region *region) {
  struct window *window = windows;
  for (; window < windows + window_count; window++)
    if (window->pid == region->pid && fits(window, region)) return window;
  uint64_t size = region->to - region->from, margin = size * MARGIN_FACTOR < MARGIN_BYTES_MAX ? size * MARGIN_FACTOR / HUGE_PAGE * HUGE_PAGE : MARGIN_BYTES_MAX;
  if (window_count >= (size < SMALL_REGION_BYTES ? SMALL_WINDOWS_MAX : WINDOWS_MAX)) return NULL;
  *window = (struct window){.id = window_count,
                            .pid = region->pid,
                            .from = region->from / HUGE_PAGE * HUGE_PAGE - margin,
                            .to = region->to / HUGE_PAGE * HUGE_PAGE + margin};
  window->hashes = mmap(NULL, table_bytes(window), PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  if (window->hashes == MAP_FAILED) return NULL;
  madvise(window->hashes, table_bytes(window), MADV_NOHUGEPAGE);
  madvise(window->hashes, table_bytes(window), MADV_DONTFORK);
  window->states = (uint8_t *)(window->hashes + page_index(window, window->to));
  window_count++;
  queue_record(RECORD_WINDOW, window, window->from, window->to - window->from);
  return window;
}

static uint64_t overlap(const struct region *a, const struct region *b) {
  uint64_t from = a->from > b->from ? a->from : b->from, to = a->to < b->to ? a->to : b->to;
  return from < to ? to - from : 0;
}

struct ancestors {
  pid_t descendant;
  LIST(pid_t) pids; /* the parent comes first */
};

static void list_ancestors(struct ancestors *ancestors, pid_t descendant) {
  if (ancestors->descendant == descendant) return;
  ancestors->descendant = descendant;
  CLEAR(ancestors->pids);
  for (pid_t pid = parent_of(descendant); pid > 1 && pid != getpid(); pid = parent_of(pid)) *APPEND(ancestors->pids) = pid;
}

/* Chooses the ancestor that has most of the region's addresses, and among equals the oldest. */
static struct window *ancestor_window(const struct region *region, const struct ancestors *ancestors) {
  struct window *best = NULL;
  uint64_t best_bytes = 1;
  EACH(pid, ancestors->pids) {
    EACH(other, regions) {
      if (other->pid != *pid || overlap(region, other) < best_bytes || !fits(other->window, region)) continue;
      best = other->window;
      best_bytes = overlap(region, other);
    }
  }
  return best;
}

static void drop_range(struct window *window, uint64_t from, uint64_t to) {
  if (from >= to) return;
  queue_record(RECORD_DROP, window, from, to - from);
  for (size_t i = page_index(window, from); i < page_index(window, to); i++)
    if (window->states[i]) window->states[i] = 0;
}

static void drop_unmapped_parts(const struct region *earlier) {
  uint64_t address = earlier->from;
  EACH(region, regions) {
    if (region->window != earlier->window || !overlap(region, earlier)) continue;
    drop_range(earlier->window, address, region->from);
    address = region->to;
  }
  drop_range(earlier->window, address, earlier->to);
}

const struct regions *windows_update(void) {
  struct regions earlier = regions, found = regions_find();
  struct ancestors ancestors = {0};
  regions = (struct regions){0};
  EACH(region, found) {
    region->window = window_for(region);
    list_ancestors(&ancestors, region->pid);
    region->ancestor = ancestor_window(region, &ancestors);
    if (region->window) *APPEND(regions) = *region;
  }
  EACH(region, earlier) drop_unmapped_parts(region);
  CLEAR(ancestors.pids);
  CLEAR(earlier);
  CLEAR(found);
  return &regions;
}

static bool ancestor_has(const struct region *region, uint64_t address, page_hash hash) {
  const struct window *ancestor = region->ancestor;
  return ancestor && (ancestor->states[page_index(ancestor, address)] & PAGE_SENT) && ancestor->hashes[page_index(ancestor, address)] == hash;
}

/* A shared page is read again once the ancestor has changed its copy. */
static bool needs_reading(const struct region *region, uint64_t address) {
  size_t index = page_index(region->window, address);
  uint8_t state = region->window->states[index];
  return !(state & PAGE_CLEAN) || ((state & PAGE_SHARED) && !ancestor_has(region, address, region->window->hashes[index]));
}

enum change { UNCHANGED, SEND, DROP };

/* The content is NULL for a page that is absent. */
static enum change update_page(const struct region *region, uint64_t address, const uint8_t *content) {
  size_t index = page_index(region->window, address);
  uint8_t *state = &region->window->states[index];
  if (!content && !*state) return UNCHANGED;
  page_hash hash = content ? hash_page(content) : 0;
  bool was_sent = *state & PAGE_SENT, is_same = was_sent && region->window->hashes[index] == hash;
  *state = content ? PAGE_CLEAN : 0;
  if (hash) {
    region->window->hashes[index] = hash;
    *state |= ancestor_has(region, address, hash) ? PAGE_SHARED : PAGE_SENT;
  }
  if (*state & PAGE_SENT) return is_same ? UNCHANGED : SEND;
  return was_sent ? DROP : UNCHANGED;
}

static size_t end_of_run(const uint8_t *values, size_t start, size_t count) {
  size_t end = start + 1;
  while (end < count && values[end] == values[start]) end++;
  return end;
}

bool windows_copy_block(const struct region *region, uint64_t address, size_t pages, const bool *is_present) {
  uint8_t reads[BLOCK_PAGES], changes[BLOCK_PAGES] = {UNCHANGED};
  bool is_complete = true;
  if (!block) block = allocate(HUGE_PAGE);
  for (size_t i = 0; i < pages; i++) reads[i] = is_present[i] && needs_reading(region, address + i * PAGE);
  for (size_t start = 0, end; start < pages; start = end) {
    end = end_of_run(reads, start, pages);
    bool is_read = reads[start] && read_memory(region->pid, address + start * PAGE, block + start * PAGE, (end - start) * PAGE);
    is_complete &= is_read || !reads[start];
    for (size_t i = start; i < end; i++)
      if (is_read || !is_present[i]) changes[i] = (uint8_t)update_page(region, address + i * PAGE, is_read ? block + i * PAGE : NULL);
  }
  for (size_t start = 0, end; start < pages; start = end) {
    end = end_of_run(changes, start, pages);
    if (changes[start] != UNCHANGED) queue_record(changes[start] == SEND ? RECORD_PAGES : RECORD_DROP, region->window, address + start * PAGE, (end - start) * PAGE);
    if (changes[start] == SEND) windows_queue(block + start * PAGE, (end - start) * PAGE);
  }
  return is_complete;
}

void windows_free(void) {
  for (; window_count > 0; window_count--) munmap(windows[window_count - 1].hashes, table_bytes(&windows[window_count - 1]));
  CLEAR(regions);
  free(block);
  block = NULL;
  free(queue.bytes);
  memset(&queue, 0, sizeof queue);
}
