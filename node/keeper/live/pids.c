/* Chooses the PIDs in a job's own namespace. Programs name files and seed random numbers with them, so jobs need different ones. */
#define _GNU_SOURCE
#include "live.h"

#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#define LAST_PID "/proc/sys/kernel/ns_last_pid"
#define PID_MAX "/proc/sys/kernel/pid_max"

/* The ranges are primes, so that a stride reaches every PID before it repeats one. */
enum { FIRST_PID_MIN = 1000, RANGE_SMALL = 15013, RANGE_LARGE = 2000003 };

/* With this fraction of the range as the stride, any N consecutive tasks are more than range / 3N apart. */
static const double GOLDEN_SECTION = 0.6180339887;

static pid_t read_pid(const char *path) {
  pid_t pid = 0;
  FILE *file = fopen(path, "re");
  if (file && fscanf(file, "%d", &pid) != 1) pid = 0;
  if (file) fclose(file);
  return pid;
}

static pid_t host_limit;

/* From Linux 6.14, a new namespace has the highest possible limit. The host's limit is a better guess for the other nodes. */
void pids_read_host_limit(void) { host_limit = read_pid(PID_MAX); }

static uint64_t random_number(void) {
  uint64_t number;
  return getrandom(&number, sizeof number, GRND_NONBLOCK) == sizeof number ? number : (uint64_t)now_ns(CLOCK_REALTIME);
}

/* The tasks of an array, and consecutive jobs of a home, are spread evenly. */
static pid_t first_pid(void) {
  const char *id = getenv("MOSEY_JOB"), *task = getenv("MOSEY_TASK"), *number = id ? strrchr(id, '.') : NULL;
  uint64_t base = number ? 0 : random_number();
  for (const char *cursor = id; number && cursor < (task ? number + strlen(number) : number); cursor++)
    base = (base ^ (unsigned char)*cursor) * 0x100000001b3u;
  uint64_t index = task ? strtoull(task, NULL, 10) : number ? strtoull(number + 1, NULL, 10) : 0;
  uint64_t range = host_limit > 2 * RANGE_LARGE ? RANGE_LARGE : RANGE_SMALL, stride = (uint64_t)((double)range * GOLDEN_SECTION + 0.5);
  return FIRST_PID_MIN + (pid_t)((base % range + index % range * stride) % range);
}

/* Jobs that leave a host together would otherwise continue from the same counter. */
pid_t pids_last(void) { return has_pid_namespace() ? read_pid(LAST_PID) : 0; }

const char *pids_continue_after(pid_t last) {
  return write_text(LAST_PID, format("%d", last ? last : first_pid())) ? NULL : "cannot set the job's PIDs through " LAST_PID;
}

static pid_t highest;

static int note_highest(pid_t thread) {
  if (thread > highest) highest = thread;
  return 0;
}

pid_t pids_highest(void) {
  highest = 0;
  each_thread(note_highest);
  return highest;
}

const char *pids_check_limit(pid_t needed) {
  pid_t limit = read_pid(PID_MAX);
  if (!limit || needed < limit) return NULL;
  return format("the job has the process ID %d, but kernel.pid_max is %d on this node; raise it with sysctl", needed, limit);
}
