/* Shared declarations of mosd-step. mosd-step.c describes the program. */
#ifndef MOSEY_STEP_H
#define MOSEY_STEP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

/* The name of a process that serves a step but is not one of its tasks. JobProcesses.java does not signal it. */
#define HELPER_NAME "srun-helper"

enum { ALL_TASKS = -1, STATUS_FAILED = 1, PMI_LINE_BYTES_MAX = 4096 };

struct resources {
  long cpus, memory_mb, gpus;
};

/* The source of stdin, or the destination of stdout or stderr. */
struct redirection {
  const char *file; /* a pattern with %s for the step and %t for the task, or NULL for srun's own stream */
  long task;        /* the only connected task, or ALL_TASKS */
};

/* The parsed options of srun. StepPlan.java documents the fields. */
struct plan {
  char **command;
  const char *directory;
  struct resources request, allocation;
  struct redirection streams[3];
  long tasks, gpus_per_task;
  long queue_seconds, limit_seconds, straggler_seconds; /* 0: unlimited */
  long overlaps, kills_on_failure, labels, is_unbuffered, appends, serves_mpi, expects_pmix, is_quiet, clears_environment;
  char **assignments, **kept_variables; /* NULL-terminated */
};

/* A step that has left the queue. */
struct step {
  long id;
  uint64_t gpu_mask; /* bit n: the step has the job's nth GPU */
};

enum mpi_state { MPI_UNUSED, MPI_INITIALIZED, MPI_FINALIZED, MPI_ABORTED };

struct task {
  pid_t pid;  /* 0 after the exit */
  int status; /* from waitpid */
  bool was_killed;
  int streams[3];
  enum mpi_state mpi;
  int abort_status;
  int pmi_fd;
  char *pmi_line;
  size_t pmi_size;
  char **pmix_variables; /* NULL-terminated, or NULL */
};

/* Sent by mosd-pmix when the state of a task changes. */
struct pmix_event {
  uint32_t rank, state;
  int32_t status;
};

/* util.c */
__attribute__((format(printf, 1, 2))) _Noreturn void fail(const char *pattern, ...);
__attribute__((format(printf, 1, 2))) char *format(const char *pattern, ...);
void *resize(void *memory, size_t size);
void *allocate(size_t count, size_t size);
void append(char ***list, char *item);
const char *variable_or(const char *name, const char *fallback);
bool write_all(int fd, const void *bytes, size_t size);
char *read_all(int fd, size_t *size);
void open_pipe(int ends[2]);
pid_t fork_child(void);
char *sibling_program(const char *name);
int64_t now_ms(void);

/* plan.c: exits if the arguments are invalid or ask only for help. */
struct plan plan_fetch(int argc, char **argv);

/* queue.c: waits for the step's resources, which stay reserved until this process exits. */
struct step queue_wait(const struct plan *plan);

/* streams.c: fills in the tasks' streams. */
void streams_open(const struct plan *plan, const struct step *step, struct task *tasks);

/* relay.c: the two functions that add a stream return the task's end of a new pipe. */
int relay_add_input(int source);
int relay_add_output(int destination, const char *label);
pid_t relay_start(const struct plan *plan); /* returns 0 if no stream needs a relay */
void relay_close_task_ends(void);
void relay_finish(void);

/* task.c */
void task_raise_file_limit(void);
void task_start(const struct plan *plan, const struct step *step, struct task *task, long rank, bool has_terminal);

/* pmi.c */
void pmi_serve(struct task *tasks, long count, long rank);

/* pmix.c: pmix_start returns the server's PID, or 0 if PMIx is not needed or not installed. */
pid_t pmix_start(const struct plan *plan, struct task *tasks, int *events);
void pmix_read_events(int *events, struct task *tasks, long count);

#endif
