/*
 * A direct migration copies a job's regions, which are large runs of adjacent private mappings, into the target's memory while the job runs.
 *
 *   regions.c    finds the regions, and hashes pages
 *   tracker.c    asks the kernel which pages have been written
 *   windows.c    records what the target has; a window mirrors a range of one process's addresses
 *   precopy.c    sends the changed pages in rounds
 *   placement.c  lists how the windows become the job's mappings, and executes that list on the target
 *   transplant.c moves the pages into fresh mappings there, if the kernel can
 *   arrival.c    starts CRIU on the target before there is an image
 *   receiver.c   is loaded into that CRIU, and keeps the windows in its memory
 *
 * Linux passes private memory to another process only by fork, and CRIU forks the job's processes. It unmaps all that
 * they inherit, so each window is added to the image as an extra mapping, called a carrier.
 */
#ifndef MOSEY_LIVE_DIRECT_H
#define MOSEY_LIVE_DIRECT_H

#include "pages.h"
#include "snapshot.h"
#include "transfer.h"

enum { BLOCK_PAGES = HUGE_PAGE / PAGE };

/* Bits of an entry in /proc/PID/pagemap. */
#define PAGEMAP_SOFT_DIRTY (1ULL << 55)
#define PAGEMAP_EXCLUSIVE (1ULL << 56)
#define PAGEMAP_GUARD (1ULL << 58)
#define PAGEMAP_SWAPPED (1ULL << 62)
#define PAGEMAP_PRESENT (1ULL << 63)

/* 0 stands for a page of zeros. */
typedef unsigned __int128 page_hash;

enum page_state {
  PAGE_CLEAN = 1,  /* the page still has its hash */
  PAGE_SENT = 2,   /* the target's window has the content with that hash, and otherwise zeros */
  PAGE_SHARED = 4, /* the window of an ancestor has that content instead */
};

struct remote;

struct window {
  uint32_t id;
  pid_t pid;
  uint64_t from, to;
  uint8_t *states;
  page_hash *hashes;
};

struct region {
  pid_t pid;
  uint64_t from, to;
  struct window *window;
  struct window *ancestor; /* of the process from which a fork may have shared the pages, or NULL */
};

/* Parents come before their children, and each process's regions are sorted. */
struct regions {
  struct region *items;
  size_t count;
};

/* regions.c */

struct regions regions_find(void);
page_hash hash_page(const void *page);
/* Returns the number of pages up to the next boundary of a huge page, or up to the end. */
size_t block_pages(uint64_t address, uint64_t end);
int open_pagemap(pid_t pid);
bool read_page_entries(int pagemap, uint64_t address, size_t pages, uint64_t *entries);

/* tracker.c */

/*
 * Removes PAGE_CLEAN from the pages that may have changed since the last call, and starts over unless this is the last one.
 * The job must be stopped, because a read(2) that is under way can fill pages without the kernel's tracking.
 */
void tracker_collect(const struct region *region, bool is_last);
/* Follows the calls for all regions. Returns the name of the slowest method in use. */
const char *tracker_restart(void);
void tracker_close(void);

/* windows.c */

/* Lists the regions again, and assigns their windows. */
const struct regions *windows_update(void);
static inline size_t page_index(const struct window *window, uint64_t address) { return (address - window->from) / PAGE; }
/* Queues the changes in one block of a region. Returns false if a page cannot be read. */
bool windows_copy_block(const struct region *region, uint64_t address, size_t pages, const bool *is_present);
void windows_queue(const void *bytes, size_t size);
/* Writes as much of the queue as the socket takes at once. Returns the number of bytes, or -1 after an error. */
ssize_t windows_send(int socket);
bool windows_has_queue(void);
void windows_free(void);

/* placement.c */

bool placement_write(const char *images, const struct regions *regions, const struct snapshot *snapshot);

/* transplant.c */

struct transplant {
  struct remote *remote;
  long remote_fd;
  int userfault, pagemap;
  bool is_supported;
  uint64_t runs, small_pages; /* so far */
};

enum transplant_result { TRANSPLANTED, NOT_TRANSPLANTED, TRANSPLANT_FAILED };

void transplant_begin(struct transplant *transplant, struct remote *remote);
/* Replaces a range by a writable mapping with these flags, and with the pages at the source, which no other process has. */
enum transplant_result transplant_pages(struct transplant *transplant, uint64_t source, uint64_t from, uint64_t to, int flags);
void transplant_end(const struct transplant *transplant);

/* criu_files.c */

struct carrier {
  pid_t pid;
  uint32_t window;
  uint64_t from, to; /* the job's addresses that it holds */
  uint64_t offset;   /* of `from` in the window */
  uint64_t address;  /* where CRIU maps it */
};

/* Adds one process's carriers to its image, and sets their addresses. Less than a huge page of padding precedes them. */
bool criu_add_carriers(const char *images, struct carrier *carriers, size_t count);

#endif
