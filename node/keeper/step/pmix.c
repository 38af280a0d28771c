/* Starts mosd-pmix for a step and receives its events. mosd-pmix.c describes the interface. */
#define _GNU_SOURCE
#include "step.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

/* Returns false unless the variables of all tasks have arrived. */
static bool read_variables(int fd, struct task *tasks, long count) {
  size_t size;
  char *reply = read_all(fd, &size);
  long rank = 0;
  for (char *variable = reply; variable < reply + size && rank < count; variable += strlen(variable) + 1) {
    if (*variable)
      append(&tasks[rank].pmix_variables, variable);
    else
      rank++;
  }
  for (long i = 0; rank < count && i < count; i++) tasks[i].pmix_variables = NULL;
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
  if (getenv("MOSEY_STEP_LIVE")) return false; /* the server's TCP socket could prevent checkpoints */
  return plan->tasks > 1 || uses_open_mpi_4(plan->command[0]);
}

pid_t pmix_start(const struct plan *plan, struct task *tasks, int *events) {
  int variables[2], ends[2];
  if (!needs_server(plan)) return 0;
  open_pipe(variables);
  if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) < 0) fail("cannot create a socket: %m");
  pid_t pid = fork_child();
  if (pid == 0) {
    char *program = sibling_program("mosd-pmix");
    if (dup2(ends[1], 0) == 0 && dup2(variables[1], 1) == 1) execl(program, program, format("%ld", plan->tasks), plan->command[0], (char *)NULL);
    fail("cannot run %s: %m", program);
  }
  close(variables[1]);
  close(ends[1]);
  bool is_ready = read_variables(variables[0], tasks, plan->tasks);
  close(variables[0]);
  if (is_ready) {
    *events = ends[0];
    return pid;
  }
  int status = 0;
  close(ends[0]);
  waitpid(pid, &status, 0);
  if (status || plan->expects_pmix)
    fputs("srun: warning: no working libpmix.so.2 on this node; install PMIx, or start Open MPI programs with mpirun\n", stderr);
  return 0;
}

void pmix_read_events(int *events, struct task *tasks, long count) {
  struct pmix_event event;
  while (*events >= 0) {
    ssize_t received = recv(*events, &event, sizeof event, MSG_DONTWAIT);
    if (received < 0 && errno == EAGAIN) return;
    if (received != sizeof event) {
      close(*events);
      *events = -1;
    } else if (event.rank < (uint32_t)count && tasks[event.rank].mpi != MPI_ABORTED) {
      tasks[event.rank].mpi = event.state;
      tasks[event.rank].abort_status = event.status;
    }
  }
}
