/* Shared declarations of mosd-step. mosd-step.c describes the program. */
#ifndef MOSEY_STEP_H
#define MOSEY_STEP_H

#include <netinet/in.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

/* The name of a process that serves a step but is not one of its tasks. JobProcesses.java does not signal it. */
#define HELPER_NAME "srun-helper"

/* Variables with this prefix carry files to the planner (StepFiles.java). */
#define FILE_PREFIX "SRUN_FILE_"

#define END_FIELD "end="

enum { ALL_TASKS = -1, STATUS_FAILED = 1, PMI_LINE_BYTES_MAX = 4096, DAEMON_RETRY_MS = 100, TOKEN_LENGTH = 32 };

struct resources {
  long cpus, memory_mb, gpus;
};

/* The source of stdin, or the destination of stdout or stderr. */
struct redirection {
  const char *file; /* a pattern (streams.c), or NULL for srun's own stream */
  long task;        /* the only connected task, or ALL_TASKS */
};

/* One of the job's nodes. srun runs on the first. */
struct node {
  const char *name;
  struct resources allocation;
  long tasks_max, is_required;
};

/* One line of a --multi-prog file. */
struct program {
  const char *ranks; /* separated by commas */
  char **words;      /* patterns with %t, %o and %% */
};

/* The parsed options of srun. StepPlan.java documents the fields. */
struct plan {
  char **command;
  const char *directory;
  char **fields; /* the reply's fields that other nodes need too */
  struct resources request, task_request, allocation;
  struct node *nodes;
  long job_nodes, step_nodes, sets_tasks_per_node, is_exact;
  struct redirection streams[3];
  struct program *programs;
  long program_count, plane_size, is_verbose;
  const char *rank_shares; /* each rank's share, separated by commas, or NULL */
  long tasks, gpus_per_task;
  long queue_seconds, limit_seconds, straggler_seconds; /* 0: unlimited */
  long overlaps, kills_on_failure, labels, is_unbuffered, appends, serves_mpi, expects_pmix, is_quiet, clears_environment;
  char **assignments, **kept_variables; /* NULL-terminated */
};

/* The connections from another node to srun. The first three are the standard streams. */
enum { CHANNEL_MESSAGES = 3, CHANNEL_PMI };

/* The first bytes on each such connection. */
struct greeting {
  char token[TOKEN_LENGTH];
  uint32_t share, channel;
};

union address {
  struct sockaddr_in6 v6;
  struct sockaddr_in v4;
  struct sockaddr any;
};

/* One node's part of a step. */
struct share {
  const char *name;
  long tasks, *ranks; /* the ranks ascend */
  uint64_t gpu_mask; /* bit n: the step has the job's nth GPU on this node */
  int *channels;     /* NULL on srun's own node */
};

/* Where a rank runs. */
struct place {
  const struct share *share;
  long local_rank;
};

/* A step that has left the queue. */
struct step {
  long id, share_count;
  struct share *shares, *local; /* local is NULL if this node has no tasks */
  struct place *places;         /* by rank */
  int upstream;                 /* the connection to srun, or -1 in srun itself */
  bool has_merged_output;       /* on other nodes: whether srun's stdout and stderr are one file */
};

enum mpi_state { MPI_UNUSED, MPI_INITIALIZED, MPI_FINALIZED, MPI_ABORTED };

struct task {
  pid_t pid;  /* 0 after the exit, and for tasks on other nodes */
  int status; /* from waitpid */
  bool is_running, was_killed;
  int streams[3];
  enum mpi_state mpi;
  int abort_status;
  int pmi_fd;
  char *pmi_line;
  size_t pmi_size;
  char **pmix_variables; /* NULL-terminated, or NULL */
};

enum message_type {
  MESSAGE_PROCEED, /* from srun: open the other channels; the second time, start the tasks */
  MESSAGE_SIGNAL,  /* from srun: value is the signal for the tasks */
  MESSAGE_KILL,    /* from srun */
  MESSAGE_FENCE,   /* to srun, one node's PMIx data; in reply, that of all nodes */
  MESSAGE_MPI,     /* to srun: a rank has a new state; value is the status of an abort */
  MESSAGE_EXIT,    /* to srun: a rank has exited with the wait status in value */
  MESSAGE_DONE,    /* to srun: the node has sent all output, unless value is a failure status */
};

/* Followed by a payload of the given size. */
struct message {
  uint32_t type, rank, state, size;
  int32_t value;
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
bool has_prefix(const char *text, const char *const *prefixes);
char *list_ranks(const struct share *share);

/* message.c: message_receive returns the payload, which the caller frees, or NULL if the connection has ended. */
void message_send(int fd, struct message message, const void *payload);
bool message_is_waiting(int fd);
char *message_receive(int fd, struct message *message);

/* daemon.c: daemon_exchange closes the connection, and returns NULL if the reply is incomplete. */
int daemon_connect(void);
char *daemon_exchange(int connection, const char *request, size_t size);

/* shares.c */
void step_add_share(struct step *step, const char *name, long tasks, uint64_t gpu_mask);
void step_assign_ranks(const struct plan *plan, struct step *step);
void step_announce(const struct step *step);
const struct share *share_of(const struct step *step, long rank);
char *step_process_mapping(const struct step *step, long tasks); /* returns NULL if PMI cannot carry it */
void step_set_variables(const struct plan *plan, const struct step *step);
bool serves_pmi(const struct plan *plan);
long channel_count(const struct plan *plan, const struct share *share);
union address first_node_address(unsigned port);

/* launch.c: returns when all other nodes have connected. */
void launch_shares(const struct plan *plan, struct step *step, struct task *tasks);

/* agent.c: returns in a new process for each step, whose standard streams lead to srun. */
struct plan agent_serve(struct step *step);

/* plan.c: exits if the arguments are invalid or ask only for help. */
struct plan plan_fetch(int argc, char **argv);
struct plan plan_parse(char *fields, char **argv);

/* queue.c: waits for the step's resources, which stay reserved until this process exits. */
struct step queue_wait(const struct plan *plan);

/* streams.c: fills in the tasks' streams. */
bool streams_are_merged(const struct plan *plan);
void streams_open(const struct plan *plan, const struct step *step, struct task *tasks);

/* relay.c: the first two functions return the task's end of a new pipe. */
int relay_add_input(int source);
int relay_add_output(int destination, const char *label);
void relay_add_node_input(int source, int connection);
void relay_add_node_output(int connection, int destination);
pid_t relay_start(const struct plan *plan); /* returns 0 if no stream needs a relay */
void relay_close_task_ends(void);
void relay_finish(void);

/* mount.c */
void mount_notify(const char *event);

/* beside.c */
void beside_join_job(void);
bool beside_is_watching(void);
bool beside_has_lost_job(void);

/* programs.c */
char **command_of(const struct plan *plan, long rank);

/* task.c */
void task_raise_file_limit(void);
uint64_t task_limit(int resource);
void task_start(const struct plan *plan, const struct step *step, struct task *task, long rank, bool has_terminal);

/* pmi.c */
void pmi_serve(const struct step *step, struct task *tasks, long count, long rank);

/* pmix.c: pmix_start returns the server's PID, or 0 if PMIx is not needed or not installed. */
pid_t pmix_start(const struct plan *plan, const struct step *step, struct task *tasks, int *connection);
/* In srun, adds one node's data to a fence, and completes the fence after the last node's. */
void pmix_add_to_fence(const struct step *step, int local_server, const char *data, uint32_t size);

#endif
