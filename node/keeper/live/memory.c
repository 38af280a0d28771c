/*
 * Saves and restores a job's memory without CRIU. CRIU dumps all memory, and has each restored process read its pages
 * back at the cost of one page fault each. Writing them from outside lets the kernel allocate the pages directly, which
 * is several times faster on virtual machines.
 *
 * Checkpoint: given a base image, pages are compared by address, and only those that differ are written to the file
 * "changed". The file "changes" has the base image's path on its first line, followed by extents that locate the pages.
 * There are two kinds of incremental images:
 *
 *   - A chained image has extents for all pages of all processes, and lacks their page files. Its base can be
 *     incremental too.
 *   - The other kind, which all releases read, has a full base. CRIU's files hold the pages that CRIU restores.
 *
 * Restore: the pages come from the base images and "changed", or from a full image that CRIU wrote alone. The daemon may
 * leave page files inside the image archive instead of extracting them. It then writes the file "pages", with the
 * archive's path and one line "NAME POSITION BYTES" per file. For an incremental image, the daemon writes the current
 * paths of the base images to the file "older", newest first.
 *
 * CRIU still restores small regions, and regions that processes may share after a fork, because only CRIU can restore
 * copy-on-write sharing.
 */
#define _GNU_SOURCE
#include "live.h"
#include "pages.h"
#include "remote.h"

#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
  BYPASS_PAGES_MIN = 64, /* shorter runs are left to CRIU */
  BATCH_PAGES = 256,
};

/* The descriptors of the files with pages, by the depth of an extent. */
static LIST(int) sources;

/* The pages of the base image during a checkpoint, and those of the image itself during a restore. */
static struct extents stored;

static int memory_fd = -1;
static uint8_t page_buffer[BATCH_PAGES * PAGE], base_buffer[BATCH_PAGES * PAGE];

static void close_file(int *file) {
  if (*file >= 0) close(*file);
  *file = -1;
}

static void release(void) {
  EACH(source, sources) close_file(source);
  CLEAR(sources);
  CLEAR(stored);
  close_file(&memory_fd);
}

static bool open_source(const char *path, int flags) {
  int fd = open(path, flags | O_CLOEXEC, 0600);
  *APPEND(sources) = fd;
  return fd >= 0;
}

static bool read_line(FILE *file, char line[PATH_MAX]) {
  if (!fgets(line, PATH_MAX, file)) return false;
  line[strcspn(line, "\n")] = 0;
  return true;
}

/* Opens the images in a file with one path per line. */
static bool open_bases(const char *list) {
  char path[PATH_MAX];
  FILE *file = fopen(list, "re");
  bool ok = file;
  while (ok && read_line(file, path)) ok = open_source(path, O_RDONLY);
  if (file) fclose(file);
  return ok && sources.count > 1;
}

int base_image_descriptor(void) { return sources.count > 1 ? sources.items[sources.count - 1] : -1; }

static uint64_t batch_pages(uint64_t address, uint64_t end) { return (end - address) / PAGE < BATCH_PAGES ? (end - address) / PAGE : BATCH_PAGES; }

static bool read_extent(const struct extent *extent, uint8_t *to) {
  size_t size = extent->pages * (size_t)PAGE;
  return extent->depth < sources.count && pread(sources.items[extent->depth], to, size, (off_t)extent->offset) == (ssize_t)size;
}

/* These two fill page_buffer. */
static bool read_stored(uint32_t pid, uint64_t address, uint64_t pages) {
  for (uint64_t done = 0; done < pages;) {
    struct extent part = extents_find(&stored, pid, address + done * PAGE, pages - done);
    if (!read_extent(&part, page_buffer + done * PAGE)) return false;
    done += part.pages;
  }
  return true;
}

static bool read_process(uint32_t pid, uint64_t address, uint64_t pages) {
  return read_memory((pid_t)pid, address, page_buffer, pages * PAGE);
}

static bool open_memory(uint32_t pid) {
  close_file(&memory_fd);
  memory_fd = open(format("/proc/%u/mem", pid), O_RDWR | O_CLOEXEC);
  return memory_fd >= 0;
}

/* How much more may be written. */
static int64_t bytes_left;

static bool append(int file, const uint8_t *pages, size_t size) {
  bytes_left -= (int64_t)size;
  return bytes_left >= 0 && write(file, pages, size) == (ssize_t)size;
}

/*
 * Passes each large, unshared run to bypass, and rewrites CRIU's pagemap and page file with the other runs. CRIU keeps each
 * run's first page, so that a mapping has a page before CRIU splits it (see mappings.c).
 */
static bool split_pagemap(const struct pagemaps *maps, const struct pagemap *map, const char *images, bool (*load)(uint32_t, uint64_t, uint64_t),
                          bool (*bypass)(uint32_t pid, const struct page_run *)) {
  int pages_fd = open(format("%s/pages-%u.img", images, map->pages_id), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
  FILE *pagemap = fopen(format("%s/%s", images, map->name), "we");
  bool ok = pages_fd >= 0 && pagemap && fwrite(map->data, map->header_size, 1, pagemap) == 1;
  for (size_t i = 0; ok && i < map->count; i++) {
    struct page_run run = map->runs[i];
    if (map->pid && run.is_present && run.pages >= BYPASS_PAGES_MIN && !may_be_shared(maps, &run, map)) {
      ok = bypass(extents_owner(map), &(struct page_run){.address = run.address + PAGE, .pages = run.pages - 1}) && write_page_run(pagemap, run.address, 1);
      run.pages = 1;
    } else {
      ok = fwrite(run.entry, run.entry_size, 1, pagemap) == 1;
    }
    for (uint64_t address = run.address, end = address + run.pages * PAGE, pages; ok && run.is_present && address < end; address += pages * PAGE) {
      pages = batch_pages(address, end);
      ok = load(extents_owner(map), address, pages) && append(pages_fd, page_buffer, pages * PAGE);
    }
  }
  close_file(&pages_fd);
  return pagemap && fclose(pagemap) == 0 && ok;
}

/* ---- checkpoint ---- */

static struct archive full_base;
static struct extents changes;
static uint64_t changed_size;

int64_t base_image_offset(const char *name) {
  const struct archived_file *file = archive_find(&full_base, name);
  return file ? file->offset : -1;
}

static bool is_unchanged(const struct extent *part, uint32_t page) {
  return part->depth != NOT_STORED && memcmp(page_buffer + page * PAGE, base_buffer + page * PAGE, PAGE) == 0;
}

/* Compares the process's pages with a part of the base image, and writes those that differ. */
static bool diff_part(const struct extent *part) {
  if (!read_process(part->pid, part->address, part->pages) || (part->depth != NOT_STORED && !read_extent(part, base_buffer))) return false;
  for (uint32_t start = 0, end; start < part->pages; start = end) {
    bool is_same = is_unchanged(part, start);
    for (end = start + 1; end < part->pages && is_same == is_unchanged(part, end);) end++;
    size_t skipped = start * (size_t)PAGE, bytes = (end - start) * (size_t)PAGE;
    extents_add(&changes, (struct extent){part->address + skipped, is_same ? part->offset + skipped : changed_size, part->pid, end - start, is_same ? part->depth : 0});
    if (is_same) continue;
    if (!append(sources.items[0], page_buffer + skipped, bytes)) return false;
    changed_size += bytes;
  }
  return true;
}

static bool diff_run(uint32_t pid, const struct page_run *run) {
  for (uint64_t address = run->address, end = address + run->pages * PAGE; address < end;) {
    struct extent part = extents_find(&stored, pid, address, batch_pages(address, end));
    if (!diff_part(&part)) return false;
    address += part.pages * (uint64_t)PAGE;
  }
  return true;
}

static bool diff_pagemap(const struct pagemap *map) {
  for (size_t i = 0; i < map->count; i++)
    if (map->runs[i].is_present && !diff_run(extents_owner(map), &map->runs[i])) return false;
  return true;
}

static int is_alive(pid_t pid) { return !strchr("ZX", state_of(pid)); }

/* CRIU numbers its page files from 1, and those of processes come before those of shared memory. */
int memory_skip_pages(const char *images) {
  int count = each_process(is_alive);
  for (int i = 1; i <= count; i++)
    if (symlink("/dev/null", format("%s/pages-%d.img", images, i)) < 0) return -1;
  return count;
}

static bool write_changes(const char *images, const char *base) {
  FILE *file = fopen(format("%s/changes", images), "we");
  bool ok = file && fprintf(file, "%s\n", base) > 0 && (!changes.count || fwrite(changes.items, sizeof *changes.items, changes.count, file) == changes.count);
  return file && fclose(file) == 0 && ok;
}

bool memory_write(const char *images, const struct image_request *request, int skipped) {
  struct pagemaps maps = {0};
  for (int i = 1; i <= skipped; i++) unlink(format("%s/pages-%d.img", images, i));
  changed_size = 0;
  bytes_left = request->changes_bytes_max;
  archive_free(&full_base);
  bool ok = skipped >= 0 && open_source(format("%s/changed", images), O_WRONLY | O_CREAT | O_TRUNC) &&
            (request->is_chained ? open_bases(request->base_image) : open_source(request->base_image, O_RDONLY)) &&
            archive_list(&full_base, base_image_descriptor()) && archive_read_extents(sources.items[1], &stored) && read_pagemaps(&maps, images);
  EACH(map, maps) {
    if (!ok || map->pages_id > (unsigned)skipped) continue;
    ok = map->pid && (request->is_chained ? diff_pagemap(map) : split_pagemap(&maps, map, images, read_process, diff_run));
  }
  ok = ok && write_changes(images, request->base_image);
  free_maps(&maps);
  CLEAR(changes);
  release();
  return ok;
}

/* ---- restore ---- */

/* The ranges that memory_fill writes. Their offsets are their addresses, so that adjacent ones merge. */
static struct extents unfilled;

static bool add_unfilled(uint32_t pid, const struct page_run *run) {
  extents_add(&unfilled, (struct extent){run->address, run->address, pid, (uint32_t)run->pages, 0});
  return true;
}

/* The file "changed" is either extracted, or named by the index of the files that were left in the archive. */
static bool read_changes(FILE *file, FILE *index, const char *archive, const char *images) {
  char base[PATH_MAX];
  long long offset = 0;
  if (!read_line(file, base) || (index && fscanf(index, "changed %lld", &offset) != 1) || !open_source(index ? archive : format("%s/changed", images), O_RDONLY))
    return false;
  for (struct extent extent; fread(&extent, sizeof extent, 1, file) == 1; extents_add(&stored, extent))
    if (extent.depth == 0) extent.offset += (uint64_t)offset;
  return access(format("%s/older", images), F_OK) == 0 ? open_bases(format("%s/older", images)) : open_source(base, O_RDONLY);
}

/* A full image is treated as the base of an empty incremental one. */
static bool read_page_files(FILE *index, const char *archive, const struct pagemaps *maps) {
  unsigned id;
  long long offset;
  *APPEND(sources) = -1;
  while (fscanf(index, " pages-%u.img %lld %*d", &id, &offset) == 2) {
    EACH(map, *maps) {
      if (map->pages_id == id) extents_add_pagemap(&stored, map, (off_t)offset);
    }
  }
  return open_source(archive, O_RDONLY);
}

/* Creates the page files that the image lacks. If it has all of them, its extents are the pages that they omit. */
static bool divide_pages(const struct pagemaps *maps, const char *images) {
  bool has_all_files = true;
  extents_sort(&stored);
  bytes_left = INT64_MAX;
  EACH(map, *maps) {
    if (access(format("%s/pages-%u.img", images, map->pages_id), F_OK) == 0) continue;
    has_all_files = false;
    if (!split_pagemap(maps, map, images, read_stored, add_unfilled)) return false;
  }
  EACH(extent, stored) {
    if (has_all_files) add_unfilled(extent->pid, &(struct page_run){.address = extent->address, .pages = extent->pages});
  }
  return true;
}

bool memory_prepare(const char *images) {
  char archive[PATH_MAX] = "";
  struct pagemaps maps = {0};
  FILE *index = fopen(format("%s/pages", images), "re"), *file = fopen(format("%s/changes", images), "re");
  if (!index && !file) return true;
  bool ok = (!index || read_line(index, archive)) && read_pagemaps(&maps, images) &&
            (file ? read_changes(file, index, archive, images) : read_page_files(index, archive, &maps)) && divide_pages(&maps, images);
  if (index) fclose(index);
  if (file) fclose(file);
  free_maps(&maps);
  return ok;
}

static bool fill_range(const struct extent *range) {
  for (uint64_t address = range->address, end = address + range->pages * (uint64_t)PAGE, size; address < end; address += size) {
    size = batch_pages(address, end) * PAGE;
    if (!read_stored(range->pid, address, size / PAGE)) return false;
    if (!write_memory((pid_t)range->pid, address, page_buffer, size) && pwrite(memory_fd, page_buffer, size, (off_t)address) != (ssize_t)size) return false;
  }
  return true;
}

bool memory_fill(void) {
  bool ok = true;
  EACH(range, unfilled) {
    bool is_open = range != unfilled.items && range[-1].pid == range->pid;
    ok = ok && (is_open || open_memory(range->pid)) && fill_range(range);
  }
  CLEAR(unfilled);
  release();
  return ok;
}
