/* Saves and restores the state of processes and threads that CRIU 4.1 loses. */
#define _GNU_SOURCE
#include "live.h"
#include "remote.h"
#include "snapshot.h"

#include <sched.h>
#include <stdlib.h>
#include <unistd.h>

enum { ADVICE_WIPE_ON_FORK = 18, IOPRIO_OF_THREAD = 1, IOPRIO_CLASS_SHIFT = 13 };

struct range {
  pid_t pid;
  long from, to;
};

struct scheduling {
  pid_t thread;
  int io_priority;
  cpu_set_t cpus; /* empty if the thread is not pinned */
};

static LIST(struct range) wiped_on_fork;
static LIST(struct scheduling) threads;
static FILE *notes;

static int io_priority(pid_t thread) {
  int priority = (int)syscall(SYS_ioprio_get, IOPRIO_OF_THREAD, thread);
  return priority > 0 && priority >> IOPRIO_CLASS_SHIFT ? priority : 0;
}

/* A thread that has the supervisor's CPUs is not pinned, and gets all CPUs of the next machine. */
static int write_thread(pid_t thread) {
  cpu_set_t own_cpus, thread_cpus;
  bool is_pinned = sched_getaffinity(0, sizeof own_cpus, &own_cpus) == 0 &&
      sched_getaffinity(thread, sizeof thread_cpus, &thread_cpus) == 0 && !CPU_EQUAL(&own_cpus, &thread_cpus);
  int priority = io_priority(thread) == io_priority(0) ? 0 : io_priority(thread);
  if (!is_pinned && !priority) return 0;
  fprintf(notes, "scheduling %d %d", thread, priority);
  for (size_t cpu = 0; is_pinned && cpu < CPU_SETSIZE; cpu++)
    if (CPU_ISSET(cpu, &thread_cpus)) fprintf(notes, " %zu", cpu);
  fputc('\n', notes);
  return 0;
}

void attributes_write_notes(FILE *file, const struct snapshot *snapshot) {
  notes = file;
  EACH(mapping, snapshot->mappings) {
    if (mapping->wipes_on_fork) fprintf(notes, "wipe-on-fork %d %lx %lx\n", mapping->pid, mapping->from, mapping->to);
  }
  each_thread(write_thread);
}

void attributes_read_wipe_on_fork(const char *words) {
  struct range range;
  if (sscanf(words, "%d %lx %lx", &range.pid, &range.from, &range.to) == 3) *APPEND(wiped_on_fork) = range;
}

void attributes_read_scheduling(const char *words) {
  struct scheduling scheduling = {0};
  int size;
  size_t cpu;
  if (sscanf(words, "%d %d%n", &scheduling.thread, &scheduling.io_priority, &size) != 2) return;
  for (words += size; sscanf(words, "%zu%n", &cpu, &size) == 1; words += size) CPU_SET(cpu, &scheduling.cpus);
  *APPEND(threads) = scheduling;
}

/* Without this flag, forked children inherit glibc's random state and all draw the same numbers. */
static bool restore_wipe_on_fork(const struct range *range) {
  struct remote remote;
  if (!remote_begin(&remote, range->pid)) return false;
  long result = REMOTE_CALL(&remote, SYS_madvise, range->from, range->to - range->from, ADVICE_WIPE_ON_FORK);
  remote_end(&remote);
  return result == 0;
}

const char *attributes_restore(void) {
  EACH(range, wiped_on_fork) {
    if (!restore_wipe_on_fork(range)) return "cannot restore the job's MADV_WIPEONFORK memory";
  }
  EACH(saved, threads) {
    /* This fails if the machine has none of the CPUs. The thread then runs on any. */
    if (CPU_COUNT(&saved->cpus)) sched_setaffinity(saved->thread, sizeof saved->cpus, &saved->cpus);
    if (saved->io_priority) syscall(SYS_ioprio_set, IOPRIO_OF_THREAD, saved->thread, saved->io_priority);
  }
  timerfds_restore();
  CLEAR(wiped_on_fork);
  CLEAR(threads);
  return NULL;
}
