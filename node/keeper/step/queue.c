/*
 * Numbers a job's steps and queues them for the CPUs, memory and GPUs of its nodes.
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
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { POLL_MS = 20, NOTICE_MS = 1000, GPUS_MAX = 64, TURN_LOCKS = 1 << 29 };

struct reservation {
  int64_t scope;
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
  if (fcntl(ledger, F_GETLK, &lock) < 0) fail("cannot read the locks on the job's list of steps: %m");
  return lock.l_type != F_UNLCK;
}

static void store(const void *bytes, size_t size, off_t offset) {
  if (pwrite(ledger, bytes, size, offset) != (ssize_t)size) fail("cannot write the job's list of steps: %m");
}

/* The parent is the enclosing step, or -1. A nested step competes only with its siblings, or it would deadlock. */
static int64_t scope_of(long parent, long node) { return parent + ((int64_t)node << 32); }

/* Adds up, for each node, the reservations that have this parent. */
static void sum_reservations(const struct plan *plan, long parent, struct reservation *used) {
  struct reservation entry;
  for (off_t offset = sizeof(long); pread(ledger, &entry, sizeof entry, offset) == sizeof entry; offset += (off_t)sizeof entry) {
    long node = (long)((entry.scope - parent) >> 32);
    if (node < 0 || node >= plan->job_nodes || entry.scope != scope_of(parent, node) || !is_locked(offset)) continue;
    used[node].cpus += entry.cpus;
    used[node].memory_mb += entry.memory_mb;
    used[node].gpu_mask |= entry.gpu_mask;
  }
}

static long smaller(long a, long b) { return a < b ? a : b; }

/* Computes what the tasks reserve on a node. The planner has decided whether they may overcommit it. */
static bool fits(const struct plan *plan, long node, long tasks, const struct reservation *used, struct reservation *own) {
  const struct resources *total = &plan->nodes[node].allocation;
  long missing_gpus = plan->request.gpus + tasks * plan->task_request.gpus;
  *own = (struct reservation){.cpus = smaller(total->cpus, plan->request.cpus + tasks * plan->task_request.cpus),
                              .memory_mb = smaller(total->memory_mb, plan->request.memory_mb + tasks * plan->task_request.memory_mb)};
  for (long gpu = 0; gpu < total->gpus && gpu < GPUS_MAX && missing_gpus > 0; gpu++) {
    if (used[node].gpu_mask >> gpu & 1) continue;
    own->gpu_mask |= (uint64_t)1 << gpu;
    missing_gpus--;
  }
  return missing_gpus == 0 && used[node].cpus + own->cpus <= total->cpus && used[node].memory_mb + own->memory_mb <= total->memory_mb;
}

/* Takes the required nodes and then those with the most capacity, and deals out the tasks. Returns false if they must wait. */
static bool divide_tasks(const struct plan *plan, const struct reservation *used, long *counts) {
  long capacity[plan->job_nodes], remaining = plan->tasks - plan->step_nodes;
  for (long node = 0; node < plan->job_nodes; node++) {
    counts[node] = 0;
    capacity[node] = smaller(plan->nodes[node].tasks_max, remaining + 1);
    while (capacity[node] > 0 && !fits(plan, node, capacity[node], used, &(struct reservation){0})) capacity[node]--;
  }
  for (long chosen = 0; chosen < plan->step_nodes; chosen++) {
    long best = -1;
    for (long node = 0; node < plan->job_nodes && (best < 0 || !plan->nodes[best].is_required); node++)
      if (!counts[node] && (best < 0 || plan->nodes[node].is_required || capacity[node] > capacity[best])) best = node;
    if (best < 0 || capacity[best] == 0) return false;
    counts[best] = 1;
  }
  for (long level = 1; remaining > 0 && level < plan->tasks; level++)
    for (long node = 0; node < plan->job_nodes && remaining > 0; node++)
      if (counts[node] == level && level < capacity[node]) counts[node]++, remaining--;
  return remaining == 0;
}

/* Fills in the step's shares if they fit now. */
static bool assign_shares(const struct plan *plan, long parent, bool reserves, struct step *step) {
  struct reservation used[plan->job_nodes], own;
  long counts[plan->job_nodes];
  memset(used, 0, sizeof used);
  if (reserves) sum_reservations(plan, parent, used);
  if (!divide_tasks(plan, used, counts)) return false;
  off_t offset = sizeof(long);
  for (long node = 0; node < plan->job_nodes; node++) {
    if (!counts[node]) continue;
    fits(plan, node, counts[node], used, &own);
    own.scope = scope_of(parent, node);
    step_add_share(step, plan->nodes[node].name, counts[node], own.gpu_mask);
    if (!reserves) continue;
    while (is_locked(offset)) offset += (off_t)sizeof own;
    store(&own, sizeof own, offset);
    set_lock(offset, F_WRLCK);
    offset += (off_t)sizeof own; /* a process does not see its own locks */
  }
  step->local = counts[0] ? step->shares : NULL;
  return true;
}

static bool try_start(const struct plan *plan, long parent, struct step *step) {
  set_lock(0, F_WRLCK);
  bool can_start = assign_shares(plan, parent, !plan->overlaps, step);
  if (can_start) {
    if (pread(ledger, &step->id, sizeof step->id, 0) != sizeof step->id) step->id = 0;
    store(&(long){step->id + 1}, sizeof step->id, 0);
  }
  set_lock(0, F_UNLCK);
  return can_start;
}

/* Steps with the same request wait for the same lock, so that only one of them polls. */
static off_t turn_lock(const struct plan *plan, long parent) {
  const struct resources *node = &plan->request, *task = &plan->task_request;
  const long fields[] = {parent, plan->tasks, plan->step_nodes, node->cpus, node->memory_mb, node->gpus, task->cpus, task->memory_mb, task->gpus};
  uint64_t hash = 0;
  for (size_t i = 0; i < sizeof fields / sizeof *fields; i++) hash = hash * 1000003 + (uint64_t)fields[i];
  for (long i = 0; i < plan->job_nodes; i++) hash = hash * 1000003 + (uint64_t)(2 * plan->nodes[i].tasks_max + plan->nodes[i].is_required);
  return TURN_LOCKS + (off_t)(hash % TURN_LOCKS);
}

struct step queue_wait(const struct plan *plan) {
  struct step step = {.upstream = -1};
  const char *directory = getenv("MOSEY_STEP_DIR"), *job = variable_or("SLURM_JOB_ID", "");
  if (!directory) {
    fputs("srun: warning: MOSEY_STEP_DIR is not set, so this step does not wait for others\n", stderr);
    assign_shares(plan, -1, false, &step);
    return step;
  }
  mkdir(directory, 0700); /* a single-user daemon creates the directory only for a script */
  ledger = open(format("%s/.steps", directory), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  if (ledger < 0) fail("cannot open the job's list of steps in %s: %m", directory);
  long parent = atol(variable_or("SLURM_STEP_ID", "-1"));
  if (try_start(plan, parent, &step)) return step;

  off_t turn = turn_lock(plan, parent);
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
