/*
 * Sends a job's memory in rounds, as the source of a direct migration. Each round stops the job briefly to ask the kernel
 * for the written pages, and then proceeds in small steps, so that the supervisor keeps serving the job. The replies are:
 *
 *   copying SERIAL ROUND SENT EXPECTED PAUSED METHOD   progress in bytes of this round, and all stops in milliseconds
 *   copied SERIAL                                      another round would not shorten the pause
 *   uncopied SERIAL REASON                             the copy has failed, and the job continues unaffected
 */
#define _GNU_SOURCE
#include "direct.h"
#include "live.h"

#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum {
  SHORT_ROUND_MS = 100,  /* the last pass after such a round is shorter than the dump */
  SHRINKAGE_PERCENT = 80, /* of the previous round, above which the rounds end */
  PROGRESS_INTERVAL_MS = 500,
  STALL_TIMEOUT_MS = 30000,
  STEP_BLOCKS = 16,
};

static const char DISCONNECTED[] = "the connection to the target was lost";

static struct {
  enum { IDLE, GREETING, COPYING, COPIED } phase;
  long serial;
  int socket, round;
  const char *method;
  const struct regions *regions;
  size_t region;    /* the cursor of the round */
  uint64_t address; /* 0: the start of the region */
  int64_t sent, expected, previously_sent;
  int64_t paused_ns, round_start_ns, reported_ns;
} copy;

bool precopy_is_active(void) {
  struct pollfd hangup = {.fd = copy.socket};
  return copy.phase != IDLE && poll(&hangup, 1, 0) == 0;
}

void precopy_cancel(const char *reason) {
  if (copy.phase == IDLE) return;
  if (reason) reply("uncopied %ld %s", copy.serial, reason);
  if (copy.socket >= 0) close(copy.socket);
  tracker_close();
  windows_free();
  memset(&copy, 0, sizeof copy);
}

/* The job keeps running, so this only avoids copies that are likely to be useless. The dump checks again. */
const char *precopy_obstacle(void) {
  struct snapshot snapshot = {0};
  snapshot_take(&snapshot);
  snapshot.unreadable = 0; /* a process may just have exited */
  const char *reason = has_exclusive_endpoint(&snapshot) ? "the job has a listening port, a named socket or a named pipe" : permanent_obstacle(&snapshot);
  snapshot_free(&snapshot);
  return reason;
}

void precopy_start(const char *arguments) {
  char *path;
  precopy_cancel(NULL);
  copy.serial = strtol(arguments, &path, 10);
  copy.phase = GREETING;
  copy.expected = size_in_memory();
  const char *reason = precopy_obstacle();
  copy.socket = reason ? -1 : connect_socket(path + (*path == ' '));
  struct greeting greeting = {TRANSFER_VERSION, getuid(), getgid()};
  if (!reason && send(copy.socket, &greeting, sizeof greeting, MSG_NOSIGNAL) != sizeof greeting) reason = DISCONNECTED;
  if (reason) precopy_cancel(reason);
}

struct pollfd precopy_event(void) { return (struct pollfd){copy.phase == IDLE ? -1 : copy.socket, copy.phase == COPYING ? POLLOUT : POLLIN, 0}; }

static void report_progress(void) {
  copy.reported_ns = now_ns(CLOCK_MONOTONIC);
  reply("copying %ld %d %ld %ld %ld %s", copy.serial, copy.round, copy.sent, copy.expected > copy.sent ? copy.expected : copy.sent,
        copy.paused_ns / NANOS_PER_MILLI, copy.method);
}

static void collect_changes(bool is_last) {
  copy.regions = windows_update();
  EACH(region, *copy.regions) tracker_collect(region, is_last);
  if (!is_last) copy.method = tracker_restart();
}

static int64_t outdated_bytes(void) {
  int64_t pages = 0;
  EACH(region, *copy.regions) {
    const struct window *window = region->window;
    for (size_t i = page_index(window, region->from); i < page_index(window, region->to); i++) pages += window->states[i] == PAGE_SENT;
  }
  return pages * PAGE;
}

static void start_round(void) {
  struct stopped stopped = {0};
  int64_t start_ns = now_ns(CLOCK_MONOTONIC);
  const char *reason = stop_briefly(&stopped);
  if (!reason) collect_changes(/* is_last= */ false);
  if (reason) precopy_cancel(reason);
  resume_all(&stopped);
  if (reason) return;
  copy.round_start_ns = now_ns(CLOCK_MONOTONIC);
  copy.paused_ns += copy.round_start_ns - start_ns;
  if (copy.round++ > 0) copy.expected = outdated_bytes();
  copy.phase = COPYING;
  copy.previously_sent = copy.sent;
  copy.sent = 0;
  copy.region = 0;
  report_progress();
}

static void finish_round(void) {
  bool is_short = now_ns(CLOCK_MONOTONIC) - copy.round_start_ns < SHORT_ROUND_MS * (int64_t)NANOS_PER_MILLI;
  bool has_shrunk = copy.round == 1 || copy.sent * 100 < copy.previously_sent * SHRINKAGE_PERCENT;
  copy.expected = copy.sent;
  report_progress();
  if (has_shrunk && !is_short) {
    start_round();
  } else {
    copy.phase = COPIED;
    reply("copied %ld", copy.serial);
  }
}

/* The job may have unmapped the block meanwhile. Pages that cannot be read are left to a later round. */
static void copy_next_block(void) {
  const struct region *region = &copy.regions->items[copy.region];
  uint64_t address = copy.address ? copy.address : region->from, entries[BLOCK_PAGES];
  size_t pages = block_pages(address, region->to);
  bool is_present[BLOCK_PAGES];
  int pagemap = open_pagemap(region->pid);
  if (pagemap >= 0 && read_page_entries(pagemap, address, pages, entries)) {
    for (size_t i = 0; i < pages; i++) is_present[i] = (entries[i] & (PAGEMAP_PRESENT | PAGEMAP_SWAPPED)) && !(entries[i] & PAGEMAP_GUARD);
    windows_copy_block(region, address, pages, is_present);
  }
  if (pagemap >= 0) close(pagemap);
  copy.address = address + pages * PAGE;
  if (copy.address == region->to) copy.address = 0, copy.region++;
}

static void continue_round(void) {
  for (int i = 0; i < STEP_BLOCKS && !windows_has_queue() && copy.region < copy.regions->count; i++) copy_next_block();
  ssize_t size = windows_has_queue() ? windows_send(copy.socket) : 0;
  if (size < 0) {
    precopy_cancel(DISCONNECTED);
    return;
  }
  copy.sent += size;
  if (!windows_has_queue() && copy.region == copy.regions->count) finish_round();
  else if (now_ns(CLOCK_MONOTONIC) - copy.reported_ns > PROGRESS_INTERVAL_MS * (int64_t)NANOS_PER_MILLI) report_progress();
}

static bool await_event(short event) {
  struct pollfd polled = {copy.socket, event, 0};
  return poll(&polled, 1, STALL_TIMEOUT_MS) == 1;
}

static bool await_receiver(void) {
  char byte;
  return await_event(POLLIN) && read(copy.socket, &byte, 1) == 1;
}

void precopy_step(void) {
  if (copy.phase == COPYING) continue_round();
  else if (copy.phase == GREETING && await_receiver()) start_round();
  else precopy_cancel(copy.phase == GREETING ? "the target cannot receive the job's memory" : DISCONNECTED);
}

/* ---- the last pass, after the dump ---- */

static bool flush(void) {
  while (windows_has_queue())
    if (!await_event(POLLOUT) || windows_send(copy.socket) < 0) return false;
  return true;
}

/* CRIU's list of pages decides which ones exist, as for any other image. */
static const char *finish_region(const struct region *region, const struct extents *dumped) {
  bool is_present[BLOCK_PAGES];
  for (uint64_t address = region->from; address < region->to;) {
    size_t pages = block_pages(address, region->to);
    for (size_t done = 0; done < pages;) {
      struct extent part = extents_find(dumped, (uint32_t)region->pid, address + done * PAGE, pages - done);
      memset(is_present + done, part.depth != NOT_STORED, part.pages);
      done += part.pages;
    }
    if (!windows_copy_block(region, address, pages, is_present)) return "cannot read the job's memory";
    if (!flush()) return DISCONNECTED;
    address += pages * PAGE;
  }
  return NULL;
}

const char *precopy_finish(const char *images, const struct snapshot *snapshot, int skipped, int64_t bytes_max) {
  struct extents dumped = {0}, omitted = {0};
  if (copy.phase == GREETING && !await_receiver()) return DISCONNECTED;
  collect_changes(/* is_last= */ true);
  EACH(region, *copy.regions) {
    extents_add(&omitted, (struct extent){region->from, region->from, (uint32_t)region->pid, (uint32_t)((region->to - region->from) / PAGE), 0});
  }
  extents_sort(&omitted);
  const char *reason = partial_image_write(images, skipped, &omitted, bytes_max, &dumped);
  EACH(region, *copy.regions) {
    if (!reason) reason = finish_region(region, &dumped);
  }
  CLEAR(dumped);
  CLEAR(omitted);
  if (reason) return reason;
  windows_queue(&(struct record){.kind = RECORD_END}, sizeof(struct record));
  if (!flush()) return DISCONNECTED;
  return placement_write(images, copy.regions, snapshot) ? NULL : "cannot write the checkpoint; the disk may be full";
}
