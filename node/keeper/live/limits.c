/* The supervisor inherits the job's resource limits, which must not keep it or CRIU from writing an image. */
#define _GNU_SOURCE
#include "live.h"

#include <sys/resource.h>

static const int RESOURCES[] = {RLIMIT_AS, RLIMIT_CPU, RLIMIT_DATA, RLIMIT_FSIZE, RLIMIT_NOFILE};

static struct rlimit job_limits[LENGTH(RESOURCES)];

void limits_lift(void) {
  for (size_t i = 0; i < LENGTH(RESOURCES); i++)
    if (getrlimit(RESOURCES[i], &job_limits[i]) == 0) setrlimit(RESOURCES[i], &(struct rlimit){job_limits[i].rlim_max, job_limits[i].rlim_max});
}

void limits_apply(void) {
  for (size_t i = 0; i < LENGTH(RESOURCES); i++) setrlimit(RESOURCES[i], &job_limits[i]);
}
