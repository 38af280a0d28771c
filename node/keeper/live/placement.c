/*
 * Turns the windows of a direct migration into the job's mappings. The source writes the steps to a file in the partial
 * image, grouped by process, and the target executes them once CRIU has restored the job with empty regions.
 */
#define _GNU_SOURCE
#include "direct.h"
#include "live.h"
#include "remote.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

enum action {
  CARRY,   /* gives the process a carrier; the value is its offset in the window */
  MOVE,    /* replaces a mapping with its part of the carrier */
  COPY,    /* copies pages out of the carrier */
  PROTECT, /* the value is the argument of mprotect */
  ADVISE,  /* the value is the argument of madvise */
};

struct step {
  pid_t pid;
  uint16_t action, window;
  uint64_t from, to, value;
};

/* Copying a page lengthens the pause, but not sharing it costs memory for the rest of the run. */
enum { COPIES_PER_SHARED_PAGE_MAX = 8, BATCH_BYTES = 64 * PAGE };

static LIST(struct step) steps;
static LIST(struct carrier) carriers;

static struct carrier *find_carrier(pid_t pid, uint32_t window) {
  EACH(carrier, carriers) {
    if (carrier->pid == pid && carrier->window == window) return carrier;
  }
  return NULL;
}

/* ---- source ---- */

/* A process takes an ancestor's window from its parent's carrier. A carrier's first page holds the receiver's tag. */
static void carry(const struct region *region, const struct window *window) {
  uint64_t from = (region->from / HUGE_PAGE - 1) * HUGE_PAGE, to = (region->to + HUGE_PAGE - 1) / HUGE_PAGE * HUGE_PAGE;
  for (pid_t pid = region->pid; pid > 1; pid = pid == window->pid ? 0 : parent_of(pid))
    if (!find_carrier(pid, window->id)) {
      const struct carrier *owner = find_carrier(window->pid, window->id);
      struct carrier carrier = owner ? *owner : (struct carrier){.window = window->id, .from = from, .to = to};
      carrier.pid = pid;
      *APPEND(carriers) = carrier;
    }
  EACH(carrier, carriers) {
    if (carrier->window != window->id) continue;
    if ((int64_t)from < (int64_t)carrier->from) carrier->from = from;
    if (to > carrier->to) carrier->to = to;
    carrier->offset = carrier->from - window->from;
  }
}

static void add_step(enum action action, const struct region *region, const struct window *window, uint64_t value) {
  *APPEND(steps) = (struct step){region->pid, (uint16_t)action, (uint16_t)window->id, region->from, region->to, value};
}

static void add_copy(pid_t pid, const struct window *window, uint64_t address) {
  struct step *last = steps.count ? &steps.items[steps.count - 1] : NULL;
  if (last && last->action == COPY && last->pid == pid && last->window == window->id && last->to == address) last->to += PAGE;
  else *APPEND(steps) = (struct step){pid, COPY, (uint16_t)window->id, address, address + PAGE, 0};
}

static uint8_t state_at(const struct window *window, uint64_t address) { return window->states[page_index(window, address)]; }

/* Returns the window to copy a page from after the given one, which can be NULL, was moved. NULL: the page is right. */
static const struct window *source_of(const struct region *region, uint64_t address, const struct window *moved) {
  uint8_t state = state_at(region->window, address);
  const struct window *source = state & PAGE_SHARED ? region->ancestor : region->window;
  bool is_zero_in_both = !(state & (PAGE_SHARED | PAGE_SENT)) && !(moved && (state_at(moved, address) & PAGE_SENT));
  return source == moved || is_zero_in_both ? NULL : source;
}

static void plan_region(const struct region *region, const struct mapping *mapping) {
  uint64_t shared = 0, differing = 0;
  for (uint64_t address = region->from; region->ancestor && address < region->to; address += PAGE) {
    shared += (state_at(region->window, address) & PAGE_SHARED) != 0;
    differing += source_of(region, address, region->ancestor) != NULL;
  }
  carry(region, region->window);
  if (shared) carry(region, region->ancestor);
  bool can_move = mapping && mapping->from == region->from && mapping->to == region->to && !mapping->is_special;
  const struct window *moved = !can_move ? NULL : shared * COPIES_PER_SHARED_PAGE_MAX > differing ? region->ancestor : region->window;
  if (moved) add_step(MOVE, region, moved, 0);
  for (uint64_t address = region->from; (shared || !moved) && address < region->to; address += PAGE) {
    const struct window *source = source_of(region, address, moved);
    if (source) add_copy(region->pid, source, address);
  }
  if (moved && mapping->protection != (PROT_READ | PROT_WRITE)) add_step(PROTECT, region, moved, (uint64_t)mapping->protection);
  for (unsigned advice = 0; moved && mapping->advice >> advice; advice++)
    if (mapping->advice >> advice & 1) add_step(ADVISE, region, moved, advice);
}

bool placement_write(const char *images, const struct regions *regions, const struct snapshot *snapshot) {
  EACH(region, *regions) plan_region(region, mapping_at(snapshot, region->pid, region->from));
  EACH(carrier, carriers) *APPEND(steps) = (struct step){carrier->pid, CARRY, (uint16_t)carrier->window, carrier->from, carrier->to, carrier->offset};
  FILE *file = fopen(format("%s/" PLACEMENT_FILE, images), "we");
  bool ok = file && (!steps.count || fwrite(steps.items, sizeof *steps.items, steps.count, file) == steps.count);
  CLEAR(steps);
  CLEAR(carriers);
  return file && fclose(file) == 0 && ok;
}

/* ---- target ---- */

bool placement_exists(const char *images) { return access(format("%s/" PLACEMENT_FILE, images), F_OK) == 0; }

static int compare_processes(const void *left, const void *right) { return ((const struct carrier *)left)->pid - ((const struct carrier *)right)->pid; }

static size_t carriers_of_process(size_t first) {
  size_t end = first;
  while (end < carriers.count && carriers.items[end].pid == carriers.items[first].pid) end++;
  return end - first;
}

/* If a process has a parent image, CRIU creates its mappings through the C library, where receiver.c can intercept them. */
static bool add_parent_image(const char *images, const struct pagemaps *maps, pid_t pid) {
  if (mkdir(format("%s/parent", images), 0700) < 0 && errno != EEXIST) return false;
  EACH(map, *maps) {
    if (map->pid != pid) continue;
    const char *pages = format("pages-%u.img", map->pages_id);
    return symlink(format("../%s", pages), format("%s/parent/%s", images, pages)) == 0 &&
           symlink(format("../%s", map->name), format("%s/parent/%s", images, map->name)) == 0;
  }
  return false;
}

bool placement_prepare(const char *images) {
  struct pagemaps maps = {0};
  FILE *file = fopen(format("%s/" PLACEMENT_FILE, images), "re");
  if (!file) return errno == ENOENT;
  for (struct step step; fread(&step, sizeof step, 1, file) == 1;) {
    if (step.action == CARRY) *APPEND(carriers) = (struct carrier){step.pid, step.window, step.from, step.to, step.value, 0};
    else *APPEND(steps) = step;
  }
  bool ok = !ferror(file) && read_pagemaps(&maps, images);
  fclose(file);
  if (carriers.count) qsort(carriers.items, carriers.count, sizeof *carriers.items, compare_processes);
  for (size_t i = 0; ok && i < carriers.count; i += carriers_of_process(i))
    ok = add_parent_image(images, &maps, carriers.items[i].pid) && criu_add_carriers(images, &carriers.items[i], carriers_of_process(i));
  free_maps(&maps);
  return ok;
}

static bool copy_pages(const struct step *step, uint64_t source, int memory) {
  static uint8_t pages[BATCH_BYTES];
  for (uint64_t address = step->from, size; address < step->to; address += size, source += size) {
    size = step->to - address < sizeof pages ? step->to - address : sizeof pages;
    if (!read_memory(step->pid, source, pages, size)) return false;
    if (!write_memory(step->pid, address, pages, size) && pwrite(memory, pages, size, (off_t)address) != (ssize_t)size) return false;
  }
  return true;
}

static bool execute(const struct step *step, struct remote *remote, int memory) {
  const struct carrier *carrier = find_carrier(step->pid, step->window);
  if (!carrier) return false;
  uint64_t source = carrier->address + (step->from - carrier->from);
  long from = (long)step->from, size = (long)(step->to - step->from);
  if (step->action == COPY) return copy_pages(step, source, memory);
  if (step->action == MOVE) return REMOTE_CALL(remote, SYS_mremap, (long)source, size, size, MREMAP_MAYMOVE | MREMAP_FIXED, from) == from;
  return REMOTE_CALL(remote, step->action == PROTECT ? SYS_mprotect : SYS_madvise, from, size, (long)step->value) == 0;
}

/* Without the tag, this version of CRIU has created an empty mapping instead. */
static bool has_tag(const struct carrier *carrier) {
  uint64_t tag = 0;
  return read_memory(carrier->pid, carrier->address, &tag, sizeof tag) && tag == CARRIER_TAG(carrier->window, carrier->offset);
}

static bool place_process(const struct carrier *first, const struct carrier *last) {
  struct remote remote;
  for (const struct carrier *carrier = first; carrier <= last; carrier++)
    if (!has_tag(carrier)) return false;
  if (!rseq_unregister(first->pid) || !remote_begin(&remote, first->pid)) return false;
  int memory = open(format("/proc/%d/mem", first->pid), O_RDWR | O_CLOEXEC);
  bool ok = memory >= 0;
  EACH(step, steps) ok = ok && (step->pid != first->pid || execute(step, &remote, memory));
  uint64_t from = first->address - HUGE_PAGE, to = last->address + (last->to - last->from);
  ok = ok && REMOTE_CALL(&remote, SYS_munmap, (long)from, (long)(to - from)) == 0;
  if (memory >= 0) close(memory);
  remote_end(&remote);
  return rseq_register_again() && ok;
}

bool placement_execute(void) {
  bool ok = true;
  for (size_t i = 0; ok && i < carriers.count; i += carriers_of_process(i)) ok = place_process(&carriers.items[i], &carriers.items[i + carriers_of_process(i) - 1]);
  CLEAR(steps);
  CLEAR(carriers);
  return ok && await_stop();
}
