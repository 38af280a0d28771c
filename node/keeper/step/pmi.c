/*
 * Serves version 1 of the Process Management Interface, through which the ranks of MPICH and its derivatives find each
 * other. Each task has a socket (PMI_FD). Requests and replies are lines of KEY=VALUE words.
 */
#define _GNU_SOURCE
#include "step.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

struct entry {
  char *key, *value;
  struct entry *next;
};

static struct entry *entries; /* newest first */
static long barrier_count;

/* Returns a copy of the value that follows the prefix, or of the empty string. */
static char *field(const char *line, const char *prefix, const char *terminators) {
  const char *start = strstr(line, prefix);
  start = start ? start + strlen(prefix) : "";
  return format("%.*s", (int)strcspn(start, terminators), start);
}

static void put(int fd, const char *line) {
  struct entry *entry = allocate(1, sizeof *entry);
  *entry = (struct entry){field(line, " key=", " "), field(line, " value=", ""), entries};
  entries = entry;
  dprintf(fd, "cmd=put_result rc=0 msg=success\n");
}

static void get(int fd, const char *line, const struct step *step, long count) {
  char *key = field(line, " key=", " ");
  const struct entry *entry = entries;
  while (entry && strcmp(entry->key, key)) entry = entry->next;
  if (entry)
    dprintf(fd, "cmd=get_result rc=0 msg=success value=%s\n", entry->value);
  else if (!strcmp(key, "PMI_process_mapping") && step_process_mapping(step, count)) /* without it, MPICH compares host names */
    dprintf(fd, "cmd=get_result rc=0 msg=success value=%s\n", step_process_mapping(step, count));
  else
    dprintf(fd, "cmd=get_result rc=-1 msg=not_found value=unknown\n");
  free(key);
}

static void enter_barrier(const struct task *tasks, long count) {
  if (++barrier_count < count) return;
  barrier_count = 0;
  for (long rank = 0; rank < count; rank++)
    if (tasks[rank].pmi_fd >= 0) dprintf(tasks[rank].pmi_fd, "cmd=barrier_out\n");
}

static void reject(struct task *task, const char *line) {
  if (strstr(line, " pmi_version=2"))
    fputs("srun: error: the program uses version 2 of PMI, and srun serves only version 1 and PMIx\n"
          "hint: for Intel MPI, unset I_MPI_PMI_LIBRARY; otherwise start the program with mpirun\n", stderr);
  else
    fprintf(stderr, "srun: error: the MPI request '%.40s' is not supported\nhint: start this program with mpirun\n", line);
  task->mpi = MPI_ABORTED;
  task->abort_status = STATUS_FAILED;
}

static void handle_request(const struct step *step, struct task *tasks, long count, struct task *task, const char *line) {
  char *command = field(line, "cmd=", " ");
  int fd = task->pmi_fd;
  if (!strcmp(command, "init") && strstr(line, " pmi_version=1")) {
    task->mpi = MPI_INITIALIZED;
    dprintf(fd, "cmd=response_to_init pmi_version=1 pmi_subversion=1 rc=0\n");
  } else if (!strcmp(command, "get_maxes")) {
    dprintf(fd, "cmd=maxes kvsname_max=256 keylen_max=64 vallen_max=1024 rc=0\n");
  } else if (!strcmp(command, "get_appnum")) {
    dprintf(fd, "cmd=appnum appnum=0 rc=0\n");
  } else if (!strcmp(command, "get_universe_size")) {
    dprintf(fd, "cmd=universe_size size=%ld rc=0\n", count);
  } else if (!strcmp(command, "get_my_kvsname")) {
    dprintf(fd, "cmd=my_kvsname kvsname=kvs_%d_0 rc=0\n", getpid());
  } else if (!strcmp(command, "put")) {
    put(fd, line);
  } else if (!strcmp(command, "get")) {
    get(fd, line, step, count);
  } else if (!strcmp(command, "barrier_in")) {
    enter_barrier(tasks, count);
  } else if (!strcmp(command, "finalize")) {
    task->mpi = MPI_FINALIZED;
    dprintf(fd, "cmd=finalize_ack rc=0\n");
  } else if (!strcmp(command, "abort")) {
    task->mpi = MPI_ABORTED;
    task->abort_status = atoi(field(line, " exitcode=", " "));
  } else {
    reject(task, line);
  }
  free(command);
}

void pmi_serve(const struct step *step, struct task *tasks, long count, long rank) {
  struct task *task = &tasks[rank];
  if (!task->pmi_line) task->pmi_line = allocate(PMI_LINE_BYTES_MAX, 1);
  char *line = task->pmi_line;
  ssize_t received = read(task->pmi_fd, line + task->pmi_size, PMI_LINE_BYTES_MAX - task->pmi_size);
  if (received <= 0) {
    close(task->pmi_fd);
    task->pmi_fd = -1;
    return;
  }
  task->pmi_size += (size_t)received;
  for (char *end; task->mpi != MPI_ABORTED && (end = memchr(line, '\n', task->pmi_size));) {
    *end++ = 0;
    handle_request(step, tasks, count, task, line);
    task->pmi_size -= (size_t)(end - line);
    memmove(line, end, task->pmi_size);
  }
}
