#define _GNU_SOURCE
#include "deputy.h"

#include "pages.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>

/* Searching the page tables of more takes too long. */
#define SEARCHED_BYTES_MAX (1ULL << 38)

/* The words of VmFlags in /proc/PID/smaps. Any others make a mapping special. */
static const char ORDINARY_FLAGS[] = " rd wr ex mr mw me ms sh ac nr sd hg nh gd dw gu ";
/* Device memory, huge pages, userfaultfd and shadow stacks. */
static const char UNCOPIED_FLAGS[] = " pf io mm ht um uw ui ss ";

struct mapping {
  struct region region;
  uint64_t device, inode;
  char *path;
  bool is_shared, has_shared_pages, is_uncopied, is_classified;
};

struct mappings {
  struct mapping *items;
  size_t count, capacity;
};

static struct mapping parse_range(char *line) {
  struct mapping mapping = {.region.start = strtoull(line, &line, 16)};
  mapping.region.end = strtoull(line + 1, &line, 16);
  mapping.region.protection = (line[1] == 'r' ? PROT_READ : 0) | (line[2] == 'w' ? PROT_WRITE : 0) | (line[3] == 'x' ? PROT_EXEC : 0);
  mapping.is_shared = line[4] == 's';
  mapping.region.offset = strtoull(line + 5, &line, 16);
  mapping.device = strtoull(line, &line, 16) << 32;
  mapping.device |= strtoull(line + 1, &line, 16);
  mapping.inode = strtoull(line, &line, 10);
  line += strspn(line, " ");
  mapping.path = memcpy(allocate(strlen(line) + 1), line, strcspn(line, "\n"));
  return mapping;
}

static void parse_flags(struct mapping *mapping, const char *words) {
  for (; words[0] == ' ' && words[1] > ' '; words += 3) {
    const char word[] = {' ', words[1], words[2], ' ', 0};
    if (!strstr(ORDINARY_FLAGS, word)) mapping->region.flags |= FLAG_SPECIAL;
    if (strcmp(word, " nr ") == 0) mapping->region.flags |= FLAG_NO_RESERVE;
    mapping->is_uncopied |= strstr(UNCOPIED_FLAGS, word) != NULL;
  }
}

static void parse_property(struct deputy *deputy, struct mapping *mapping, const char *line) {
  uint64_t value = strtoull(strchr(line, ':') + 1, NULL, 10);
  if (has_prefix(line, "VmFlags:")) parse_flags(mapping, strchr(line, ':') + 1);
  if (!value) return;
  if (has_prefix(line, "Anonymous:") || has_prefix(line, "Swap:")) {
    mapping->region.flags |= FLAG_MAY_HAVE_PAGES;
    deputy->private_bytes += value << 10;
  }
  if (has_prefix(line, "LazyFree:")) mapping->region.flags |= FLAG_LAZY_FREE;
  mapping->has_shared_pages |= has_prefix(line, "Shared_");
  mapping->is_uncopied |= has_prefix(line, "ProtectionKey:");
}

static struct mappings read_mappings(struct deputy *deputy) {
  struct mappings mappings = {0};
  int descriptor = proc_open(deputy->tracee.id, "smaps", O_RDONLY);
  FILE *file = descriptor < 0 ? NULL : fdopen(descriptor, "r");
  char *line = NULL;
  for (size_t capacity = 0; file && getline(&line, &capacity, file) > 0;) {
    bool is_property = *line >= 'A' && *line <= 'Z';
    if (!is_property) *APPEND(mappings) = parse_range(line);
    else if (mappings.count && strchr(line, ':')) parse_property(deputy, &mappings.items[mappings.count - 1], line);
  }
  free(line);
  if (file) fclose(file);
  return mappings;
}

static bool is_read_only_or_private(const struct mapping *mapping) { return !mapping->is_shared || !(mapping->region.protection & PROT_WRITE); }

/* The mappings of one file share an object, unless that would include large parts that none of them uses. */
static enum reason classify_file(struct deputy *deputy, struct mapping *first, struct mapping *end) {
  struct mapping *after = first;
  uint64_t start = first->region.offset, limit = start;
  bool is_code = false;
  for (; after < end && after->inode == first->inode && after->device == first->device && after->is_shared == first->is_shared; after++) {
    if (!is_read_only_or_private(after) || after->region.offset < start || after->region.offset > limit + 2 * CHUNK_BYTES) break;
    limit = MAX(limit, after->region.offset + after->region.end - after->region.start);
    is_code |= (after->region.protection & PROT_EXEC) != 0;
  }
  char path[PATH_MAX + 32];
  snprintf(path, sizeof path, "/proc/%d/root%s", deputy->tracee.id, first->path);
  int file = sources_open(path, first->inode);
  int object = file < 0 ? -1 : sources_add_file(deputy, file, start, limit, first->is_shared, is_code);
  if (object < 0 && !first->is_shared) return REASON_DEVICE;
  for (struct mapping *mapping = first; mapping < after; mapping++) {
    mapping->region.kind = object < 0 ? KIND_HOME_ONLY : mapping->is_shared ? KIND_CONSTANT_FILE : KIND_PRIVATE_FILE;
    mapping->region.object = (uint32_t)MAX(object, 0);
    mapping->region.offset -= start;
    mapping->is_classified = true;
  }
  return REASON_NONE;
}

/* Through these, the kernel or a device can write to the process's private memory at any time. */
static bool is_device(const struct mapping *mapping) {
  const char *path = mapping->path;
  bool is_memory = has_prefix(path, "/dev/shm/") || has_prefix(path, "/dev/zero");
  return (has_prefix(path, "/dev/") && !is_memory) || has_prefix(path, "anon_inode:") || has_prefix(path, "/[aio]") || has_prefix(path, "socket:");
}

/* These libraries copy messages straight from the memory of other processes. */
static bool is_mpi(const struct mapping *mapping) { return strstr(mapping->path, "/libmpi") && !strstr(mapping->path, "/libmpir"); }

static enum reason classify(struct deputy *deputy, struct mapping *mapping, struct mapping *end) {
  struct region *region = &mapping->region;
  if (is_device(mapping)) return REASON_DEVICE;
  if (is_mpi(mapping)) return REASON_MPI;
  if (strcmp(mapping->path, "[vdso]") == 0) deputy->vdso_start = region->start;
  if (strcmp(mapping->path, "[stack]") == 0) region->flags |= FLAG_STACK;
  if (strcmp(mapping->path, "[heap]") == 0) region->flags |= FLAG_HEAP;
  bool is_kernels = has_prefix(mapping->path, "[v") || strcmp(mapping->path, "[uprobes]") == 0;
  if (is_kernels) region->flags |= FLAG_SPECIAL;
  if (is_kernels || (mapping->is_shared && (mapping->is_uncopied || !is_read_only_or_private(mapping)))) region->kind = KIND_HOME_ONLY;
  else if (mapping->is_uncopied) return REASON_SPECIAL_MEMORY;
  else if (!mapping->is_classified && (mapping->inode || mapping->is_shared)) return classify_file(deputy, mapping, end);
  return REASON_NONE;
}

/* Only ordinary memory can become a file's in the copy, because that changes the effect of some calls. */
static bool may_be_inherited(const struct mapping *mapping) {
  return mapping->region.kind == KIND_ANONYMOUS && mapping->has_shared_pages && !(mapping->region.flags & (FLAG_STACK | FLAG_SPECIAL | FLAG_LAZY_FREE));
}

/* Gives guard pages and inherited chunks their own regions. */
static enum reason refine_chunk(struct deputy *deputy, const struct mapping *mapping, struct region chunk) {
  enum page_state states[CHUNK_PAGES];
  size_t shared_count = 0;
  if (!pages_read_states(&deputy->tracee, chunk.start, chunk.end, states)) return REASON_UNTRACEABLE;
  for (uint64_t i = 0, page = chunk.start; page < chunk.end; i++, page += PAGE_BYTES) {
    shared_count += states[i] == PAGE_SHARED;
    if (states[i] == PAGE_GUARD) space_put(&deputy->departure, (struct region){page, page + PAGE_BYTES, .kind = KIND_HOME_ONLY, .flags = FLAG_SPECIAL});
  }
  int object = shared_count == CHUNK_PAGES && may_be_inherited(mapping) ? sources_add_chunk(deputy, chunk.start) : -1;
  if (object < 0) return REASON_NONE;
  chunk.kind = KIND_INHERITED;
  chunk.object = (uint32_t)object;
  chunk.offset = 0;
  space_put(&deputy->departure, chunk);
  deputy->private_bytes -= CHUNK_BYTES;
  return REASON_NONE;
}

static enum reason add_regions(struct deputy *deputy, const struct mapping *mapping, uint64_t *searched_bytes) {
  struct region region = mapping->region;
  enum reason reason = REASON_NONE;
  if (!has_object(&region)) region.offset = 0;
  space_put(&deputy->departure, region);
  if (!is_private(&region) || !(region.flags & FLAG_MAY_HAVE_PAGES || region.protection & PROT_WRITE)) return REASON_NONE;
  if ((*searched_bytes += region.end - region.start) > SEARCHED_BYTES_MAX) return REASON_SPECIAL_MEMORY;
  for (uint64_t start = region.start & -(uint64_t)CHUNK_BYTES; !reason && start < region.end; start += CHUNK_BYTES)
    reason = refine_chunk(deputy, mapping, region_part(region, start, start + CHUNK_BYTES));
  return reason;
}

enum reason layout_read(struct deputy *deputy) {
  struct mappings mappings = read_mappings(deputy);
  enum reason reason = mappings.count ? REASON_NONE : REASON_UNTRACEABLE;
  uint64_t searched_bytes = 0;
  EACH(mapping, mappings) {
    mapping->region.mapping = (uint32_t)(mapping - mappings.items);
    if (reason || mapping->region.end > ADDRESS_END) continue;
    if (!(reason = classify(deputy, mapping, mappings.items + mappings.count))) reason = add_regions(deputy, mapping, &searched_bytes);
  }
  /* Only the obsolete vsyscall page may lie above. */
  if (!reason && mappings.count > 1 && mappings.items[mappings.count - 2].region.end > ADDRESS_END) reason = REASON_SPECIAL_MEMORY;
  EACH(mapping, mappings) free(mapping->path);
  CLEAR(mappings);
  if (reason) return reason;
  if (deputy->departure.count >= REGIONS_MAX || !space_is_free(&deputy->departure, SCRATCH_START, SCRATCH_START + SCRATCH_BYTES)) return REASON_SPECIAL_MEMORY;
  space_put(&deputy->departure, (struct region){SCRATCH_START, SCRATCH_START + SCRATCH_BYTES, .kind = KIND_HOME_ONLY, .flags = FLAG_SPECIAL});
  deputy->present = space_copy(deputy->departure.items, deputy->departure.count);
  return REASON_NONE;
}

uint64_t layout_needed_bytes(const struct deputy *deputy) {
  uint64_t bytes = deputy->private_bytes;
  EACH(source, deputy->sources) bytes += source->object.size;
  return bytes;
}
