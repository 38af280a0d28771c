/* Describes where an image keeps the pages of a job's memory. memory.c explains the files. */
#ifndef MOSEY_LIVE_PAGES_H
#define MOSEY_LIVE_PAGES_H

#include "util.h"

/* pagemap.c */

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

/* Reads a pagemap from a byte range of a file, and appends it to maps. */
bool read_pagemap(struct pagemaps *maps, const char *name, int file, off_t offset, off_t size);
bool read_pagemaps(struct pagemaps *maps, const char *images);
bool write_page_run(FILE *pagemap, uint64_t address, uint32_t pages);
void free_maps(struct pagemaps *maps);
/* Pages that another process has at the same address may be shared copy-on-write after a fork. */
bool may_be_shared(const struct pagemaps *maps, const struct page_run *run, const struct pagemap *own);

/* extents.c */

/* Contiguous pages that are also contiguous in a file. This is the record format of the file "changes". */
struct extent {
  uint64_t address, offset;
  uint32_t pid, pages;
  uint64_t depth; /* 0: the file "changed"; 1: the archive of the base image; 2: that of its base, and so on */
};

#define NOT_STORED UINT64_MAX /* as a depth */

struct extents {
  struct extent *items;
  size_t count;
};

/* Merges the extent into the last one if they are contiguous. */
void extents_add(struct extents *extents, struct extent extent);
/* Adds the runs of a pagemap whose pages file starts at this offset of the base image. */
void extents_add_pagemap(struct extents *extents, const struct pagemap *map, off_t offset);
/* Identifies a pagemap's pages in extents. Shared memory has no PID. */
uint32_t extents_owner(const struct pagemap *map);
void extents_sort(struct extents *extents);
/* Returns the longest part of sorted extents, or of a gap between them, that starts at the address. */
struct extent extents_find(const struct extents *extents, uint32_t pid, uint64_t address, uint64_t pages_max);

/* partial_image.c */

/* After a dump without pages: writes all but the omitted ones, and lists those that exist. Returns the reason for a failure. */
const char *partial_image_write(const char *images, int skipped, const struct extents *omitted, int64_t bytes_max, struct extents *dumped);

/* archive.c: the daemon stores each image as one file */

struct archived_file {
  char *name;
  off_t offset, size;
};

struct archive {
  LIST(struct archived_file) files;
};

bool archive_list(struct archive *archive, int fd);
const struct archived_file *archive_find(const struct archive *archive, const char *name);
void archive_free(struct archive *archive);
/* Lists where the archive and its bases hold each process's pages, as seen from an image that is based on it. */
bool archive_read_extents(int fd, struct extents *extents);

#endif
