/* Ties a step of "srun --jobid" or "mosq exec" to its job, from whose script it does not descend. */
#define _GNU_SOURCE
#include "step.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

static pid_t job_pid; /* 0 inside the job */

void beside_join_job(void) {
  const char *pid = getenv("MOSEY_STEP_JOB_PID"), *directory = getenv("MOSEY_STEP_DIR");
  if (!pid || !directory) return;
  job_pid = atoi(pid);
  if (beside_has_lost_job()) fail("job %s has ended or left this node", variable_or("SLURM_JOB_ID", ""));
  /* A live job keeps its list of steps in the directory that migrates (WorkloadRequest.java). */
  char *private_directory = format("%s/travels", directory);
  if (access(private_directory, W_OK) == 0) setenv("MOSEY_STEP_DIR", private_directory, 1);
}

bool beside_is_watching(void) { return job_pid > 0; }

bool beside_has_lost_job(void) { return job_pid > 0 && kill(job_pid, 0) < 0 && errno == ESRCH; }
