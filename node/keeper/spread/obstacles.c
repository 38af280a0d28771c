#define _GNU_SOURCE
#include "deputy.h"

#include <linux/futex.h>
#include <stdio.h>
#include <string.h>
#include <sys/personality.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { KCMP_MEMORY = 1 };

/* Only another thread of the process can end such a wait. */
static bool is_idle(pid_t thread) {
  char text[256], *next = proc_read(thread, "syscall", text, sizeof text);
  uint64_t number = strtoull(next, &next, 10), arguments[4];
  for (size_t i = 0; i < LENGTH(arguments); i++) arguments[i] = strtoull(next, &next, 16);
  int operation = (int)arguments[1] & FUTEX_CMD_MASK;
  return number == SYS_futex && (operation == FUTEX_WAIT || operation == FUTEX_WAIT_BITSET) && arguments[1] & FUTEX_PRIVATE_FLAG && !arguments[3];
}

pid_t find_active_thread(pid_t process) {
  struct ids threads = threads_of(process);
  pid_t active = threads.count == 1 ? process : 0;
  int active_count = 0;
  for (size_t i = 0; threads.count > 1 && i < threads.count && active_count < 2; i++) {
    if (is_idle(threads.items[i])) continue;
    active = threads.items[i];
    active_count++;
  }
  CLEAR(threads);
  return active_count > 1 ? 0 : active;
}

/* A filter that the command has inherited, as in a container, applies to the copy's calls as it does to ours. */
static bool has_own_filter(const char *status) {
  char own[STATUS_BYTES];
  if (!field_of(status, "\nSeccomp:", 10)) return false;
  uint64_t count = field_of(status, "\nSeccomp_filters:", 10);
  return !count || count != field_of(proc_read(getpid(), "status", own, sizeof own), "\nSeccomp_filters:", 10);
}

static bool has_limit(pid_t process) {
  static const int LIMITS[] = {RLIMIT_CPU, RLIMIT_AS, RLIMIT_DATA};
  char timers[STATUS_BYTES];
  for (size_t i = 0; i < LENGTH(LIMITS); i++) {
    struct rlimit limit;
    if (prlimit(process, LIMITS[i], NULL, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY) return true;
  }
  /* CPU clocks have negative IDs. */
  return strstr(proc_read(process, "timers", timers, sizeof timers), "ClockID: -");
}

static bool shares_memory_with_relative(pid_t process, const char *status) {
  struct ids relatives = {0};
  bool is_shared = false;
  *APPEND(relatives) = (pid_t)field_of(status, "\nPPid:", 10);
  add_children_of(process, process, &relatives);
  EACH(relative, relatives) is_shared |= syscall(SYS_kcmp, process, *relative, KCMP_MEMORY, 0, 0) == 0;
  CLEAR(relatives);
  return is_shared;
}

enum reason find_obstacle(pid_t process) {
  char status[STATUS_BYTES], persona[16];
  pid_t tracer = (pid_t)field_of(proc_read(process, "status", status, sizeof status), "\nTracerPid:", 10);
  if (!strstr(status, "\nVmSize:")) return REASON_MOMENT;
  /* Only a process that may trace this one can read its personality. */
  if ((tracer && tracer != syscall(SYS_gettid)) || !*proc_read(process, "personality", persona, sizeof persona)) return REASON_UNTRACEABLE;
  if (!find_active_thread(process)) return REASON_THREADS;
  if (has_own_filter(status)) return REASON_CONFINED;
  if (has_limit(process)) return REASON_LIMITED;
  if (field_of(status, "\nVmPin:", 10) || strtoul(persona, NULL, 16) & ~(unsigned long)ADDR_NO_RANDOMIZE) return REASON_SPECIAL_MEMORY;
  return shares_memory_with_relative(process, status) ? REASON_MOMENT : REASON_NONE;
}
