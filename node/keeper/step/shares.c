/* Describes how a step's tasks are divided among its nodes. */
#define _GNU_SOURCE
#include "step.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void step_add_share(struct step *step, const char *name, long tasks, uint64_t gpu_mask) {
  step->shares = resize(step->shares, (size_t)(step->share_count + 1) * sizeof *step->shares);
  step->shares[step->share_count++] = (struct share){.name = name, .tasks = tasks, .ranks = allocate((size_t)tasks, sizeof(long)), .gpu_mask = gpu_mask};
}

/* Unless the plan lists each rank's node, the nodes take turns, and take up to plane_size ranks each time. */
void step_assign_ranks(const struct plan *plan, struct step *step) {
  long *counts = allocate((size_t)step->share_count, sizeof *counts), index = 0, taken = 0;
  char *listed = plan->rank_shares ? format("%s", plan->rank_shares) : NULL;
  step->places = allocate((size_t)plan->tasks, sizeof *step->places);
  for (long rank = 0; rank < plan->tasks; rank++, taken++) {
    if (listed) index = atol(strsep(&listed, ","));
    for (; counts[index] == step->shares[index].tasks || (plan->plane_size && taken == plan->plane_size); taken = 0) index = (index + 1) % step->share_count;
    step->places[rank] = (struct place){&step->shares[index], counts[index]};
    step->shares[index].ranks[counts[index]++] = rank;
  }
}

/* Uses Slurm's wording, for which scripts search. */
void step_announce(const struct step *step) {
  for (const struct share *share = step->shares; share < step->shares + step->share_count; share++)
    fprintf(stderr, "srun: launching StepId=%s.%ld on host %s, %ld tasks: %s\n", variable_or("SLURM_JOB_ID", ""), step->id, share->name, share->tasks,
            share->tasks > 1 ? format("[%s]", list_ranks(share)) : list_ranks(share));
}

const struct share *share_of(const struct step *step, long rank) { return step->places[rank].share; }

static long count_equal_shares(const struct step *step, long start) {
  long end = start;
  while (end < step->share_count && step->shares[end].tasks == step->shares[start].tasks) end++;
  return end - start;
}

static long count_consecutive_ranks(const struct step *step, long tasks, long start, const struct share *share) {
  long end = start;
  while (end < tasks && share_of(step, end) == share) end++;
  return end - start;
}

/* Each block is a first node, a number of nodes, and the consecutive ranks on each. */
char *step_process_mapping(const struct step *step, long tasks) {
  enum { BLOCKS_BYTES_MAX = 1000 };
  static char mapping[2 * BLOCKS_BYTES_MAX];
  int size = sprintf(mapping, "(vector");
  for (long rank = 0; rank < tasks;) {
    const struct share *first = share_of(step, rank);
    long ranks = count_consecutive_ranks(step, tasks, rank, first), nodes = 0;
    for (; count_consecutive_ranks(step, tasks, rank, first + nodes) == ranks; nodes++) rank += ranks;
    size += sprintf(mapping + size, ",(%td,%ld,%ld)", first - step->shares, nodes, ranks);
    if (size > BLOCKS_BYTES_MAX) return NULL;
  }
  sprintf(mapping + size, ")");
  return mapping;
}

void step_set_variables(const struct plan *plan, const struct step *step) {
  char *names = "", *counts = "";
  for (long index = 0; index < step->share_count; index++) names = format("%s,%s", names, step->shares[index].name);
  for (long index = 0, run; index < step->share_count; index += run) {
    run = count_equal_shares(step, index);
    counts = format("%s,%ld%s", counts, step->shares[index].tasks, run > 1 ? format("(x%ld)", run) : "");
  }
  setenv("SLURM_STEP_NODELIST", names + 1, 1);
  setenv("SLURM_STEP_TASKS_PER_NODE", counts + 1, 1);
  if (plan->sets_tasks_per_node) setenv("SLURM_TASKS_PER_NODE", counts + 1, 1);
  setenv("SLURM_GTIDS", list_ranks(step->local), 1);
  if (plan->is_exact) setenv("SLURM_CPUS_ON_NODE", format("%ld", plan->request.cpus + step->local->tasks * plan->task_request.cpus), 1);
  if (step->local->gpu_mask) setenv("SLURM_GPUS_ON_NODE", format("%d", __builtin_popcountll(step->local->gpu_mask)), 1);
  setenv("SLURM_LAUNCH_NODE_IPADDR", variable_or("MOSEY_STEP_ADDRESS", ""), 1);
  setenv("SLURM_SRUN_COMM_HOST", variable_or("MOSEY_STEP_ADDRESS", ""), 1);
}

bool serves_pmi(const struct plan *plan) { return plan->serves_mpi && (plan->tasks > 1 || plan->expects_pmix); }

long channel_count(const struct plan *plan, const struct share *share) { return CHANNEL_PMI + (serves_pmi(plan) ? share->tasks : 0); }

union address first_node_address(unsigned port) {
  const char *text = variable_or("MOSEY_STEP_ADDRESS", "127.0.0.1");
  union address address = {.v6 = {.sin6_family = AF_INET6, .sin6_port = htons((uint16_t)port)}};
  if (inet_pton(AF_INET, text, &address.v4.sin_addr) == 1) address.v4.sin_family = AF_INET;
  else if (inet_pton(AF_INET6, text, &address.v6.sin6_addr) != 1) fail("MOSEY_STEP_ADDRESS is not an IP address");
  return address;
}
