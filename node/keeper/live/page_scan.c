#include "page_scan.h"

#include <sys/ioctl.h>

struct scan {
  uint64_t size, flags, start, end, walk_end, runs, runs_max, pages_max, inverted, all_of, any_of, returned;
};

#define SCAN_REQUEST _IOWR('f', 16, struct scan)

enum { BATCH_RUNS = 1024 };

bool page_scan(int pagemap, uint64_t from, uint64_t to, struct scan_filter filter, struct scanned_runs *runs) {
  static struct scanned_run batch[BATCH_RUNS];
  struct scan scan = {.size = sizeof scan,
                      .flags = filter.flags,
                      .end = to,
                      .runs = (uint64_t)batch,
                      .runs_max = BATCH_RUNS,
                      .inverted = filter.none_of,
                      .all_of = filter.all_of | filter.none_of,
                      .any_of = filter.any_of,
                      .returned = filter.returned};
  for (scan.start = from; scan.start < to; scan.start = scan.walk_end) {
    int count = ioctl(pagemap, SCAN_REQUEST, &scan);
    /* Linux 6.18 reports where it last refilled its own buffer of 512 runs, even if it has returned later ones. */
    if (count > 0 && scan.walk_end < batch[count - 1].to) scan.walk_end = batch[count - 1].to;
    if (count < 0 || scan.walk_end <= scan.start) return false;
    for (int i = 0; i < count; i++) *APPEND(*runs) = batch[i];
  }
  return true;
}
