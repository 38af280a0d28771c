/*
 * Writes the page files of a partial image, which lacks the memory that a direct migration has sent. While the job is held,
 * the image can still be completed, and is then like one that CRIU has written alone.
 */
#define _GNU_SOURCE
#include "live.h"
#include "pages.h"
#include "remote.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

enum { BATCH_PAGES = 64 };

/* CRIU's lists of all pages, and the number of page files that it did not write. */
static struct pagemaps original;
static unsigned skipped_files;

static int64_t bytes_left;

static bool write_pages(const struct extent *part, FILE *to) {
  static uint8_t pages[BATCH_PAGES * PAGE];
  for (uint64_t address = part->address, end = address + part->pages * (uint64_t)PAGE, size; address < end; address += size) {
    size = end - address < sizeof pages ? end - address : sizeof pages;
    bytes_left -= (int64_t)size;
    bool is_read = read_memory((pid_t)part->pid, address, pages, size);
    if (bytes_left < 0 || !is_read || fwrite(pages, size, 1, to) != 1) return false;
  }
  return true;
}

/* The name can be a link to /dev/null. */
static FILE *replace_file(const char *path) {
  unlink(path);
  return fopen(path, "wxe");
}

static bool close_written(FILE *file) {
  if (!file) return false;
  bool has_failed = ferror(file);
  return fclose(file) == 0 && !has_failed;
}

static bool write_process(const char *images, const struct pagemap *map, const struct extents *omitted) {
  FILE *pages = replace_file(format("%s/pages-%u.img", images, map->pages_id)), *pagemap = replace_file(format("%s/%s", images, map->name));
  bool ok = pages && pagemap && fwrite(map->data, map->header_size, 1, pagemap) == 1;
  for (size_t i = 0; ok && i < map->count; i++) {
    const struct page_run *run = &map->runs[i];
    for (uint64_t done = 0; ok && run->is_present && done < run->pages;) {
      struct extent part = extents_find(omitted, (uint32_t)map->pid, run->address + done * PAGE, run->pages - done);
      if (part.depth == NOT_STORED) ok = write_page_run(pagemap, part.address, part.pages) && write_pages(&part, pages);
      done += part.pages;
    }
  }
  ok &= close_written(pages);
  return close_written(pagemap) && ok;
}

static const char *write_processes(const char *images, const struct extents *omitted, int64_t bytes_max) {
  bytes_left = bytes_max;
  EACH(map, original) {
    if (map->pages_id <= skipped_files && !write_process(images, map, omitted))
      return bytes_left < 0 ? TOO_LARGE : errno_message("cannot write the checkpoint", errno);
  }
  return NULL;
}

const char *partial_image_write(const char *images, int skipped, const struct extents *omitted, int64_t bytes_max, struct extents *dumped) {
  free_maps(&original);
  if (skipped < 0 || !read_pagemaps(&original, images)) return "cannot read CRIU's list of pages";
  skipped_files = (unsigned)skipped;
  EACH(map, original) extents_add_pagemap(dumped, map, 0);
  extents_sort(dumped);
  return write_processes(images, omitted, bytes_max);
}

const char *partial_image_complete(const char *images, int64_t bytes_max) {
  if (unlink(format("%s/" PLACEMENT_FILE, images)) < 0) return errno_message("cannot complete the checkpoint", errno);
  return write_processes(images, &(struct extents){0}, bytes_max);
}
