/* Gives the job a time namespace, so that its monotonic clocks continue from one machine to the next. */
#define _GNU_SOURCE
#include "live.h"

#include <sched.h>

#ifndef CLONE_NEWTIME
#define CLONE_NEWTIME 0x80
#endif

/* The supervisor itself stays in the machine's time namespace. */
static int64_t monotonic_offset, boottime_offset;

static bool write_offset(const char *clock, int64_t offset) {
  int64_t seconds = offset / NANOS_PER_SECOND, rest = offset % NANOS_PER_SECOND;
  if (rest < 0) seconds--, rest += NANOS_PER_SECOND;
  return write_text("/proc/self/timens_offsets", format("%s %lld %lld\n", clock, (long long)seconds, (long long)rest));
}

const char *clocks_restore(const struct image *image) {
  if (image->monotonic_ns) {
    monotonic_offset = image->monotonic_ns - now_ns(CLOCK_MONOTONIC);
    boottime_offset = image->boottime_ns - now_ns(CLOCK_BOOTTIME);
  }
  if (unshare(CLONE_NEWTIME) < 0) return "cannot create a time namespace for the job";
  return write_offset("monotonic", monotonic_offset) && write_offset("boottime", boottime_offset) ? NULL : "cannot set the clocks of the job's time namespace";
}

void clocks_save(struct image *image) {
  image->monotonic_ns = now_ns(CLOCK_MONOTONIC) + monotonic_offset;
  image->boottime_ns = now_ns(CLOCK_BOOTTIME) + boottime_offset;
}
