/* Starts mosd-pmix for a step and completes its fences. mosd-pmix.c describes the interface. */
#define _GNU_SOURCE
#include "step.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

/* Returns false unless the variables of all tasks have arrived. */
static bool read_variables(int fd, struct task *tasks, const struct share *share) {
  size_t size;
  char *reply = read_all(fd, &size);
  long rank = 0, count = share->tasks;
  for (char *variable = reply; variable < reply + size && rank < count; variable += strlen(variable) + 1) {
    if (*variable)
      append(&tasks[share->ranks[rank]].pmix_variables, variable);
    else
      rank++;
  }
  for (long i = 0; rank < count && i < count; i++) tasks[share->ranks[i]].pmix_variables = NULL;
  return rank == count;
}

/* Whether the mpirun beside the program, or else the first on the PATH, is that of Open MPI 4. */
static bool uses_open_mpi_4(const char *program) {
  const char *slash = strrchr(program, '/');
  char *path = format("%.*s:%s", slash ? (int)(slash - program) : 0, program, variable_or("PATH", ""));
  while (path) {
    char *launcher = realpath(format("%s/mpirun", strsep(&path, ":")), NULL);
    if (launcher) return !strcmp(strrchr(launcher, '/'), "/orterun");
  }
  return false;
}

/* A single task needs no server, except that Open MPI 4 aborts in any step without one. */
static bool needs_server(const struct plan *plan) {
  if (plan->expects_pmix) return true;
  if (getenv("MOSEY_STEP_LIVE")) return false; /* with an explicit --move live: the server's TCP socket could prevent checkpoints */
  return plan->tasks > 1 || uses_open_mpi_4(command_of(plan, 0)[0]);
}

static char **server_command(const struct plan *plan, const struct step *step) {
  char **command = NULL;
  append(&command, sibling_program("mosd-pmix"));
  append(&command, command_of(plan, step->local->ranks[0])[0]);
  append(&command, format("mosey.%s.%ld", variable_or("SLURM_JOB_ID", "0"), step->share_count > 1 ? step->id : (long)getpid()));
  append(&command, format("%td", step->local - step->shares));
  for (long index = 0; index < step->share_count; index++) append(&command, format("%s@%s", list_ranks(&step->shares[index]), step->shares[index].name));
  return command;
}

pid_t pmix_start(const struct plan *plan, const struct step *step, struct task *tasks, int *connection) {
  int variables[2], ends[2];
  if (!needs_server(plan)) return 0;
  open_pipe(variables);
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) < 0) fail("cannot create a socket: %m");
  pid_t pid = fork_child();
  if (pid == 0) {
    char **command = server_command(plan, step);
    if (dup2(ends[1], 0) == 0 && dup2(variables[1], 1) == 1) execv(command[0], command);
    fail("cannot run %s: %m", command[0]);
  }
  close(variables[1]);
  close(ends[1]);
  bool is_ready = read_variables(variables[0], tasks, step->local);
  close(variables[0]);
  if (is_ready) {
    *connection = ends[0];
    return pid;
  }
  int status = 0;
  close(ends[0]);
  waitpid(pid, &status, 0);
  if (status || plan->expects_pmix)
    fputs("srun: warning: no working libpmix.so.2 on this node; install PMIx, or start Open MPI programs with mpirun\n", stderr);
  return 0;
}

void pmix_add_to_fence(const struct step *step, int local_server, const char *data, uint32_t size) {
  static char *gathered;
  static uint32_t gathered_size;
  static long node_count;
  gathered = resize(gathered, (size_t)gathered_size + size + 1);
  memcpy(gathered + gathered_size, data, size);
  gathered_size += size;
  if (++node_count < step->share_count) return;
  for (const struct share *share = step->shares; share < step->shares + step->share_count; share++)
    message_send(share->channels ? share->channels[CHANNEL_MESSAGES] : local_server, (struct message){.type = MESSAGE_FENCE, .size = gathered_size}, gathered);
  node_count = gathered_size = 0;
}
