/* Finds a process's pages by their state, with the PAGEMAP_SCAN request of Linux 6.7. */
#ifndef MOSEY_LIVE_PAGE_SCAN_H
#define MOSEY_LIVE_PAGE_SCAN_H

#include "util.h"

/* Older headers lack these definitions. */
enum { SCAN_PROTECTS = 1, SCAN_NEEDS_TRACKING = 2 };
enum { IS_WRITTEN = 2, IS_PRESENT = 8, IS_SWAPPED = 16, IS_ZERO = 32, IS_HUGE = 64, IS_GUARD = 256 };
enum { USERFAULT_USER_MODE_ONLY = 1 };

struct scan_filter {
  uint64_t flags, none_of, all_of, any_of;
  uint64_t returned; /* the categories that separate runs */
};

struct scanned_run {
  uint64_t from, to, categories;
};

struct scanned_runs {
  struct scanned_run *items;
  size_t count;
};

/* Appends each matching page once to the runs. Fails if the kernel lacks the request or a category. */
bool page_scan(int pagemap, uint64_t from, uint64_t to, struct scan_filter filter, struct scanned_runs *runs);

#endif
