/*
 * Saves and restores large memory regions without CRIU. CRIU dumps all memory, and has each restored process read its
 * pages back at the cost of one page fault each. Writing through /proc/PID/mem lets the kernel allocate the pages
 * directly, which is several times faster on virtual machines.
 *
 * Checkpoint: given a base image (pre-copy), pages are compared by address, and only those that differ are written to
 * the file "changed". The file "changes" has the base image's path on its first line, followed by extents that locate
 * the pages.
 *
 * Restore: the pages come from the base image and "changed", or from a full image that CRIU wrote alone. The daemon may
 * leave page files inside the image archive instead of extracting them. It then writes the file "pages", with the
 * archive's path and one line "NAME POSITION BYTES" per file. For an incremental image, the daemon writes the base
 * image's current path to the file "older".
 *
 * CRIU still handles small regions, and regions that processes may share after a fork, because only CRIU can restore
 * copy-on-write sharing.
 */
#define _GNU_SOURCE
#include "live.h"

#include <dirent.h>
#include <endian.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
  BYPASS_PAGES_MIN = 64, /* shorter runs are left to CRIU */
  BATCH_PAGES = 256,
  FILES_MAX = 4096,
  MAGIC_BYTES = 8, /* two magic numbers */
  IS_PRESENT = 4,
};

/* Contiguous pages, as described by one entry of pagemap-N.img. */
struct page_run {
  uint64_t address, pages;
  off_t offset; /* in the file that holds the pages */
  const uint8_t *entry;
  size_t entry_size;
  bool is_present;
};

struct pagemap {
  char name[32];
  int pid; /* 0: shared memory */
  unsigned pages_id;
  uint8_t *data;
  size_t size, header_size, count;
  struct page_run *runs;
};

struct pagemaps {
  struct pagemap *items;
  size_t count;
};

/* The offset of pages-ID.img in an image archive. */
struct pages_file {
  unsigned id;
  off_t offset;
};

/* Pages to restore through /proc/PID/mem. This is also the record format of the file "changes". */
struct extent {
  uint64_t address, offset;
  uint32_t pid, pages;
  uint64_t is_in_base; /* otherwise the pages are in the file "changed" */
};

static struct extent *extents;
static size_t extent_count, extent_capacity;
static int base_fd = -1, changed_fd = -1;

static uint8_t page_buffer[BATCH_PAGES * PAGE], aux_buffer[BATCH_PAGES * PAGE];

static void close_file(int *file) {
  if (*file >= 0) close(*file);
  *file = -1;
}

/* Merges the new extent into the previous one if they are contiguous. */
static bool add_extent(int pid, uint64_t address, uint64_t pages, off_t offset, bool is_in_base) {
  struct extent *last = extent_count ? &extents[extent_count - 1] : NULL;
  if (last && last->pid == (uint32_t)pid && last->is_in_base == is_in_base && last->address + last->pages * (uint64_t)PAGE == address &&
      last->offset + last->pages * (uint64_t)PAGE == (uint64_t)offset && last->pages + pages < UINT32_MAX) {
    last->pages += (uint32_t)pages;
    return true;
  }
  if (extent_count == extent_capacity) {
    extent_capacity = extent_capacity ? 2 * extent_capacity : 1024;
    struct extent *larger = realloc(extents, extent_capacity * sizeof *larger);
    if (!larger) return false;
    extents = larger;
  }
  extents[extent_count++] = (struct extent){address, (uint64_t)offset, (uint32_t)pid, (uint32_t)pages, is_in_base};
  return true;
}

/* ---- CRIU's pagemap files: size-prefixed protobuf records ---- */

enum { FIELDS = 6 };

static void read_record(const uint8_t *cursor, size_t size, uint64_t fields[FIELDS]) {
  const uint8_t *end = cursor + size;
  memset(fields, 0, FIELDS * sizeof *fields);
  while (cursor < end) {
    uint64_t key = read_varint(&cursor, end), value = read_varint(&cursor, end); /* all fields are varints */
    if (key >> 3 < FIELDS) fields[key >> 3] = value;
  }
}

static bool read_runs(struct pagemap *map) {
  off_t offset = 0;
  size_t capacity = 0;
  uint64_t fields[FIELDS];
  for (size_t position = MAGIC_BYTES; position + 4 <= map->size;) {
    uint32_t size;
    memcpy(&size, map->data + position, 4);
    if (size > map->size - position - 4) return false;
    read_record(map->data + position + 4, size, fields);
    if (position == MAGIC_BYTES) {
      map->pages_id = (unsigned)fields[1];
      map->header_size = MAGIC_BYTES + 4 + size;
    } else {
      if (map->count == capacity) {
        capacity = capacity ? 2 * capacity : 64;
        struct page_run *larger = realloc(map->runs, capacity * sizeof *larger);
        if (!larger) return false;
        map->runs = larger;
      }
      struct page_run *run = &map->runs[map->count++];
      /* Field 5 supersedes the page count in field 2, which is too narrow for very large runs. */
      *run = (struct page_run){fields[1], fields[5] ? fields[5] : fields[2], offset, map->data + position, size + 4,
                               fields[4] ? fields[4] & IS_PRESENT : !fields[3]};
      if (run->is_present) offset += (off_t)(run->pages * PAGE);
    }
    position += 4 + size;
  }
  return map->header_size > 0;
}

/* Reads a pagemap from a byte range of a file, and appends it to maps. */
static bool read_pagemap(struct pagemaps *maps, const char *name, int file, off_t offset, off_t size) {
  struct pagemap *larger = realloc(maps->items, (maps->count + 1) * sizeof *larger), map = {0};
  if (!larger) return false;
  maps->items = larger;
  snprintf(map.name, sizeof map.name, "%.31s", name);
  map.pid = atoi(name + strlen("pagemap-"));
  map.data = size < MAGIC_BYTES ? NULL : malloc((size_t)size);
  map.size = (size_t)size;
  bool is_read = map.data && pread(file, map.data, (size_t)size, offset) == size && read_runs(&map);
  maps->items[maps->count++] = map;
  return is_read;
}

static bool read_pagemaps(struct pagemaps *maps, const char *images) {
  DIR *directory = opendir(images);
  bool are_read = directory;
  for (struct dirent *entry; are_read && (entry = readdir(directory));) {
    if (strncmp(entry->d_name, "pagemap-", 8) != 0) continue;
    int file = openat(dirfd(directory), entry->d_name, O_RDONLY | O_CLOEXEC);
    are_read = file >= 0 && read_pagemap(maps, entry->d_name, file, 0, lseek(file, 0, SEEK_END));
    close_file(&file);
  }
  if (directory) closedir(directory);
  return are_read;
}

static void free_maps(struct pagemaps *maps) {
  for (size_t i = 0; i < maps->count; i++) free(maps->items[i].runs), free(maps->items[i].data);
  free(maps->items);
  *maps = (struct pagemaps){0};
}

/* ---- splitting the pages between CRIU and mosd-live ---- */

/* Pages that another process has at the same address may be shared copy-on-write after a fork. */
static bool may_be_shared(const struct pagemaps *maps, const struct page_run *run, const struct pagemap *own) {
  for (size_t i = 0; i < maps->count; i++)
    for (size_t j = 0; maps->items[i].pid && &maps->items[i] != own && j < maps->items[i].count; j++) {
      const struct page_run *other = &maps->items[i].runs[j];
      if (other->address < run->address + run->pages * PAGE && run->address < other->address + other->pages * PAGE) return true;
    }
  return false;
}

static bool copy_pages(int in_fd, off_t in_offset, uint64_t pages, int out_fd, off_t out_offset) {
  for (ssize_t size; pages; pages -= (uint64_t)size / PAGE, in_offset += size, out_offset += size) {
    size = pread(in_fd, page_buffer, (pages < BATCH_PAGES ? pages : BATCH_PAGES) * PAGE, in_offset);
    if (size <= 0 || size % PAGE || pwrite(out_fd, page_buffer, (size_t)size, out_offset) != size) return false;
  }
  return true;
}

/*
 * Passes each large, unshared run to bypass, and rewrites CRIU's pagemap and page file with the other runs. Their pages
 * are read from source, at their virtual address if by_address is set, and otherwise at their file offset.
 */
static bool split_pagemap(const struct pagemaps *maps, const struct pagemap *map, int directory, int source, bool by_address,
                          bool (*bypass)(int pid, const struct page_run *)) {
  char name[32];
  snprintf(name, sizeof name, "pages-%u.img", map->pages_id);
  int pages_fd = openat(directory, name, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
  int pagemap_fd = openat(directory, map->name, O_WRONLY | O_TRUNC | O_CLOEXEC);
  bool ok = pages_fd >= 0 && pagemap_fd >= 0 && write(pagemap_fd, map->data, map->header_size) == (ssize_t)map->header_size;
  off_t written = 0;
  for (size_t i = 0; ok && i < map->count; i++) {
    const struct page_run *run = &map->runs[i];
    if (map->pid && run->is_present && run->pages >= BYPASS_PAGES_MIN && !may_be_shared(maps, run, map)) {
      ok = bypass(map->pid, run);
      continue;
    }
    ok = write(pagemap_fd, run->entry, run->entry_size) == (ssize_t)run->entry_size;
    if (!run->is_present) continue;
    ok = ok && copy_pages(source, by_address ? (off_t)run->address : run->offset, run->pages, pages_fd, written);
    written += (off_t)(run->pages * PAGE);
  }
  close_file(&pages_fd);
  close_file(&pagemap_fd);
  return ok;
}

/* ---- checkpoint ---- */

static struct pagemaps base_maps;

struct base_file {
  char *name;
  off_t offset;
};

static LIST(struct base_file) base_libraries;

int64_t base_image_offset(const char *name) {
  EACH(file, base_libraries) {
    if (strcmp(file->name, name) == 0) return file->offset;
  }
  return -1;
}

int base_image_descriptor(void) { return base_fd; }

/* Indexes an image archive, which has "mosey-directory/1" and then each entry's type, name, mode, size and data. */
static bool read_base_image(const char *path) {
  static const char magic[] = "mosey-directory/1\n";
  static struct pages_file pages_files[FILES_MAX];
  size_t count = 0;
  char header[sizeof magic - 1], name[PATH_MAX];
  off_t position = sizeof header;
  EACH(file, base_libraries) free(file->name);
  CLEAR(base_libraries);
  base_fd = open(path, O_RDONLY | O_CLOEXEC);
  if (base_fd < 0 || pread(base_fd, header, sizeof header, 0) != sizeof header || memcmp(header, magic, sizeof header) != 0) return false;
  while (true) {
    uint8_t type;
    uint32_t length;
    uint64_t size = 0;
    if (pread(base_fd, &type, 1, position) != 1) return false;
    if (type == 'E') break;
    if (pread(base_fd, &length, 4, position + 1) != 4 || (length = be32toh(length)) >= sizeof name ||
        pread(base_fd, name, length, position + 5) != (ssize_t)length) return false;
    name[length] = 0;
    position += 5 + length + 2;
    if (type == 'L') { /* skips a symbolic link's target */
      if (pread(base_fd, &length, 4, position) != 4) return false;
      position += 4 + be32toh(length);
    }
    if (type != 'F') continue;
    if (pread(base_fd, &size, 8, position) != 8) return false;
    position += 8;
    size = be64toh(size);
    if (strncmp(name, "pagemap-", 8) == 0 && !read_pagemap(&base_maps, name, base_fd, position, (off_t)size)) return false;
    if (count < FILES_MAX && sscanf(name, "pages-%u.img", &pages_files[count].id) == 1) pages_files[count++].offset = position;
    if (starts_with(name, "libraries/")) *APPEND(base_libraries) = (struct base_file){duplicate(name), position};
    position += (off_t)size;
  }
  for (size_t i = 0; i < base_maps.count; i++)
    for (size_t j = 0; j < count; j++)
      if (pages_files[j].id == base_maps.items[i].pages_id)
        for (size_t k = 0; k < base_maps.items[i].count; k++) base_maps.items[i].runs[k].offset += pages_files[j].offset;
  return true;
}

static off_t changed_size;

/* Compares page_buffer with the base image and writes the pages that differ. base_offset is -1 for new pages. */
static bool diff_batch(int pid, uint64_t address, uint64_t pages, off_t base_offset) {
  if (base_offset >= 0 && pread(base_fd, aux_buffer, pages * PAGE, base_offset) != (ssize_t)(pages * PAGE)) return false;
  for (uint64_t start = 0, end; start < pages; start = end) {
    bool is_same = base_offset >= 0 && memcmp(page_buffer + start * PAGE, aux_buffer + start * PAGE, PAGE) == 0;
    for (end = start + 1; end < pages && is_same == (base_offset >= 0 &&
                                                     memcmp(page_buffer + end * PAGE, aux_buffer + end * PAGE, PAGE) == 0);) end++;
    size_t bytes = (end - start) * PAGE;
    if (!add_extent(pid, address + start * PAGE, end - start, is_same ? base_offset + (off_t)(start * PAGE) : changed_size, is_same)) return false;
    if (is_same) continue;
    if (pwrite(changed_fd, page_buffer + start * PAGE, bytes, changed_size) != (ssize_t)bytes) return false;
    changed_size += (off_t)bytes;
  }
  return true;
}

static int memory_fd = -1;

static bool diff_run(int pid, const struct page_run *run) {
  const struct pagemap *base_map = NULL;
  for (size_t i = 0; i < base_maps.count; i++)
    if (base_maps.items[i].pid == pid) base_map = &base_maps.items[i];
  size_t run_index = 0;
  for (uint64_t address = run->address, end = address + run->pages * PAGE; address < end;) {
    while (base_map && run_index < base_map->count &&
           (!base_map->runs[run_index].is_present || base_map->runs[run_index].address + base_map->runs[run_index].pages * PAGE <= address))
      run_index++;
    const struct page_run *base_run = base_map && run_index < base_map->count ? &base_map->runs[run_index] : NULL;
    bool is_in_base = base_run && base_run->address <= address;
    uint64_t batch_end = is_in_base ? base_run->address + base_run->pages * PAGE : base_run && base_run->address < end ? base_run->address : end;
    if (batch_end > end) batch_end = end;
    uint64_t pages = (batch_end - address) / PAGE;
    if (pages > BATCH_PAGES) pages = BATCH_PAGES;
    if (pread(memory_fd, page_buffer, pages * PAGE, (off_t)address) != (ssize_t)(pages * PAGE)) return false;
    if (!diff_batch(pid, address, pages, is_in_base ? base_run->offset + (off_t)(address - base_run->address) : -1)) return false;
    address += pages * PAGE;
  }
  return true;
}

static int is_alive(pid_t pid) { return !strchr("ZX", state_of(pid)); }

/* CRIU numbers its page files from 1, and those of processes come before those of shared memory. */
int memory_skip_pages(const char *images) {
  char path[PATH_MAX];
  int count = each_process(is_alive);
  for (int i = 1; i <= count; i++) {
    snprintf(path, sizeof path, "%s/pages-%d.img", images, i);
    if (symlink("/dev/null", path) < 0) return -1;
  }
  return count;
}

bool memory_write(const char *images, const char *base_image, int skipped) {
  char path[PATH_MAX];
  struct pagemaps maps = {0};
  int directory = open(images, O_PATH | O_DIRECTORY | O_CLOEXEC);
  for (int i = 1; i <= skipped; i++) {
    snprintf(path, sizeof path, "pages-%d.img", i);
    unlinkat(directory, path, 0);
  }
  changed_fd = openat(directory, "changed", O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
  changed_size = 0;
  bool ok = changed_fd >= 0 && read_base_image(base_image) && read_pagemaps(&maps, images);
  for (size_t i = 0; ok && i < maps.count; i++) {
    if (maps.items[i].pages_id > (unsigned)skipped) continue;
    snprintf(path, sizeof path, "/proc/%d/mem", maps.items[i].pid);
    memory_fd = open(path, O_RDONLY | O_CLOEXEC);
    ok = maps.items[i].pid && memory_fd >= 0 && split_pagemap(&maps, &maps.items[i], directory, memory_fd, true, diff_run);
    close_file(&memory_fd);
  }
  snprintf(path, sizeof path, "%s/changes", images);
  FILE *index = ok ? fopen(path, "we") : NULL;
  ok = index && fprintf(index, "%s\n", base_image) > 0 && (!extent_count || fwrite(extents, sizeof *extents, extent_count, index) == extent_count);
  if (index && fclose(index) != 0) ok = false;
  close_file(&directory);
  close_file(&changed_fd);
  close_file(&base_fd);
  free_maps(&maps);
  free_maps(&base_maps);
  extent_count = 0;
  return ok;
}

/* ---- restore ---- */

static bool add_base_run(int pid, const struct page_run *run) { return add_extent(pid, run->address, run->pages, run->offset, true); }

/* The first line of an index is the path of the file with the pages. Opens that as *data_fd unless already open. */
static FILE *open_index(const char *images, const char *name, int *data_fd) {
  char path[PATH_MAX], line[PATH_MAX];
  snprintf(path, sizeof path, "%s/%s", images, name);
  FILE *file = fopen(path, "re");
  if (!file || !fgets(line, sizeof line, file)) return file;
  line[strcspn(line, "\n")] = 0;
  if (*data_fd < 0) *data_fd = open(line, O_RDONLY | O_CLOEXEC);
  return file;
}

static bool read_changes(FILE *index, const char *images) {
  char path[PATH_MAX];
  struct extent extent;
  long long offset = 0;
  bool ok = base_fd >= 0;
  FILE *pages_index = open_index(images, "pages", &changed_fd);
  if (pages_index) {
    ok = ok && fscanf(pages_index, "changed %lld", &offset) == 1;
    fclose(pages_index);
  } else {
    snprintf(path, sizeof path, "%s/changed", images);
    changed_fd = open(path, O_RDONLY | O_CLOEXEC);
  }
  while (ok && fread(&extent, sizeof extent, 1, index) == 1)
    ok = add_extent((int)extent.pid, extent.address, extent.pages, (off_t)extent.offset + (extent.is_in_base ? 0 : offset), extent.is_in_base);
  fclose(index);
  return ok && changed_fd >= 0;
}

/* Handles a non-incremental image, in which CRIU wrote all pages. */
static bool split_full_image(FILE *index, const char *images) {
  struct pagemaps maps = {0};
  int directory = open(images, O_PATH | O_DIRECTORY | O_CLOEXEC);
  unsigned id;
  long long offset;
  bool ok = base_fd >= 0 && directory >= 0 && read_pagemaps(&maps, images);
  while (ok && fscanf(index, " pages-%u.img %lld %*d", &id, &offset) == 2) {
    size_t match = 0;
    while (match < maps.count && maps.items[match].pages_id != id) match++;
    ok = match < maps.count;
    for (size_t i = 0; ok && i < maps.items[match].count; i++) maps.items[match].runs[i].offset += (off_t)offset;
    ok = ok && split_pagemap(&maps, &maps.items[match], directory, base_fd, false, add_base_run);
  }
  fclose(index);
  close_file(&directory);
  free_maps(&maps);
  return ok;
}

bool memory_prepare(const char *images) {
  FILE *base_index = open_index(images, "older", &base_fd), *index = open_index(images, "changes", &base_fd);
  if (base_index) fclose(base_index);
  if (index) return read_changes(index, images);
  index = open_index(images, "pages", &base_fd);
  return !index || split_full_image(index, images);
}

/* Changed pages are needed in the order in which they were written, so this reads ahead into aux_buffer. */
static bool read_changed(uint8_t *to, uint64_t pages, off_t offset) {
  static off_t cached_start, cached_end;
  if (offset < cached_start || offset + (off_t)(pages * PAGE) > cached_end) {
    ssize_t size = pread(changed_fd, aux_buffer, sizeof aux_buffer, offset);
    cached_start = offset;
    cached_end = offset + (size > 0 ? size : 0);
  }
  if (offset + (off_t)(pages * PAGE) > cached_end) return false;
  memcpy(to, aux_buffer + (offset - cached_start), pages * PAGE);
  return true;
}

/* Fills page_buffer with the next contiguous pages of one process. Returns their number, or 0 on a read error. */
static uint64_t read_batch(size_t *next, uint64_t *pages_done) {
  struct {
    const struct extent *extent;
    uint64_t offset, pages;
  } parts[BATCH_PAGES];
  size_t count = 0;
  uint64_t sum = 0;
  while (sum < BATCH_PAGES && *next < extent_count) {
    const struct extent *extent = &extents[*next], *last = count ? parts[count - 1].extent : extent;
    if (count && (extent->pid != last->pid || extent->address != last->address + last->pages * (uint64_t)PAGE)) break;
    uint64_t pages = extent->pages - *pages_done;
    if (pages > BATCH_PAGES - sum) pages = BATCH_PAGES - sum;
    parts[count].extent = extent, parts[count].offset = extent->offset + *pages_done * PAGE, parts[count++].pages = pages;
    sum += pages;
    *pages_done += pages;
    if (*pages_done < extent->pages) break;
    *pages_done = 0;
    ++*next;
  }
  /* A contiguous range of the base image is read in one call, and the changed pages are then copied over it. */
  uint64_t position = 0, loaded_offset = UINT64_MAX;
  for (size_t i = 0; i < count; position += parts[i++].pages) {
    uint8_t *to = page_buffer + position * PAGE;
    if (!parts[i].extent->is_in_base) {
      if (!read_changed(to, parts[i].pages, (off_t)parts[i].offset)) return 0;
    } else if (parts[i].offset - position * PAGE != loaded_offset) {
      loaded_offset = parts[i].offset - position * PAGE;
      if (pread(base_fd, to, (sum - position) * PAGE, (off_t)parts[i].offset) < (ssize_t)(parts[i].pages * PAGE)) return 0;
    }
  }
  return sum;
}

bool memory_fill(void) {
  char path[64];
  uint32_t pid = 0;
  bool ok = true;
  uint64_t pages_done = 0, pages;
  for (size_t next = 0; ok && next < extent_count;) {
    const struct extent *first = &extents[next];
    uint64_t address = first->address + pages_done * PAGE;
    if (first->pid != pid) {
      close_file(&memory_fd);
      pid = first->pid;
      snprintf(path, sizeof path, "/proc/%u/mem", pid);
      memory_fd = open(path, O_RDWR | O_CLOEXEC);
    }
    pages = read_batch(&next, &pages_done);
    ok = pages && pwrite(memory_fd, page_buffer, pages * PAGE, (off_t)address) == (ssize_t)(pages * PAGE);
  }
  close_file(&memory_fd);
  close_file(&base_fd);
  close_file(&changed_fd);
  free(extents);
  extents = NULL;
  extent_count = extent_capacity = 0;
  return ok;
}
