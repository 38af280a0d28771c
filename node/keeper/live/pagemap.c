/* Reads CRIU's pagemap files, which consist of size-prefixed protobuf records. */
#define _GNU_SOURCE
#include "live.h"
#include "pages.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { MAGIC_BYTES = 8 /* two magic numbers */, FIELDS = 6, IS_PRESENT = 4 };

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

bool read_pagemap(struct pagemaps *maps, const char *name, int file, off_t offset, off_t size) {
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

bool read_pagemaps(struct pagemaps *maps, const char *images) {
  DIR *directory = opendir(images);
  bool are_read = directory;
  for (struct dirent *entry; are_read && (entry = readdir(directory));) {
    if (strncmp(entry->d_name, "pagemap-", 8) != 0) continue;
    int file = openat(dirfd(directory), entry->d_name, O_RDONLY | O_CLOEXEC);
    are_read = file >= 0 && read_pagemap(maps, entry->d_name, file, 0, lseek(file, 0, SEEK_END));
    if (file >= 0) close(file);
  }
  if (directory) closedir(directory);
  return are_read;
}

void free_maps(struct pagemaps *maps) {
  for (size_t i = 0; i < maps->count; i++) free(maps->items[i].runs), free(maps->items[i].data);
  free(maps->items);
  *maps = (struct pagemaps){0};
}

bool may_be_shared(const struct pagemaps *maps, const struct page_run *run, const struct pagemap *own) {
  for (size_t i = 0; i < maps->count; i++)
    for (size_t j = 0; maps->items[i].pid && &maps->items[i] != own && j < maps->items[i].count; j++) {
      const struct page_run *other = &maps->items[i].runs[j];
      if (other->address < run->address + run->pages * PAGE && run->address < other->address + other->pages * PAGE) return true;
    }
  return false;
}

bool write_page_run(FILE *pagemap, uint64_t address, uint32_t pages) {
  const uint64_t values[] = {address, pages, /* in_parent= */ false, IS_PRESENT, pages};
  uint8_t entry[LENGTH(values) * VARINT_FIELD_BYTES_MAX];
  uint32_t size = (uint32_t)encode_varint_fields(values, LENGTH(values), entry);
  return fwrite(&size, sizeof size, 1, pagemap) == 1 && fwrite(entry, size, 1, pagemap) == 1;
}
