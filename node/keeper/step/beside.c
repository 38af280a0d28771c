/* Ties a step of "srun --jobid" or "mosq exec" to its job, from whose script it does not descend. */
#define _GNU_SOURCE
#include "step.h"

#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

static bool is_beside;
static int job_process = -1; /* its directory in /proc, which a reused PID does not revive */

void beside_join_job(void) {
  const char *pid = getenv("MOSEY_STEP_JOB_PID"), *directory = getenv("MOSEY_STEP_DIR");
  if (!pid || !directory) return;
  is_beside = true;
  job_process = open(format("/proc/%s", pid), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (beside_has_lost_job()) fail("job %s has ended or left this node", variable_or("SLURM_JOB_ID", ""));
  /* A live job keeps its list of steps in the directory that migrates (WorkloadRequest.java). */
  char *private_directory = format("%s/travels", directory);
  if (access(private_directory, W_OK) == 0) setenv("MOSEY_STEP_DIR", private_directory, 1);
}

bool beside_is_watching(void) { return is_beside; }

bool beside_has_lost_job(void) { return is_beside && faccessat(job_process, "stat", F_OK, 0) < 0; }
