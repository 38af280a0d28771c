/* Starts one task of a step with its streams, environment and GPUs. */
#define _GNU_SOURCE
#include "step.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

/* Shell scripts that wrap an MPI program use the descriptors below this for their own redirections. */
enum { PMI_FD_MIN = 20, STATUS_NOT_EXECUTABLE = 126, STATUS_NOT_FOUND = 127 };

/* These name the job's GPUs in the same order (GpuNumbering.java). */
static const char *const GPU_LISTS[] = {"MOSEY_GPU", "MOSEY_GPU_INDICES", "MOSEY_GPU_VISIBLE", NULL};
static const char *const DEVICE_VARIABLES[] = {"CUDA_VISIBLE_DEVICES", "ROCR_VISIBLE_DEVICES", NULL};
/* Variables with these prefixes describe the job, so --export does not remove them. */
static const char *const JOB_PREFIXES[] = {"SLURM", "MOSEY_", "CUDA_VISIBLE_DEVICES=", "CUDA_DEVICE_ORDER=", "ROCR_VISIBLE_DEVICES=", NULL};
/* Variables with these prefixes would join a task to the MPI world of an enclosing step. */
static const char *const WORLD_PREFIXES[] = {"PMI_FD=", "PMI_RANK=", "PMI_SIZE=", "PMIX_RANK=", "PMIX_NAMESPACE=", "PMIX_SERVER_", NULL};

static struct rlimit original_file_limit;

/* srun needs several descriptors per task. The tasks get the original limit back. */
void task_raise_file_limit(void) {
  getrlimit(RLIMIT_NOFILE, &original_file_limit);
  setrlimit(RLIMIT_NOFILE, &(struct rlimit){original_file_limit.rlim_max, original_file_limit.rlim_max});
}

/* Returns the soft limit that the tasks get. */
uint64_t task_limit(int resource) {
  struct rlimit limit = original_file_limit;
  if (resource != RLIMIT_NOFILE) getrlimit(resource, &limit);
  return limit.rlim_cur;
}

static void filter_environment(const struct plan *plan) {
  char **kept = environ;
  for (char **variable = environ; *variable; variable++) {
    bool is_exported = !plan->clears_environment || has_prefix(*variable, JOB_PREFIXES) ||
                       has_prefix(*variable, (const char *const *)plan->kept_variables);
    if (is_exported && !has_prefix(*variable, WORLD_PREFIXES)) *kept++ = *variable;
  }
  *kept = NULL;
}

static void set_number(const char *name, long value) { putenv(format("%s=%ld", name, value)); }

static void set_all(char **assignments) {
  for (; assignments && *assignments; assignments++) putenv(*assignments);
}

/* Returns the items of a comma-separated list whose bits are set. */
static const char *select_items(const char *list, uint64_t mask) {
  const char *selected = "";
  for (char *remaining = format("%s", list); remaining; mask >>= 1) {
    const char *item = strsep(&remaining, ",");
    if (mask & 1) selected = format("%s%s%s", selected, *selected ? "," : "", item);
  }
  return selected;
}

static void select_gpus(const struct plan *plan, const struct step *step, long local_rank) {
  uint64_t own = 0, rest = step->local->gpu_mask;
  for (long index = 0; rest; index++, rest &= rest - 1)
    if (!plan->gpus_per_task || index / plan->gpus_per_task == local_rank) own |= rest & -rest;
  setenv("SLURM_STEP_GPUS", select_items(variable_or("MOSEY_GPU_INDICES", variable_or("MOSEY_GPU", "")), step->local->gpu_mask), 1);
  for (const char *const *name = GPU_LISTS; *name; name++)
    if (getenv(*name)) setenv(*name, select_items(getenv(*name), own), 1);
  for (const char *const *name = DEVICE_VARIABLES; *name; name++)
    if (getenv(*name)) setenv(*name, variable_or("MOSEY_GPU_VISIBLE", variable_or("MOSEY_GPU", "")), 1);
}

static void set_environment(const struct plan *plan, const struct step *step, const struct task *task, long rank) {
  filter_environment(plan);
  if (step->local->gpu_mask) select_gpus(plan, step, step->places[rank].local_rank);
  else if (getenv("MOSEY_GPU")) setenv("SLURM_STEP_GPUS", variable_or("MOSEY_GPU_INDICES", getenv("MOSEY_GPU")), 1);
  if (plan->job_nodes > 1) step_set_variables(plan, step);
  set_all(plan->assignments);
  set_all(task->pmix_variables);
  set_number("SLURM_STEP_ID", step->id);
  set_number("SLURM_STEPID", step->id);
  set_number("SLURM_PROCID", rank);
  set_number("SLURM_LOCALID", step->places[rank].local_rank);
  set_number("SLURM_NODEID", step->local - step->shares);
  setenv("SLURM_TOPOLOGY_ADDR", step->local->name, 1);
  set_number("SLURM_TASK_PID", getpid());
  /* MPICH 5 refuses to choose when both PMI and PMIx are offered. */
  if (task->pmix_variables) setenv("MPIR_CVAR_PMI_VERSION", "1", 0);
}

static void connect_streams(const struct task *task) {
  int copies[3];
  for (int fd = 0; fd < 3; fd++) copies[fd] = fcntl(task->streams[fd], F_DUPFD_CLOEXEC, 3);
  for (int fd = 0; fd < 3; fd++)
    if (dup2(copies[fd], fd) < 0) fail("cannot connect a task's streams: %m");
}

/* Searches srun's own PATH, which --export may hide from the task, and then the working directory, as Slurm does. */
static _Noreturn void execute(char **command, const char *path) {
  char **task_environment = environ;
  environ = (char *[]){format("PATH=%s:.", path), NULL};
  execvpe(command[0], command, task_environment);
  int error = errno;
  fprintf(stderr, "srun: error: cannot run %s: %m\n", command[0]);
  _exit(error == ENOENT ? STATUS_NOT_FOUND : STATUS_NOT_EXECUTABLE);
}

void task_start(const struct plan *plan, const struct step *step, struct task *task, long rank, bool has_terminal) {
  int pmi[2] = {-1, -1};
  if (serves_pmi(plan) && step->local->channels) pmi[1] = step->local->channels[CHANNEL_PMI + step->places[rank].local_rank];
  else if (serves_pmi(plan) && socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pmi) < 0) fail("cannot create a socket: %m");
  task->pmi_fd = pmi[0];
  task->pid = fork_child();
  if (!has_terminal) setpgid(task->pid, task->pid); /* in both processes, because either may run first */
  if (task->pid > 0) {
    if (serves_pmi(plan)) close(pmi[1]);
    return;
  }
  prctl(PR_SET_NAME, "srun-task");
  const char *path = variable_or("PATH", "/usr/bin:/bin");
  connect_streams(task);
  set_environment(plan, step, task, rank);
  if (serves_pmi(plan)) {
    set_number("PMI_FD", fcntl(pmi[1], F_DUPFD, PMI_FD_MIN));
    set_number("PMI_RANK", rank);
    set_number("PMI_SIZE", plan->tasks);
  }
  setrlimit(RLIMIT_NOFILE, &original_file_limit);
  for (int number = 1; number < NSIG && !has_terminal; number++) signal(number, SIG_DFL);
  sigset_t none;
  sigemptyset(&none);
  sigprocmask(SIG_SETMASK, &none, NULL);
  execute(command_of(plan, rank), path);
}
