/*
 * Numbers a job's steps and queues them for its CPUs, memory and GPUs.
 *
 * The steps share a ledger file in MOSEY_STEP_DIR: the next step ID, followed by reservations. A reservation counts only
 * while a process locks its first byte, so the kernel releases it however srun dies. A lock on byte 0 guards the file.
 */
#define _GNU_SOURCE
#include "step.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { POLL_MS = 20, NOTICE_MS = 1000, GPUS_MAX = 64, TURN_LOCKS = 1 << 29 };

struct reservation {
  long parent; /* the enclosing step, or -1; a nested step competes only with its siblings, or it would deadlock */
  long cpus, memory_mb;
  uint64_t gpu_mask;
};

static int ledger;

static void set_lock(off_t offset, short type) {
  struct flock lock = {.l_type = type, .l_start = offset, .l_len = 1};
  while (fcntl(ledger, F_SETLKW, &lock) < 0)
    if (errno != EINTR) fail("cannot lock the job's list of steps: %m");
}

static bool is_locked(off_t offset) {
  struct flock lock = {.l_type = F_WRLCK, .l_start = offset, .l_len = 1};
  return fcntl(ledger, F_GETLK, &lock) < 0 || lock.l_type != F_UNLCK;
}

static void store(const void *bytes, size_t size, off_t offset) {
  if (pwrite(ledger, bytes, size, offset) != (ssize_t)size) fail("cannot write the job's list of steps: %m");
}

/* Adds up the reservations that have total's parent. Returns the offset of an unused entry. */
static off_t sum_reservations(struct reservation *total) {
  struct reservation entry;
  off_t offset = sizeof(long), unused = 0;
  for (; pread(ledger, &entry, sizeof entry, offset) == sizeof entry; offset += (off_t)sizeof entry) {
    if (!is_locked(offset)) {
      unused = offset;
    } else if (entry.parent == total->parent) {
      total->cpus += entry.cpus;
      total->memory_mb += entry.memory_mb;
      total->gpu_mask |= entry.gpu_mask;
    }
  }
  return unused ? unused : offset;
}

static bool fits(const struct plan *plan, const struct reservation *used, uint64_t *gpu_mask) {
  long missing_gpus = plan->request.gpus;
  *gpu_mask = 0;
  for (long gpu = 0; gpu < plan->allocation.gpus && gpu < GPUS_MAX && missing_gpus > 0; gpu++) {
    if (used->gpu_mask >> gpu & 1) continue;
    *gpu_mask |= (uint64_t)1 << gpu;
    missing_gpus--;
  }
  return missing_gpus == 0 && used->cpus + plan->request.cpus <= plan->allocation.cpus &&
         used->memory_mb + plan->request.memory_mb <= plan->allocation.memory_mb;
}

static bool try_start(const struct plan *plan, long parent, struct step *step) {
  struct reservation used = {.parent = parent};
  set_lock(0, F_WRLCK);
  off_t offset = plan->overlaps ? 0 : sum_reservations(&used);
  bool can_start = fits(plan, &used, &step->gpu_mask);
  if (can_start) {
    if (pread(ledger, &step->id, sizeof step->id, 0) != sizeof step->id) step->id = 0;
    store(&(long){step->id + 1}, sizeof step->id, 0);
  }
  if (can_start && offset) {
    struct reservation own = {parent, plan->request.cpus, plan->request.memory_mb, step->gpu_mask};
    store(&own, sizeof own, offset);
    set_lock(offset, F_WRLCK);
  }
  set_lock(0, F_UNLCK);
  return can_start;
}

/* Steps with the same request wait for the same lock, so that only one of them polls. */
static off_t turn_lock(const struct resources *request, long parent) {
  const long fields[] = {parent, request->cpus, request->memory_mb, request->gpus};
  uint64_t hash = 0;
  for (size_t i = 0; i < sizeof fields / sizeof *fields; i++) hash = hash * 1000003 + (uint64_t)fields[i];
  return TURN_LOCKS + (off_t)(hash % TURN_LOCKS);
}

struct step queue_wait(const struct plan *plan) {
  struct step step = {0};
  const char *directory = getenv("MOSEY_STEP_DIR"), *job = variable_or("SLURM_JOB_ID", "");
  if (!directory) {
    fputs("srun: warning: MOSEY_STEP_DIR is not set, so this step does not wait for others\n", stderr);
    fits(plan, &(struct reservation){0}, &step.gpu_mask);
    return step;
  }
  mkdir(directory, 0700); /* a single-user daemon creates the directory only for a script */
  ledger = open(format("%s/.steps", directory), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  if (ledger < 0) fail("cannot open the job's list of steps in %s: %m", directory);
  long parent = atol(variable_or("SLURM_STEP_ID", "-1"));
  if (try_start(plan, parent, &step)) return step;

  off_t turn = turn_lock(&plan->request, parent);
  if (!plan->queue_seconds) set_lock(turn, F_WRLCK);
  bool has_notified = false;
  for (int64_t start = now_ms(); !try_start(plan, parent, &step); poll(NULL, 0, POLL_MS)) {
    int64_t waited = now_ms() - start;
    if (plan->queue_seconds && waited >= plan->queue_seconds * 1000) fail("Unable to create step for job %s: Requested nodes are busy", job);
    if (has_notified || plan->is_quiet || waited < NOTICE_MS) continue;
    fprintf(stderr, "srun: waiting for other steps of job %s to release resources\n", job);
    has_notified = true;
  }
  set_lock(turn, F_UNLCK);
  return step;
}
