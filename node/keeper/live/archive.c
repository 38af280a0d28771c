/* Reads a stored image in place. An archive has "mosey-directory/1", and then each entry's type, name, mode, size and data. */
#define _GNU_SOURCE
#include "pages.h"

#include <endian.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

bool archive_list(struct archive *archive, int fd) {
  static const char magic[] = "mosey-directory/1\n";
  char header[sizeof magic - 1], name[PATH_MAX];
  off_t position = sizeof header;
  if (pread(fd, header, sizeof header, 0) != sizeof header || memcmp(header, magic, sizeof header) != 0) return false;
  while (true) {
    uint8_t type;
    uint32_t length;
    uint64_t size = 0;
    if (pread(fd, &type, 1, position) != 1) return false;
    if (type == 'E') return true;
    if (pread(fd, &length, 4, position + 1) != 4 || (length = be32toh(length)) >= sizeof name || pread(fd, name, length, position + 5) != (ssize_t)length)
      return false;
    name[length] = 0;
    position += 5 + length + 2;
    if (type == 'L') { /* skips a symbolic link's target */
      if (pread(fd, &length, 4, position) != 4) return false;
      position += 4 + be32toh(length);
    }
    if (type != 'F') continue;
    if (pread(fd, &size, 8, position) != 8 || (size = be64toh(size)) > INT64_MAX / 2) return false;
    position += 8;
    /* The job's own files are in other subdirectories, and can be many. */
    if (!strchr(name, '/') || starts_with(name, "libraries/")) *APPEND(archive->files) = (struct archived_file){duplicate(name), position, (off_t)size};
    position += (off_t)size;
  }
}

const struct archived_file *archive_find(const struct archive *archive, const char *name) {
  EACH(file, archive->files) {
    if (strcmp(file->name, name) == 0) return file;
  }
  return NULL;
}

void archive_free(struct archive *archive) {
  EACH(file, archive->files) free(file->name);
  CLEAR(archive->files);
}

static bool read_changes(int fd, const struct archived_file *changes, const struct archived_file *changed, struct extents *extents) {
  char *data = allocate((size_t)changes->size), *end = data + changes->size;
  char *line_end = changed && pread(fd, data, (size_t)changes->size, changes->offset) == changes->size ? memchr(data, '\n', (size_t)changes->size) : NULL;
  for (char *record = line_end ? line_end + 1 : end; (size_t)(end - record) >= sizeof(struct extent); record += sizeof(struct extent)) {
    struct extent extent;
    memcpy(&extent, record, sizeof extent);
    if (extent.depth++ == 0) extent.offset += (uint64_t)changed->offset;
    extents_add(extents, extent);
  }
  free(data);
  return line_end != NULL;
}

bool archive_read_extents(int fd, struct extents *extents) {
  struct archive archive = {0};
  struct pagemaps maps = {0};
  bool is_read = archive_list(&archive, fd);
  EACH(file, archive.files) {
    if (is_read && starts_with(file->name, "pagemap-")) is_read = read_pagemap(&maps, file->name, fd, file->offset, file->size);
  }
  EACH(map, maps) {
    const struct archived_file *pages = archive_find(&archive, format("pages-%u.img", map->pages_id));
    if (is_read && map->pid && pages) extents_add_pagemap(extents, map, pages->offset);
  }
  const struct archived_file *changes = archive_find(&archive, "changes");
  if (is_read && changes) is_read = read_changes(fd, changes, archive_find(&archive, "changed"), extents);
  extents_sort(extents);
  free_maps(&maps);
  archive_free(&archive);
  return is_read;
}
