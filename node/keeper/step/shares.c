/* Describes how a step's tasks are divided among its nodes. Each node has consecutive ranks. */
#define _GNU_SOURCE
#include "step.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>

void step_add_share(struct step *step, const char *name, long tasks, uint64_t gpu_mask) {
  step->shares = resize(step->shares, (size_t)(step->share_count + 1) * sizeof *step->shares);
  struct share *share = &step->shares[step->share_count];
  long first_rank = step->share_count++ ? share[-1].first_rank + share[-1].tasks : 0;
  *share = (struct share){.name = name, .first_rank = first_rank, .tasks = tasks, .gpu_mask = gpu_mask};
}

const struct share *share_of(const struct step *step, long rank) {
  const struct share *share = step->shares;
  while (rank >= share->first_rank + share->tasks) share++;
  return share;
}

static long count_equal_shares(const struct step *step, long start) {
  long end = start;
  while (end < step->share_count && step->shares[end].tasks == step->shares[start].tasks) end++;
  return end - start;
}

char *step_process_mapping(const struct step *step) {
  char *blocks = "";
  for (long index = 0, run; index < step->share_count; index += run) {
    run = count_equal_shares(step, index);
    blocks = format("%s,(%ld,%ld,%ld)", blocks, index, run, step->shares[index].tasks);
  }
  return format("(vector%s)", blocks);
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
  setenv("SLURM_GTIDS", list_ranks(step->local->first_rank, step->local->tasks), 1);
  if (plan->is_exact) setenv("SLURM_CPUS_ON_NODE", format("%ld", plan->request.cpus + step->local->tasks * plan->task_request.cpus), 1);
  if (step->local->gpu_mask) setenv("SLURM_GPUS_ON_NODE", format("%d", __builtin_popcountll(step->local->gpu_mask)), 1);
  setenv("SLURM_LAUNCH_NODE_IPADDR", variable_or("MOSEY_STEP_ADDRESS", ""), 1);
  setenv("SLURM_SRUN_COMM_HOST", variable_or("MOSEY_STEP_ADDRESS", ""), 1);
}

bool serves_pmi(const struct plan *plan) { return plan->serves_mpi && (plan->tasks > 1 || plan->expects_pmix); }

long channel_count(const struct plan *plan, const struct share *share) { return CHANNEL_PMI + (serves_pmi(plan) ? share->tasks : 0); }

union address first_node_address(unsigned port) {
  const char *text = variable_or("MOSEY_STEP_ADDRESS", "");
  union address address = {.v6 = {.sin6_family = AF_INET6, .sin6_port = htons((uint16_t)port)}};
  if (inet_pton(AF_INET, text, &address.v4.sin_addr) == 1) address.v4.sin_family = AF_INET;
  else if (inet_pton(AF_INET6, text, &address.v6.sin6_addr) != 1) fail("MOSEY_STEP_ADDRESS is not an IP address");
  return address;
}
