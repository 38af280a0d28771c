/*
 * Moves pages into a new mapping, with UFFDIO_MOVE of Linux 6.8. Unlike a mapping that mremap has moved, that one has the
 * job's own flags, and Linux merges it with the neighbors that the job maps later, which its mremap calls can rely on.
 */
#define _GNU_SOURCE
#include "direct.h"
#include "page_scan.h"
#include "remote.h"

#include <fcntl.h>
#include <linux/userfaultfd.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <unistd.h>

/* Older headers lack these definitions. */
enum { FEATURE_MOVE = 1 << 16, ADVICE_POPULATE_WRITE = 23, MOVE_WITHOUT_WAKING = 1 };

struct move {
  uint64_t to, from, size, mode;
  int64_t moved;
};

#define MOVE_REQUEST _IOWR(UFFDIO, 5, struct move)

/* Each run takes two calls in the process, and each small page a fault. The limits bound the downtime per process. */
enum { RUNS_MAX = 2000, SMALL_PAGES_MAX = (256 << 20) / PAGE };

static const struct scan_filter WITH_DATA = {.none_of = IS_ZERO, .any_of = IS_PRESENT | IS_SWAPPED, .returned = IS_HUGE};

void transplant_begin(struct transplant *transplant, struct remote *remote) {
  struct uffdio_api api = {.api = UFFD_API, .features = FEATURE_MOVE};
  *transplant = (struct transplant){.remote = remote, .pagemap = open_pagemap(remote->thread)};
  transplant->remote_fd = REMOTE_CALL(remote, SYS_userfaultfd, O_CLOEXEC | USERFAULT_USER_MODE_ONLY);
  transplant->userfault = transplant->remote_fd < 0 ? -1 : borrow_descriptor(remote->thread, (int)transplant->remote_fd);
  transplant->is_supported = transplant->userfault >= 0 && ioctl(transplant->userfault, UFFDIO_API, &api) == 0;
}

void transplant_end(const struct transplant *transplant) {
  if (transplant->remote_fd >= 0) REMOTE_CALL(transplant->remote, SYS_close, transplant->remote_fd);
  if (transplant->userfault >= 0) close(transplant->userfault);
  if (transplant->pagemap >= 0) close(transplant->pagemap);
}

static bool reserve_time(struct transplant *transplant, const struct scanned_runs *runs) {
  uint64_t small_pages = transplant->small_pages;
  EACH(run, *runs) small_pages += run->categories & IS_HUGE ? 0 : (run->to - run->from) / PAGE;
  if (transplant->runs + runs->count > RUNS_MAX || small_pages > SMALL_PAGES_MAX) return false;
  transplant->runs += runs->count;
  transplant->small_pages = small_pages;
  return true;
}

/* Linux moves only pages that it knows to be unshared, and after CRIU's fork it finds that out at a write. */
static void move_run(const struct transplant *transplant, const struct scanned_run *run, uint64_t to) {
  struct move move = {to, run->from, run->to - run->from, MOVE_WITHOUT_WAKING, 0};
  REMOTE_CALL(transplant->remote, SYS_madvise, (long)move.from, (long)move.size, ADVICE_POPULATE_WRITE);
  REMOTE_CALL(transplant->remote, SYS_ioctl, transplant->remote_fd, (long)MOVE_REQUEST, remote_argument(transplant->remote, &move, sizeof move));
}

enum transplant_result transplant_pages(struct transplant *transplant, uint64_t source, uint64_t from, uint64_t to, int flags) {
  struct scanned_runs runs = {0};
  struct uffdio_register range = {.range = {from, to - from}, .mode = UFFDIO_REGISTER_MODE_MISSING};
  uint64_t end = source + (to - from);
  bool has_begun = transplant->is_supported && page_scan(transplant->pagemap, source, end, WITH_DATA, &runs) && reserve_time(transplant, &runs) &&
                   REMOTE_CALL(transplant->remote, SYS_mmap, (long)from, (long)(to - from), PROT_READ | PROT_WRITE, flags | MAP_FIXED, -1) == (long)from &&
                   ioctl(transplant->userfault, UFFDIO_REGISTER, &range) == 0;
  EACH(run, runs) {
    if (has_begun) move_run(transplant, run, from + (run->from - source));
  }
  CLEAR(runs);
  if (!has_begun) return NOT_TRANSPLANTED;
  /* Whatever Linux has declined to move is still in the source. */
  bool ok = ioctl(transplant->userfault, UFFDIO_UNREGISTER, &range.range) == 0 && page_scan(transplant->pagemap, source, end, WITH_DATA, &runs);
  EACH(run, runs) ok = ok && copy_memory(transplant->remote->thread, run->from, from + (run->from - source), run->to - run->from);
  CLEAR(runs);
  return ok ? TRANSPLANTED : TRANSPLANT_FAILED;
}
