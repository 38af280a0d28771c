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
  MOVE,    /* replaces mappings with their part of the carrier; the value is the flags for a transplant, or 0 */
  COPY,    /* copies pages out of the carrier */
  PROTECT, /* the value is the argument of mprotect */
  ADVISE,  /* the value is the argument of madvise */
  RESERVE, /* like PROTECT, for a mapping that has never been writable */
};

struct step {
  pid_t pid;
  uint16_t action, window;
  uint64_t from, to, value;
};

/* Copying a page lengthens the pause, but not sharing it costs memory for the rest of the run. */
enum { COPIES_PER_SHARED_PAGE_MAX = 8 };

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

static void plan_copies(const struct region *part, const struct window *moved) {
  for (uint64_t address = part->from; address < part->to; address += PAGE) {
    const struct window *source = source_of(part, address, moved);
    if (source) add_copy(part->pid, source, address);
  }
}

/* mappings.c protects the mappings that are no longer writable. */
static void plan_attributes(struct region part, const struct window *moved, const struct mapping *mapping) {
  bool is_writable = mapping->protection & PROT_WRITE, was_writable = mapping->is_accounted || mapping->has_private_pages;
  part.from = mapping->from, part.to = mapping->to;
  if (is_writable ? mapping->protection != (PROT_READ | PROT_WRITE) : !was_writable)
    add_step(is_writable || mapping->is_unreserved ? PROTECT : RESERVE, &part, moved, (uint64_t)mapping->protection);
  for (unsigned advice = 0; mapping->advice >> advice; advice++)
    if (mapping->advice >> advice & 1) add_step(ADVISE, &part, moved, advice);
}

/* Plans adjacent mappings that Linux could join. */
static void plan_part(struct region part, const struct mapping *first, const struct mapping *last) {
  uint64_t shared = 0, differing = 0;
  for (uint64_t address = part.from; part.ancestor && address < part.to; address += PAGE) {
    shared += (state_at(part.window, address) & PAGE_SHARED) != 0;
    differing += source_of(&part, address, part.ancestor) != NULL;
  }
  if (shared) carry(&part, part.ancestor);
  const struct window *moved = !first || first->is_special ? NULL : shared * COPIES_PER_SHARED_PAGE_MAX > differing ? part.ancestor : part.window;
  if (moved) add_step(MOVE, &part, moved, MAP_PRIVATE | MAP_ANONYMOUS | (first->is_unreserved ? MAP_NORESERVE : 0));
  if (shared || !moved) plan_copies(&part, moved);
  for (const struct mapping *mapping = first; moved && mapping <= last; mapping++) plan_attributes(part, moved, mapping);
}

static bool continues_part(const struct mapping *last, const struct region *region, const struct mapping *end) {
  const struct mapping *next = last + 1;
  return next < end && next->pid == last->pid && next->from == last->to && next->to <= region->to && !last->is_special && !next->is_special &&
         next->is_unreserved == last->is_unreserved;
}

static void plan_region(const struct region *region, const struct snapshot *snapshot) {
  const struct mapping *end = snapshot->mappings.items + snapshot->mappings.count;
  carry(region, region->window);
  for (struct region part = *region; part.from < region->to; part.from = part.to) {
    const struct mapping *first = mapping_at(snapshot, region->pid, part.from), *last = first;
    if (first && (first->from != part.from || first->to > region->to)) first = NULL;
    while (first && continues_part(last, region, end)) last++;
    part.to = first ? last->to : region->to;
    plan_part(part, first, last);
  }
}

/* A transplant would copy the pages that processes share. */
static bool is_carried_by_several(uint32_t window) {
  size_t count = 0;
  EACH(carrier, carriers) count += carrier->window == window;
  return count > 1;
}

bool placement_write(const char *images, const struct regions *regions, const struct snapshot *snapshot) {
  EACH(region, *regions) plan_region(region, snapshot);
  EACH(step, steps) {
    if (step->action == MOVE && is_carried_by_several(step->window)) step->value = 0;
  }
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

static bool execute(const struct step *step, struct transplant *transplant) {
  static enum transplant_result last_move;
  struct remote *remote = transplant->remote;
  const struct carrier *carrier = find_carrier(step->pid, step->window);
  if (!carrier) return false;
  uint64_t source = carrier->address + (step->from - carrier->from);
  long from = (long)step->from, size = (long)(step->to - step->from), value = (long)step->value;
  if (step->action == COPY) return copy_memory(step->pid, source, step->from, (uint64_t)size);
  if (step->action == MOVE) {
    last_move = value ? transplant_pages(transplant, source, step->from, step->to, (int)value) : NOT_TRANSPLANTED;
    if (last_move != NOT_TRANSPLANTED) return last_move == TRANSPLANTED;
    return REMOTE_CALL(remote, SYS_mremap, (long)source, size, size, MREMAP_MAYMOVE | MREMAP_FIXED, from) == from;
  }
  if (step->action == RESERVE && last_move == TRANSPLANTED)
    return REMOTE_CALL(remote, SYS_mmap, from, size, value, MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED, -1) == from;
  return REMOTE_CALL(remote, step->action == ADVISE ? SYS_madvise : SYS_mprotect, from, size, value) == 0;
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
  struct transplant transplant;
  bool ok = true;
  transplant_begin(&transplant, &remote);
  EACH(step, steps) ok = ok && (step->pid != first->pid || execute(step, &transplant));
  transplant_end(&transplant);
  uint64_t from = first->address - HUGE_PAGE, to = last->address + (last->to - last->from);
  ok = ok && REMOTE_CALL(&remote, SYS_munmap, (long)from, (long)(to - from)) == 0;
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
