/*
 * Finds the pages that a job has written, with the best method that the kernel has. Whenever a method fails, all pages of
 * the region count as written, and their hashes decide. See Documentation/admin-guide/mm/pagemap.rst and soft-dirty.rst.
 */
#define _GNU_SOURCE
#include "direct.h"
#include "live.h"
#include "page_scan.h"
#include "remote.h"

#include <fcntl.h>
#include <linux/userfaultfd.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <unistd.h>

/* Headers older than Linux 6.7 lack these definitions. */
enum { FEATURE_WP_UNPOPULATED = 1 << 13, FEATURE_WP_ASYNC = 1 << 15 };

enum method { SCAN, SOFT_DIRTY, HASHES };

struct process {
  pid_t pid;
  int pagemap; /* belongs to the address space, so it fails after an exec or an exit */
  int userfault;
  enum method method;
};

static LIST(struct process) processes;

static bool enable_tracking(int userfault) {
  struct uffdio_api api = {.api = UFFD_API, .features = FEATURE_WP_ASYNC | FEATURE_WP_UNPOPULATED};
  return ioctl(userfault, UFFDIO_API, &api) == 0;
}

/* Only a process itself can create a userfaultfd for its memory. A seccomp filter could kill it for trying. */
static int create_userfault(pid_t pid) {
  struct remote remote;
  if (status_number(pid, "Seccomp", 10) || !remote_begin(&remote, pid)) return -1;
  long own = REMOTE_CALL(&remote, SYS_userfaultfd, O_CLOEXEC | USERFAULT_USER_MODE_ONLY);
  int userfault = own < 0 ? -1 : borrow_descriptor(pid, (int)own);
  if (own >= 0) REMOTE_CALL(&remote, SYS_close, own);
  remote_end(&remote);
  if (userfault < 0 || enable_tracking(userfault)) return userfault;
  close(userfault);
  return -1;
}

/* The supervisor never clears its own bits, so its stack has them if the kernel does. */
static bool has_soft_dirty_bits(void) {
  uint64_t entry = 0;
  int pagemap = open_pagemap(getpid());
  bool is_read = read_page_entries(pagemap, (uint64_t)&entry, 1, &entry);
  close(pagemap);
  return is_read && (entry & PAGEMAP_SOFT_DIRTY);
}

static void close_process(const struct process *process) {
  if (process->pagemap >= 0) close(process->pagemap);
  if (process->userfault >= 0) close(process->userfault);
}

static bool is_current(const struct process *process) {
  uint64_t entry;
  return read_page_entries(process->pagemap, 0, 1, &entry);
}

/* Until the next tracker_restart, a new process has no method. */
static struct process *find_process(pid_t pid, bool is_last) {
  EACH(process, processes) {
    if (process->pid == pid && is_current(process)) return process;
  }
  struct process *process = APPEND(processes);
  *process = (struct process){pid, open_pagemap(pid), is_last ? -1 : create_userfault(pid), HASHES};
  return process;
}

static void mark_written(const struct region *region, uint64_t from, uint64_t to) {
  uint8_t *states = region->window->states;
  for (size_t i = page_index(region->window, from), end = page_index(region->window, to); i < end; i++)
    if (states[i] & PAGE_CLEAN) states[i] &= (uint8_t)~PAGE_CLEAN;
}

/* Absent pages stay unprotected, because CRIU would take their markers for swapped pages. */
static bool scan_region(const struct process *process, const struct region *region, bool protects) {
  struct scanned_runs runs = {0};
  struct scan_filter written = {SCAN_NEEDS_TRACKING | (protects ? SCAN_PROTECTS : 0), .all_of = IS_WRITTEN, .any_of = IS_PRESENT | IS_SWAPPED, .returned = IS_WRITTEN};
  bool is_scanned = page_scan(process->pagemap, region->from, region->to, written, &runs);
  EACH(run, runs) mark_written(region, run->from, run->to);
  CLEAR(runs);
  return is_scanned;
}

/* A page that was dropped and then read is the kernel's zero page, which is not soft-dirty. It is not exclusive either. */
static bool read_soft_dirty_bits(const struct process *process, const struct region *region) {
  uint64_t entries[BLOCK_PAGES];
  for (uint64_t address = region->from; address < region->to;) {
    size_t pages = block_pages(address, region->to);
    if (!read_page_entries(process->pagemap, address, pages, entries)) return false;
    for (size_t i = 0; i < pages; i++, address += PAGE)
      if ((entries[i] & PAGEMAP_SOFT_DIRTY) || !(entries[i] & (PAGEMAP_EXCLUSIVE | PAGEMAP_SWAPPED))) mark_written(region, address, address + PAGE);
  }
  return true;
}

void tracker_collect(const struct region *region, bool is_last) {
  const struct process *process = find_process(region->pid, is_last);
  if (process->method == SCAN && scan_region(process, region, !is_last)) return;
  if (process->method == SOFT_DIRTY && read_soft_dirty_bits(process, region)) return;
  mark_written(region, region->from, region->to);
  /* A mapping that is new, or that mremap has moved, is not registered. */
  struct uffdio_register range = {.range = {region->from, region->to - region->from}, .mode = UFFDIO_REGISTER_MODE_WP};
  if (!is_last && process->userfault >= 0 && ioctl(process->userfault, UFFDIO_REGISTER, &range) == 0) scan_region(process, region, true);
}

/* Asynchronous reads continue while the job is stopped. */
static enum method restart_process(const struct process *process) {
  if (find_mapping(process->pid, "/[aio] (deleted)", NULL)) return HASHES;
  if (process->userfault >= 0) return SCAN;
  return has_soft_dirty_bits() && write_text(format("/proc/%d/clear_refs", process->pid), "4") ? SOFT_DIRTY : HASHES;
}

const char *tracker_restart(void) {
  static const char *const names[] = {"pagemap-scan", "soft-dirty", "hashes"};
  enum method slowest = SCAN;
  EACH(process, processes) {
    if (!is_current(process)) continue;
    process->method = restart_process(process);
    if (process->method > slowest) slowest = process->method;
  }
  return names[slowest];
}

void tracker_close(void) {
  EACH(process, processes) close_process(process);
  CLEAR(processes);
}
